/*
 * Conversations that the gateway keeps for `previous_response_id`: one JSON document for each answer, with what it was
 * an answer to. {"input":[items],"response":{...}}
 */
#include "proto/llm/responses/conversation.h"

static int read_background(const struct json_parser *p, struct responses_conversation *c, struct api_problem *problem)
{
	json_ref value = json_member(p, 0, SLICE("background"));

	c->background = json_is(p, value, JSON_TRUE) ? value : JSON_NONE;
	if (!chat_given(p, value) || json_type(p, value) == JSON_TRUE || json_type(p, value) == JSON_FALSE)
		return 0;
	return chat_refuse(problem, SLICE("invalid_type"), SLICE("'background' has to be true or false."),
		SLICE("background"));
}

int responses_read_conversation(
	const struct json_parser *p, struct responses_conversation *c, struct api_problem *problem)
{
	json_ref store = json_member(p, 0, SLICE("store")), previous, input;

	*c = (struct responses_conversation){.store = true, .previous = JSON_NONE, .store_value = store};
	if (chat_given(p, store)) {
		if (json_type(p, store) != JSON_TRUE && json_type(p, store) != JSON_FALSE)
			return chat_refuse(problem, SLICE("invalid_type"), SLICE("'store' has to be true or false."),
				SLICE("store"));
		c->store = json_type(p, store) == JSON_TRUE;
	}
	input = json_member(p, 0, SLICE("input"));
	if (chat_given(p, input))
		c->input = json_raw(p, input);
	if (read_background(p, c, problem))
		return -EINVAL;
	c->conversation = json_member(p, 0, SLICE("conversation"));
	c->conversation_id = json_is(p, c->conversation, JSON_STRING) ? json_string(p, c->conversation)
								      : chat_member_text(p, c->conversation, SLICE("id"));
	previous = json_member(p, 0, SLICE("previous_response_id"));
	if (!chat_given(p, previous))
		return 0;
	c->previous = previous;
	if (json_type(p, previous) != JSON_STRING || json_string(p, previous).size == 0)
		return chat_refuse(problem, SLICE("invalid_type"),
			SLICE("'previous_response_id' has to be the id of an earlier response."),
			SLICE("previous_response_id"));
	c->previous_id = json_string(p, previous);
	if (chat_given(p, c->conversation))
		return chat_refuse(problem, SLICE("invalid_value"),
			SLICE("Send 'previous_response_id' or 'conversation', not both."), SLICE("conversation"));
	return 0;
}

static void separate(struct text *t)
{
	if (t->size)
		text_char(t, ',');
}

static bool is_empty_list(struct slice value)
{
	size_t at = 1;

	while (at < value.size && value.data[at] <= ' ')
		at++;
	return value.data[0] == '[' && at == value.size - 1;
}

/* An array's elements as they stand, or a text as the message that it stands for. */
static void add_input(struct text *items, struct slice input)
{
	if (!input.size || is_empty_list(input))
		return;
	separate(items);
	if (input.data[0] == '[') {
		text_add(items, slice_of(input.data + 1, input.size - 2));
		return;
	}
	text_append(items, "{\"role\":\"user\",\"content\":", input, "}");
}

void responses_write_input(struct slice input, struct text *list)
{
	struct text items;

	text_char(list, '[');
	if (list->full)
		return;
	items = text_over(list->data + list->size, list->capacity - list->size);
	add_input(&items, input);
	list->size += items.size;
	list->full |= items.full;
	text_char(list, ']');
}

void responses_begin_kept(struct slice input, struct text *document)
{
	text_literal(document, "{\"input\":");
	responses_write_input(input, document);
}

void responses_end_kept(struct slice object, struct text *document)
{
	text_append(document, ",\"response\":", object, "}");
}

void responses_write_kept(struct slice input, struct slice object, struct text *document)
{
	responses_begin_kept(input, document);
	responses_end_kept(object, document);
}

static void copy_member(const struct json_parser *p, json_ref item, struct slice key, struct text *t)
{
	chat_write_json(t, key, chat_member_json(p, item, key));
}

/* Copies what follows an item's type and id, but for the members that only an output has. */
static void copy_input_members(const struct json_parser *p, json_ref item, struct text *t)
{
	static const char *const left_out[] = {"type", "id", "status", "created_by", NULL};

	for (json_ref m = json_first(p, item); m != JSON_NONE; m = json_next(p, m))
		if (chat_given(p, m) && !slice_is_among(json_key(p, m), left_out))
			text_append(t, ",", json_key_raw(p, m), ":", json_raw(p, m));
}

