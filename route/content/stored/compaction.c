#include "route/content/stored/compaction.h"

#include "proto/json/arena.h"
#include "route/content/guardrails/seal.h"
#include "route/content/guardrails/summaries.h"

#include <errno.h>

/* What is sealed is the item's whole `encrypted_content`, as JSON. */
static struct seal seal_of(const struct conversation *conversation)
{
	return (struct seal){conversation->master_key, conversation->stored.scope.key->workspace, SUMMARY_SEAL_PURPOSE};
}

/* The view holds the input. */
static void write_kept_items(const struct json_parser *json, struct slice request_id, struct text *out)
{
	char memory[RESPONSES_ITEM_FRAME_BYTES];
	uint32_t place = 0;

	for (json_ref v = json_first(json, 0); v != JSON_NONE; v = json_next(json, v)) {
		struct text id = text_over(memory, sizeof(memory));

		if (!responses_outlasts_summary(json, v))
			continue;
		text_append(&id, "\"msg_", request_id);
		text_u64(&id, ++place);
		text_char(&id, '"');
		if (json_member(json, v, SLICE("content")) != JSON_NONE)
			responses_show_item(json, v, text_slice(&id), out);
		else
			text_add(out, json_raw(json, v));
		text_char(out, ',');
	}
}

/* The view holds the response. Returns all of the result that follows the kept items; NULL data: out of memory. */
static struct slice write_end(const struct conversation *conversation)
{
	static const struct slice repeated[] = {SLICE_INIT("id"), SLICE_INIT("created_at"), SLICE_INIT("model"),
		SLICE_INIT("usage"), SLICE_INIT("x-llm-gateway")};
	const struct stored_scope *scope = &conversation->stored.scope;
	const struct seal seal = seal_of(conversation);
	json_ref item = chat_first(scope->json, json_member(scope->json, 0, SLICE("output")));
	const struct iovec summary = iovec_of(chat_member_json(scope->json, item, SLICE("encrypted_content")));
	struct slice sealed = seal_text(&seal, scope->arena, RESPONSES_SEALED_MARK, &summary, 1);
	struct text end =
		arena_text(scope->arena, sealed.size + json_document(scope->json).size + RESPONSES_ITEM_FRAME_BYTES);

	text_literal(&end, "{\"type\":\"compaction\"");
	chat_write_json(&end, SLICE("id"), chat_member_json(scope->json, item, SLICE("id")));
	chat_write_text(&end, SLICE("encrypted_content"), sealed);
	text_literal(&end, "}]");
	for (size_t i = 0; i < countof(repeated); i++)
		chat_write_json(&end, repeated[i], chat_member_json(scope->json, 0, repeated[i]));
	text_char(&end, '}');
	return sealed.data ? text_or(&end, SLICE_NONE) : SLICE_NONE;
}

int compaction_write(
	const struct conversation *conversation, const struct iovec *response, unsigned count, struct slice *result)
{
	const struct stored_scope *scope = &conversation->stored.scope;
	struct slice end;
	struct text out;

	if (json_parse_pieces(scope->json, scope->arena, response, count) < 0)
		return -ENOMEM;
	if (!slice_equal(chat_member_text(scope->json, 0, SLICE("object")), SLICE("response")))
		return 0;
	if (!slice_equal(chat_member_text(scope->json, 0, SLICE("status")), SLICE("completed")))
		return -EMSGSIZE;
	end = write_end(conversation);
	if (!end.data || conversation_view_input(conversation) < 0)
		return -ENOMEM;
	out = arena_text(scope->arena, json_document(scope->json).size + end.size +
					       (json_count(scope->json, 0) + 1) * (size_t)RESPONSES_ITEM_FRAME_BYTES);
	text_literal(&out, "{\"object\":\"response.compaction\",\"output\":[");
	write_kept_items(scope->json, conversation->request_id, &out);
	text_add(&out, end);
	*result = text_slice(&out);
	return out.full ? -ENOMEM : 0;
}

struct summary_parts {
	struct slice sealed, table, copy; /* A summary of the gateway's own has only the first. */
};

static struct summary_parts parts_of(const struct json_parser *json, json_ref item)
{
	struct slice rest = responses_sealed_summary(json, item);
	const struct slice sealed = slice_cut(&rest, SUMMARY_TABLE_SEPARATOR);
	const struct slice table = slice_cut(&rest, SUMMARY_TABLE_SEPARATOR);

	return (struct summary_parts){sealed, table, rest};
}

/*
 * The copy needs no seal, since the client could send that text by itself. It counts only beside a table: such a
 * request is opened just once, so copies within copies cost nothing.
 */
static int write_opened(const struct conversation *conversation, const struct summary_parts *parts, struct text *out)
{
	const struct seal seal = seal_of(conversation);
	struct slice plain = SLICE_NONE;
	int err = seal_open(&seal, conversation->stored.scope.arena, parts->sealed, &plain);

	if (err == -EBADMSG && parts->table.size && parts->copy.size) {
		text_json(out, parts->copy);
		return 0;
	}
	if (!err)
		text_add(out, plain);
	return err;
}

/* An opened summary is shorter than a sealed one, unless the client has altered its copy. */
int compaction_open(const struct conversation *conversation, struct slice *body)
{
	const struct stored_scope *scope = &conversation->stored.scope;
	const struct json_parser *json = scope->json;
	char *memory = arena_zalloc(scope->arena, body->size + BUFFER_PADDING_BYTES);
	struct text out = text_over(memory, body->size);
	size_t copied_bytes = 0;

	if (!memory)
		return -ENOMEM;
	for (json_ref v = json_first(json, json_member(json, 0, SLICE("input"))); v != JSON_NONE;
		v = json_next(json, v)) {
		const struct summary_parts parts = parts_of(json, v);
		struct slice old;
		int err;

		if (!parts.sealed.data)
			continue;
		old = chat_member_json(json, v, SLICE("encrypted_content"));
		text_add(&out, slice_of(body->data + copied_bytes, (size_t)(old.data - body->data) - copied_bytes));
		err = write_opened(conversation, &parts, &out);
		if (err)
			return err;
		copied_bytes = (size_t)(old.data - body->data) + old.size;
	}
	text_add(&out, slice_after(*body, copied_bytes));
	*body = text_slice(&out);
	return out.full ? -EBADMSG : 0;
}

struct slice compaction_last_table(const struct json_parser *request)
{
	struct slice table = SLICE_NONE;

	for (json_ref v = json_first(request, json_member(request, 0, SLICE("input"))); v != JSON_NONE;
		v = json_next(request, v)) {
		const struct summary_parts parts = parts_of(request, v);

		if (parts.table.size)
			table = parts.table;
	}
	return table;
}

struct api_error compaction_error(int err)
{
	if (err == -ENOMEM)
		return api_error_no_memory();
	return api_error_of(400, SLICE("invalid_encrypted_content"),
		SLICE("A compaction item was altered, or was made for another workspace or under another master key. "
		      "Send the conversation itself."),
		SLICE("input"));
}
