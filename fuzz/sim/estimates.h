/*
 * Seeds from ESTIMATES_FROM on have budgets that are no exact limits, as by default. Each is a race for a budget or a
 * run, or a history of spending.h or agents.h, with its faults. The providers' bill judges them from both sides:
 *
 *   the promise   a budget is billed at most twice its amount, or 1.02 times and its dearest call.
 *   one call      is likely to cost no more than the calls that had ended before it have left of the budget.
 *   all in flight fit that money with their likely cost or half of their bill, unless one of them runs alone.
 *   an agent      is refused or capped only by money that is spent, however long it has waited.
 *   held money    comes only from a crash, or from a call that a balance pays for.
 *
 * They allow for what a cut call costs beyond its receipt, for which audit.h has a floor. A balance is judged as in
 * audit.h.
 */
#ifndef FUZZ_SIM_ESTIMATES_H
#define FUZZ_SIM_ESTIMATES_H

#include "fuzz/sim/scenario.h"

#define ESTIMATES_FROM UINT64_C(9000000001)

void estimates_draw(struct scenario *s); /* changes the drawn terms */

/* After all receipts. `attempts` are those that the budget has admitted, in the order of their arrival. */
void estimates_check_budget(
	struct scenario *s, const char *name, int64_t limit_nusd, const struct attempt *const *attempts, size_t count);
void estimates_check_held(struct scenario *s, const char *name, int64_t held_nusd);

/* For an agent's call without faults. `left_nusd` is what the bill of all other calls leaves of its budgets. */
void estimates_check_cap(struct scenario *s, const struct call *call, const struct attempt *attempt, int64_t left_nusd);
void estimates_check_refusal(struct scenario *s, const struct call *call, int64_t left_nusd);

#endif
