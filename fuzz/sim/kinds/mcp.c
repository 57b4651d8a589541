/*
 * MCP tool calls, of clients and to servers of both revisions. The first provider's host is a server of 2026-07-28. The
 * second is a legacy server, which ends its sessions on a bad day. A tool must run at most once for a call.
 */
#include "fuzz/sim/kinds/kind.h"

#include <inttypes.h>

#include "fuzz/sim/bill.h"
#include "fuzz/sim/invariants.h"
#include "fuzz/sim/look.h"
#include "fuzz/sim/tongue.h"

#define MODERN "2026-07-28"
#define LEGACY "2025-11-25"
#define META "io.modelcontextprotocol/"

enum { MODERN_SERVER, LEGACY_SERVER };

static const struct {
	const char *name;
	int price_nusd;
} servers[PROVIDERS] = {[MODERN_SERVER] = {"modern", 100000}, [LEGACY_SERVER] = {"legacy", 300000}};

static void print_project(const struct scenario *s, struct bytes *yaml)
{
	bytes_add(yaml, SLICE("  - id: tools\n    kind: mcp\n    servers:\n"));
	for (unsigned i = 0; i < PROVIDERS; i++) {
		bytes_print(yaml, "      - { name: %s, url: \"", servers[i].name);
		kind_print_origin(s, i, yaml);
		bytes_print(yaml, "/mcp\", price: { per_call_usd: 0.%09d }, ", servers[i].price_nusd);
		bytes_print(yaml, "shared_session: %s, ", s->seed % 2 ? "true" : "false");
		kind_print_access(s, yaml);
		bytes_add(yaml, SLICE(" }\n"));
	}
}

static unsigned server_of(const struct call *call)
{
	return call->id % PROVIDERS;
}

/* ---- The client ---- */

static struct call *add_call(struct scenario *s)
{
	if (chance(s, ONE_IN_8))
		return book_call_add(&s->book, CALL_MCP_INITIALIZE);
	return book_call_add(&s->book, chance(s, ONE_IN_2) ? CALL_TOOL : CALL_LEGACY_TOOL);
}

static void write_tool_call(struct scenario *s, const struct call *call, struct outgoing *request)
{
	const char *server = servers[server_of(call)].name;

	bytes_print(
		&request->body, "\"tools/call\",\"params\":{\"name\":\"%s_echo\",\"arguments\":{\"text\":\"", server);
	kind_print_text(&request->body, call);
	bytes_print(&request->body, "\"},\"_meta\":{\"progressToken\":\"sim-%u\"", call->id);
	if (call->kind == CALL_TOOL) {
		bytes_print(&request->headers,
			"MCP-Protocol-Version: " MODERN "\r\nMcp-Method: tools/call\r\nMcp-Name: %s_echo\r\n", server);
		bytes_add(&request->body,
			SLICE(",\"" META "protocolVersion\":\"" MODERN "\",\"" META "clientCapabilities\":{}"));
	} else {
		bytes_add(&request->headers, SLICE("MCP-Protocol-Version: " LEGACY "\r\n"));
		if (s->mcp.client_session[0] && chance(s, ONE_IN_2))
			bytes_print(&request->headers, "Mcp-Session-Id: %s\r\n", s->mcp.client_session);
	}
	bytes_add(&request->body, SLICE("}}}"));
}

static void write_request(struct scenario *s, struct call *call, struct outgoing *request)
{
	bytes_add(&request->target, SLICE("/mcp/tools"));
	bytes_add(&request->headers,
		SLICE("Content-Type: application/json\r\nAccept: application/json, text/event-stream\r\n"));
	bytes_print(&request->body, "{\"jsonrpc\":\"2.0\",\"id\":%u,\"method\":", call->id);
	if (call->kind != CALL_MCP_INITIALIZE)
		write_tool_call(s, call, request);
	else
		bytes_add(&request->body,
			SLICE("\"initialize\",\"params\":{\"protocolVersion\":\"" LEGACY
			      "\",\"capabilities\":{},\"clientInfo\":{\"name\":\"c\",\"version\":\"1\"}}}"));
}

