/*
 * Why a provider's prompt cache was missed, and what that cost. The provider's usage says whether a turn missed, and a
 * comparison with an earlier turn of its conversation says why. Turns are kept in a memo that all shards share, as
 * hashes and counts. The memo may forget one, and a miss then goes untold.
 */
#ifndef ROUTE_SERVE_MODEL_BILLING_PROMPT_MISS_H
#define ROUTE_SERVE_MODEL_BILLING_PROMPT_MISS_H

#include "route/serve/model/state/call.h"

enum { PROMPT_MISS_BYTES_MIN = 8192, PROMPT_MISS_KEPT_S = 86400 };

/*
 * For a body of at least PROMPT_MISS_BYTES_MIN: finds the turn to compare with, among those that were served by now.
 * Sets call->body.turn, unless the call is not to be judged or memory is out. Either thread; the view holds the
 * payload.
 */
void prompt_miss_survey(struct model_call *call);

/* Needs call->body.turn and the call's charge. Notes a miss in the receipt, and remembers the turn. */
void prompt_miss_settle(struct model_call *call, const struct attempt *served);

#endif
