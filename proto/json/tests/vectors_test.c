/* A parse that folds lists of numbers accepts what a whole parse accepts, and shows the same values. */
#include "proto/json/vectors.h"

#include "core/rand.h"
#include "core/text.h"
#include "proto/json/escape.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { DOCUMENT_BYTES = 16384, ROUNDS = 20000 };

#define PICK(rand, list) (list)[rand_below(rand, countof(list))]

static void add_list(struct rand *rand, struct text *text)
{
	static const char *const numbers[] = {
		"0", "-0.0", "7", "120", "-0.012345678", "1e5", "0E-07", "-3.25e+2", "1e999", "-1e-999"};
	static const char *const commas[] = {",", ", ", "\n\t,", ",\r\n  "};
	const char *comma = PICK(rand, commas);

	text_string(text, rand_below(rand, 2) ? "[" : "[ ");
	for (uint64_t left = rand_below(rand, 120); left; left--)
		text_append(text, PICK(rand, numbers), left > 1 ? comma : "");
	text_string(text, rand_below(rand, 2) ? "]" : " ]");
}

static void draw(struct rand *rand, struct text *text)
{
	static const char damage[] = "0019.eE+-, \n[]\"\\x";

	text_literal(text, "{\"a\\n\":[");
	for (uint64_t left = 1 + rand_below(rand, 3); left; left--) {
		const char *quote = rand_below(rand, 10) ? "" : "\"";

		text_string(text, quote);
		add_list(rand, text);
		text_append(text, quote, left > 1 ? "," : "");
	}
	text_literal(text, "],\"b\":\"\\t\"}");
	for (uint64_t left = rand_below(rand, 3); left; left--)
		text->data[rand_below(rand, text->size)] = damage[rand_below(rand, strlen(damage))];
}

static void compare(const struct json_parser *whole, json_ref a, const struct json_parser *folded, json_ref b)
{
	struct slice numbers = json_numbers(folded, b);
	double expected, number;

	assert_ptr_equal(json_raw(whole, a).data, json_raw(folded, b).data);
	assert_int_equal(json_raw(whole, a).size, json_raw(folded, b).size);
	assert_true(slice_equal(json_string(whole, a), json_string(folded, b)));
	for (a = json_first(whole, a), b = json_first(folded, b); a != JSON_NONE; a = json_next(whole, a)) {
		if (numbers.data) {
			assert_true(json_number(whole, a, &expected) && json_cut_numbers(&numbers, &number, 1));
			assert_true(number == expected);
		} else {
			compare(whole, a, folded, b);
			b = json_next(folded, b);
		}
	}
	assert_true(numbers.data ? !json_cut_numbers(&numbers, &number, 1) : b == JSON_NONE);
}

static void test_folding_changes_no_result(void **)
{
	static char memory[DOCUMENT_BYTES];
	struct json_parser *whole = json_parser_open(DOCUMENT_BYTES), *folded = json_parser_open(DOCUMENT_BYTES);
	unsigned folded_count = 0, refused_count = 0;
	struct json_error error;
	struct rand rand;

	rand_seed(&rand, 1);
	for (unsigned round = 0; round < ROUNDS; round++) {
		struct text text = text_over(memory, sizeof(memory));
		int err;

		draw(&rand, &text);
		err = json_try_parse(whole, text_slice(&text));
		assert_int_equal(json_parse_vectors(folded, text_slice(&text), UINT32_MAX, &error), err);
		refused_count += err != 0;
		if (err)
			continue;
		compare(whole, 0, folded, 0);
		folded_count += json_value_count(folded) < json_value_count(whole);
	}
	assert_true(folded_count > ROUNDS / 5 && refused_count > ROUNDS / 5);
	json_parser_close(whole);
	json_parser_close(folded);
}

static void test_growth_covers_every_escape(void **)
{
	char plain[100], memory[1024];

	for (int c = 0; c < 0x80; c++) {
		struct text text = text_over(memory, sizeof(memory));
		const struct slice bytes = slice_of(memset(plain, c, sizeof(plain)), sizeof(plain));
		const size_t growth = json_escape_growth(bytes);

		text_json_unquoted(&text, bytes);
		assert_true(text.size <= bytes.size + growth && !growth == (text.size == bytes.size));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_folding_changes_no_result),
		cmocka_unit_test(test_growth_covers_every_escape),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
