/* Reading and checking the routing preferences of workspaces, teams and keys. */
#ifndef ROUTE_SETTINGS_PREFERENCES_H
#define ROUTE_SETTINGS_PREFERENCES_H

#include "route/settings/tables.h"
#include "route/types/preferences.h"

extern const struct schema preference_schema;

/* The row of a struct that has `struct routing_preferences routing`. */
#define ROW_PREFERENCES(s, says)                                                                                       \
	{.name = "routing",                                                                                            \
		.type = SCHEMA_OBJECT,                                                                                 \
		.offset = offsetof(s, routing),                                                                        \
		PRESENT(s, routing.given),                                                                             \
		.object = &preference_schema,                                                                          \
		.meaning = (says)}

/* False: `settings` has no model with this name. `model` is a cache's embedding_model, and may be NULL. */
bool settings_check_embedder(const struct settings *settings, const char *model, struct endpoint_complaint *complaint);

/* False: the preferences name a model or a provider that `settings` lacks. */
bool settings_check_preferences(const struct settings *settings, const struct routing_preferences *preferences,
	struct endpoint_complaint *complaint);

#endif
