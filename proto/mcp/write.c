/* Writes messages: see mcp.h. */
#include "proto/mcp/mcp.h"

#include "core/buffer.h"
#include "proto/mcp/members.h"

#include <sys/param.h>

enum { FRAME_BYTES = 512, ESCAPE_BYTES = 6 }; /* the literals of any message; the longest escape of a byte */

static struct text begin(struct arena *arena, size_t bytes, struct slice id)
{
	struct text json = arena_text(arena, FRAME_BYTES + id.size + bytes + BUFFER_PADDING_BYTES);

	text_literal(&json, "{\"jsonrpc\":\"2.0\"");
	if (id.data)
		text_append(&json, ",\"id\":", id);
	return json;
}

static struct slice padded(const struct text *json)
{
	if (json->full || json->capacity - json->size < BUFFER_PADDING_BYTES)
		return SLICE_NONE;
	memset(json->data + json->size, 0, BUFFER_PADDING_BYTES);
	return text_slice(json);
}

static void write_initialize(struct text *json, const struct mcp_request *request, enum mcp_revision revision)
{
	members_add(json, SLICE("\"protocolVersion\":\""));
	text_add(json, mcp_revision_name(revision));
	text_literal(json, "\",\"clientInfo\":" MCP_OWN_INFO ",\"capabilities\":");
	mcp_capabilities_write(json, request->capabilities);
}

static void write_own_meta(struct text *json, const struct mcp_request *request, enum mcp_revision revision)
{
	members_add(json, SLICE("\"" MCP_META "protocolVersion\":\""));
	text_add(json, mcp_revision_name(revision));
	text_literal(json, "\",\"" MCP_META "clientInfo\":" MCP_OWN_INFO ",\"" MCP_META "clientCapabilities\":");
	mcp_capabilities_write(json, request->capabilities);
	if (request->log_level) {
		text_literal(json, ",\"" MCP_META "logLevel\":");
		text_json(json, mcp_log_level_name(request->log_level));
	}
}

/* A request in the making. Its own bytes are in `json`, of which the pieces have the first `listed_bytes`. */
struct draft {
	struct text json;
	struct mcp_pieces pieces;
	size_t listed_bytes, copied_bytes_max;
};

static void list_own_bytes(struct draft *draft)
{
	draft->pieces.list[draft->pieces.count++] =
		iovec_of(slice_after(text_slice(&draft->json), draft->listed_bytes));
	draft->listed_bytes = draft->json.size;
}

/* The last byte is always copied, since it tells the next member that it needs a comma. */
static void add_members(struct draft *draft, struct slice members)
{
	if (members.size <= draft->copied_bytes_max || draft->json.full) {
		members_add(&draft->json, members);
		return;
	}
	members_separate(&draft->json);
	list_own_bytes(draft);
	draft->pieces.list[draft->pieces.count++] = iovec_of(slice_of(members.data, members.size - 1));
	text_char(&draft->json, members.data[members.size - 1]);
}

static struct draft draft_request(struct arena *arena, const struct mcp_request *request, enum mcp_revision revision,
	struct slice id, size_t copied_bytes_max)
{
	const struct mcp_method_traits *method = &mcp_methods[request->method];
	bool has_own_meta = id.data && !mcp_is_legacy(revision);
	size_t copied_bytes = MIN(request->members.size, copied_bytes_max) + MIN(request->meta.size, copied_bytes_max);
	struct draft draft = {.json = begin(arena, ESCAPE_BYTES * request->subject.size + copied_bytes, id),
		.copied_bytes_max = copied_bytes_max};
	struct text *json = &draft.json;

	text_append(json, ",\"method\":\"", method->name, "\",\"params\":{");
	if (method->subject.data)
		text_append(json, "\"", method->subject, "\":", QUOTED(request->subject));
	add_members(&draft, request->members);
	if (request->method == MCP_INITIALIZE)
		write_initialize(json, request, revision);
	if (has_own_meta || request->meta.size) {
		members_add(json, SLICE("\"_meta\":{"));
		add_members(&draft, request->meta);
		if (has_own_meta)
			write_own_meta(json, request, revision);
		text_char(json, '}');
	}
	text_literal(json, "}}");
	return draft;
}

struct slice mcp_request_write(
	struct arena *arena, const struct mcp_request *request, enum mcp_revision revision, struct slice id)
{
	const struct draft draft = draft_request(arena, request, revision, id, SIZE_MAX);

	return padded(&draft.json);
}

struct mcp_pieces mcp_request_pieces(
	struct arena *arena, const struct mcp_request *request, enum mcp_revision revision, struct slice id)
{
	enum { COPIED_BYTES_MAX = 16 * 1024 };
	struct draft draft = draft_request(arena, request, revision, id, COPIED_BYTES_MAX);

	if (draft.json.full)
		return mcp_one_piece(SLICE_NONE);
	list_own_bytes(&draft);
	return draft.pieces;
}

struct slice mcp_result_write(struct arena *arena, struct slice id, enum mcp_revision revision, struct slice members)
{
	struct text json = begin(arena, members.size, id);