static void read_head(struct scenario *s, struct call *call, const struct wire *head)
{
	struct slice id = wire_header(head, "mcp-session-id");

	if (call->kind == CALL_MCP_INITIALIZE && id.size)
		snprintf(s->mcp.client_session, sizeof(s->mcp.client_session), "%.*s", (int)id.size, id.data);
}

static void read_result(struct scenario *s, struct call *call, struct slice result)
{
	struct slice name = look_string(look_member(look_member(result, "structuredContent"), "id"));
	struct slice text = look_string(look_member(look_item(look_member(result, "content"), 0), "text"));
	const struct attempt *attempt = answer_find_attempt(s, call, name);

	if (!attempt)
		return;
	call->served_by = attempt->number;
	call->decided = true;
	if (!kind_has_content(attempt, text))
		WRONG_BYTES(s, call, "the result is not that of attempt %u", attempt->number);
}

/* A call that fails after its admission has the status 200 too, and so has a legacy client's refusal. */
static void read_error(struct scenario *s, struct call *call, struct slice error)
{
	struct slice message = look_string(look_member(error, "message"));
	int64_t status = 0;

	look_integer(look_member(look_member(error, "data"), "status"), &status);
	if (call->status == 200 && (status == 402 || status == 429))
		call->status = (unsigned)status;
	call->error_event = true;
	if (!message.size)
		answer_wrong(s, call, "answers are well-formed", "a response has neither a result nor an error");
	else if (call->status == 200 && !invariants_had_trouble(s, call) && !s->was_full &&
		 !invariants_gate_was_disturbed(s, call) && !call_may_have_met_close(s, call))
		answer_wrong(s, call, "statuses are what the contract says", "it failed without a cause: %.*s",
			(int)message.size, message.data);
}

static void read_rpc(struct scenario *s, struct call *call, struct slice json)
{
	struct slice token = look_string(look_member(look_member(json, "params"), "progressToken"));
	int64_t id = -1;

	if (call->got_done) {
		answer_wrong(s, call, "nothing comes behind the end", "a message follows the response");
		return;
	}
	if (look_member(json, "method").data) {
		if (kind_find_call(s, &kind_mcp, token) != call)
			WRONG_BYTES(s, call, "it got a notification that is not its own");
		return;
	}
	call->got_done = true;
	if (call->status == 200 && (!look_integer(look_member(json, "id"), &id) || id != call->id))
		WRONG_BYTES(s, call, "the response has the id %" PRId64, id);
	else if (!look_member(json, "result").data)
		read_error(s, call, look_member(json, "error"));
	else if (call->kind != CALL_MCP_INITIALIZE)
		read_result(s, call, look_member(json, "result"));
}

/* The body is one message, or an event stream with a message in each line of data. */
static void read_body(struct scenario *s, struct call *call, struct slice body)
{
	if (look_valid(body)) {
		read_rpc(s, call, body);
		body.size = 0;
	}
	while (body.size) {
		struct slice line = slice_cut(&body, '\n');

		if (slice_starts_with(line, SLICE("data: ")) && look_valid(slice_after(line, strlen("data: "))))
			read_rpc(s, call, slice_after(line, strlen("data: ")));
		else if (line.size && line.data[0] != ':' && !slice_equal(line, SLICE("event: message")))
			answer_wrong(s, call, "answers are well-formed", "a line is neither a message nor a comment");
	}
	if (!call->got_done)
		answer_wrong(s, call, "answers are well-formed", "the body has no response");
}

/* ---- The servers ---- */

static void open_rpc(struct reply *reply, const struct incoming *request, const char *member)
{
	struct slice id = look_member(request->body, "id");

	bytes_print(&reply->body, "{\"jsonrpc\":\"2.0\",\"id\":%.*s,\"%s\":{", (int)id.size, id.data, member);
}

static void open_result(struct reply *reply, const struct incoming *request)
{
	open_rpc(reply, request, "result");
	if (request->provider == MODERN_SERVER)
		bytes_add(&reply->body, SLICE("\"resultType\":\"complete\","));
}

