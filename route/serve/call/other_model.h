/* What a caller is told of other models, when the budget for the one that they asked for has too little left. */
#ifndef ROUTE_SERVE_CALL_OTHER_MODEL_H
#define ROUTE_SERVE_CALL_OTHER_MODEL_H

#include "route/serve/call/call.h"

/* For a call that a bound by model has refused: a like model for which its budgets have money. NULL: there is none. */
const struct model_settings *other_model_find(struct call *call, const struct limit_request *limit);

/* Remembers that `served` took the place of the call's first model, if that is because a budget is too low. */
void other_model_note_fallback(const struct call *call, const struct model_settings *served);

/*
 * Returns the model that has last served at this node in place of one that this budget could not pay for. NULL: none
 * has, or the budget has more left since.
 */
const struct model_settings *other_model_fallback(const struct request *request, const struct budget_scope *scope);

#endif
