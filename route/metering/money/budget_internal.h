/* The operations on one account that budget.c and its three companions share. No other file includes this. */
#ifndef ROUTE_METERING_MONEY_BUDGET_INTERNAL_H
#define ROUTE_METERING_MONEY_BUDGET_INTERNAL_H

#include "route/metering/money/budget.h"

#include <stdckdint.h>
#include <sys/param.h>

/*
 * Empties the account for a new period. Another process may begin the same period at once and book in it, so the old
 * amounts are subtracted, not zeroed.
 */
static __attribute__((cold, noinline, unused)) void begin_period(
	struct budget_account *account, enum budget_window window, uint32_t period)
{
	uint32_t before = account->period;
	int64_t used_nusd = account->used_nusd, reserved_nusd = account->reserved_nusd;

	if (before >= period && (before == period || !budget_is_future(window, before)))
		return;
	if (!atomic_compare_exchange_strong(&account->period, &before, period))
		return;
	account->used_nusd -= used_nusd;
	account->reserved_nusd -= reserved_nusd;
	account->lost_nusd = 0;
	account->told = 0;
}

/* Adds to a sum atomically, and saturates as add_nusd() does. */
static inline void add_to(_Atomic int64_t *sum_nusd, int64_t nusd)
{
	int64_t after_nusd;

	if (ckd_add(&after_nusd, atomic_fetch_add(sum_nusd, nusd), nusd))
		atomic_store(sum_nusd, INT64_MAX);
}

static inline void raise_to(_Atomic int64_t *sum_nusd, int64_t nusd)
{
	int64_t known_nusd = *sum_nusd;

	while (known_nusd < nusd && !atomic_compare_exchange_weak(sum_nusd, &known_nusd, nusd))
		;
}

/* Returns the account for the window of `moment`, emptied if the window is new. A late call reopens no old window. */
static inline struct budget_account *account_of(struct budget_meter *meter, enum budget_window window, uint32_t moment)
{
	uint32_t period = budget_period_at(meter, window, moment);
	struct budget_account *account = &meter->accounts->of[window][period & 1];

	if (account->period != period)
		begin_period(account, window, period);
	return account;
}

static inline int64_t taken_in(const struct budget_account *account)
{
	int64_t reserved_nusd = account->reserved_nusd; /* first: see book() */

	return add_nusd(add_nusd(account->used_nusd, account->lost_nusd), reserved_nusd);
}

/* Publishes the latest month's spend to other threads. The amount goes first, so who sees the month sees its amount. */
static inline void publish_month(struct budget_meter *meter)
{
	const struct budget_account *months = meter->accounts->of[BUDGET_MONTHLY];
	const struct budget_account *latest = &months[months[1].period > months[0].period];

	atomic_store_explicit(&meter->accounts->month_used_nusd, latest->used_nusd, memory_order_relaxed);
	atomic_store_explicit(&meter->accounts->month, latest->period, memory_order_release);
}

/*
 * Writes what a crash would lose, reserved less stored, to `kept_nusd`. It repeats if another process or thread has
 * booked meanwhile, whose newer sum it may have overwritten.
 */
static inline void keep_sum(
	_Atomic int64_t *kept_nusd, const _Atomic int64_t *reserved_nusd, const _Atomic int64_t *stored_nusd)
{
	int64_t nusd;

	do {
		nusd = *reserved_nusd - *stored_nusd;
		*kept_nusd = MAX(nusd, 0);
	} while (nusd != *reserved_nusd - *stored_nusd);
}

/*
 * Writes the day's reserved money to the meter's slot, which survives a crash. A new day replaces the day before last,
 * whose calls have ended.
 */
static inline void keep(const struct budget_meter *meter, uint32_t moment)
{
	struct reservation *kept = meter->kept;
	uint32_t day = budget_day(meter, BUDGET_DAILY, moment);
	const struct budget_account *account = &meter->accounts->of[BUDGET_DAILY][day & 1];

	if (!kept || account->period != day)
		return;
	if (atomic_load_explicit(&kept->under_way[day & 1].day, memory_order_relaxed) != day) {
		atomic_store_explicit(&kept->under_way[day & 1].nusd, 0, memory_order_relaxed);
		atomic_store_explicit(&kept->under_way[day & 1].idle_uusd, 0, memory_order_relaxed);
		atomic_store_explicit(&kept->under_way[day & 1].day, day, memory_order_relaxed);
	}
	keep_sum(&kept->under_way[day & 1].nusd, &account->reserved_nusd, &meter->stored_nusd[day & 1]);
}

static inline void keep_balance(const struct budget_scope *scope)
{
	if (scope->kept)
		keep_sum(&scope->kept->under_way[0].nusd, &scope->balance->reserved_nusd, &scope->balance->stored_nusd);
}

#endif
