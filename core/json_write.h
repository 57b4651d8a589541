/*
 * Appends the members of JSON objects to a `struct text`. Each function writes the comma that is needed, the name and
 * the value. A NULL name writes an item of an array. Names are the program's own and are not escaped.
 *
 * The last byte of the text decides on the comma. An empty text gets none, and white space counts as the end of a
 * value, since embedded JSON may end in it. The hot path writes literals instead, which is faster.
 */
#ifndef CORE_JSON_WRITE_H
#define CORE_JSON_WRITE_H

#include "core/text.h"

/* Returns `json`, to which the caller then writes the value. */
struct text *json_put(struct text *json, const char *name);
struct text *json_put_key(struct text *json, struct slice key); /* The same, but the key is escaped. */

/* The caller closes these with a brace or a bracket. */
void json_put_object(struct text *json, const char *name);
void json_put_array(struct text *json, const char *name);

void json_put_null(struct text *json, const char *name);
void json_put_bool(struct text *json, const char *name, bool value);
void json_put_u64(struct text *json, const char *name, uint64_t value);
void json_put_usd(struct text *json, const char *name, int64_t nusd);
void json_put_time(struct text *json, const char *name, uint64_t wall_ns);
void json_put_text(struct text *json, const char *name, struct slice value);
void json_put_strings(struct text *json, const char *name, char *const *values, size_t count);

/* These write null for a NULL string, and for a slice whose data is NULL. */
void json_put_string(struct text *json, const char *name, const char *value);
void json_put_text_or_null(struct text *json, const char *name, struct slice value);
void json_put_nonempty(struct text *json, const char *name, const char *value); /* null for "" too */

/* These write null for 0. */
void json_put_u64_or_null(struct text *json, const char *name, uint64_t value);
void json_put_time_or_null(struct text *json, const char *name, uint64_t wall_ns);

/* Writes the name, and null unless `known`. Returns `known`: the caller then writes the value. */
bool json_put_known(struct text *json, const char *name, bool known);

#endif
