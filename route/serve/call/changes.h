/*
 * A request keeps the settings that it began with, and its guardrails have run under them. So a call that has waited is
 * not sent if anything has changed that could refuse it. Other changes leave it alone.
 */
#ifndef ROUTE_SERVE_CALL_CHANGES_H
#define ROUTE_SERVE_CALL_CHANGES_H

#include "route/control/tenancy/tenant_index.h"
#include "route/serve/call/call.h"

/* Whether the restrictions of the call's key, team, workspace, person or endpoint have changed since it began. */
bool changes_restrict(const struct call *call);
/* The same for its lists of models and providers, where a call has no candidates to check against them. */
bool changes_alter_lists(const struct call *call);

bool changes_alter_field(const struct schema_field *field, const void *then, const void *now);
const void *changes_find_tenant(
	const struct snapshot *snapshot, enum tenant_kind kind, const char *id); /* `id` may be NULL */

#endif
