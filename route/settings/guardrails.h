/* Reading and checking guardrails. Their patterns are compiled as they are read, into the same memory. */
#ifndef ROUTE_SETTINGS_GUARDRAILS_H
#define ROUTE_SETTINGS_GUARDRAILS_H

#include "route/settings/settings_tables.h"

extern const struct schema guardrail_schema, guardrail_override_schema;
schema_finish guardrails_finish, guardrail_overrides_finish;

/* The row of a workspace, a key or an endpoint. */
#define ROW_GUARDRAILS(s, says)                                                                                        \
	{                                                                                                              \
		.name = "guardrails", .type = SCHEMA_OBJECT, .offset = offsetof(s, guardrails), .restricts = true,     \
		.object = &guardrail_override_schema, .finish = guardrail_overrides_finish, .meaning = (says)          \
	}

/* False: a hook of the admin API has an address that webhooks.allow forbids. */
bool guardrails_check_hooks(
	const struct settings *settings, const struct guardrails *level, struct endpoint_complaint *complaint);

#endif
