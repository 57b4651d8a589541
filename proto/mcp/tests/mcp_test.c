/* Messages and headers, against texts written from the specification. Single quotes stand for double ones. */
#include "proto/json/arena.h"
#include "proto/mcp/headers.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define RPC "{'jsonrpc':'2.0',"

enum { ARENA_BYTES = 1 << 22, DOCUMENT_BYTES = 1 << 16 };

static struct arena_pool pool;
static struct arena arena;
static struct json_parser *parser;

static int set_up(void **)
{
	arena_pool_init(&pool, 4);
	arena_init(&arena, &pool, ARENA_BYTES);
	parser = json_parser_open(DOCUMENT_BYTES);
	return parser ? 0 : -1;
}

static int tear_down(void **)
{
	json_parser_close(parser);
	arena_fini(&arena);
	arena_pool_fini(&pool);
	return 0;
}

static struct slice quoted(const char *text)
{
	struct text json = arena_text(&arena, strlen(text) + 1);

	for (; *text; text++)
		text_char(&json, *text == '\'' ? '"' : *text);
	return text_slice(&json);
}

static void parse(const char *text)
{
	assert_int_equal(json_parse_copy(parser, &arena, quoted(text)), 0);
}

static void expect(struct slice got, const char *wanted)
{
	assert_non_null(got.data);
	assert_string_equal(arena_copy(&arena, got).data, arena_copy(&arena, quoted(wanted)).data);
}

static struct mcp_message read_message(const char *text)
{
	struct mcp_message message;
	struct mcp_error error;

	parse(text);
	assert_true(mcp_read(parser, &message, &error));
	return message;
}

static struct mcp_request read_request(const char *text)
{
	struct mcp_message message = read_message(text);
	struct mcp_request request;
	struct mcp_error error;

	assert_int_equal(mcp_request_read(parser, &message, &arena, &request, &error), 0);
	return request;
}

static void test_bad_messages_get_their_codes(void **)
{
	static const struct {
		const char *text;
		enum mcp_code code;
	} cases[] = {
		{"[" RPC "'id':1,'method':'ping'}]", MCP_INVALID_REQUEST},
		{"7", MCP_INVALID_REQUEST},
		{"{'id':1,'method':'ping'}", MCP_INVALID_REQUEST},
		{RPC "'id':null,'method':'ping'}", MCP_INVALID_REQUEST},
		{RPC "'id':1.5,'method':'ping'}", MCP_INVALID_REQUEST},
		{RPC "'id':{},'method':'ping'}", MCP_INVALID_REQUEST},
		{RPC "'id':1,'method':7}", MCP_INVALID_REQUEST},
		{RPC "'id':1}", MCP_INVALID_REQUEST},
		{RPC "'result':{}}", MCP_INVALID_REQUEST},
		{RPC "'id':1,'error':{'code':4294967296}}", MCP_INVALID_REQUEST},
		{RPC "'id':1,'method':'ping','params':[]}", MCP_INVALID_PARAMS},
		{RPC "'id':1,'method':'tools/call'}", MCP_INVALID_PARAMS},
		{RPC "'id':1,'method':'tools/call','params':{'name':''}}", MCP_INVALID_PARAMS},
		{RPC "'id':1,'method':'tools/call','params':{'name':'a','arguments':'b'}}", MCP_INVALID_PARAMS},
		{RPC "'id':1,'method':'resources/read','params':{'name':'a'}}", MCP_INVALID_PARAMS},
		{RPC "'id':1,'method':'ping','params':{'_meta':1}}", MCP_INVALID_PARAMS},
		{RPC "'id':1,'method':'ping','params':{'_meta':{'" MCP_META "logLevel':'loud'}}}", MCP_INVALID_PARAMS},
	};

	for (size_t i = 0; i < countof(cases); i++) {
		struct mcp_error error = {0};
		struct mcp_message message;
		struct mcp_request request;

		parse(cases[i].text);
		if (mcp_read(parser, &message, &error))
			assert_int_equal(mcp_request_read(parser, &message, &arena, &request, &error), -EINVAL);
		assert_int_equal(error.code, cases[i].code);
		assert_true(error.message.size > 0);
	}
}

