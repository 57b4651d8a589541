/* Base64: the vectors of RFC 4648, both alphabets, the room that a code needs, and what each decoder refuses. */
#include "core/base64.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* All but the last are from section 10. */
static const struct {
	const char *bytes, *standard, *url;
} vectors[] = {
	{"f", "Zg==", "Zg"},
	{"fo", "Zm8=", "Zm8"},
	{"foo", "Zm9v", "Zm9v"},
	{"foob", "Zm9vYg==", "Zm9vYg"},
	{"fooba", "Zm9vYmE=", "Zm9vYmE"},
	{"foobar", "Zm9vYmFy", "Zm9vYmFy"},
	{"\xfb\xef\xff\xfe", "++///g==", "--___g"},
};

static void assert_text(struct slice actual, const char *expected)
{
	assert_non_null(actual.data);
	assert_int_equal(actual.size, strlen(expected));
	assert_memory_equal(actual.data, expected, actual.size);
}

/* The code fits a text of exactly its size, and a text of one byte less stays empty. */
static void assert_encodes(void (*encode)(struct text *, struct slice), const char *bytes, const char *expected)
{
	char memory[16] = "";
	struct text exact = text_over(memory, strlen(expected)), small = text_over(memory, strlen(expected) - 1);

	encode(&small, slice_of_string(bytes));
	assert_true(small.full);
	assert_int_equal(small.size, 0);
	encode(&exact, slice_of_string(bytes));
	assert_false(exact.full);
	assert_int_equal(exact.size, strlen(expected));
	assert_string_equal(memory, expected);
}

static void test_the_vectors(void **)
{
	char memory[16];

	for (size_t i = 0; i < countof(vectors); i++) {
		const char *bytes = vectors[i].bytes;

		assert_encodes(base64_encode, bytes, vectors[i].standard);
		assert_encodes(base64_encode_url, bytes, vectors[i].url);
		assert_text(base64_decode_url(slice_of_string(vectors[i].url), memory, strlen(bytes)), bytes);
		assert_null(base64_decode_url(slice_of_string(vectors[i].url), memory, strlen(bytes) - 1).data);
		assert_text(base64_decode_lenient(slice_of_string(vectors[i].standard), memory), bytes);
		assert_text(base64_decode_lenient(slice_of_string(vectors[i].url), memory), bytes);
	}
}

static void test_no_bytes_need_no_room(void **)
{
	struct text code = text_over(NULL, 0);

	base64_encode(&code, SLICE_NONE);
	base64_encode_url(&code, SLICE(""));
	assert_false(code.full);
	assert_int_equal(code.size, 0);
}

static void test_every_byte_comes_back(void **)
{
	char bytes[256], memory[BASE64_BYTES(sizeof(bytes))], decoded[sizeof(memory)];

	for (size_t i = 0; i < sizeof(bytes); i++)
		bytes[i] = (char)i;
	for (size_t from = 0; from < 3; from++) {
		struct slice plain = slice_after(slice_of(bytes, sizeof(bytes)), from);
		struct text code = text_over(memory, sizeof(memory));

		base64_encode(&code, plain);
		assert_true(slice_equal(base64_decode_lenient(text_slice(&code), decoded), plain));
		code.size = 0;
		base64_encode_url(&code, plain);
		assert_true(slice_equal(base64_decode_url(text_slice(&code), decoded, plain.size), plain));
	}
}

static void test_the_url_form_has_one_spelling(void **)
{
	static const struct slice bad[] = {SLICE_INIT(""), SLICE_INIT("A"), SLICE_INIT("Zm9vA"), SLICE_INIT("Zg=="),
		SLICE_INIT("Zh"), SLICE_INIT("Zm9"), SLICE_INIT("Zm9+"), SLICE_INIT("Zm9/"), SLICE_INIT("Zm9v Zg"),
		SLICE_INIT("Zm9v\r\n"), SLICE_INIT("Zm9v\0A"), SLICE_INIT("Zm9\xf6")};
	char memory[16];

	for (size_t i = 0; i < countof(bad); i++)
		assert_null(base64_decode_url(bad[i], memory, sizeof(memory)).data);
}

static void test_the_lenient_decoder_returns_what_it_could_read(void **)
{
	char memory[16];

	assert_text(base64_decode_lenient(SLICE("Zm9v Zm9v"), memory), "foo");
	assert_text(base64_decode_lenient(SLICE("Zm9vY"), memory), "foo");
	assert_text(base64_decode_lenient(SLICE("Zh"), memory), "f");
	assert_text(base64_decode_lenient(SLICE("=Zg"), memory), "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_vectors),
		cmocka_unit_test(test_no_bytes_need_no_room),
		cmocka_unit_test(test_every_byte_comes_back),
		cmocka_unit_test(test_the_url_form_has_one_spelling),
		cmocka_unit_test(test_the_lenient_decoder_returns_what_it_could_read),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
