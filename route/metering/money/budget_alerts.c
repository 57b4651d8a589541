#include "route/metering/money/budget_alerts.h"

#include "route/metering/money/budget_internal.h"

/*
 * Notes in the mapped file that the alert for a full budget was sent. A refusal leaves no trace in what was spent, so a
 * restart has to find this note. False: it was there already.
 */
static bool note_full(struct reservation *kept, enum budget_window window, uint32_t period, int64_t limit_nusd)
{
	uint32_t limit_hash = (uint32_t)(limit_nusd ^ limit_nusd >> 32);
	bool is_new = kept->told_full[window].period != period || kept->told_full[window].limit_hash != limit_hash;

	kept->told_full[window].period = period;
	kept->told_full[window].limit_hash = limit_hash;
	return is_new;
}

/* Returns the reached marks that are due an alert, and notes their limit. A higher limit makes a mark due again. */
static unsigned new_marks(int64_t next_alert_nusd[static BUDGET_MARKS], unsigned reached, unsigned told, int64_t limit)
{
	for (unsigned i = 0; i < BUDGET_MARKS; i++) {
		unsigned mark = 1u << i;

		if (told & mark && !next_alert_nusd[i]) /* a predecessor told it */
			next_alert_nusd[i] = add_nusd(limit, 1);
		if (told & mark && limit < next_alert_nusd[i])
			reached &= ~mark;
		if (reached & mark)
			next_alert_nusd[i] = add_nusd(limit, 1);
	}
	return reached;
}

/*
 * The threshold's alert comes with that of a full budget at the latest. A restart may repeat a threshold's alert that
 * spend alone did not cause, but not that of a full budget.
 */
unsigned budget_reached(const struct budget_scope *scope, enum budget_window window, uint32_t moment, uint32_t percent,
	bool refused, const struct budget_account **account)
{
	struct budget_account *own = account_of(scope->meter, window, moment);
	int64_t forgiven_nusd = budget_forgiven_nusd(scope->meter->accounts, window, own->period);
	int64_t limit = scope->limits_nusd[window], used_nusd = own->used_nusd;
	unsigned reached = 0;

	*account = own;
	if (limit < 0)
		return 0;
	if (forgiven_nusd)
		used_nusd = add_nusd(used_nusd, budget_released_nusd(scope->meter, window, own->period));
	if ((__int128)(add_nusd(own->used_nusd, own->lost_nusd) - forgiven_nusd) * 100 >= (__int128)limit * percent)
		reached |= BUDGET_NEAR;
	limit = add_nusd(limit, forgiven_nusd); /* so each mark is told again after a reset */
	if (refused || used_nusd >= limit)
		reached |= BUDGET_NEAR | BUDGET_FULL;
	if (!reached && !own->told)
		return 0;
	reached = new_marks(scope->meter->next_alert_nusd[window], reached, own->told, limit);
	own->told |= (uint8_t)reached;
	if (reached & BUDGET_FULL && scope->meter->kept && !note_full(scope->meter->kept, window, own->period, limit))
		return 0; /* Both were told before a restart. */
	return reached;
}
