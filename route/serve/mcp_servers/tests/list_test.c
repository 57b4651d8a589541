/* URI templates. fuzz/mcp_list_fuzz.c and the suite mcp/lists check the rest of a list. */
#include "route/serve/mcp_servers/list.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

static void a_template_matches_what_it_can_expand_to(void **)
{
	static const struct {
		const char *template, *uri;
		bool matches;
	} rows[] = {
		{"a://x", "a://x", true},
		{"a://x", "a://xy", false},
		{"a://{id}", "a://7", true},
		{"a://{id}", "b://7", false},
		{"a://{id}", "a://7/8", false},
		{"a://{id}/data", "a://7/data", true},
		{"a://{id}/data", "a://7/data/data", false},
		{"a://{id}.txt", "a://1.txt.txt", true},
		{"file:///{+path}", "file:///etc/app/config", true},
		{"file:///{path*}/log", "file:///a/log/b/log", true},
		{"a://x{/one,two}", "a://x/1/2", true},
		{"a://find{?q,page}", "a://find?q=a/b&page=2", true},
		{"a://find{?q,page}", "a://find", true},
		{"{scheme}://{host}", "a://b", true},
		{"a://{}{", "a://x", true},
	};

	for (size_t i = 0; i < countof(rows); i++) {
		struct mcp_entry entry = {.name_bytes = (uint32_t)strlen(rows[i].template)};
		char bytes[64];
		const struct mcp_list list = {.count = 1, .entries = &entry, .bytes = bytes};

		memcpy(bytes, rows[i].template, entry.name_bytes);
		if ((mcp_list_match(&list, slice_of_string(rows[i].uri)) != NULL) != rows[i].matches)
			fail_msg("%s and %s", rows[i].template, rows[i].uri);
	}
}

static void a_uri_is_compared_with_only_so_many_expressions(void **)
{
	char bytes[] = "b://{x}a://{x}!a://{x}";
	const struct mcp_entry other = {.name_bytes = 7}, near = {.at = 7, .name_bytes = 8},
			       fitting = {.at = 15, .name_bytes = 7};
	struct mcp_entry entries[MCP_EXPRESSIONS_MAX + 1];
	const struct mcp_list list = {.count = MCP_EXPRESSIONS_MAX + 1, .entries = entries, .bytes = bytes};

	for (size_t i = 0; i < MCP_EXPRESSIONS_MAX; i++)
		entries[i] = near;
	entries[MCP_EXPRESSIONS_MAX] = fitting;
	assert_null(mcp_list_match(&list, SLICE("a://7")));
	entries[0] = other; /* a template that begins otherwise costs nothing */
	assert_ptr_equal(mcp_list_match(&list, SLICE("a://7")), &entries[MCP_EXPRESSIONS_MAX]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_template_matches_what_it_can_expand_to),
		cmocka_unit_test(a_uri_is_compared_with_only_so_many_expressions)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
