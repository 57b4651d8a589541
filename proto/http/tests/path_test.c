/* Normalising and matching the paths of requests that are passed on. */
#include "proto/http/path.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_a_path_gets_one_spelling(void **)
{
	static const char *const cases[][2] = {{"", ""}, {"/", "/"}, {"//", "/"}, {"/a//b///", "/a/b/"},
		{"/a/./b", "/a/b"}, {"/a/.", "/a/"}, {"/a/b/..", "/a/"}, {"/a/b/../../c", "/c"}, {"/a//../b", "/b"},
		{"/a/%2e%2E/b", "/b"}, {"/a/.%2e/b", "/b"}, {"/%61%7e", "/a~"}, {"/a%3ab:c", "/a%3Ab:c"},
		{"/a%3f%23", "/a%3F%23"}, {"/\xc3\xa4[|", "/%C3%A4%5B%7C"}, {"/100%25", "/100%25"},
		{"/.../..a/.b", "/.../..a/.b"}, {"/a%2fb%2F.c", "/a%2Fb%2F.c"}};

	for (size_t i = 0; i < countof(cases); i++) {
		char memory[128] = "";
		struct text normal = text_over(memory, sizeof(memory) - 1);

		assert_null(http_path_normalise(slice_of_string(cases[i][0]), &normal));
		memory[normal.size] = '\0';
		assert_string_equal(memory, cases[i][1]);
	}
}

static void test_what_servers_disagree_about_is_refused(void **)
{
	static const char *const cases[][2] = {{"/..", "root"}, {"/a/../..", "root"}, {"//%2e%2e/a", "root"},
		{"/%2fb", "slash"}, {"/a%2F", "slash"}, {"/a%2F%2fb", "slash"}, {"/a%2f..", "dot segment"},
		{"/a%2f%2e%2fb", "dot segment"}, {"/..%2fa", "dot segment"}, {"/a%2f..%3f", "dot segment"},
		{"/a%252fb", "twice"}, {"/a\\b", "backslash"}, {"/a%5cb", "backslash"}, {"/a/..;/b", "semicolon"},
		{"/a/..%3bx/b", "semicolon"}, {"/a/.;x", "semicolon"}, {"/a/;x/b", "semicolon"},
		{"/a;x%2fb", "semicolon"}, {"/a%2f..;x", "semicolon"}, {"/%20..;", "semicolon"}, {"/a%00", "control"},
		{"/a%0d%0a", "control"}, {"/a\t", "control"}, {"/a%", "no escape"}, {"/a%4", "no escape"},
		{"/%u002e", "no escape"}, {"/%252e%252e", "twice"}, {"/%25%32%65", "twice"}, {"/%c0%ae", "overlong"},
		{"/a/..%20", "dot segment"}, {"/a/..%3f", "dot segment"}, {"/a/%20../b", "dot segment"}};

	for (size_t i = 0; i < countof(cases); i++) {
		char memory[128];
		struct text normal = text_over(memory, sizeof(memory));
		const char *objection = http_path_normalise(slice_of_string(cases[i][0]), &normal);

		if (!objection || !strstr(objection, cases[i][1]))
			fail_msg("%s: %s", cases[i][0], objection ? objection : "accepted");
	}
}

static void test_patterns_match_whole_segments(void **)
{
	static const struct {
		const char *pattern, *path;
		enum http_path_match match;
	} cases[] = {{"/**", "", HTTP_PATH_MATCHES}, {"/", "", HTTP_PATH_MATCHES}, {"/", "/a", HTTP_PATH_DIFFERS},
		{"/v1/**", "/v1", HTTP_PATH_MATCHES}, {"/v1/**", "/v1/a/b", HTTP_PATH_MATCHES},
		{"/v1/**", "/v10", HTTP_PATH_DIFFERS}, {"/v1/**", "/", HTTP_PATH_DIFFERS},
		{"/a/*", "/a/b/", HTTP_PATH_MATCHES}, {"/a/*", "/a/", HTTP_PATH_DIFFERS},
		{"/a/*", "/a/b/c", HTTP_PATH_DIFFERS}, {"/a/*/**", "/a", HTTP_PATH_DIFFERS},
		{"/a/", "/a", HTTP_PATH_MATCHES}, {"/a", "/a/", HTTP_PATH_MATCHES},
		{"/m:run", "/m%3Arun", HTTP_PATH_MATCHES}, {"/a/b", "/A/b", HTTP_PATH_MAY_MATCH},
		{"/a/b", "/A/c", HTTP_PATH_DIFFERS}, {"/@", "/%60", HTTP_PATH_DIFFERS},
		{"/a/**", "/a/b%2Fc/d", HTTP_PATH_MATCHES}, {"/a/*", "/a/b%2Fc", HTTP_PATH_MAY_MATCH},
		{"/a/*/c", "/a/b%2Fc", HTTP_PATH_MAY_MATCH}, {"/a/**", "/A%2Fb", HTTP_PATH_MAY_MATCH},
		{"/a/*/d", "/a/b%2Fc", HTTP_PATH_DIFFERS}, {"/a/*", "/a/1,2;3,4", HTTP_PATH_MATCHES},
		{"/a/b", "/a/b;c", HTTP_PATH_MAY_MATCH}, {"/a/**", "/a%3Bx/b", HTTP_PATH_MAY_MATCH},
		{"/a/b/c", "/a%2Fb/c;d", HTTP_PATH_MAY_MATCH}, {"/a/b", "/a/c;b", HTTP_PATH_DIFFERS},
		{"/a/b", "/a/b;c/d", HTTP_PATH_MAY_MATCH}, {"/a/*/c", "/a/b;/c", HTTP_PATH_MAY_MATCH},
		{"/a/**", "/a/b;c/d", HTTP_PATH_MATCHES}};

	for (size_t i = 0; i < countof(cases); i++)
		if (http_path_match(slice_of_string(cases[i].pattern), slice_of_string(cases[i].path)) !=
			cases[i].match)
			fail_msg("%s against %s", cases[i].path, cases[i].pattern);
}

static void test_a_query_cannot_override_the_method(void **)
{
	static const char *const refused[] = {
		"_method=DELETE", "a=1&_METHOD=x", "a;%5fmethod=x", ".method=x", "+%20_method=x", "a=\t"};
	static const char *const accepted[] = {
		"", "method=x", "a=_method", "a=_method=x", "_methods=x", "a=%zz&b=../%2f"};

	for (size_t i = 0; i < countof(refused); i++)
		assert_non_null(http_query_objection(slice_of_string(refused[i])));
	for (size_t i = 0; i < countof(accepted); i++)
		assert_null(http_query_objection(slice_of_string(accepted[i])));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_path_gets_one_spelling),
		cmocka_unit_test(test_what_servers_disagree_about_is_refused),
		cmocka_unit_test(test_patterns_match_whole_segments),
		cmocka_unit_test(test_a_query_cannot_override_the_method),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
