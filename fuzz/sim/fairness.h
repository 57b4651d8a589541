/*
 * The other side of audit.h, for the histories of agents.h. A budget that is never overspent could refuse all calls, so
 * these ask that the gateway keeps back no more than it must:
 *
 *   held money   is at most what the providers could have made of the calls that were cut, in the time that they had.
 *   a call       is refused or capped only by money that is spent, however many calls run beside it.
 *
 * And the bodies that providers have are within the reservations, whatever the gateway has added to them.
 */
#ifndef FUZZ_SIM_FAIRNESS_H
#define FUZZ_SIM_FAIRNESS_H

#include "fuzz/sim/scenario.h"

/* Once a provider has drawn its answer. */
void fairness_check_arrival(struct scenario *s, const struct call *call, const struct attempt *attempt);

void fairness_check_status(struct scenario *s, const struct call *call); /* of a whole response */

/* After all receipts, in any history with real counts: the most that an exact limit may keep for the call. */
int64_t fairness_may_hold_nusd(const struct scenario *s, const struct call *call);

#endif
