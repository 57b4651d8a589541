#include "route/metering/money/budget_recovery.h"

#include "route/metering/money/budget_internal.h"

#include <assert.h>

#define NUSD_PER_UUSD INT64_C(1000)

void budget_clear_idle_slot(const struct budget_meter *meter)
{
	for (unsigned i = 0; i < 2; i++) {
		const struct budget_account *account = &meter->accounts->of[BUDGET_DAILY][i];
		struct reservation *kept = meter->kept;

		if (kept->under_way[i].nusd && kept->under_way[i].day == account->period && !account->reserved_nusd)
			keep_sum(&kept->under_way[i].nusd, &account->reserved_nusd, &meter->stored_nusd[i]);
	}
}

void balance_clear_idle_slot(const struct balance_meter *balance, struct reservation *kept)
{
	if (kept->under_way[0].nusd && !balance->reserved_nusd)
		keep_sum(&kept->under_way[0].nusd, &balance->reserved_nusd, &balance->stored_nusd);
}

/*
 * Adds to the sum that idle sessions have reserved. The sum may have been cleared or have wrapped meanwhile. It stops
 * at zero, so that it is never too high.
 */
static void add_idle(_Atomic uint32_t *idle_uusd, int64_t nusd)
{
	uint32_t before = *idle_uusd;

	while (!atomic_compare_exchange_weak(idle_uusd, &before, (uint32_t)MAX(before + nusd / NUSD_PER_UUSD, 0)))
		continue;
}

void budget_spare(const struct budget_scope *scopes, unsigned count, uint32_t moment, int64_t nusd)
{
	for (const struct budget_scope *scope = scopes; scope < scopes + count; scope++) {
		uint32_t day = scope->balance ? 0 : budget_day(scope->meter, BUDGET_DAILY, moment);
		struct reservation *kept = scope->balance ? scope->kept : scope->meter->kept;

		if (scope->balance) {
			scope->balance->stored_nusd += nusd;
			keep_balance(scope);
		} else {
			scope->meter->stored_nusd[day & 1] += nusd;
			keep(scope->meter, moment);
		}
		if (kept && kept->under_way[day & 1].day == day)
			add_idle(&kept->under_way[day & 1].idle_uusd, nusd);
	}
}

static struct reservation *slot_of_scope(const struct budget_scope *scope)
{
	return scope->balance ? scope->kept : scope->meter->kept;
}

void budget_begin_stream(struct budget_stream *stream, const struct budget_scope *scopes, unsigned count,
	const struct stream_growth *growth)
{
	assert(!stream->places && count <= 32);
	if (growth->nusd <= 0 || growth->nusd_per_ms <= 0 || growth->nusd_per_ms > UINT32_MAX)
		return;
	stream->noted = (struct reservation_stream){
		(uint32_t)growth->nusd_per_ms, growth->from_ms + (uint64_t)(growth->nusd / growth->nusd_per_ms)};
	for (unsigned i = 0; i < count; i++)
		if (slot_of_scope(&scopes[i]) && reservation_add_stream(slot_of_scope(&scopes[i]), stream->noted))
			stream->places |= 1u << i;
}

void budget_end_stream(struct budget_stream *stream, const struct budget_scope *scopes)
{
	for (; stream->places; stream->places &= stream->places - 1)
		reservation_remove_stream(slot_of_scope(&scopes[__builtin_ctz(stream->places)]), stream->noted);
}

uint32_t budget_note_interim(const struct budget_scope *scopes, uint32_t places, int64_t nusd)
{
	for (uint32_t rest = places; rest; rest &= rest - 1) {
		struct reservation *kept = slot_of_scope(&scopes[__builtin_ctz(rest)]);

		if (kept)
			*reservation_interim_uusd(kept) += (uint32_t)(nusd / NUSD_PER_UUSD);
		else
			places &= ~(rest & -rest);
	}
	return places;
}

/* The sum is negative if calls have outlived the start that cleared it. */
static void take_off_interims(struct reservation *kept)
{
	int64_t nusd = (int32_t)atomic_exchange(reservation_interim_uusd(kept), 0) * NUSD_PER_UUSD;

	for (unsigned i = 0; i < 2 && nusd > 0; i++) {
		int64_t booked_nusd = MIN(nusd, MAX(kept->under_way[i].nusd, 0));

		kept->under_way[i].nusd -= booked_nusd;
		nusd -= booked_nusd;
	}
}

void budget_free_interrupted(struct budget_meter *meter, struct reservation *kept, bool is_all_booked)
{
	for (unsigned i = 0; i < 2; i++)
		add_idle(&kept->under_way[i].idle_uusd, atomic_exchange(&kept->under_way[i].nusd, 0));
	for (enum budget_window window = 0; is_all_booked && window < BUDGET_WINDOWS; window++)
		meter->idle_nusd[window] = INT64_MAX / 2;
}

static void lose(struct reservation *kept, enum budget_window window, uint32_t period, int64_t nusd)
{
	if (kept->lost[window].period < period || budget_is_future(window, kept->lost[window].period)) {
		kept->lost[window].nusd = 0;
		kept->lost[window].period = period;
	}
	if (kept->lost[window].period == period)
		add_to(&kept->lost[window].nusd, nusd);
}

/* The account comes first, so that budget_catch_up() never finds it behind the file. */
void budget_lose(const struct budget_scope *scope, uint32_t moment, int64_t nusd)
{
	struct reservation *kept = slot_of_scope(scope);

	assert(nusd > 0);
	if (scope->balance)
		add_to(&scope->balance->lost_nusd, nusd);
	if (scope->balance && kept)
		add_to(&kept->lost[0].nusd, nusd);
	for (enum budget_window window = 0; !scope->balance && window < BUDGET_WINDOWS; window++) {
		add_to(&account_of(scope->meter, window, moment)->lost_nusd, nusd);
		if (kept)
			lose(kept, window, budget_period_at(scope->meter, window, moment), nusd);
	}
}

