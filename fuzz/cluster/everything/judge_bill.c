/* The provider's bill stays within each budget, balance and run. */
#include "fuzz/cluster/everything/judge.h"

#define P1 "P1 never over a budget"
#define P16 "P16 runs"

int64_t judge_left_nusd(struct history *history, enum payer payer)
{
	enum month month = now_ns(history) < history->midnight_ns ? JANUARY : FEBRUARY;
	int64_t nusd = payer == PAYER_BALANCE ? history_paid_in_nusd(history) : BUDGET_NUSD;

	FOR_EACH_ORDER (order, history)
		if (order->payer == payer && (payer == PAYER_BALANCE || order_counts_in(order, month)))
			nusd -= sim_event_waits(&order->batch_end) ? upstream_batch_nusd(order, BATCH_LINES)
								   : order_binding_nusd(order);
	return nusd;
}

/* A run's counts may also be lost while the call's nodes are outvoted by two new voters, or predate them. */
static bool run_may_forget(const struct order *order)
{
	return world_may_forget(order->first) || order->first->sent_ns < order->history->grown_ns ||
	       (order->first->disturbed && order->history->voter_changes_ns[1] > order->first->sent_ns);
}

static void expect_within(const struct order *order, const char *what, int64_t billed_nusd, int64_t bound_nusd)
{
	if (billed_nusd > bound_nusd)
		broken(order->history->world->sim, order->payer == PAYER_RUNS ? P16 : P1,
			"order %u at %s takes the bill of %s to %" PRId64 " of %" PRId64 " nano-USD", order->id,
			order->site->machine->name, what, billed_nusd, bound_nusd);
}

void judge_bill(struct order *latest)
{
	struct history *history = latest->history;
	int64_t all_nusd = 0, month_nusd[MONTHS] = {0}, run_nusd = 0;

	FOR_EACH_ORDER (order, history) {
		if (order->payer != latest->payer)
			continue;
		all_nusd += order_binding_nusd(order);
		for (enum month month = JANUARY; month < MONTHS; month++)
			month_nusd[month] += order_counts_in(order, month) ? order_binding_nusd(order) : 0;
		if (order->payer == PAYER_RUNS && order->run == latest->run && !run_may_forget(order))
			run_nusd += order_covered_nusd(order);
	}
	if (latest->payer == PAYER_RUNS) {
		expect_within(latest, "a run", run_nusd, RUN_NUSD);
	} else if (latest->payer == PAYER_BALANCE) {
		expect_within(latest, "the balance", all_nusd, history_paid_in_nusd(history));
	} else {
		expect_within(latest, "January", month_nusd[JANUARY], BUDGET_NUSD);
		expect_within(latest, "February", month_nusd[FEBRUARY], BUDGET_NUSD);
		expect_within(latest, "both months", all_nusd, MONTHS * BUDGET_NUSD);
	}
}
