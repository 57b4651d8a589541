#include "route/control/tenancy/unknown_settings.h"

#include "core/buffer.h"
#include "core/json_write.h"
#include "core/log.h"
#include "proto/llm/chat/chat.h"
#include "route/control/tenancy/tenant.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- reading ---- */

static bool is_listed(const struct config_node *list, struct slice name)
{
	for (const struct config_entry *entry = list ? list->first : NULL; entry; entry = entry->next)
		if (slice_equal(entry->value->text, name))
			return true;
	return false;
}

/*
 * Notes an unknown setting, and keeps the path of the first or of a critical one. A setting that is null asks for
 * nothing, so it is not critical even if it is listed.
 */
static void note(struct unknown_settings *unknown, const struct config_entry *entry, const struct config_node *critical,
	const struct json_config *document)
{
	bool is_critical = is_listed(critical, entry->key->text) && !config_is_null(entry->value);

	unknown->any = true;
	if (slice_equal(entry->key->text, SLICE(UNKNOWN_CRITICAL)) || unknown->critical ||
		(unknown->path[0] && !is_critical))
		return;
	unknown->critical = is_critical;
	snprintf(unknown->path, sizeof(unknown->path), "%s", json_config_path(document, entry->key->line));
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the schema */
void unknown_settings_take(struct unknown_settings *unknown, const struct schema *schema, struct config_node *map,
	const struct json_config *document)
{
	const struct config_node *critical;

	if (map->kind != CONFIG_MAP)
		return;
	critical = config_member(map, UNKNOWN_CRITICAL);
	for (struct config_entry *entry = map->first; entry; entry = entry->next) {
		const struct schema_field *field = schema_find(schema, entry->key->text);

		if (!field) {
			note(unknown, entry, critical, document);
			json_config_unlink(map, entry);
		} else if (field->type == SCHEMA_OBJECT) {
			unknown_settings_take(unknown, field->object, entry->value, document);
		} else if (field->type == SCHEMA_LIST) {
			for (struct config_entry *item = entry->value->first; item; item = item->next)
				unknown_settings_take(unknown, field->object, item->value, document);
		}
	}
}

void unknown_settings_warn(const struct unknown_settings *unknown, struct log_writer *log, struct trie *told,
	const char *kind, struct slice id)
{
	char memory[2 * UNKNOWN_PATH_BYTES];
	struct text name = text_over(memory, sizeof(memory));
	const struct log_field fields[] = {LOG_TEXT("kind", slice_of_string(kind)), LOG_TEXT("id", id),
		LOG_TEXT("field", slice_of_string(unknown->path))};

	text_append(&name, kind, " ", slice_of_string(unknown->path));
	if (!log || !unknown->path[0] || (!unknown->critical && trie_find(told, text_slice(&name))))
		return;
	log_say(log, LOG_WARN,
		unknown->critical
			? "a stored object is out of use, because only a newer tollgate can enforce one of its settings"
			: "stored objects have a setting of a newer tollgate, which this one keeps but ignores",
		fields, countof(fields));
	if (!unknown->critical)
		(void)trie_put(told, text_slice(&name), NULL, NULL); /* without memory, the warning comes again */
}

/* ---- writing ---- */

static json_ref member_of(const struct json_parser *json, json_ref map, struct slice name)
{
	return json_is(json, map, JSON_OBJECT) ? json_member(json, map, name) : JSON_NONE;
}

static json_ref first_of(const struct json_parser *json, json_ref value, enum json_type type)
{
	return json_is(json, value, type) ? json_first(json, value) : JSON_NONE;
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the schema */
void unknown_settings_print_map(
	const struct json_parser *json, const struct schema *schema, json_ref map, json_ref old, struct text *out)
{
	if (json_type(json, map) != JSON_OBJECT) {
		text_add(out, json_raw(json, map));
		return;
	}
	text_char(out, '{');
	for (json_ref at = json_first(json, map); at != JSON_NONE; at = json_next(json, at)) {
		const struct schema_field *field = schema_find(schema, json_key(json, at));
		const json_ref kept = member_of(json, old, json_key(json, at));

		if (field && json_type(json, at) == JSON_NULL)
			continue;
		json_put_key(out, json_key(json, at));
		if (field)
			unknown_settings_print_value(json, field, at, kept, out);
		else
			text_add(out, json_raw(json, at));
	}
	for (json_ref at = first_of(json, old, JSON_OBJECT); at != JSON_NONE; at = json_next(json, at)) {
		if (schema_find(schema, json_key(json, at)) || json_member(json, map, json_key(json, at)) != JSON_NONE)
			continue;
		json_put_key(out, json_key(json, at));
		text_add(out, json_raw(json, at));
	}
	text_char(out, '}');
}

/* Compares only known members, since `b` may have others, and a null member is the same as none. */
/* NOLINTNEXTLINE(misc-no-recursion): as deep as the schema */
static bool have_same(const struct json_parser *json, const struct schema_field *field, json_ref a, json_ref b)
{
	struct slice name = slice_of_string(field->name);

	if (field->type != SCHEMA_OBJECT)
		return slice_equal(chat_member_json(json, a, name), chat_member_json(json, b, name));
	for (unsigned i = 0; i < field->object->count; i++)
		if (!have_same(json, &field->object->fields[i], member_of(json, a, name), member_of(json, b, name)))
			return false;
	return true;
}

/*
 * Returns the list's counterpart of `item`, or JSON_NONE. The first field identifies a list's item, as an endpoint's
 * slug does. Among equal ones, the same position counts.
 */
static json_ref same_item(
	const struct json_parser *json, const struct schema *schema, json_ref item, unsigned position, json_ref list)
{
	json_ref found = JSON_NONE;
	unsigned i = 0;

	for (json_ref at = first_of(json, list, JSON_ARRAY); at != JSON_NONE; at = json_next(json, at), i++)
		if ((found == JSON_NONE || i == position) && have_same(json, &schema->fields[0], item, at))
			found = at;
	return found;
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the schema */
void unknown_settings_print_value(const struct json_parser *json, const struct schema_field *field, json_ref value,
	json_ref old, struct text *out)
{
	unsigned i = 0;

	if (field->type == SCHEMA_OBJECT) {
		unknown_settings_print_map(json, field->object, value, old, out);
	} else if (field->type == SCHEMA_LIST && json_type(json, value) == JSON_ARRAY) {
		text_char(out, '[');
		for (json_ref at = json_first(json, value); at != JSON_NONE; at = json_next(json, at)) {
			json_put(out, NULL);
			unknown_settings_print_map(
				json, field->object, at, same_item(json, field->object, at, i++, old), out);
		}
		text_char(out, ']');
	} else {
		text_add(out, json_raw(json, value));
	}
}

static void print_tenant_row(
	const struct json_parser *json, const struct schema *schema, json_ref row, json_ref old, struct text *out)
{
	text_char(out, '{');
	for (json_ref at = json_first(json, row); at != JSON_NONE; at = json_next(json, at)) {
		struct slice name = json_key(json, at);

		json_put_key(out, name);
		if (slice_equal(name, SLICE("meta")))
			unknown_settings_print_map(json, &tenant_meta_schema, at, member_of(json, old, name), out);
		else if (slice_equal(name, SLICE("settings")))
			unknown_settings_print_map(json, schema, at, member_of(json, old, name), out);
		else
			text_add(out, json_raw(json, at));
	}
	text_char(out, '}');
}

int unknown_settings_restore(const struct store *store, struct json_parser *json, const struct schema *schema,
	struct record row, struct text *whole)
{
	const bool is_tenant = row.table != RECORDS_SECTIONS && row.table != RECORDS_OVERRIDES;
	char *stored;
	size_t stored_size = 0;
	int rc = records_get(store, row.table, row.id, &stored, &stored_size);
	const size_t bytes = row.value.size + stored_size + strlen("[,]");
	struct text both = text_over(calloc(1, bytes + BUFFER_PADDING_BYTES), bytes);

	*whole = text_over(malloc(bytes), bytes);
	if (rc == 0 && (!both.data || !whole->data))
		rc = -ENOMEM;
	if (rc == 0) {
		text_append(&both, "[", row.value, ",", slice_of(stored, stored_size), "]");
		rc = json_try_parse(json, text_slice(&both));
	}
	if (rc == 0)
		(is_tenant ? print_tenant_row : unknown_settings_print_map)(
			json, schema, json_first(json, 0), json_next(json, json_first(json, 0)), whole);
	free(stored);
	free(both.data);
	return rc == 0 && whole->full ? -E2BIG : rc;
}
