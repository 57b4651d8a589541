/* The walk finds a tool wherever a request can define one, and the table tells who runs it. */
#include "proto/llm/known/tools.h"

#include "core/buffer.h"
#include "proto/llm/chat/chat.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { DOCUMENT_BYTES = 1024 };

static void list_tool(void *context, const struct json_parser *json, json_ref tool)
{
	static const char *const runners[] = {[TOOL_CALLER] = " caller;",
		[TOOL_CALLER_SET] = " set;",
		[TOOL_PROVIDER] = " provider;",
		[TOOL_ADVISOR] = " advisor;"};

	text_add(context, chat_member_text(json, tool, SLICE("type")));
	text_string(context, runners[tool_runner_of(json, tool)]);
}

/* `document` has ' for ". */
static void expect_tools(const char *document, const char *expected)
{
	static char memory[DOCUMENT_BYTES + BUFFER_PADDING_BYTES];
	char listed[DOCUMENT_BYTES] = "";
	struct text list = text_over(listed, sizeof(listed) - 1);
	struct json_parser *json = json_parser_open(DOCUMENT_BYTES);
	size_t size = strlen(document);
	struct json_error error;

	assert_true(json && size < DOCUMENT_BYTES);
	for (size_t i = 0; i < size; i++)
		memory[i] = (char)(document[i] == '\'' ? '"' : document[i]);
	assert_int_equal(json_parse(json, slice_of(memory, size), &error), 0);
	tools_walk(&(struct tool_walk){json, list_tool, &list, NULL});
	json_parser_close(json);
	assert_string_equal(listed, expected);
}

static void test_places(void **)
{
	static const char *const documents[] = {
		"{'tools':[{'type':'mcp'}]}",
		"{'tools':[{'type':'namespace','tools':[{'type':'namespace','tools':[{'type':'mcp'}]}]}]}",
		"{'input':[{'type':'additional_tools','tools':[{'type':'mcp'}]}]}",
		"{'input':[{'type':'tool_search_output','tools':[{'type':'namespace','tools':[{'type':'mcp'}]}]}]}",
		"{'input':[{'type':'configuration_update','tools':{'replace':[{'definition':{'type':'mcp'}}]}}]}",
		"{'input':[{'type':'configuration_update','tools':{'add':[{'reference':{}},{'definition':{'type':'mcp'}"
		"}]}}]}",
		"{'messages':[{'content':[{'type':'tool_addition','tool':{'definition':{'type':'mcp'}}}]}]}",
		"{'messages':[{'content':[{'type':'compaction','tool_changes':[{'type':'tool_addition','tool':{'"
		"definition':{'type':'mcp'}}}]}]}]}",
	};

	for (size_t i = 0; i < countof(documents); i++)
		expect_tools(documents[i], "mcp provider;");
}

static void test_what_is_no_tool(void **)
{
	expect_tools("{'tools':null,'input':'tools','messages':[1,null,{'content':7}]}", "");
	expect_tools("{'input':[{'type':'mcp_list_tools','tools':[{'name':'a'}]},{'type':'additional_tools'}]}", "");
	expect_tools("{'messages':[{'content':[{'type':'tool_use','input':{'tools':[{'type':'mcp'}]}}]}]}", "");
	expect_tools("{'messages':[{'content':[{'type':'tool_addition','tool':{'type':'tool_reference'}}]}]}", "");
}

static void test_runners(void **)
{
	expect_tools("{'tools':[{'name':'a'},{'type':'bash_20991231'},{'type':'browser_toolset_20260801'}]}",
		" caller;bash_20991231 caller;browser_toolset_20260801 set;");
	expect_tools("{'tools':[{'type':'function_runner'},{'type':''},{'type':'advisor_20991231'}]}",
		"function_runner provider; provider;advisor_20991231 advisor;");
	expect_tools("{'tools':[{'type':'tool_search','execution':'client'},{'type':'tool_search'}]}",
		"tool_search caller;tool_search provider;");
	expect_tools("{'tools':[{'type':'shell','environment':{'type':'local'}},{'type':'shell'}]}",
		"shell caller;shell provider;");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_places), cmocka_unit_test(test_what_is_no_tool), cmocka_unit_test(test_runners)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
