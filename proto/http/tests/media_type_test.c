/* Which values of Content-Type name a media type. */
#include "proto/http/http.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static bool says_html(const char *name, const char *value)
{
	const struct http_head head = {
		.header_count = 1, .headers = &(struct http_header){slice_of_string(name), slice_of_string(value)}};

	return http_has_media_type(&head, SLICE("text/html"));
}

static void test_case_and_parameters_are_ignored(void **)
{
	assert_true(says_html("Content-Type", "text/html"));
	assert_true(says_html("Content-Type", "Text/HTML"));
	assert_true(says_html("Content-Type", "text/html;charset=utf-8"));
	assert_true(says_html("Content-Type", "text/html ; a=b"));
	assert_true(says_html("Content-Type", "text/html\t; a=b"));
}

static void test_other_types_and_headers_do_not_match(void **)
{
	assert_false(says_html("Content-Type", ""));
	assert_false(says_html("Content-Type", "text/htm"));
	assert_false(says_html("Content-Type", "text/html5"));
	assert_false(says_html("Content-Type", "text/plain; a=text/html"));
	assert_false(says_html("Accept", "text/html"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_case_and_parameters_are_ignored),
		cmocka_unit_test(test_other_types_and_headers_do_not_match),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
