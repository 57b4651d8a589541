/* How much of their own budget a caller has used, in the forms that coding agents show. */
#ifndef ROUTE_SERVE_CALL_OWN_BUDGET_H
#define ROUTE_SERVE_CALL_OWN_BUDGET_H

#include "route/metering/money/calendar.h"
#include "route/serve/call/call.h"

/* The window of a budget that is nearest to its limit. */
struct own_budget {
	enum budget_window window;
	struct budget_span span;
	int64_t used_nusd, limit_nusd;
	uint64_t percent; /* rounded down, and at most 100 */
};

/* Both keep `fullest` if it is fuller, so it starts zeroed. They return false if there is no limit in any window. */
bool own_budget_of_scope(const struct request *request, const struct budget_scope *scope, struct own_budget *fullest);
bool own_budget_of_key(const struct request *request, struct own_budget *fullest);

/* Adds x-codex-primary-*, for the person who has signed in, or else for the key and its owner. */
void own_budget_add_codex_headers(const struct call *call, struct text *headers);
/* Adds anthropic-ratelimit-unified-* likewise. Their budgets for the model that answers count too. */
void own_budget_add_claude_headers(const struct call *call, const struct model_settings *model, struct text *headers);

#endif