static bool is_open_reasoning(const struct json_parser *p, json_ref item)
{
	return slice_equal(chat_member_text(p, item, SLICE("type")), SLICE("reasoning")) &&
	       !chat_given(p, json_member(p, item, SLICE("encrypted_content")));
}

/* OpenAI refuses the id of reasoning that led to nothing. */
static bool has_outcome(const struct json_parser *p, json_ref item)
{
	while (item != JSON_NONE && is_open_reasoning(p, item))
		item = json_next(p, item);
	return item != JSON_NONE;
}

/* A client that does not ask for encrypted reasoning gets only its id. The provider has stored the rest. */
static bool has_stored_reasoning(const struct json_parser *p, json_ref response)
{
	json_ref store = json_member(p, response, SLICE("store"));

	if (store != JSON_NONE && json_type(p, store) == JSON_FALSE)
		return false;
	for (json_ref v = chat_first(p, json_member(p, response, SLICE("output"))); v != JSON_NONE; v = json_next(p, v))
		if (is_open_reasoning(p, v))
			return !responses_made_id(chat_member_text(p, v, SLICE("id")));
	return false;
}

/*
 * An item of an answer as one of input. Ids of messages and calls are left out: another provider, or another account of
 * this one, would look for them in vain. But reasoning that the provider finds `by_id` is refused without them.
 */
static void add_output(const struct json_parser *p, json_ref item, bool by_id, struct text *items)
{
	static const char *const with_ids[] = {"message", "function_call", "custom_tool_call", NULL};
	struct slice type = chat_member_text(p, item, SLICE("type"));
	struct slice id = by_id ? chat_member_json(p, item, SLICE("id")) : SLICE_NONE;

	if (!has_outcome(p, item))
		return;
	separate(items);
	if (is_open_reasoning(p, item) && !by_id) {
		text_literal(items, "{\"type\":\"reasoning\"");
		copy_member(p, item, SLICE("summary"), items);
		text_char(items, '}');
	} else if (slice_is_among(type, with_ids) ||
		   (slice_equal(type, SLICE("tool_search_call")) && responses_runs_at_client(p, item))) {
		text_append(items, "{\"type\":", QUOTED(type));
		chat_write_json(items, SLICE("id"), id);
		copy_input_members(p, item, items);
		text_char(items, '}');
	} else {
		text_add(items, json_raw(p, item));
	}
}

void responses_list_output(const struct json_parser *p, json_ref response, struct responses_items *list)
{
	bool by_id = has_stored_reasoning(p, response);

	for (json_ref v = chat_first(p, json_member(p, response, SLICE("output"))); v != JSON_NONE; v = json_next(p, v)) {
		size_t before = list->items.size;

		add_output(p, v, by_id, &list->items);
		if (list->items.size > before)
			responses_list_id(p, v, chat_member_text(p, v, SLICE("id")), list);
	}
}

static bool has_item(const struct json_parser *p, json_ref list, const char *type)
{
	for (json_ref v = chat_first(p, list); v != JSON_NONE; v = json_next(p, v))
		if (chat_is_type(p, v, type))
			return true;
	return false;
}

/* A summary stands for the model's turns and the tools' results. Tools and what others said stay, as Codex keeps them. */
bool responses_outlasts_summary(const struct json_parser *p, json_ref item)
{
	struct slice role = chat_member_text(p, item, SLICE("role"));

	return role.size && !slice_equal(role, SLICE("assistant"));
}

/*
 * The trigger is spent, whether it gave a summary or not. A summary replaces the model's turns and the tool results in
 * the stored conversation.
 */
static void add_compacted_input(const struct json_parser *p, json_ref input, bool summarised, struct text *items)
{
	for (json_ref v = json_first(p, input); v != JSON_NONE; v = json_next(p, v)) {
		if (summarised ? !responses_outlasts_summary(p, v) : chat_is_type(p, v, "compaction_trigger"))
			continue;
		separate(items);
		text_add(items, json_raw(p, v));
	}
}

int responses_read_kept(const struct json_parser *p, struct text *items)
{
	json_ref input = json_member(p, 0, SLICE("input")), response = json_member(p, 0, SLICE("response"));
	json_ref output = json_member(p, response, SLICE("output"));
	bool by_id = has_stored_reasoning(p, response);

	if (input == JSON_NONE || json_type(p, input) != JSON_ARRAY || output == JSON_NONE)
		return -EPROTO;
	if (has_item(p, input, "compaction_trigger"))
		add_compacted_input(p, input, has_item(p, output, "compaction"), items);
	else
		add_input(items, json_raw(p, input));
	for (json_ref v = chat_first(p, output); v != JSON_NONE; v = json_next(p, v))
		add_output(p, v, by_id, items);
	return 0;
}