static void test_a_request_is_written_in_either_revision(void **)
{
	struct mcp_request request = read_request(
		RPC "'id':'x','method':'tools/call','params':{'arguments':{'a' : 1},'name':'wiki_\\u0067et','_meta':{"
		    "'progressToken':7,'" MCP_META "protocolVersion':'2026-07-28','" MCP_META "logLevel':'error',"
		    "'" MCP_META "clientCapabilities':{'elicitation':{},'sampling':{'tools':{}},'other':{}}}}}");

	parse("{}"); /* the request no longer needs its view */
	expect(request.version, "2026-07-28");
	request.subject = slice_after(request.subject, strlen("wiki_"));
	expect(mcp_request_write(&arena, &request, MCP_2025_11_25, SLICE("1")),
		RPC "'id':1,'method':'tools/call','params':{'name':'get','arguments':{'a' : 1},"
		    "'_meta':{'progressToken':7}}}");
	expect(mcp_request_write(&arena, &request, MCP_2026_07_28, SLICE("1")),
		RPC "'id':1,'method':'tools/call','params':{'name':'get','arguments':{'a' : 1},"
		    "'_meta':{'progressToken':7,'" MCP_META "protocolVersion':'2026-07-28',"
		    "'" MCP_META "clientInfo':" MCP_OWN_INFO ",'" MCP_META "clientCapabilities':"
		    "{'elicitation':{'form':{}},'sampling':{'tools':{}}},'" MCP_META "logLevel':'error'}}}");
}

static struct slice long_member(size_t bytes)
{
	struct text member = arena_text(&arena, bytes);

	text_literal(&member, "\"a\":1");
	while (member.size < bytes)
		text_char(&member, '0');
	return text_slice(&member);
}

static void test_pieces_have_the_same_bytes_and_copy_nothing_long(void **)
{
	enum { LONG_BYTES = 40000 };
	const struct slice members[] = {SLICE(""), long_member(9), long_member(LONG_BYTES)};

	for (size_t i = 0; i < countof(members) * countof(members) * 4; i++) {
		const struct mcp_request request = {.method = i & 1 ? MCP_TOOLS_CALL : MCP_PING,
			.subject = SLICE("get"),
			.members = members[i / 4 % countof(members)],
			.meta = members[i / 4 / countof(members)]};
		enum mcp_revision revision = i & 2 ? MCP_2025_11_25 : MCP_2026_07_28;
		struct slice whole = mcp_request_write(&arena, &request, revision, SLICE("1"));
		const struct mcp_pieces pieces = mcp_request_pieces(&arena, &request, revision, SLICE("1"));

		assert_non_null(whole.data);
		assert_true(slice_equal(arena_join_padded(&arena, pieces.list, pieces.count), whole));
		for (unsigned at = 0; at < pieces.count; at++)
			assert_true(pieces.list[at].iov_len < 1024 || pieces.list[at].iov_base == members[2].data);
	}
}

static void test_a_second_name_or_arguments_does_not_pass(void **)
{
	struct mcp_request request =
		read_request(RPC "'id':1,'method':'tools/call','params':{'Arguments':{'c':3},'name':'a','name':'b',"
				 "'NAME':'c','n\\u0061me':'d','arguments':{},'arguments':{'b':2},'_META':{}}}");

	expect(mcp_request_write(&arena, &request, MCP_2025_11_25, SLICE("1")),
		RPC "'id':1,'method':'tools/call','params':{'name':'a','arguments':{}}}");
}

