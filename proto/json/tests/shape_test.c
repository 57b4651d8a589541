/* Which documents have the shape of another. */
#include "core/buffer.h"
#include "core/rand.h"
#include "proto/json/tests/shape_check.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <cmocka.h>

#define EVENT(number, text, space)                                                                                     \
	"{\"n\":" number ",\"delta\":{\"index\":0,\"text\":\"" text "\"},\"last\":null" space "}"

enum { DOCUMENT_BYTES = 256 };

static struct json_parser *first, *second;

static int open_parsers(void **)
{
	first = json_parser_open(DOCUMENT_BYTES);
	second = json_parser_open(DOCUMENT_BYTES);
	return first && second ? 0 : -1;
}

static int close_parsers(void **)
{
	json_parser_close(first);
	json_parser_close(second);
	return 0;
}

static bool has_shape(const char *model, struct slice other)
{
	char taken[DOCUMENT_BYTES + BUFFER_PADDING_BYTES] = "", padded[DOCUMENT_BYTES + BUFFER_PADDING_BYTES];
	struct json_error error;

	snprintf(taken, DOCUMENT_BYTES, "%s", model);
	assert_int_equal(json_parse(first, slice_of_string(taken), &error), 0);
	memset(padded, '"', sizeof(padded));
	memcpy(padded, other.data, other.size);
	return shape_check(first,
		(const json_ref[]){json_member(first, json_member(first, 0, SLICE("delta")), SLICE("text")), JSON_NONE,
			json_member(first, 0, SLICE("n"))},
		second, slice_of(padded, other.size));
}

static void only_the_holes_may_differ(void **)
{
	static const struct {
		const char *document;
		bool matches;
	} rows[] = {
		{EVENT("7", "Hi", " "), true},
		{EVENT("1000", "a longer text, Grüße", ""), true},
		{EVENT("0", "\\\"\\\\\\n\\u00e9", "      "), true},
		{EVENT("8", "", ""), true},
		{EVENT("08", "Hi", ""), false},
		{EVENT("8.5", "Hi", ""), false},
		{EVENT("9223372036854775808", "Hi", ""), false},
		{EVENT("8", "a\",\"text\":\"b", ""), false},
		{EVENT("8", "a\\", ""), false},
		{EVENT("8", "\\x", ""), false},
		{EVENT("8", "\\ud83d", ""), false},
		{EVENT("8", "\t", ""), false},
		{EVENT("8", "\xc3", ""), false},
		{EVENT("8", "Hi", "") "}", false},
		{EVENT("8", "Hi", ",\"error\":1"), false},
		{"{\"n\":7,\"delta\":{\"index\":1,\"text\":\"Hi\"},\"last\":null}", false},
	};

	for (size_t i = 0; i < countof(rows); i++)
		if (has_shape(EVENT("7", "Hi", " "), slice_of_string(rows[i].document)) != rows[i].matches)
			fail_msg("%s", rows[i].document);
}

static void some_documents_have_no_shape(void **)
{
	static const char *const rows[] = {EVENT("-1", "Hi", ""), EVENT("null", "Hi", ""),
		EVENT("7", "Hi", ",\"last\":1"), EVENT("7", "Hi", "") " "};

	for (size_t i = 0; i < countof(rows); i++)
		assert_false(has_shape(rows[i], slice_of_string(rows[i])));
}

static void a_damaged_document_is_read_as_the_view_reads_it(void **)
{
	static const char model[] = EVENT("120", "Grüße \\\"\\u20ac\\n and more", "  ");
	static const char bytes[] = "\"\\u{}[],: 019dD8ntx\t\x80\xc3\xed\xf4";
	const uint64_t seed = 1;
	unsigned matched = 0;
	struct rand rand;

	print_message("seed %llu\n", (unsigned long long)seed);
	rand_seed(&rand, seed);
	for (unsigned round = 0; round < 20000; round++) {
		char damaged[sizeof(model)];
		size_t size = sizeof(model) - 1 - (round % 16 ? 0 : rand_below(&rand, sizeof(model)));

		memcpy(damaged, model, sizeof(model));
		for (uint64_t left = 1 + rand_below(&rand, 2); left; left--)
			damaged[rand_below(&rand, sizeof(model))] = bytes[rand_below(&rand, sizeof(bytes))];
		matched += has_shape(model, slice_of(damaged, size));
	}
	assert_in_range(matched, 1000, 10000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_holes_may_differ),
		cmocka_unit_test(some_documents_have_no_shape),
		cmocka_unit_test(a_damaged_document_is_read_as_the_view_reads_it),
	};

	return cmocka_run_group_tests(tests, open_parsers, close_parsers);
}