void responses_continue(const struct json_parser *p, const struct responses_conversation *c, struct slice items,
	struct text *input, struct json_edits *edits)
{
	struct text joined = text_over(input->data + 1, input->capacity - 1);

	text_add(&joined, items);
	add_input(&joined, c->input);
	text_char(input, '[');
	input->size += joined.size;
	input->full |= joined.full;
	text_char(input, ']');
	json_replace(edits, p, json_member(p, 0, SLICE("input")), text_slice(input));
	json_remove(edits, p, 0, c->previous != JSON_NONE ? c->previous : c->conversation);
}

/* ---- items by their ids ---------------------------------------------------------------------------------------- */

/* What responses_write_item_id() writes, "fc_ULID_PLACE": its middle; NULL data: an id of somebody else's making. */
static struct slice response_of(struct slice id)
{
	static const struct slice prefixes[] = {{"msg_", 4}, {"fc_", 3}, {"ctc_", 4}, {"rs_", 3}, {"ig_", 3}, {"tsc_", 4}, {"cmp_", 4}, {"ws_", 3}};
	const size_t size = 26; /* a ULID's */

	for (unsigned i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++) {
		struct slice rest = slice_after(id, prefixes[i].size);

		if (slice_starts_with(id, prefixes[i]) && rest.size > size + 1 && rest.data[size] == '_' &&
			!memchr(rest.data, '_', size))
			return slice_of(rest.data, size);
	}
	return slice_of(NULL, 0);
}

bool responses_made_id(struct slice id)
{
	return response_of(id).data;
}

struct slice responses_referred(const struct json_parser *p, bool *has_sealed)
{
	json_ref input = json_member(p, 0, SLICE("input"));
	bool list = input != JSON_NONE && json_type(p, input) == JSON_ARRAY;

	*has_sealed = false;
	for (json_ref v = list ? json_first(p, input) : JSON_NONE; v != JSON_NONE; v = json_next(p, v)) {
		struct slice type = chat_member_text(p, v, SLICE("type")), response;

		if (slice_equal(type, SLICE("compaction")))
			*has_sealed |= responses_sealed_summary(p, v).data != NULL;
		if (!slice_equal(type, SLICE("item_reference")))
			continue;
		response = response_of(chat_member_text(p, v, SLICE("id")));
		if (response.data)
			return response;
	}
	return slice_of(NULL, 0);
}

unsigned responses_read_items(
	const struct json_parser *p, struct responses_kept_item *items, unsigned count, struct text *json)
{
	json_ref output = json_member(p, json_member(p, 0, SLICE("response")), SLICE("output"));
	unsigned read = 0;

	for (json_ref v = chat_first(p, output); v != JSON_NONE && read < count; v = json_next(p, v)) {
		json_ref id = json_member(p, v, SLICE("id"));
		struct text item = text_over(json->data + json->size, json->capacity - json->size);

		if (id == JSON_NONE)
			continue;
		add_output(p, v, false, &item);
		json->size += item.size;
		json->full |= item.full;
		items[read++] = (struct responses_kept_item){json_raw(p, id), text_slice(&item)};
	}
	return read;
}

static const struct responses_kept_item *find_item(
	const struct json_parser *p, json_ref item, const struct responses_kept_item *items, unsigned count)
{
	struct slice id = chat_member_json(p, item, SLICE("id"));

	for (unsigned i = 0; i < count && chat_is_type(p, item, "item_reference"); i++)
		if (slice_equal(items[i].id, id))
			return &items[i];
	return NULL;
}

unsigned responses_write_referred(
	const struct json_parser *p, const struct responses_kept_item *items, unsigned count, struct text *input)
{
	unsigned found = 0;

	text_char(input, '[');
	for (json_ref v = chat_first(p, json_member(p, 0, SLICE("input"))); v != JSON_NONE; v = json_next(p, v)) {
		const struct responses_kept_item *item = find_item(p, v, items, count);
		struct slice json = item ? item->json : json_raw(p, v);

		found += item != NULL;
		if (!json.size)
			continue;
		text_string(input, input->size > 1 ? "," : "");
		text_add(input, json);
	}
	text_char(input, ']');
	return found;
}
