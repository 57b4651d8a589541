/* Schema tables as Markdown: types, defaults, shared tables, and rows without a meaning. */
#include "tools/generate/reference/schema_page.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <cmocka.h>

#define HEAD "| Field | Type and range | Default | Meaning |\n|---|---|---|---|\n"

static void expect(const struct schema *schema, bool complete, const char *wanted)
{
	const struct schema_section section = {"Top", "All.", schema};
	char page[2048] = "", told[256] = "";
	struct text out = text_over(page, sizeof(page) - 1), problems = text_over(told, sizeof(told) - 1);

	assert_int_equal(schema_page_print(&section, 1, &out, &problems), complete);
	assert_string_equal(complete ? page : told, wanted);
}

static void a_shared_table_is_printed_once(void **state)
{
	static const char *const colours[] = {"red", "green", NULL};
	static const struct schema_field part_fields[] = {
		{.name = "size", .type = SCHEMA_INTEGER, .min = 1, .max = 9, .required = true, .meaning = "A|B."},
		{.name = "inks", .type = SCHEMA_FLAGS, .names = colours, .fallback = "red green", .meaning = "Inks."},
	};
	static const struct schema part = SCHEMA(part_fields);
	static const struct schema_field fields[] = {
		{.name = "one", .type = SCHEMA_OBJECT, .object = &part, .meaning = "One."},
		{.name = "many", .type = SCHEMA_LIST, .object = &part, .meaning = "Many."},
	};
	static const struct schema schema = SCHEMA(fields);

	(void)state;
	expect(&schema, true,
		"\n## Top\n\nAll.\n\n" HEAD "| `one` | [a map](#one) | unset | One. |\n"
		"| `many` | [a list of maps](#one) | unset | Many. |\n"
		"\n## one\n\nOne.\n\n" HEAD "| `size` | a whole number 1..9 | required | A\\|B. |\n"
		"| `inks` | a list of `red`, `green` | `red`, `green` | Inks. |\n");
}

static void a_row_without_a_meaning_fails(void **state)
{
	static const struct schema_field fields[] = {
		{.name = "absent", .type = SCHEMA_BOOL},
		{.name = "empty", .type = SCHEMA_BOOL, .meaning = ""},
	};
	static const struct schema schema = SCHEMA(fields);

	(void)state;
	expect(&schema, false, "Top: the row of \"absent\" has no meaning\nTop: the row of \"empty\" has no meaning\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_shared_table_is_printed_once), cmocka_unit_test(a_row_without_a_meaning_fails)};

	return cmocka_run_group_tests_name("schema_page", tests, NULL, NULL);
}
