/* Cutting a slice at a separator. */
#include "core/search.h"
#include "core/slice.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static void test_cut_gives_empty_fields_too(void **)
{
	const char *const fields[] = {"", "a", "", "bc", ""};
	struct slice rest = SLICE(",a,,bc,");

	for (size_t i = 0; i < countof(fields); i++) {
		assert_non_null(rest.data);
		assert_true(slice_equal(slice_cut(&rest, ','), slice_of_string(fields[i])));
	}
	assert_null(rest.data);
	assert_null(slice_cut(&rest, ',').data);
}

static void test_cut_stops_at_the_end_of_the_slice(void **)
{
	struct slice rest = slice_of("ab,c", 2);

	assert_true(slice_equal(slice_cut(&rest, ','), SLICE("ab")));
	assert_null(rest.data);
}

static void test_trim_removes_only_spaces_and_tabs(void **)
{
	assert_true(slice_equal(slice_trim(SLICE(" \ta b\n\t ")), SLICE("a b\n")));
	assert_int_equal(slice_trim(SLICE(" \t")).size, 0);
	assert_null(slice_trim(SLICE_NONE).data);
}

static void test_compare_orders_unsigned_bytes_and_then_sizes(void **)
{
	const struct slice sorted[] = {SLICE_NONE, SLICE("a"), SLICE("a\0"), SLICE("ab"), SLICE("b"), SLICE("\xff")};
	const size_t count = countof(sorted);

	for (size_t i = 0; i < count; i++)
		for (size_t j = 0; j < count; j++) {
			assert_int_equal(slice_compare(sorted[i], sorted[j]) < 0, i < j);
			assert_int_equal(slice_compare(sorted[i], sorted[j]) > 0, i > j);
		}
}

static void test_decimal_takes_only_digits(void **)
{
	const char *const refused[] = {"", "+1", "-1", " 1", "1 ", "1/", "1:", "12345"};
	uint64_t number;

	for (size_t i = 0; i < countof(refused); i++)
		assert_false(slice_decimal(slice_of_string(refused[i]), 4, &number));
	assert_true(slice_decimal(SLICE("9999999999999999999"), 19, &number));
	assert_int_equal(number, UINT64_C(9999999999999999999));
}

static void search_word_finds_what_memmem_does(void **)
{
	const char *given = getenv("SEED");
	unsigned seed = given ? (unsigned)strtoul(given, NULL, 10) : 1;

	print_message("SEED=%u\n", seed);
	srandom(seed);
	assert_null(search_word(SLICE_NONE, SLICE("a")));
	for (unsigned round = 0; round < 10000; round++) {
		char bytes[320];
		struct slice word = slice_of(bytes, 1 + random() % 10), text = slice_of(bytes + 10, random() % 300);

		for (size_t i = 0; i < sizeof(bytes); i++)
			bytes[i] = random() % 2 ? 'a' : '\xe9';
		assert_ptr_equal(search_word(text, word), memmem(text.data, text.size, word.data, word.size));
	}
}

static void search_words_finds_what_memmem_does(void **)
{
	print_message("SEED=1\n");
	srandom(1);
	for (unsigned round = 0; round < 10000; round++) {
		char bytes[200], letters[SEARCH_WORDS_MAX][8];
		struct slice text = slice_of(bytes, random() % sizeof(bytes)), words[SEARCH_WORDS_MAX];
		const unsigned count = (unsigned)random() % (SEARCH_WORDS_MAX + 1);
		unsigned expected = 0;

		for (size_t i = 0; i < sizeof(bytes); i++)
			bytes[i] = "aabbq\xe1"[random() % 6]; /* three of them have the same low bits */
		for (unsigned i = 0; i < count; i++) {
			for (size_t at = 0; at < sizeof(letters[i]); at++)
				letters[i][at] = "abq"[random() % 3];
			words[i] = slice_of(letters[i], SEARCH_LEAD_BYTES + random() % 3);
			expected |= memmem(text.data, text.size, words[i].data, words[i].size) ? 1u << i : 0;
		}
		assert_int_equal(search_words(text, words, count), expected);
	}
}

static void a_difference_is_found_at_every_place(void **)
{
	char a[100] = {0}, b[sizeof(a)] = {0};

	for (size_t at = 0; at < sizeof(a); b[at++] = 0) {
		b[at] = 1;
		for (size_t size = 0; size <= sizeof(a); size++)
			assert_int_equal(
				search_difference(slice_of(a, size), slice_of(b, sizeof(b))), at < size ? at : size);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(search_word_finds_what_memmem_does),
		cmocka_unit_test(search_words_finds_what_memmem_does),
		cmocka_unit_test(a_difference_is_found_at_every_place),
		cmocka_unit_test(test_cut_gives_empty_fields_too),
		cmocka_unit_test(test_cut_stops_at_the_end_of_the_slice),
		cmocka_unit_test(test_trim_removes_only_spaces_and_tabs),
		cmocka_unit_test(test_compare_orders_unsigned_bytes_and_then_sizes),
		cmocka_unit_test(test_decimal_takes_only_digits),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