static void test_responses_are_rewritten_for_the_client(void **)
{
	static const struct {
		enum mcp_method method;
		enum mcp_revision revision;
		const char *from, *to;
	} cases[] = {
		{MCP_TOOLS_CALL, MCP_2026_07_28, "'result':{}", "'result':{'resultType':'complete'}"},
		{MCP_TOOLS_CALL, MCP_2025_11_25,
			"'result':{'resultType':'complete','content':[],'_meta':{'" MCP_META "serverInfo':{}}}",
			"'result':{'content':[]}"},
		{MCP_TOOLS_CALL, MCP_2025_06_18, "'result':{'_meta':{'" MCP_META "serverInfo':{},'a':1}}",
			"'result':{'_meta':{'a':1}}"},
		{MCP_RESOURCES_READ, MCP_2026_07_28, "'result':{'contents':[]}",
			"'result':{'contents':[],'resultType':'complete','ttlMs':0,'cacheScope':'private'}"},
		{MCP_RESOURCES_READ, MCP_2026_07_28,
			"'result':{'resultType':'complete','ttlMs':9,'cacheScope':'public'}",
			"'result':{'resultType':'complete','ttlMs':9,'cacheScope':'private'}"},
		{MCP_RESOURCES_READ, MCP_2026_07_28, "'result':{'resultType':'input_required'}",
			"'result':{'resultType':'input_required'}"},
		{MCP_RESOURCES_READ, MCP_2026_07_28, "'error':{'message':'m','code':-32002}",
			"'error':{'code':-32602,'message':'m'}"},
		{MCP_RESOURCES_READ, MCP_2025_11_25, "'error':{'message':'m','code':-32002}",
			"'error':{'code':-32002,'message':'m'}"},
	};

	for (size_t i = 0; i < countof(cases); i++) {
		char from[256], to[256];
		struct mcp_message response;

		snprintf(from, sizeof(from), RPC "'id':'theirs',%s}", cases[i].from);
		snprintf(to, sizeof(to), RPC "'id':5,%s}", cases[i].to);
		response = read_message(from);
		expect(mcp_response_rewrite(&arena, parser, &response, cases[i].method, cases[i].revision, SLICE("5")),
			to);
	}
}

static void test_an_event_has_one_line_of_data(void **)
{
	expect(mcp_event_write(&arena, SLICE("{\r\n}\n")), "event: message\ndata: {  } \n\n");
}

static void test_names_that_are_no_plain_ascii_are_encoded(void **)
{
	static const char *const cases[][2] = {
		{"get weather", "get weather"},
		{"Hello, \xe4\xb8\x96\xe7\x95\x8c", "=?base64?SGVsbG8sIOS4lueVjA==?="},
		{" padded ", "=?base64?IHBhZGRlZCA=?="},
		{"line1\nline2", "=?base64?bGluZTEKbGluZTI=?="},
		{"=?base64?literal?=", "=?base64?PT9iYXNlNjQ/bGl0ZXJhbD89?="},
	};

	for (size_t i = 0; i < countof(cases); i++) {
		const struct mcp_request request = {.method = MCP_TOOLS_CALL, .subject = slice_of_string(cases[i][0])};
		const struct mcp_message message = {.method_name = SLICE("tools/call")};
		struct http_header headers[] = {
			{SLICE("MCP-METHOD"), SLICE("tools/call")}, {SLICE("mcp-name"), slice_of_string(cases[i][1])}};
		const struct http_head head = {.headers = headers, .header_count = 2};
		struct text lines = arena_text(&arena, mcp_headers_bytes(&request));
		struct mcp_error error;
		char wanted[256];

		snprintf(wanted, sizeof(wanted),
			"MCP-Protocol-Version: 2026-07-28\r\nMcp-Method: tools/call\r\nMcp-Name: %s\r\n", cases[i][1]);
		mcp_headers_write(&lines, &request, MCP_2026_07_28);
		expect(text_slice(&lines), wanted);
		assert_true(mcp_headers_check(&head, &message, &request, &error));
		headers[1].value.size--;
		assert_false(mcp_headers_check(&head, &message, &request, &error));
		assert_int_equal(error.code, MCP_HEADER_MISMATCH);
	}
}