	text_literal(&json, ",\"result\":{");
	if (!mcp_is_legacy(revision))
		text_literal(&json, "\"resultType\":\"complete\"");
	members_add(&json, members);
	text_literal(&json, "}}");
	return padded(&json);
}

struct slice mcp_result_write_as_is(struct arena *arena, struct slice id, struct slice members)
{
	return mcp_result_write(arena, id, MCP_2025_11_25, members);
}

/* The server's own name is left out: the client speaks to the gateway. */
static void rewrite_meta(struct text *json, const struct json_parser *p, json_ref meta)
{
	bool is_open = false;

	for (json_ref member = json_first(p, meta); member != JSON_NONE; member = json_next(p, member)) {
		if (slice_equal(json_key(p, member), SLICE(MCP_META "serverInfo")))
			continue;
		if (!is_open)
			members_add(json, SLICE("\"_meta\":{"));
		is_open = true;
		members_copy(json, p, member);
	}
	if (is_open)
		text_char(json, '}');
}

/* What a server calls public is private here, since only some keys may read it. */
static void rewrite_result(
	struct text *json, const struct json_parser *p, json_ref result, enum mcp_method method, bool is_legacy)
{
	bool has_type = false, has_ttl = false;

	text_literal(json, ",\"result\":{");
	for (json_ref member = json_first(p, result); member != JSON_NONE; member = json_next(p, member)) {
		struct slice key = json_key(p, member);
		bool is_type = slice_equal(key, SLICE("resultType")), is_ttl = slice_equal(key, SLICE("ttlMs"));

		has_type |= is_type;
		has_ttl |= is_ttl;
		if (slice_equal(key, SLICE("_meta")) && json_type(p, member) == JSON_OBJECT)
			rewrite_meta(json, p, member);
		else if (!(is_legacy && (is_type || is_ttl)) && !slice_equal(key, SLICE("cacheScope")))
			members_copy(json, p, member);
	}
	if (!is_legacy && !has_type)
		members_add(json, SLICE("\"resultType\":\"complete\""));
	if (!is_legacy && mcp_methods[method].cacheable && !mcp_requires_input(p, result))
		members_add(json, has_ttl ? SLICE("\"cacheScope\":\"private\"")
					  : SLICE("\"ttlMs\":0,\"cacheScope\":\"private\""));
}

static void rewrite_error(struct text *json, const struct json_parser *p, json_ref error, int32_t code)
{
	text_literal(json, ",\"error\":{\"code\":");
	text_i64(json, code);
	for (json_ref member = json_first(p, error); member != JSON_NONE; member = json_next(p, member))
		if (!slice_equal(json_key(p, member), SLICE("code")))
			members_copy(json, p, member);
}

struct slice mcp_response_rewrite(struct arena *arena, const struct json_parser *p, const struct mcp_message *response,
	enum mcp_method method, enum mcp_revision revision, struct slice id)
{
	struct text json = begin(arena, json_raw(p, response->body).size, id);
	bool is_legacy = mcp_is_legacy(revision);

	if (response->kind == MCP_RESULT)
		rewrite_result(&json, p, response->body, method, is_legacy);
	else if (response->code == MCP_RESOURCE_NOT_FOUND && method == MCP_RESOURCES_READ && !is_legacy)
		rewrite_error(&json, p, response->body, MCP_INVALID_PARAMS);
	else
		rewrite_error(&json, p, response->body, response->code);
	text_literal(&json, "}}");
	return padded(&json);
}

void mcp_error_print(struct text *json, struct slice id, const struct mcp_error *error)
{
	text_literal(json, "{\"jsonrpc\":\"2.0\",\"id\":");
	text_add(json, id.data ? id : SLICE("null"));
	text_literal(json, ",\"error\":{\"code\":");
	text_i64(json, error->code);
	text_append(json, ",\"message\":", QUOTED(error->message));
	if (error->data.data)
		text_append(json, ",\"data\":", error->data);
	text_literal(json, "}}");
}

struct slice mcp_error_write(struct arena *arena, struct slice id, const struct mcp_error *error)
{
	struct text json = arena_text(arena,
		FRAME_BYTES + id.size + ESCAPE_BYTES * error->message.size + error->data.size + BUFFER_PADDING_BYTES);

	mcp_error_print(&json, id, error);
	return padded(&json);
}

static void replace_by_spaces(char *at, const char *end, char byte)
{
	while ((at = memchr(at, byte, (size_t)(end - at))))
		*at = ' ';
}

static void mcp_event_print(struct text *event, struct slice message)
{
	text_append(event, "event: message\ndata: ", message);
	if (!event->full) {
		char *end = event->data + event->size;

		replace_by_spaces(end - message.size, end, '\n');
		replace_by_spaces(end - message.size, end, '\r');
	}
	text_literal(event, "\n\n");
}

struct slice mcp_event_write(struct arena *arena, struct slice message)
{
	struct text event = arena_text(arena, MCP_EVENT_FRAME_BYTES + message.size + BUFFER_PADDING_BYTES);

	mcp_event_print(&event, message);
	return message.data ? padded(&event) : SLICE_NONE;
}
