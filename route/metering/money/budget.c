/* Accounts of windows, and the decision over all of a request's: see budget.h. */
#include "route/metering/money/budget.h"

#include "core/civil.h"
#include "route/metering/money/budget_internal.h"

#include <assert.h>
#include <sys/param.h>

enum {
	DAYS_TO_MONDAY = 3, /* 1970-01-01 was a Thursday */
	DAYS_A_WEEK = 7,
	MONTHS_A_YEAR = 12,
};

const char *budget_window_name(enum budget_window window)
{
	static const char *const names[BUDGET_WINDOWS] = {"daily", "weekly", "monthly"};

	assert(window < BUDGET_WINDOWS);
	return names[window];
}

/* The month's number since 1970. */
static uint32_t month_of(uint32_t day)
{
	struct civil_date date = civil_date(day);

	return (date.year - 1970) * MONTHS_A_YEAR + date.month - 1;
}

uint32_t budget_period(enum budget_window window, uint32_t day)
{
	switch (window) {
	case BUDGET_DAILY:
		return day;
	case BUDGET_WEEKLY:
		return (day + DAYS_TO_MONDAY) / DAYS_A_WEEK;
	default:
		return month_of(day);
	}
}

uint32_t budget_first_day(enum budget_window window, uint32_t day)
{
	uint32_t before = 0;

	if (window == BUDGET_WEEKLY)
		before = (day + DAYS_TO_MONDAY) % DAYS_A_WEEK;
	else if (window == BUDGET_MONTHLY)
		before = civil_date(day).day - 1;
	return before < day ? day - before : 0;
}

uint32_t budget_next_day(enum budget_window window, uint32_t day)
{
	static const uint32_t longest_days[BUDGET_WINDOWS] = {1, DAYS_A_WEEK, 31};

	return budget_first_day(window, budget_first_day(window, day) + longest_days[window]);
}

bool budget_is_future(enum budget_window window, uint32_t period)
{
	return period > budget_period(window, (uint32_t)(clock_wall_ns() / NS_PER_DAY)) + 1;
}

/* ---- a balance, which is an account of its own ---- */

static int64_t taken_of(const struct balance_meter *balance)
{
	int64_t reserved_nusd = balance->reserved_nusd; /* first: see book() */

	return add_nusd(balance_gone_nusd(balance), reserved_nusd);
}

void balance_credit(struct balance_meter *balance, uint64_t number, int64_t credit_nusd)
{
	uint64_t known = balance->number;

	/* Both only grow. The sum comes first, so nobody takes a balance that was just paid for to be low. */
	if (known <= number)
		raise_to(&balance->paid_nusd, credit_nusd);
	raise_to(&balance->credit_nusd, add_nusd(balance->paid_nusd, balance->released_nusd));
	while (known < number && !atomic_compare_exchange_weak(&balance->number, &known, number))
		;
}

void balance_release(struct balance_meter *balance, int64_t nusd)
{
	raise_to(&balance->released_nusd, nusd);
	raise_to(&balance->credit_nusd, add_nusd(balance->paid_nusd, balance->released_nusd));
}

/* In a refusal, released money counts as spent and forgiven. */
static void show_released(struct budget_refusal *refusal, int64_t released_nusd)
{
	released_nusd = MIN(released_nusd, refusal->lost_nusd);
	refusal->lost_nusd -= released_nusd;
	refusal->used_nusd = add_nusd(refusal->used_nusd, released_nusd);
}

static bool balance_fits(const struct budget_scope *scope, int64_t nusd, struct budget_refusal *refusal)
{
	const struct balance_meter *balance = scope->balance;

	if (MAX(balance->credit_nusd - taken_of(balance), 0) >= nusd)
		return true;
	*refusal = (struct budget_refusal){.place = scope->place,
		.limit_nusd = balance->credit_nusd,
		.used_nusd = balance->used_nusd,
		.reserved_nusd = balance->reserved_nusd,
		.lost_nusd = balance->lost_nusd,
		.forgiven_nusd = balance->released_nusd};
	show_released(refusal, refusal->forgiven_nusd);
	return false;
}

/* ---- the decision over all scopes ---- */

bool budget_fits(
	const struct budget_scope *scopes, unsigned count, uint32_t moment, int64_t nusd, struct budget_refusal *refusal)
{
	for (unsigned i = 0; i < count; i++) {
		if (scopes[i].balance && !balance_fits(&scopes[i], nusd, refusal))
			return false;
		for (enum budget_window window = 0; !scopes[i].balance && window < BUDGET_WINDOWS; window++) {
			int64_t limit = scopes[i].limits_nusd[window];
			const struct budget_account *account;

			if (limit < 0)
				continue;
			account = account_of(scopes[i].meter, window, moment);
			limit = budget_ceiling_nusd(&scopes[i], window, account->period);
			if (MAX(limit - taken_in(account), 0) >= nusd)
				continue;
			*refusal = (struct budget_refusal){scopes[i].place, window, limit, account->used_nusd,
				account->reserved_nusd, account->lost_nusd, scopes[i].meter, scopes[i].name,
				BUDGET_SPENT, limit - scopes[i].limits_nusd[window], 0, false, false};
			show_released(refusal, budget_released_nusd(scopes[i].meter, window, account->period));
			return false;
		}
	}
	return true;
}

