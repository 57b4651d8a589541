/* What a refusal calls the owner of a limit or a budget. */
#ifndef ROUTE_SERVE_CALL_SCOPE_NAME_H
#define ROUTE_SERVE_CALL_SCOPE_NAME_H

#include "route/serve/call/call.h"

struct named_scope {
	const char *scope; /* as in receipts */
	struct slice name; /* the display name or the name, or else the id; it lives as long as the request */
};

/* For the request's key, team, workspace and plan, and for the tag or the user that `id` names. */
struct named_scope request_name_budget(const struct request *request, enum budget_place place, const char *id);

/* These also know the call's endpoint, user and address. */
struct named_scope call_name_budget(const struct call *call, enum budget_place place, const char *tag);
struct named_scope call_name_limit(const struct call *call, enum limit_place place);

/* Appends "Team Payments" at the start of a sentence, and else "team Payments". */
void named_scope_print(struct named_scope named, bool begins_sentence, struct text *message);

static inline void api_error_set_scope(struct api_error *error, struct named_scope named)
{
	error->scope = named.scope;
	error->scope_name = named.name;
}

#endif
