/*
 * What is paid for an attempt whose response does not reach its client. A provider bills such a request all the same.
 * The call reads on for the provider's usage, until the further output has cost more than an estimate could be wrong.
 * A call that ends without that usage pays the estimate.
 */
#ifndef ROUTE_SERVE_MODEL_BILLING_UNFINISHED_H
#define ROUTE_SERVE_MODEL_BILLING_UNFINISHED_H

#include "route/serve/model/state/call.h"

/*
 * These charge an attempt that failed or is about to be cancelled, estimating any usage that it lacks. After the
 * second, later charges add to this one.
 */
void unfinished_charge(struct model_call *call, struct attempt *attempt);
void unfinished_charge_earlier(struct model_call *call, struct attempt *attempt);

/* Marks the cost as incomplete for a failed attempt that is not charged, unless it was not sent or got an error. */
void unfinished_leave_uncharged(struct model_call *call, const struct attempt *attempt);

/*
 * These keep the estimate that the call is charged if the process dies (route/serve/call/interim.h): before an attempt
 * starts, when its output has reached call->bill.interim_bytes, and when an attempt has ended or was booked. Time adds
 * to it too.
 */
void unfinished_note_start(struct model_call *call, struct attempt *attempt);
void unfinished_note_output(struct model_call *call, struct attempt *attempt);
void unfinished_note_now(struct model_call *call);

/*
 * Lets the running attempt go on after the client has left, if its usage is worth waiting for. Returns true if so; the
 * call then makes no other attempt. is_awaited() tells whether other calls wait for the money that it has reserved.
 */
bool unfinished_await_usage(struct model_call *call, bool (*is_awaited)(const struct model_call *call));

/*
 * For a call that waits. True: it is now one of the eight of its caller that leave their limits of concurrency, so that
 * they are not in the way of the next call.
 */
bool unfinished_step_aside(struct model_call *call);

/* Finds out whether a small chat names a file, which only a budget needs to know sooner. It replaces the view. */
void unfinished_look_for_files(struct model_call *call);

/* Ends the wait for usage if the stream now shows what it has cost. Call it when more of the stream has come. */
void unfinished_look_again(struct model_call *call, const struct attempt *attempt);

/* Charges the awaited attempt after its success and ends the call, unless the cache or a retry needs the response. */
enum call_step unfinished_take_usage(struct model_call *call);

/* Whether the call has waited, and keeps its response for a retry with its Idempotency-Key. It then ends as served. */
bool unfinished_keeps_replay(const struct model_call *call);

/* Stops the timers of the estimate and of the wait for usage. Call it at the end of every call. */
void unfinished_end(struct model_call *call);

/* Whether an attempt that nobody wants any more has to run to its end, for its usage. */
bool unfinished_is_worth_waiting(const struct model_call *call, const struct attempt *attempt);

unsigned unfinished_count(const struct model_shard *shard); /* of the waits */
void unfinished_abort(struct model_shard *shard);           /* ends them */

#endif