void budget_begin_periods(const struct budget_scope *scopes, unsigned count, uint32_t moment)
{
	for (unsigned i = 0; i < count; i++)
		for (enum budget_window window = 0; !scopes[i].balance && window < BUDGET_WINDOWS; window++)
			if (scopes[i].limits_nusd[window] >= 0)
				account_of(scopes[i].meter, window, moment);
}

/* Gives the accounts the whole reservation of the call that runs alone. */
static __attribute__((cold, noinline)) void end_lone_excess(struct budget_meter *meter)
{
	meter->lone.is_kept = false;
	for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++)
		add_to(&account_of(meter, window, meter->lone.moment)->reserved_nusd, meter->lone.nusd[window]);
}

/* Under other limits, the call that runs alone may leave more than a hundredth, so all of its money counts. */
bool budget_reserve(const struct budget_scope *scopes, unsigned count, uint32_t moment, int64_t nusd)
{
	bool within = true;

	assert(nusd >= 0);
	for (unsigned i = 0; i < count; i++) {
		struct balance_meter *balance = scopes[i].balance;

		if (balance) {
			add_to(&balance->reserved_nusd, nusd);
			within &= taken_of(balance) <= balance->credit_nusd;
		} else if (scopes[i].meter->lone.is_kept &&
			   memcmp(scopes[i].meter->lone.limits_nusd, scopes[i].limits_nusd, sizeof(scopes[i].limits_nusd))) {
			end_lone_excess(scopes[i].meter);
		}
		for (enum budget_window window = 0; !balance && window < BUDGET_WINDOWS; window++) {
			struct budget_account *account = account_of(scopes[i].meter, window, moment);
			int64_t limit = scopes[i].limits_nusd[window];

			add_to(&account->reserved_nusd, nusd);
			within &= limit < 0 || taken_in(account) <= budget_ceiling_nusd(&scopes[i], window, account->period);
		}
		if (balance)
			keep_balance(&scopes[i]);
		else
			keep(scopes[i].meter, moment);
	}
	return within;
}

/* Each process adds before it looks, so of two that race at least one sees both amounts. */
bool budget_claim(
	const struct budget_scope *scopes, unsigned count, uint32_t moment, int64_t nusd, struct budget_refusal *refusal)
{
	if (budget_reserve(scopes, count, moment, nusd) || nusd == 0)
		return true;
	if (budget_fits(scopes, count, moment, 1, refusal)) /* the other has withdrawn meanwhile */
		return true;
	budget_settle(scopes, count, moment, nusd, 0);
	refusal->reserved_nusd -= nusd;
	return false;
}

/* Another process never sees the amount in neither sum. Never below nothing: what a clock that was set back took. */
static void book(_Atomic int64_t *reserved_nusd, _Atomic int64_t *used_nusd, int64_t reserved, int64_t used)
{
	int64_t held = *reserved_nusd;

	add_to(used_nusd, used);
	*reserved_nusd -= reserved < held ? reserved : held;
}

void budget_settle(
	const struct budget_scope *scopes, unsigned count, uint32_t moment, int64_t reserved_nusd, int64_t used_nusd)
{
	assert(reserved_nusd >= 0 && used_nusd >= 0);
	for (unsigned i = 0; i < count; i++) {
		struct balance_meter *balance = scopes[i].balance;

		if (balance)
			book(&balance->reserved_nusd, &balance->used_nusd, reserved_nusd, used_nusd);
		else if (scopes[i].meter->lone.is_kept && reserved_nusd > scopes[i].meter->lone.others_nusd)
			end_lone_excess(scopes[i].meter);
		for (enum budget_window window = 0; !balance && window < BUDGET_WINDOWS; window++) {
			struct budget_account *account = account_of(scopes[i].meter, window, moment);

			book(&account->reserved_nusd, &account->used_nusd, reserved_nusd, used_nusd);
		}
		if (balance) {
			keep_balance(&scopes[i]);
			continue;
		}
		keep(scopes[i].meter, moment);
		publish_month(scopes[i].meter);
	}
}

void budget_release(struct budget_meter *meter, enum budget_window window, uint32_t period, int64_t nusd)
{
	if (meter->released_period[window] != period) {
		meter->released_nusd[window] = 0;
		meter->released_period[window] = (uint16_t)period;
	}
	raise_to(&meter->released_nusd[window], nusd);
}

void budget_forgive(struct budget_accounts *accounts, enum budget_window window, uint32_t period, int64_t nusd)
{
	if (accounts->forgiven_period[window] != period) {
		accounts->forgiven_nusd[window] = 0;
		accounts->forgiven_period[window] = (uint16_t)period;
	}
	accounts->forgiven_nusd[window] = MAX(nusd, accounts->forgiven_nusd[window]);
}
