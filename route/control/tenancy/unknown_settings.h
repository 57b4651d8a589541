/*
 * The settings in a stored row that this release lacks, because a newer one wrote them. They are skipped when the row
 * is read, and written back when it changes. Only the store has their values.
 *
 * Any map in a row's settings may have a member `critical`, which lists those of its members that must not be ignored.
 * If this release lacks one of them, it refuses the row's object: see tenant_refused().
 */
#ifndef ROUTE_CONTROL_TENANCY_UNKNOWN_SETTINGS_H
#define ROUTE_CONTROL_TENANCY_UNKNOWN_SETTINGS_H

#include "core/trie.h"
#include "route/control/tenancy/json_config.h"
#include "store/records.h"

#define UNKNOWN_CRITICAL "critical"

enum { UNKNOWN_PATH_BYTES = 64 };

/* What a row has that this release lacks. Zeroed: nothing. */
struct unknown_settings {
	bool any;                      /* A change of the row has to restore them. */
	bool critical;                 /* `path` is a setting that must not be ignored. */
	char path[UNKNOWN_PATH_BYTES]; /* the first of them, cut to this size; empty if only `critical` is there */
};

/* Takes the members that `schema` lacks out of a row's map, at every level, and notes them in `unknown`. */
void unknown_settings_take(struct unknown_settings *unknown, const struct schema *schema, struct config_node *map,
	const struct json_config *document);

/*
 * Prints a field's `value` without null members, and adds the unknown members that only `old` has. An item of a list
 * gets those of the old item with the same first field. `old` may be JSON_NONE.
 */
void unknown_settings_print_value(const struct json_parser *json, const struct schema_field *field, json_ref value,
	json_ref old, struct text *out);
void unknown_settings_print_map(
	const struct json_parser *json, const struct schema *schema, json_ref map, json_ref old, struct text *out);

/*
 * Prints `row`, which is about to replace the stored one, with the unknown settings of that one. `schema` is that of
 * its settings. Returns 0 or -errno. The caller frees `whole`, even after -errno.
 */
int unknown_settings_restore(const struct store *store, struct json_parser *json, const struct schema *schema,
	struct record row, struct text *whole);

/* Logs each refused object, and each ignored setting of a kind once: `told` remembers those. `log` may be NULL. */
void unknown_settings_warn(const struct unknown_settings *unknown, struct log_writer *log, struct trie *told,
	const char *kind, struct slice id);

#endif
