#include "core/json_write.h"

struct text *json_put(struct text *json, const char *name)
{
	if (json->size && !strchr("{[:,", json->data[json->size - 1]))
		text_char(json, ',');
	if (name)
		text_append(json, "\"", name, "\":");
	return json;
}

struct text *json_put_key(struct text *json, struct slice key)
{
	text_json(json_put(json, NULL), key);
	text_char(json, ':');
	return json;
}

void json_put_object(struct text *json, const char *name)
{
	text_char(json_put(json, name), '{');
}

void json_put_array(struct text *json, const char *name)
{
	text_char(json_put(json, name), '[');
}

void json_put_null(struct text *json, const char *name)
{
	text_literal(json_put(json, name), "null");
}

void json_put_bool(struct text *json, const char *name, bool value)
{
	text_string(json_put(json, name), value ? "true" : "false");
}

void json_put_u64(struct text *json, const char *name, uint64_t value)
{
	text_u64(json_put(json, name), value);
}

void json_put_usd(struct text *json, const char *name, int64_t nusd)
{
	text_usd(json_put(json, name), nusd);
}

void json_put_time(struct text *json, const char *name, uint64_t wall_ns)
{
	text_char(json_put(json, name), '"');
	text_rfc3339(json, wall_ns);
	text_char(json, '"');
}

void json_put_text(struct text *json, const char *name, struct slice value)
{
	text_json(json_put(json, name), value);
}

void json_put_text_or_null(struct text *json, const char *name, struct slice value)
{
	text_json_or_null(json_put(json, name), value);
}

void json_put_string(struct text *json, const char *name, const char *value)
{
	json_put_text_or_null(json, name, slice_of_string(value));
}

void json_put_nonempty(struct text *json, const char *name, const char *value)
{
	json_put_text_or_null(json, name, slice_of_nonempty(value));
}

void json_put_u64_or_null(struct text *json, const char *name, uint64_t value)
{
	if (json_put_known(json, name, value))
		text_u64(json, value);
}

void json_put_time_or_null(struct text *json, const char *name, uint64_t wall_ns)
{
	if (wall_ns)
		json_put_time(json, name, wall_ns);
	else
		json_put_null(json, name);
}

void json_put_strings(struct text *json, const char *name, char *const *values, size_t count)
{
	json_put_array(json, name);
	for (size_t i = 0; i < count; i++)
		json_put_string(json, NULL, values[i]);
	text_char(json, ']');
}

bool json_put_known(struct text *json, const char *name, bool known)
{
	text_string(json_put(json, name), known ? "" : "null");
	return known;
}
