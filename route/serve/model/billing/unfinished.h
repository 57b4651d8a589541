/*
 * What is paid for an attempt whose response does not reach its client. A provider bills such a request all the same.
 * Where money is reserved and hanging up would not stop the provider, the call waits for the provider's usage.
 * Otherwise it pays an estimate, which never exceeds its reservation.
 */
#ifndef ROUTE_SERVE_MODEL_BILLING_UNFINISHED_H
#define ROUTE_SERVE_MODEL_BILLING_UNFINISHED_H

#include "route/serve/model/state/call.h"

/* As bill_charge() and bill_charge_earlier(), for an attempt that failed or is about to be cancelled. */
void unfinished_charge(struct model_call *call, struct attempt *attempt);
void unfinished_charge_earlier(struct model_call *call, struct attempt *attempt);

/* Whether an attempt that failed before any content is charged. A presumed bill is dropped if it bars a fallback. */
bool unfinished_failure_is_charged(const struct model_call *call, const struct attempt *attempt);

/* Call when the client has left. Returns true if the running attempt goes on; the call then makes no other. */
bool unfinished_await_usage(struct model_call *call);

/* Call when the awaited attempt has succeeded. Returns the next step. */
enum call_step unfinished_take_usage(struct model_call *call);

/* Whether the call has waited, and keeps its response for a retry with its Idempotency-Key. It then ends as served. */
bool unfinished_keeps_replay(const struct model_call *call);

/* Call at the end of a call that has waited. */
void unfinished_end(struct model_call *call);

/* Whether an attempt that nobody wants any more has to run to its end, for its usage. */
bool unfinished_is_worth_waiting(const struct model_call *call, const struct attempt *attempt);

void unfinished_abort(struct model_shard *shard); /* ends the waits */

#endif
