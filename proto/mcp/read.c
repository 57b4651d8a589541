/* Reads messages and requests: see mcp.h. */
#include "proto/mcp/mcp.h"

#include "proto/mcp/members.h"

#include <errno.h>

struct slice mcp_string(const struct json_parser *p, json_ref object, struct slice name)
{
	json_ref member = json_member(p, object, name);

	return member == JSON_NONE ? SLICE_NONE : json_string(p, member);
}

static bool refuse(struct mcp_error *error, enum mcp_code code, const char *message)
{
	*error = (struct mcp_error){.code = code, .message = slice_of_string(message)};
	return false;
}

enum mcp_method mcp_method_parse(struct slice name)
{
	for (enum mcp_method method = MCP_METHOD_OTHER + 1; method < MCP_METHODS; method++)
		if (slice_equal(name, mcp_methods[method].name))
			return method;
	return MCP_METHOD_OTHER;
}

static bool read_id(const struct json_parser *p, json_ref id, struct mcp_message *message, struct mcp_error *error)
{
	int64_t integer;

	if (id == JSON_NONE || json_type(p, id) == JSON_NULL)
		return true;
	if (json_type(p, id) != JSON_STRING && !json_integer(p, id, &integer))
		return refuse(error, MCP_INVALID_REQUEST, "`id` must be a string or an integer.");
	if (json_raw(p, id).size > MCP_ID_BYTES_MAX)
		return refuse(error, MCP_INVALID_REQUEST, "`id` may have at most 2,048 bytes.");
	message->id = json_raw(p, id);
	return true;
}

static bool read_call(
	const struct json_parser *p, json_ref method, bool has_id, struct mcp_message *message, struct mcp_error *error)
{
	message->kind = has_id ? MCP_REQUEST : MCP_NOTIFICATION;
	message->method_name = json_string(p, method);
	message->method = mcp_method_parse(message->method_name);
	message->body = json_member(p, 0, SLICE("params"));
	if (!message->method_name.data)
		return refuse(error, MCP_INVALID_REQUEST, "`method` must be a string.");
	if (has_id && !message->id.data)
		return refuse(error, MCP_INVALID_REQUEST, "A request's `id` must not be null.");
	if (json_is(p, message->body, JSON_NULL))
		message->body = JSON_NONE;
	if (message->body != JSON_NONE && json_type(p, message->body) != JSON_OBJECT)
		return refuse(error, MCP_INVALID_PARAMS, "`params` must be an object.");
	return true;
}

static bool read_response(const struct json_parser *p, struct mcp_message *message, struct mcp_error *error)
{
	json_ref code;
	int64_t integer;

	message->kind = MCP_RESULT;
	message->body = json_member(p, 0, SLICE("result"));
	if (json_is(p, message->body, JSON_OBJECT))
		return message->id.data || refuse(error, MCP_INVALID_REQUEST, "A result needs its request's `id`.");
	message->kind = MCP_ERROR;
	message->body = json_member(p, 0, SLICE("error"));
	if (!json_is(p, message->body, JSON_OBJECT))
		return refuse(
			error, MCP_INVALID_REQUEST, "A message needs a `method`, or an object as `result` or `error`.");
	code = json_member(p, message->body, SLICE("code"));
	if (code == JSON_NONE || !json_integer(p, code, &integer) || integer != (int32_t)integer)
		return refuse(error, MCP_INVALID_REQUEST, "`error.code` must be an integer of 32 bits.");
	message->code = (int32_t)integer;
	return true;
}

bool mcp_read(const struct json_parser *p, struct mcp_message *message, struct mcp_error *error)
{
	json_ref id = json_member(p, 0, SLICE("id")), method = json_member(p, 0, SLICE("method"));

	*message = (struct mcp_message){.json = p, .body = JSON_NONE};
	if (json_type(p, 0) == JSON_ARRAY)
		return refuse(
			error, MCP_INVALID_REQUEST, "Batches are not supported. Send one message in each request.");
	if (json_type(p, 0) != JSON_OBJECT)
		return refuse(error, MCP_INVALID_REQUEST, "A message must be a JSON object.");
	if (!read_id(p, id, message, error))
		return false;
	if (!slice_equal(mcp_string(p, 0, SLICE("jsonrpc")), SLICE("2.0")))
		return refuse(error, MCP_INVALID_REQUEST, "`jsonrpc` must be \"2.0\".");
	if (method == JSON_NONE)
		return read_response(p, message, error);
	return read_call(p, method, id != JSON_NONE, message, error);
}