/* A crash in between counts it twice rather than not at all. A cluster's record of an account never falls. */
bool budget_pass_lost(struct budget_meter *from, struct budget_meter *to, uint32_t moment)
{
	struct reservation *kept = from->kept;
	bool has_passed = false;

	for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++) {
		const uint32_t period = budget_period_at(from, window, moment);
		const int64_t nusd = kept->lost[window].nusd - budget_released_nusd(from, window, period);

		if (kept->lost[window].period != period || nusd <= 0)
			continue;
		add_to(&account_of(to, window, moment)->lost_nusd, nusd);
		lose(to->kept, window, period, nusd);
		kept->lost[window].nusd -= nusd;
		if (!from->shares)
			account_of(from, window, moment)->lost_nusd -= nusd;
		has_passed = true;
	}
	return has_passed;
}

/*
 * Counts what the last process had reserved of a balance as lost. A release proves that so much was lost, even if the
 * file has been replaced. A cluster has its own record.
 */
void balance_keep(struct balance_meter *balance, struct reservation *kept, bool clustered)
{
	take_off_interims(kept);
	add_to(&kept->lost[0].nusd, MAX(kept->under_way[0].nusd, 0));
	kept->under_way[0].nusd = 0;
	balance->idle_nusd = atomic_exchange(&kept->under_way[0].idle_uusd, 0) * NUSD_PER_UUSD;
	raise_to(&kept->lost[0].nusd, clustered ? 0 : balance->released_nusd);
	balance->lost_nusd = kept->lost[0].nusd;
}

int64_t budget_keep(struct budget_meter *meter, struct reservation *kept, uint32_t moment)
{
	assert(!meter->kept); /* or the calls of this process would count as lost */
	take_off_interims(kept);
	for (unsigned i = 0; i < 2; i++) {
		uint32_t of_day = atomic_load_explicit(&kept->under_way[i].day, memory_order_relaxed);
		int64_t nusd = atomic_load_explicit(&kept->under_way[i].nusd, memory_order_relaxed);
		int64_t idle_nusd = atomic_exchange(&kept->under_way[i].idle_uusd, 0) * NUSD_PER_UUSD;

		for (enum budget_window window = 0; idle_nusd && window < BUDGET_WINDOWS; window++)
			if (budget_period(window, of_day) == budget_period_at(meter, window, moment))
				meter->idle_nusd[window] += idle_nusd;
		if (budget_is_future(BUDGET_DAILY, of_day))
			of_day = budget_day(meter, BUDGET_DAILY, moment);
		/* A death in between counts it once more rather than not at all. */
		for (enum budget_window window = 0; nusd > 0 && window < BUDGET_WINDOWS; window++)
			lose(kept, window, budget_period(window, of_day), nusd);
		atomic_store_explicit(&kept->under_way[i].nusd, 0, memory_order_relaxed);
	}
	for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++) {
		uint32_t period = budget_period_at(meter, window, moment);
		int64_t released_nusd = meter->shares ? 0 : budget_released_nusd(meter, window, period);

		if (released_nusd) /* as in balance_keep() */
			lose(kept, window, period, 0);
		if (kept->lost[window].period != period)
			continue;
		raise_to(&kept->lost[window].nusd, released_nusd);
		account_of(meter, window, moment)->lost_nusd = kept->lost[window].nusd;
	}
	meter->kept = kept;
	return meter->accounts->of[BUDGET_MONTHLY][budget_period_at(meter, BUDGET_MONTHLY, moment) & 1].lost_nusd;
}

/*
 * Gives a meter that is already in use its slot, and copies its lost money there. What is under way reaches the slot
 * with the next reservation or settlement.
 */
void budget_keep_late(struct budget_meter *meter, struct reservation *kept, uint32_t moment)
{
	for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++) {
		uint32_t period = budget_period_at(meter, window, moment);
		const struct budget_account *account = &meter->accounts->of[window][period & 1];

		if (account->period == period && account->lost_nusd)
			lose(kept, window, period, account->lost_nusd);
	}
	meter->kept = kept;
}

void budget_bring_back(struct budget_meter *meter, enum budget_window window, uint32_t moment, int64_t used_nusd)
{
	struct budget_account *account = account_of(meter, window, moment);
	int64_t missing_nusd = used_nusd - account->used_nusd;

	if (missing_nusd > 0)
		add_to(&account->used_nusd, missing_nusd);
	publish_month(meter);
}

void budget_add_missed(struct budget_meter *meter, enum budget_window window, uint32_t moment, int64_t nusd)
{
	add_to(&account_of(meter, window, moment)->used_nusd, nusd);
	publish_month(meter);
}

int64_t budget_catch_up(struct budget_meter *meter, enum budget_window window, uint32_t moment, int64_t receipts_nusd)
{
	struct budget_account *account = account_of(meter, window, moment);
	int64_t missing_nusd = receipts_nusd - account->reserved_nusd; /* first: see book() */

	missing_nusd -= account->used_nusd;
	if (meter->kept && meter->kept->lost[window].period == account->period)
		raise_to(&account->lost_nusd, meter->kept->lost[window].nusd);
	missing_nusd = MAX(missing_nusd, 0);
	budget_add_missed(meter, window, moment, missing_nusd);
	return missing_nusd;
}