static void refuse(struct reply *reply, const struct incoming *request, unsigned status, int code)
{
	reply->status = status;
	open_rpc(reply, request, "error");
	bytes_print(&reply->body, "\"code\":%d,\"message\":\"Refused.\"}}", code);
}

/* A legacy server wants a session that it has opened and not ended. */
static unsigned refusal_of_session(struct scenario *s, const struct incoming *request)
{
	uint32_t number;

	if (request->provider != LEGACY_SERVER)
		return 0;
	if (!s->ending && chance(s, s->terms.misery / 8))
		s->mcp.sessions_ended = s->mcp.sessions_opened;
	if (!book_find_marker(wire_header(request->head, "mcp-session-id"), &number))
		return 400;
	return number < s->mcp.sessions_ended ? 404 : 0;
}

static bool may_be_of_lost_session(unsigned status)
{
	return status / 100 == 4 && status != 408 && status != 429;
}

/* 400 and 404 say that the server has not read the request. So does another 4xx that its list of tools gets next. */
static bool may_have_run(const struct scenario *s, const struct call *call)
{
	const struct attempt *last = book_attempt(&s->book, call->id, call->attempt_count);

	if (!last || last->status == 400 || last->status == 404)
		return false;
	return server_of(call) != LEGACY_SERVER || !may_be_of_lost_session(last->status) ||
	       s->mcp.list_refused_ns[last->status - 400] < last->asked_ns;
}

static void write_tool_result(
	struct scenario *s, const struct incoming *request, struct attempt *attempt, struct reply *reply)
{
	struct slice token = look_member(look_member(look_member(request->body, "params"), "_meta"), "progressToken");
	bool streams = token.data && chance(s, ONE_IN_2);

	attempt->deltas = 1;
	attempt->delta_bytes = (unsigned)pick(s, 1, chance(s, ONE_IN_16) ? 60000 : 500);
	if (streams) {
		reply->type = "text/event-stream";
		bytes_print(&reply->body,
			"data: {\"jsonrpc\":\"2.0\",\"method\":\"notifications/progress\","
			"\"params\":{\"progressToken\":%.*s,\"progress\":1}}\n\ndata: ",
			(int)token.size, token.data);
	}
	open_result(reply, request);
	bytes_add(&reply->body, SLICE("\"content\":[{\"type\":\"text\",\"text\":\""));
	tongue_print_content(&reply->body, attempt, 0);
	bytes_print(
		&reply->body, "\"}],\"isError\":%s,\"structuredContent\":{", chance(s, ONE_IN_8) ? "true" : "false");
	tongue_print_id(&reply->body, attempt);
	bytes_add(&reply->body, streams ? SLICE("}}}\n\n") : SLICE("}}}"));
}

static const char *serve_tool(struct scenario *s, const struct incoming *request, struct reply *reply)
{
	struct slice params = look_member(request->body, "params");
	struct slice text = look_string(look_member(look_member(params, "arguments"), "text"));
	struct call *call = kind_find_call(s, &kind_mcp, text);
	struct attempt *attempt;

	if (!call || !kind_has_text(call, text) || server_of(call) != request->provider ||
		!slice_equal(look_string(look_member(params, "name")), SLICE("echo")))
		return "a tool call that is not the client's";
	if (may_have_run(s, call))
		return "a tool call that was sent before";
	attempt = kind_add_attempt(s, call, request, reply);
	if (!request->refusal)
		write_tool_result(s, request, attempt, reply);
	return NULL;
}

static void serve_initialize(struct scenario *s, const struct incoming *request, struct reply *reply)
{
	if (request->provider == MODERN_SERVER) {
		refuse(reply, request, 404, -32601);
		return;
	}
	bytes_print(&reply->headers, "Mcp-Session-Id: sim-%u\r\n", s->mcp.sessions_opened++);
	open_result(reply, request);
	bytes_add(&reply->body, SLICE("\"protocolVersion\":\"" LEGACY "\",\"capabilities\":{\"tools\":{}},"
				      "\"serverInfo\":{\"name\":\"s\",\"version\":\"1\"}}}"));
}

