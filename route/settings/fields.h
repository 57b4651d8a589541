/*
 * Which fields differ between two files as they were written. A field is a path through the schema, such as
 * "providers.timeouts.total_ms", and has one hash for all providers. Secrets and the values of variables are left out,
 * so a comparison lets nobody test a guess at them.
 */
#ifndef ROUTE_SETTINGS_FIELDS_H
#define ROUTE_SETTINGS_FIELDS_H

#include "core/config_tree.h"

struct settings;

struct field_digest {
	uint64_t hash;
	bool has_variable;            /* A variable was replaced, by its value or its default. */
	struct field_digest *members; /* one for each row of its schema; NULL: none was given */
};

/* Sets memory->failed when out of memory. */
struct field_digest settings_digest_make(const struct config_node *root, struct config_memory *memory);

/* `settings` must come from settings_load() or settings_parse(). */
const struct field_digest *settings_digest(const struct settings *settings);

/* Called, in the schema's order, for each field that has changed or that has a variable in `after`. */
typedef void settings_tell_field(void *context, const char *path, bool changed, bool has_variable);
void settings_compare_fields(
	const struct settings *before, const struct settings *after, settings_tell_field *tell, void *context);

#endif
