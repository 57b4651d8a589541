/* Reads and checks guardrails. Only the file's patterns are compiled as they are read. */
#ifndef ROUTE_SETTINGS_GUARDRAILS_H
#define ROUTE_SETTINGS_GUARDRAILS_H

#include "route/settings/tables.h"

extern const struct schema guardrail_schema, guardrail_override_schema;
schema_finish guardrails_finish;

/* The schema row for the guardrails of a workspace, a team, a key or an endpoint. */
#define ROW_GUARDRAILS(s, says)                                                                                        \
	{.name = "guardrails",                                                                                         \
		.type = SCHEMA_OBJECT,                                                                                 \
		.offset = offsetof(s, guardrails),                                                                     \
		.restricts = true,                                                                                     \
		.object = &guardrail_override_schema,                                                                  \
		.finish = guardrails_finish,                                                                           \
		.meaning = (says)}

enum pattern_list { PATTERN_LIST_CUSTOM, PATTERN_LIST_DENIED, PATTERN_LISTS };
extern const char *const pattern_list_names[PATTERN_LISTS];

#define PATTERN_REFUSAL "%s: pattern %u cannot be used: %s" /* the list's name, a number from 1, and why */

const struct patterns *guardrails_patterns(const struct guardrails *level, enum pattern_list list); /* NULL: none */

/* Call when a level takes effect: other threads compile its patterns, and its calls wait for them. */
void guardrails_compile_later(const struct guardrails *level);

/* False: a hook set through the admin API has an address that private_networks.allow forbids. */
bool guardrails_check_hooks(
	const struct settings *settings, const struct guardrails *level, struct endpoint_complaint *complaint);

#endif