static void test_schemas_with_bad_marks_are_refused(void **)
{
	static const char *const schemas[] = {
		"{'x-mcp-header':'A','type':'string'}",
		"{'properties':{'a':{'type':'number','x-mcp-header':'A'}}}",
		"{'properties':{'a':{'type':'string','x-mcp-header':''}}}",
		"{'properties':{'a':{'type':'string','x-mcp-header':7}}}",
		"{'properties':{'a':{'type':'string','x-mcp-header':'A: b\\r\\nC'}}}",
		"{'properties':{'a':{'type':'string','x-mcp-header':'A'},'b':{'type':'string','x-mcp-header':'a'}}}",
		"{'properties':{'a':{'items':{'type':'string','x-mcp-header':'A'}}}}",
		"{'anyOf':[{'properties':{'a':{'type':'string','x-mcp-header':'A'}}}]}",
	};

	for (size_t i = 0; i < countof(schemas); i++) {
		struct text marks = arena_text(&arena, 256);

		parse(schemas[i]);
		assert_non_null(mcp_marks_read(parser, 0, &marks));
	}
}

static void test_marked_arguments_become_headers(void **)
{
	struct http_header headers[] = {{SLICE("mcp-param-region"), SLICE("=?base64?ZXU=?=")},
		{SLICE("Mcp-Param-N"), SLICE("42.0")}, {SLICE("Mcp-Param-On"), SLICE("false")}};
	struct http_head head = {.headers = headers, .header_count = countof(headers)};
	struct text marks = arena_text(&arena, 256);
	struct mcp_error error;

	parse("{'properties':{'region':{'type':'string','x-mcp-header':'Region'},'x-mcp-header':{'type':'string'},"
	      "'in':{'default':{'x-mcp-header':'No'},'properties':{'':{'type':'integer','x-mcp-header':'N'}}},"
	      "'on':{'type':'boolean','x-mcp-header':'On'},'none':{'type':'string','x-mcp-header':'None'}}}");
	assert_null(mcp_marks_read(parser, 0, &marks));
	parse("{'region':'eu','in':{'':42},'on':false,'none':null}");
	expect(mcp_param_headers_write(&arena, text_slice(&marks), parser, 0),
		"Mcp-Param-Region: eu\r\nMcp-Param-N: 42\r\nMcp-Param-On: false\r\n");
	expect(mcp_param_headers_write(&arena, text_slice(&marks), parser, JSON_NONE), "");
	assert_int_equal(mcp_param_headers_check(&arena, &head, text_slice(&marks), parser, 0, &error), 0);
	headers[0].value = SLICE("=?base64?ZXU?=");
	assert_int_equal(mcp_param_headers_check(&arena, &head, text_slice(&marks), parser, 0, &error), -EINVAL);
	headers[0].value = SLICE("eu");
	head.header_count--;
	assert_int_equal(mcp_param_headers_check(&arena, &head, text_slice(&marks), parser, 0, &error), -EINVAL);
	assert_true(slice_contains(error.message, SLICE("Mcp-Param-On")));
	head.header_count++;
	parse("{'in':{'':42},'on':false}"); /* a header must not say what the body does not */
	assert_int_equal(mcp_param_headers_check(&arena, &head, text_slice(&marks), parser, 0, &error), -EINVAL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_bad_messages_get_their_codes),
		cmocka_unit_test(test_a_request_is_written_in_either_revision),
		cmocka_unit_test(test_pieces_have_the_same_bytes_and_copy_nothing_long),
		cmocka_unit_test(test_a_second_name_or_arguments_does_not_pass),
		cmocka_unit_test(test_responses_are_rewritten_for_the_client),
		cmocka_unit_test(test_an_event_has_one_line_of_data),
		cmocka_unit_test(test_names_that_are_no_plain_ascii_are_encoded),
		cmocka_unit_test(test_schemas_with_bad_marks_are_refused),
		cmocka_unit_test(test_marked_arguments_become_headers)};

	return cmocka_run_group_tests(tests, set_up, tear_down);
}
