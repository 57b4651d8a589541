/* Parts of steps that a replay (route/admin/what_if/) runs by themselves, since it calls no provider. */
#ifndef ROUTE_SERVE_MODEL_REPLAYED_H
#define ROUTE_SERVE_MODEL_REPLAYED_H

#include "route/serve/model/internal.h"

/* The two halves of bill_charge(), for an attempt whose usage is complete. */
struct cost bill_cost(const struct model_call *call, struct attempt *attempt);
void bill_add(struct model_call *call, struct attempt *attempt, struct cost cost);

/* Reserves free tokens for an output of `output_tokens`. A replay never caps or cuts an output. */
void budget_draw_replayed(struct model_call *call, const struct candidate *candidate, uint64_t output_tokens);

/* These reorder the candidates left after a failure. The second returns false if none can continue a stream. */
void attempts_reorder(struct model_call *call, const struct candidate *failed, const struct failure *failure);
bool attempts_keep_prefill(struct model_call *call);

#endif
