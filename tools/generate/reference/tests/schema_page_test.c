/* Schema tables as Markdown: types, defaults, terms, shared tables and rows, and rows without a meaning. */
#include "tools/generate/reference/schema_page.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <cmocka.h>

#define HEAD "| Field | Type | Meaning |\n|---|---|---|\n"

#define NUMBER(n, hi) .name = (n), .type = SCHEMA_INTEGER, .max = (hi), .meaning = "N."

static void expect_of(const struct schema_outline *outline, bool complete, const char *wanted)
{
	char page[2048] = "", told[256] = "";
	struct text out = text_over(page, sizeof(page) - 1), problems = text_over(told, sizeof(told) - 1);

	assert_int_equal(schema_page_print(outline, &out, &problems), complete);
	assert_string_equal(complete ? page : told, wanted);
}

static void expect(const struct schema *schema, bool complete, const char *wanted)
{
	const struct schema_section section = {"Top", "All.", schema, NULL};

	expect_of(&(struct schema_outline){.sections = &section, .section_count = 1}, complete, wanted);
}

static void a_shared_table_is_printed_once(void **)
{
	static const char *const colours[] = {"red", "green", "blue", NULL};
	static const struct schema_field part_fields[] = {
		{.name = "size", .type = SCHEMA_INTEGER, .min = 1, .max = 9, .required = true, .meaning = "A|B."},
		{.name = "inks", .type = SCHEMA_FLAGS, .names = colours, .fallback = "red green", .meaning = "Inks."},
		{.name = "dyes",
			.type = SCHEMA_FLAGS,
			.names = colours + 1,
			.fallback = "green blue",
			.meaning = "Dyes."},
		{.name = "tint", .type = SCHEMA_ENUM, .names = colours, .meaning = "Tint."},
		{.name = "note", .type = SCHEMA_STRING, .min = 1, .max = 8, .meaning = "Note."},
		{.name = "dry", .type = SCHEMA_BOOL, .fallback = "true", .meaning = "Dry."},
	};
	static const struct schema part = SCHEMA(part_fields);
	static const struct schema_field fields[] = {
		{.name = "one", .type = SCHEMA_OBJECT, .object = &part, .meaning = "One."},
		{.name = "many", .type = SCHEMA_LIST, .object = &part, .meaning = "Many."},
	};
	static const struct schema schema = SCHEMA(fields);

	expect(&schema, true,
		"\n## Top\n\nAll.\n\n" HEAD "| `many` | [list of maps](#one) | Many. |\n"
		"\nSections: [`one`](#one).\n"
		"\n## one\n\nOne.\n\n" HEAD "| `size` | 1..9 (required) | A\\|B. |\n"
		"| `inks` | list of `red`, `green`, `blue` (default `red`, `green`) | Inks. |\n"
		"| `dyes` | list of `green`, `blue` (default all) | Dyes. |\n"
		"| `tint` | `red`, `green` or `blue` | Tint. |\n| `note` | 1..8 bytes | Note. |\n"
		"| `dry` | boolean (default `true`) | Dry. |\n");
}

