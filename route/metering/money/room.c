#include "route/metering/money/room.h"

#include "route/metering/money/budget_internal.h"
#include "route/metering/money/budget_report.h"

#include <sys/param.h>

struct account_room {
	int64_t unspent_nusd;
	int64_t left_nusd; /* negative while more than the unspent money is reserved */
	int64_t idle_nusd;
};

/* `lasting_nusd` is the part of `reserved_nusd` that batches and idle sessions hold. */
static struct account_room room_of(int64_t limit_nusd, int64_t spent_nusd, int64_t reserved_nusd, int64_t lasting_nusd)
{
	int64_t unspent_nusd = limit_nusd - MIN(MAX(spent_nusd, 0), limit_nusd);

	return (struct account_room){.unspent_nusd = unspent_nusd,
		.left_nusd = unspent_nusd - reserved_nusd,
		.idle_nusd = MAX(unspent_nusd - MIN(lasting_nusd, reserved_nusd), 0)};
}

/* It begins no period: an account of an earlier or a void one counts as empty. */
static struct account_room window_room(const struct budget_scope *scope, enum budget_window window, uint32_t moment)
{
	const struct budget_meter *meter = scope->meter;
	uint32_t period = budget_period_at(meter, window, moment);
	const struct budget_account *account = &meter->accounts->of[window][period & 1];
	int64_t spent_nusd = budget_used_elsewhere_nusd(meter, window, period);
	int64_t ceiling_nusd = budget_ceiling_nusd(scope, window, period);

	if (account->period != period && (account->period < period || budget_is_future(window, account->period)))
		return room_of(ceiling_nusd, spent_nusd, 0, 0);
	spent_nusd = add_nusd(spent_nusd, add_nusd(account->used_nusd, account->lost_nusd));
	return room_of(ceiling_nusd, spent_nusd, account->reserved_nusd, meter->stored_nusd[0] + meter->stored_nusd[1]);
}

static void lower_to(struct budget_room *least, const struct budget_scope *scope, struct account_room room)
{
	int64_t left_nusd = MAX(room.left_nusd, 0);

	if (left_nusd <= least->left_nusd)
		least->tightest = scope;
	least->left_nusd = MIN(least->left_nusd, left_nusd);
	least->idle_nusd = MIN(least->idle_nusd, room.idle_nusd);
	least->unspent_nusd = MIN(least->unspent_nusd, room.unspent_nusd);
}

struct budget_room budget_room_of(const struct budget_scope *scopes, unsigned count, uint32_t moment)
{
	struct budget_room least = {INT64_MAX, INT64_MAX, INT64_MAX, NULL};

	for (const struct budget_scope *scope = scopes; scope < scopes + count; scope++) {
		const struct balance_meter *balance = scope->balance;

		if (balance)
			lower_to(&least, scope,
				room_of(balance->credit_nusd, balance_gone_nusd(balance), balance->reserved_nusd,
					balance->stored_nusd));
		for (enum budget_window window = 0; !balance && window < BUDGET_WINDOWS; window++)
			if (scope->limits_nusd[window] >= 0)
				lower_to(&least, scope, window_room(scope, window, moment));
	}
	return least;
}

/* ---- a call that runs alone ---- */

int64_t budget_window_idle_nusd(const struct budget_scope *scope, enum budget_window window, uint32_t moment)
{
	return window_room(scope, window, moment).idle_nusd;
}

static void describe(
	struct budget_scope scope, enum budget_window window, uint32_t moment, struct budget_refusal *refusal)
{
	for (enum budget_window other = 0; other < BUDGET_WINDOWS; other++)
		if (other != window)
			scope.limits_nusd[other] = -1;
	budget_fits(&scope, 1, moment, INT64_MAX, refusal);
}

static bool fits_alone(const struct budget_scope *scopes, unsigned count, uint32_t moment, int64_t held_nusd,
	int64_t nusd, struct budget_refusal *refusal)
{
	for (const struct budget_scope *scope = scopes; scope < scopes + count; scope++)
		for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++) {
			struct account_room room;

			if (scope->limits_nusd[window] < 0)
				continue;
			room = window_room(scope, window, moment);
			if (room.left_nusd < budget_lone_claim_nusd(room.idle_nusd, held_nusd, nusd)) {
				describe(*scope, window, moment, refusal);
				return false;
			}
		}
	return true;
}

/* The first settlement of more than the last hundredth undoes this, since only the call that runs alone holds so much.
 */
static void leave_last_hundredth(const struct budget_scope *scope, uint32_t moment, int64_t held_nusd)
{
	struct lone_excess *lone = &scope->meter->lone;

	if (lone->is_kept)
		return;
	*lone = (struct lone_excess){.moment = moment, .others_nusd = INT64_MAX};
	memcpy(lone->limits_nusd, scope->limits_nusd, sizeof(lone->limits_nusd));
	for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++) {
		int64_t idle_nusd = scope->limits_nusd[window] < 0 ? 0 : window_room(scope, window, moment).idle_nusd;

		if (!idle_nusd || held_nusd <= budget_nearly_all_nusd(idle_nusd))
			continue;
		lone->is_kept = true;
		lone->others_nusd = MIN(lone->others_nusd, idle_nusd - budget_nearly_all_nusd(idle_nusd));
		lone->nusd[window] = held_nusd - budget_nearly_all_nusd(idle_nusd);
		account_of(scope->meter, window, moment)->reserved_nusd -= lone->nusd[window];
	}
}

/* As in budget_claim(), each process adds before it looks again, so of two that race at least one sees both amounts. */
bool budget_claim_alone(const struct budget_scope *scopes, unsigned count, uint32_t moment, int64_t held_nusd,
	int64_t nusd, struct budget_refusal *refusal)
{
	if (!fits_alone(scopes, count, moment, held_nusd, nusd, refusal))
		return false;
	budget_reserve(scopes, count, moment, nusd);
	if (!fits_alone(scopes, count, moment, held_nusd + nusd, 0, refusal)) {
		budget_settle(scopes, count, moment, nusd, 0);
		refusal->reserved_nusd -= nusd;
		return false;
	}
	for (unsigned i = 0; i < count; i++)
		leave_last_hundredth(&scopes[i], moment, held_nusd + nusd);
	return true;
}
