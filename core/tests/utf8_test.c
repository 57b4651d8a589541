/* UTF-8: every code point against the C library, malformed bytes at every place, and cuts at every byte. */
#include "core/utf8.h"

#include <locale.h>
#include <setjmp.h>
#include <stdarg.h>
#include <wchar.h>
#include <cmocka.h>

static void test_every_code_point(void **)
{
	assert_non_null(setlocale(LC_CTYPE, "C.UTF-8"));
	for (uint32_t code = 0; code <= 0x10ffff; code++) {
		char ours[4], theirs[16];
		size_t size = utf8_write(code, ours);
		bool is_surrogate = code >= 0xd800 && code <= 0xdfff;

		assert_int_equal(utf8_is_valid(slice_of(ours, size)), !is_surrogate);
		if (is_surrogate)
			continue;
		assert_int_equal(wcrtomb(theirs, (wchar_t)code, NULL), size);
		assert_memory_equal(ours, theirs, size);
		assert_int_equal(utf8_valid_bytes(slice_of(ours, size - 1)), 0);
	}
}

static void test_malformed_at_every_place(void **)
{
	static const char *const malformed[] = {
		"\x80", "\xc0\xaf", "\xc3", "\xe0\x9f\xbf", "\xe2\x82", "\xf0\x8f\xbf\xbf", "\xf4\x90\x80\x80", "\xff"};
	char text[32];

	for (size_t i = 0; i < countof(malformed); i++)
		for (size_t at = 0; at + strlen(malformed[i]) <= sizeof(text); at++) {
			memset(text, 'a', sizeof(text));
			memcpy(text + at, malformed[i], strlen(malformed[i]));
			assert_int_equal(utf8_valid_bytes(slice_of(text, sizeof(text))), at);
		}
}

static void test_cuts(void **)
{
	static const size_t before[] = {0, 1, 1, 3, 3, 3, 6, 6, 6, 6, 10, 10},
			    after[] = {0, 1, 3, 3, 6, 6, 6, 10, 10, 10, 10, 10};
	const struct slice text = SLICE("aé€𝄞");

	assert_int_equal(utf8_count(text), 4);
	for (size_t bytes = 0; bytes < countof(before); bytes++) {
		assert_int_equal(utf8_cut(text, bytes).size, before[bytes]);
		assert_int_equal(utf8_cut_after(text, bytes).size, after[bytes]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_code_point),
		cmocka_unit_test(test_malformed_at_every_place),
		cmocka_unit_test(test_cuts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