static bool read_own_meta(const struct json_parser *p, json_ref member, struct slice name, struct mcp_request *request,
	struct mcp_error *error)
{
	if (slice_equal(name, SLICE("protocolVersion"))) {
		request->version = json_string(p, member);
	} else if (slice_equal(name, SLICE("clientCapabilities"))) {
		request->has_capabilities = json_type(p, member) == JSON_OBJECT;
		request->capabilities = mcp_capabilities_read(p, member);
	} else if (slice_equal(name, SLICE("logLevel"))) {
		request->log_level = mcp_log_level_parse(json_string(p, member));
		if (!request->log_level)
			return refuse(error, MCP_INVALID_PARAMS,
				"`_meta` names an unknown log level. Use one from \"debug\" to \"emergency\".");
	}
	return true;
}

static bool read_meta(const struct json_parser *p, json_ref meta, struct text *copy, struct mcp_request *request,
	struct mcp_error *error)
{
	if (meta == JSON_NONE || json_type(p, meta) == JSON_NULL)
		return true;
	if (json_type(p, meta) != JSON_OBJECT)
		return refuse(error, MCP_INVALID_PARAMS, "`params._meta` must be an object.");
	for (json_ref member = json_first(p, meta); member != JSON_NONE; member = json_next(p, member)) {
		struct slice key = json_key(p, member);

		if (!slice_starts_with(key, SLICE(MCP_META)))
			members_copy(copy, p, member);
		else if (!read_own_meta(p, member, slice_after(key, sizeof(MCP_META) - 1), request, error))
			return false;
	}
	return true;
}

static bool read_subject(const struct json_parser *p, const struct mcp_message *message, struct mcp_request *request,
	struct mcp_error *error)
{
	struct slice name = mcp_methods[message->method].subject;

	if (!name.data)
		return true;
	request->subject = mcp_string(p, message->body, name);
	if (request->subject.size && request->subject.size <= MCP_NAME_BYTES_MAX)
		return true;
	return refuse(error, MCP_INVALID_PARAMS,
		slice_equal(name, SLICE("uri")) ? "`params.uri` must be a string of 1 to 2,048 bytes."
						: "`params.name` must be a string of 1 to 2,048 bytes.");
}

/* Moves `*value` to the end of `memory`, and returns the room behind it. */
static struct text keep(struct text memory, struct slice *value)
{
	if (value->data) {
		text_add(&memory, *value);
		*value = text_slice(&memory);
	}
	return text_over(memory.data + memory.size, memory.capacity - memory.size);
}

static bool is_ascii(struct slice text)
{
	for (size_t i = 0; i < text.size; i++)
		if (text.data[i] & 0x80)
			return false;
	return true;
}

/*
 * A second subject or `arguments` is left out in any spelling: parsers differ on which of two members counts, and some
 * ignore case, even between 's' and U+017F. So a server reads the same call as the gateway did.
 */
static void copy_members(const struct json_parser *p, const struct mcp_message *message, struct text *copy)
{
	struct slice subject = mcp_methods[message->method].subject;
	json_ref arguments = json_member(p, message->body, SLICE("arguments"));

	if (json_is(p, arguments, JSON_OBJECT))
		members_copy(copy, p, arguments);
	for (json_ref member = json_first(p, message->body); member != JSON_NONE; member = json_next(p, member)) {
		struct slice key = json_key(p, member);

		if (is_ascii(key) && !slice_equal_nocase(key, SLICE("arguments")) &&
			!slice_equal_nocase(key, SLICE("_meta")) && !(subject.data && slice_equal_nocase(key, subject)))
			members_copy(copy, p, member);
	}
}

int mcp_request_read(const struct json_parser *p, const struct mcp_message *message, struct arena *arena,
	struct mcp_request *request, struct mcp_error *error)
{
	json_ref arguments = json_member(p, message->body, SLICE("arguments"));
	struct text memory;

	*request = (struct mcp_request){.method = message->method};
	if (!read_subject(p, message, request, error))
		return -EINVAL;
	if (arguments != JSON_NONE && json_type(p, arguments) != JSON_OBJECT && json_type(p, arguments) != JSON_NULL) {
		refuse(error, MCP_INVALID_PARAMS, "`params.arguments` must be an object.");
		return -EINVAL;
	}
	if (message->body == JSON_NONE)
		return 0;
	memory = arena_text(arena, json_raw(p, message->body).size); /* each part comes from bytes of its own */
	if (memory.full)
		return -ENOMEM;
	if (!read_meta(p, json_member(p, message->body, SLICE("_meta")), &memory, request, error))
		return -EINVAL;
	request->meta = text_slice(&memory);
	memory = text_over(memory.data + memory.size, memory.capacity - memory.size);
	memory = keep(keep(memory, &request->subject), &request->version);
	copy_members(p, message, &memory);
	request->members = text_slice(&memory);
	return 0;
}
