/*
 * How long an answer may be under a budget. A call is admitted for the least useful output. If the unspent money does
 * not pay for the longest, the provider gets a cap (budget.c). Token counts here are per answer.
 */
#ifndef ROUTE_SERVE_MODEL_BILLING_OUTPUT_H
#define ROUTE_SERVE_MODEL_BILLING_OUTPUT_H

#include "route/serve/model/state/call.h"

enum { STREAM_LEAST_TOKENS = 256 };

/* Whether the request's own limit may be lowered for lack of money. It is then admitted for STREAM_LEAST_TOKENS. */
bool output_may_lower_limit(const struct payload *payload);

/* Sets the least output that the call is admitted for, in call->budget. The JSON view must hold the payload. */
void output_bound(struct model_call *call);

/* Whether a budget or a balance pays for the candidate by the token. */
bool output_is_priced(const struct model_call *call, const struct candidate *candidate);

/* Returns the price of the call's prompt with an output of `tokens`. */
int64_t output_price_nusd(const struct model_call *call, const struct candidate *candidate, uint64_t tokens);

/* Returns the longest output that the model is taken to have. */
uint64_t output_model_tokens(const struct model_settings *model);

/* Returns the longest output that the request and the model allow. */
uint64_t output_whole_tokens(const struct model_call *call, const struct model_settings *model);

/* Caps each answer of the next attempt at `tokens`, unless it could not be longer anyway. */
void output_limit(struct model_call *call, const struct candidate *candidate, uint64_t tokens);
void output_leave_open(struct model_call *call); /* for an attempt whose output no budget pays for */

/* Returns the token count at which the gateway capped the output; 0: it did not, or `attempt` is NULL. */
uint64_t output_cap_told(const struct attempt *attempt);

#endif