static void serve_other(const struct incoming *request, struct slice method, struct reply *reply)
{
	if (!look_member(request->body, "id").data) {
		reply->status = 202;
	} else if (slice_equal(method, SLICE("server/discover")) && request->provider == MODERN_SERVER) {
		open_result(reply, request);
		bytes_add(&reply->body,
			SLICE("\"supportedVersions\":[\"" MODERN "\"],\"capabilities\":{\"tools\":{}}}}"));
	} else if (slice_equal(method, SLICE("tools/list"))) {
		open_result(reply, request);
		bytes_add(
			&reply->body, SLICE("\"tools\":[{\"name\":\"echo\",\"inputSchema\":{\"type\":\"object\"}}]}}"));
	} else if (slice_equal(method, SLICE("ping"))) {
		open_rpc(reply, request, "result");
		bytes_add(&reply->body, SLICE("}}"));
	} else {
		refuse(reply, request, request->provider == MODERN_SERVER ? 404 : 200, -32601);
	}
}

static const char *serve(struct scenario *s, const struct incoming *incoming, struct reply *reply)
{
	struct incoming request = *incoming;
	struct slice method;

	if (!kind_has_access(&request))
		return "an MCP request without the server's secret, or with the client's key";
	if (!slice_equal(request.method, SLICE("POST"))) {
		reply->status = 405; /* it has no stream of its own, and lets no client end a session */
		return NULL;
	}
	if (!look_valid(request.body))
		return "an MCP request that is not JSON";
	method = look_string(look_member(request.body, "method"));
	if (!request.refusal && !slice_equal(method, SLICE("initialize")))
		request.refusal = refusal_of_session(s, &request);
	if (request.refusal)
		reply->status = request.refusal;
	if (request.provider == LEGACY_SERVER && slice_equal(method, SLICE("tools/list")) &&
		may_be_of_lost_session(request.refusal))
		s->mcp.list_refused_ns[request.refusal - 400] = sim_now_ns(s->sim);
	if (slice_equal(method, SLICE("tools/call")))
		return serve_tool(s, &request, reply);
	if (!request.refusal && slice_equal(method, SLICE("initialize")))
		serve_initialize(s, &request, reply);
	else if (!request.refusal)
		serve_other(&request, method, reply);
	return NULL;
}

/* ---- The receipt ---- */

static bool has_to_pay(const struct scenario *s, const struct call *call)
{
	const struct attempt *last = book_attempt(&s->book, call->id, call->attempt_count);

	return call->served_by || (call->outcome == OUTCOME_LEFT && last && last->good && last->status == 200 &&
					  invariants_upstream_was_heard(s, call));
}

/* A client that was told of a failure pays nothing, unless the failure was that of the receipt's own commit. */
static bool may_pay(const struct scenario *s, const struct call *call)
{
	if (call->outcome != OUTCOME_WHOLE)
		return call->sent_whole || call->attempt_count;
	return call->served_by || (call->attempt_count && s->was_full);
}

static void check_receipt(struct scenario *s, const struct call *call, const struct receipt *receipt)
{
	int64_t cost_nusd = bill_cost_nusd(receipt);
	int64_t price_nusd = kind_with_fee_nusd(s, servers[server_of(call)].price_nusd);

	/* A request that is refused before it is read may be a tool call. */
	if (receipt->api != API_MCP_TOOL || (call->kind == CALL_MCP_INITIALIZE && (receipt->status < 400 || cost_nusd)))
		WRONG_RECEIPT(s, call, "its receipt is of another API, or it is to have none");
	if (cost_nusd ? cost_nusd != price_nusd || !may_pay(s, call) : has_to_pay(s, call))
		WRONG_RECEIPT(s, call, "it costs %" PRId64 " nano-USD, and the tool's price is %" PRId64, cost_nusd,
			price_nusd);
}

const struct kind kind_mcp = {
	.name = "MCP tool calls",
	.print_project = print_project,
	.add_call = add_call,
	.write_request = write_request,
	.read_head = read_head,
	.read_body = read_body,
	.paths = {"/mcp"},
	.serve = serve,
	.check_receipt = check_receipt,
};