static void only_rows_that_are_the_same_are_shared(void **)
{
	static const struct schema_field first_fields[] = {{NUMBER("a", 9)}, {NUMBER("b", 9)}, {NUMBER("c", 9)},
		{NUMBER("d", 9)}, {NUMBER("e", 9)}, {NUMBER("f", 9)}};
	static const struct schema_field second_fields[] = {{NUMBER("a", 9)}, {NUMBER("b", 9)}, {NUMBER("c", 9)},
		{NUMBER("d", 8)}, {NUMBER("e", 9), .fallback = "1"}, {NUMBER("f", 9)}};
	static const struct schema first = SCHEMA(first_fields), second = SCHEMA(second_fields);
	static const struct schema_field fields[] = {
		{.name = "x", .type = SCHEMA_LIST, .object = &first, .meaning = "X."},
		{.name = "y", .type = SCHEMA_OBJECT, .object = &second, .required = true, .meaning = "Y."},
	};
	static const struct schema schema = SCHEMA(fields);

	expect(&schema, true,
		"\n## Top\n\nAll.\n\nSections: [`x`](#x), [`y`](#y).\n"
		"\n## x\n\nX. Type: list of maps.\n\n" HEAD "| `a` | 0..9 | N. |\n"
		"| `b` | 0..9 | N. |\n| `c` | 0..9 | N. |\n"
		"| `d` | 0..9 | N. |\n| `e` | 0..9 | N. |\n| `f` | 0..9 | N. |\n"
		"\n## y\n\nY. It is required.\n\n" HEAD "| `d` | 0..8 | N. |\n"
		"| `e` | 0..9 (default `1`) | N. |\n\nAs in [x](#x): `a`, `b`, `c`, `f`.\n");
}

static void sections_with_the_same_fields_show_what_each_takes(void **)
{
	static const struct schema_field part_fields[] = {{NUMBER("a", 9)}};
	static const struct schema part = SCHEMA(part_fields);
	static const struct schema_field fields[] = {
		{.name = "x", .type = SCHEMA_OBJECT, .object = &part, .meaning = "X."}, {NUMBER("b", 9)}};
	static const struct schema shorter = {fields, 1}, whole = SCHEMA(fields);
	const struct schema_section sections[] = {{"Top", "All.", &shorter, NULL}, {"Own", "One.", &whole, "b"}};

	expect_of(&(struct schema_outline){.sections = sections, .section_count = 2}, true,
		"\n## Top\n\nAll.\n\nSections: [`x`](#x).\n"
		"\n## x\n\nX.\n\n" HEAD "| `a` | 0..9 | N. |\n"
		"\n## Own\n\nOne.\n\n" HEAD "| `x` | [map](#x) | X. |\n");
}

static void a_term_stands_for_its_type_and_must_be_used(void **)
{
	static const struct schema_field fields[] = {
		{.name = "one", .type = SCHEMA_STRING, .min = 1, .max = 8, .meaning = "One."},
		{.name = "many", .type = SCHEMA_STRINGS, .min = 1, .max = 8, .meaning = "Many."},
	};
	static const struct schema schema = SCHEMA(fields);
	const struct schema_section section = {"Top", "All.", &schema, NULL};
	const struct schema_term terms[] = {{"a word", "words", "a string of 1..8 bytes"}, {"a day", "days", "a date"}};
	struct schema_outline outline = {.sections = &section, .section_count = 1, .terms = terms, .term_count = 1};

	expect_of(&outline, true,
		"\n| Type | Values |\n|---|---|\n| a word | a string of 1..8 bytes |\n"
		"\n## Top\n\nAll.\n\n" HEAD "| `one` | a word | One. |\n"
		"| `many` | list of words | Many. |\n");
	outline.term_count = 2;
	expect_of(&outline, false, "no field has the type \"a date\"\n");
}

static void a_row_without_a_meaning_fails(void **)
{
	static const struct schema_field fields[] = {
		{.name = "absent", .type = SCHEMA_BOOL},
		{.name = "empty", .type = SCHEMA_BOOL, .meaning = ""},
	};
	static const struct schema schema = SCHEMA(fields);

	expect(&schema, false, "Top: the row of \"absent\" has no meaning\nTop: the row of \"empty\" has no meaning\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_shared_table_is_printed_once),
		cmocka_unit_test(only_rows_that_are_the_same_are_shared),
		cmocka_unit_test(sections_with_the_same_fields_show_what_each_takes),
		cmocka_unit_test(a_term_stands_for_its_type_and_must_be_used),
		cmocka_unit_test(a_row_without_a_meaning_fails)};

	return cmocka_run_group_tests_name("schema_page", tests, NULL, NULL);
}
