#include "route/metering/money/budget_report.h"

#include "core/json_write.h"
#include "route/metering/money/budget_internal.h"
#include "route/metering/money/calendar.h"
#include "store/receipt.h"

int64_t balance_unaccounted_nusd(const struct balance_meter *balance)
{
	return MAX(balance->lost_nusd - balance->released_nusd, 0);
}

int64_t budget_booked_nusd(const struct budget_meter *meter, enum budget_window window, uint32_t moment)
{
	uint32_t period = budget_period_at(meter, window, moment);
	const struct budget_account *account = &meter->accounts->of[window][period & 1];

	return add_nusd(
		account->period == period ? account->used_nusd : 0, budget_used_elsewhere_nusd(meter, window, period));
}

int64_t budget_reset_nusd(const struct budget_meter *meter, enum budget_window window, uint32_t period)
{
	return budget_forgiven_nusd(meter->accounts, window, period) - budget_released_nusd(meter, window, period);
}

int64_t budget_spent_nusd(const struct budget_meter *meter, enum budget_window window, uint32_t moment)
{
	int64_t reset_nusd = budget_reset_nusd(meter, window, budget_period_at(meter, window, moment));

	return MAX(budget_booked_nusd(meter, window, moment) - reset_nusd, 0);
}

int64_t budget_unaccounted_nusd(const struct budget_meter *meter, enum budget_window window, uint32_t moment)
{
	uint32_t period = budget_period_at(meter, window, moment);
	const struct budget_account *account = &meter->accounts->of[window][period & 1];
	const struct escrow_share *share = budget_share_of(meter, window, period);
	int64_t lost_nusd = account->period == period ? account->lost_nusd : 0;

	if (share)
		lost_nusd = MAX(lost_nusd, share->lost);
	return MAX(lost_nusd - budget_released_nusd(meter, window, period), 0);
}

int64_t budget_remaining_nusd(const struct budget_scope *scope, enum budget_window window, uint32_t moment)
{
	const struct budget_meter *meter = scope->meter;
	uint32_t period = budget_period_at(meter, window, moment);
	const struct budget_account *account = &meter->accounts->of[window][period & 1];
	const struct escrow_share *share = budget_share_of(meter, window, period);
	int64_t taken = account->period == period ? taken_in(account) : 0;

	if (share)
		taken = add_nusd(taken, share->elsewhere);
	return MIN(MAX(budget_ceiling_nusd(scope, window, period) - MAX(taken, 0), 0), scope->limits_nusd[window]);
}

void budget_print_window(
	const struct budget_scope *scope, enum budget_window window, uint32_t moment, struct text *json)
{
	const struct budget_meter *meter = scope->meter;
	struct budget_span span = budget_span_at(budget_calendar_of(meter), window, moment);
	uint32_t period = budget_period(window, span.first_day);
	const struct budget_account *account = &meter->accounts->of[window][period & 1];

	json_put_string(json, "window", budget_window_name(window));
	json_put_usd(json, "limit_usd", scope->limits_nusd[window]);
	json_put_usd(json, "spent_usd", budget_spent_nusd(meter, window, moment));
	json_put_usd(json, "reserved_usd", account->period == period ? account->reserved_nusd : 0);
	json_put_usd(json, "unaccounted_usd", budget_unaccounted_nusd(meter, window, moment));
	json_put_time(json, "starts_at", span.start * BUDGET_QUARTER_NS);
	json_put_time(json, "resets_at", span.end * BUDGET_QUARTER_NS);
}

int64_t budget_used_elsewhere_nusd(const struct budget_meter *meter, enum budget_window window, uint32_t period)
{
	const struct escrow_share *share = budget_share_of(meter, window, period);

	return share ? share->used_elsewhere : 0;
}

static int64_t month_percent(const struct budget_scope *scope, uint32_t month)
{
	const struct budget_meter *meter = scope->meter;
	const struct budget_account *account = &meter->accounts->of[BUDGET_MONTHLY][month & 1];
	int64_t limit = scope->limits_nusd[BUDGET_MONTHLY],
		used = budget_used_elsewhere_nusd(meter, BUDGET_MONTHLY, month);
	uint32_t published = atomic_load_explicit(&meter->accounts->month, memory_order_acquire);

	if (published == month)
		used = add_nusd(used, atomic_load_explicit(&meter->accounts->month_used_nusd, memory_order_relaxed));
	else if (account->period == month) /* a clock that was ahead has begun a later one */
		used = add_nusd(used, account->used_nusd);
	else if (!used && !budget_reset_nusd(meter, BUDGET_MONTHLY, month))
		return 0; /* nothing was spent in it so far */
	used = MAX(used - budget_reset_nusd(meter, BUDGET_MONTHLY, month), 0);
	return limit > 0 ? (int64_t)((__int128)used * 100 / limit) : 100;
}

int64_t budget_month_percent(const struct budget_scope *scopes, unsigned count, uint32_t moment)
{
	int64_t most = -1;

	for (unsigned i = 0; i < count; i++) {
		int64_t percent;

		if (scopes[i].balance || scopes[i].limits_nusd[BUDGET_MONTHLY] < 0)
			continue;
		percent = month_percent(&scopes[i], budget_period_at(scopes[i].meter, BUDGET_MONTHLY, moment));
		most = percent > most ? percent : most;
	}
	return most;
}

int64_t budget_meter_reserved(const struct budget_meter *meter)
{
	const struct budget_account *daily = meter->accounts->of[BUDGET_DAILY];

	return add_nusd(daily[0].reserved_nusd, daily[1].reserved_nusd);
}
