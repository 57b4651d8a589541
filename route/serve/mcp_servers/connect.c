/* What a server offers a caller who has no token for it: nothing, or with `user_oauth` the one tool `connect`. */
#include "route/serve/mcp_servers/personal.h"

#include "core/json_write.h"
#include "route/serve/request/challenge.h"

enum { MESSAGE_BYTES = 1024 };
#define TTL_NS (60 * NS_PER_S)

bool mcp_has_connect_tool(const struct mcp_server *server)
{
	return mcp_is_stranger(server) && server->settings->upstream.credential.identity.source == SOURCE_USER_OAUTH;
}

/* It has a parser of its own, since the worker's holds the client's request. False: out of memory. */
static bool add_tool(struct mcp_list *list, const struct mcp_server_settings *server)
{
	static char all[] = "*", *globs[] = {all};
	const struct mcp_server_settings unfiltered = {
		.prefix = server->prefix, .tools = {.list = globs, .count = 1}, .max_tools = 1};
	char memory[MESSAGE_BYTES + BUFFER_PADDING_BYTES] = "";
	struct text tool = text_over(memory, MESSAGE_BYTES);
	struct json_parser *json = json_parser_open(MESSAGE_BYTES);
	const char *why;
	bool is_added;

	text_format(&tool,
		"{\"name\":\"" MCP_CONNECT_TOOL
		"\",\"description\":\"The tools of %s need the user's own account, which is "
		"not connected yet. This returns the link at which the user connects it.\","
		"\"inputSchema\":{\"type\":\"object\",\"properties\":{}},\"annotations\":{\"readOnlyHint\":true}}",
		server->upstream.name);
	is_added = json && json_try_parse(json, text_slice(&tool)) == 0 &&
		   mcp_list_add(list, MCP_TOOLS, &unfiltered, json, 0, &why) == 0;
	json_parser_close(json);
	return is_added;
}

void mcp_stranger_publish(struct mcp_server *server, enum mcp_list_kind kind)
{
	struct mcp_cached result = *mcp_server_cached(server, kind);

	if (result.list) {
		result.list->references++;
	} else if (!(result.list = mcp_list_make()) ||
		   (kind == MCP_TOOLS && mcp_has_connect_tool(server) && !add_tool(result.list, server->settings)) ||
		   !mcp_list_seal(result.list)) {
		mcp_list_give(result.list);
		return;
	}
	result.started_ns = result.finished_ns = mcp_now_ns(server->own);
	result.ttl_ns = mcp_has_connect_tool(server) ? NS_PER_S : TTL_NS; /* a client that does not listen asks again */
	result.changes.all = server->shared->lists[kind].changes;
	mcp_shared_publish(server->own->registry, server->shared, kind, &result);
}

void mcp_print_connect_link(
	const struct request *request, const struct mcp_server_settings *server, const char *button, struct text *text)
{
	text_literal(text, "Ask the user to open ");
	challenge_print_public_origin(request, text);
	text_format(text, "/ui/me and to press %s beside %s.", button, server->upstream.name);
}

struct slice mcp_connect_reply(
	struct request *request, const struct mcp_server_settings *server, struct slice id, enum mcp_revision revision)
{
	LOCAL_TEXT(message, MESSAGE_BYTES);
	struct text json = arena_text(&request->arena, 8 * MESSAGE_BYTES);

	mcp_print_connect_link(request, server, "Connect", &message);
	text_literal(&message, " Its tools appear afterwards.");
	text_literal(&json, "\"content\":[{\"type\":\"text\"");
	json_put_text(&json, "text", text_slice(&message));
	text_literal(&json, "}]");
	return json.full ? SLICE_NONE : mcp_result_write(&request->arena, id, revision, text_slice(&json));
}
