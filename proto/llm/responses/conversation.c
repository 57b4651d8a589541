#include "proto/llm/responses/conversation.h"

/* OpenAI's bounds. */
enum { ITEMS_MAX = 20, METADATA_PAIRS_MAX = 16, METADATA_KEY_CHARACTERS_MAX = 64, METADATA_VALUE_CHARACTERS_MAX = 512 };

static struct slice type_of(const struct json_parser *p, json_ref item)
{
	struct slice type = chat_member_text(p, item, SLICE("type"));

	return type.data ? type : SLICE("message");
}

static bool is_message(const struct json_parser *p, json_ref item)
{
	return slice_equal(type_of(p, item), SLICE("message"));
}

/* ---- new items ---- */

/* A new id has no second "_", so that it is not taken for the id of a response's item. */
void responses_list_id(const struct json_parser *p, json_ref item, struct slice own_id, struct responses_items *list)
{
	text_string(&list->ids, list->count++ ? "," : "");
	if (own_id.size) {
		text_json(&list->ids, own_id);
		return;
	}
	text_string(&list->ids, is_message(p, item) ? "\"msg_" : "\"item_");
	text_append(&list->ids, list->request_id, list->count, "\"");
}

/* A trigger is spent with its turn. A client's ids need not be unique, so each item is listed under a new one. */
void responses_list_input(const struct json_parser *p, json_ref first, struct responses_items *list)
{
	for (json_ref v = first; v != JSON_NONE; v = json_next(p, v)) {
		if (json_type(p, v) != JSON_OBJECT || slice_equal(type_of(p, v), SLICE("compaction_trigger")))
			continue;
		text_append(&list->items, list->count ? "," : "", json_raw(p, v));
		responses_list_id(p, v, SLICE_NONE, list);
	}
}

static int refuse_items(struct api_problem *problem, struct slice message)
{
	return chat_refuse(problem, SLICE("invalid_value"), message, SLICE("items"));
}

static int check_item(const struct json_parser *p, json_ref item, struct api_problem *problem)
{
	json_ref content = json_member(p, item, SLICE("content"));

	if (slice_equal(type_of(p, item), SLICE("item_reference")) ||
		slice_equal(type_of(p, item), SLICE("compaction_trigger")))
		return refuse_items(
			problem, SLICE("A conversation takes no item_reference and no compaction_trigger."));
	if (is_message(p, item) && (!chat_member_text(p, item, SLICE("role")).size ||
					   (!json_is(p, content, JSON_STRING) && !json_is(p, content, JSON_ARRAY))))
		return refuse_items(problem,
			SLICE("Each of 'items' has to be a message with 'role' and 'content', or have another 'type'."));
	return 0;
}

int responses_check_items(const struct json_parser *p, json_ref items, struct api_problem *problem)
{
	int err = 0;

	if (!chat_given(p, items))
		return 0;
	if (json_type(p, items) != JSON_ARRAY || json_count(p, items) > ITEMS_MAX)
		return refuse_items(problem, SLICE("'items' has to be an array of at most 20 items."));
	for (json_ref v = json_first(p, items); v != JSON_NONE && !err; v = json_next(p, v))
		err = check_item(p, v, problem);
	return err;
}

int responses_check_metadata(const struct json_parser *p, json_ref metadata, struct api_problem *problem)
{
	bool valid;

	if (!chat_given(p, metadata))
		return 0;
	valid = json_type(p, metadata) == JSON_OBJECT && json_count(p, metadata) <= METADATA_PAIRS_MAX;
	for (json_ref v = json_first(p, metadata); valid && v != JSON_NONE; v = json_next(p, v))
		valid = json_type(p, v) == JSON_STRING &&
			chat_count_characters(json_key(p, v)) <= METADATA_KEY_CHARACTERS_MAX &&
			chat_count_characters(json_string(p, v)) <= METADATA_VALUE_CHARACTERS_MAX;
	if (valid)
		return 0;
	return chat_refuse(problem, SLICE("invalid_value"),
		SLICE("'metadata' has to be an object of at most 16 strings. A name may have 64 characters, and a value 512."),
		SLICE("metadata"));
}

/* ---- the stored conversation ---- */

static struct slice elements_of(const struct json_parser *p, json_ref list)
{
	struct slice raw = json_raw(p, list);

	return slice_of(raw.data + 1, raw.size - 2);
}

int responses_read_stored(const struct json_parser *p, struct responses_stored *stored)
{
	json_ref object = json_member(p, 0, SLICE("conversation"));
	json_ref ids = json_member(p, 0, SLICE("ids")), items = json_member(p, 0, SLICE("items"));

	if (object == JSON_NONE || !json_is(p, ids, JSON_ARRAY) || !json_is(p, items, JSON_ARRAY) ||
		json_count(p, ids) != json_count(p, items))
		return -EPROTO;
	*stored = (struct responses_stored){json_raw(p, object), elements_of(p, ids), elements_of(p, items)};
	return 0;
}

size_t responses_stored_bytes(const struct responses_stored *stored, const struct responses_items *added)
{
	return stored->object.size + stored->ids.size + stored->items.size + added->ids.size + added->items.size +
	       RESPONSES_ITEM_FRAME_BYTES;
}

static void join(struct text *row, struct slice old, const struct text *added)
{
	text_add(row, old);
	text_string(row, old.size && added->size ? "," : "");
	text_add(row, text_slice(added));
}

void responses_write_stored(
	const struct responses_stored *stored, const struct responses_items *added, struct text *row)
{
	text_append(row, "{\"conversation\":", stored->object, ",\"ids\":[");
	join(row, stored->ids, &added->ids);
	text_literal(row, "],\"items\":[");
	join(row, stored->items, &added->items);
	text_literal(row, "]}");
}

/* ---- items for clients ---- */

static void show_text(const struct json_parser *p, json_ref message, json_ref text, struct text *json)
{
	bool is_output = slice_equal(chat_member_text(p, message, SLICE("role")), SLICE("assistant"));

	text_string(json, is_output ? "[{\"type\":\"output_text\",\"annotations\":[],\"text\":"
				    : "[{\"type\":\"input_text\",\"text\":");
	text_append(json, json_raw(p, text), "}]");
}

void responses_show_item(const struct json_parser *p, json_ref item, struct slice id, struct text *json)
{
	json_ref content = is_message(p, item) ? json_member(p, item, SLICE("content")) : JSON_NONE;
	bool has_status = is_message(p, item) || slice_starts_with(type_of(p, item), SLICE("function_call"));

	text_append(json, "{\"id\":", id);
	if (json_member(p, item, SLICE("type")) == JSON_NONE)
		text_literal(json, ",\"type\":\"message\"");
	if (has_status && json_member(p, item, SLICE("status")) == JSON_NONE)
		text_literal(json, ",\"status\":\"completed\"");
	for (json_ref m = json_first(p, item); m != JSON_NONE; m = json_next(p, m)) {
		if (slice_equal(json_key(p, m), SLICE("id")))
			continue;
		text_append(json, ",", json_key_raw(p, m), ":");
		if (m == content && json_type(p, m) == JSON_STRING)
			show_text(p, item, m, json);
		else
			text_add(json, json_raw(p, m));
	}
	text_char(json, '}');
}

struct slice responses_sealed_summary(const struct json_parser *p, json_ref item)
{
	struct slice content = chat_member_text(p, item, SLICE("encrypted_content"));

	if (!slice_equal(type_of(p, item), SLICE("compaction")) || !slice_starts_with(content, RESPONSES_SEALED_MARK))
		return SLICE_NONE;
	return slice_after(content, RESPONSES_SEALED_MARK.size);
}
