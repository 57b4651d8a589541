/* Estimates of tokens: the cost of each kind of run, and what of a request is said to the model. */
#include "proto/llm/chat/estimate.h"

#include "core/base64.h"
#include "proto/llm/chat/pdf.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>
#include <zlib.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static void texts(void **state)
{
	static const struct {
		const char *text;
		uint64_t tokens;
	} table[] = {
		{"", 0}, {"word", 1}, {"internationalization", 4}, /* 20 letters, 3.33 */
		{"two words", 2}, {"oneTwo", 2},
		{"HTTPServer", 2}, /* capitals behind capitals are one run: 10 letters, 1.67 */
		{"1234567", 3}, {"a\n\n\n\nb", 3}, {"a\n\n\n\n\nb", 4},
		{"                  x", 3}, /* 17 more than the one that goes with the word */
		{"!!!!!!!!!", 5},
		{"Gr\xc3\xbc\xc3\x9f"
		 "e",
			1},
		{"\xd0\xbf\xd1\x80\xd0\xb8\xd0\xb2\xd0\xb5\xd1\x82", 2}, /* six letters of Cyrillic, 1.33 */
		{"\xe4\xbd\xa0\xe5\xa5\xbd\xe4\xb8\x96\xe7\x95\x8c", 3}, /* four ideographs */
		{"\xe2\x86\x92\xe2\x86\x92", 2},                         /* two arrows */
		{"\xf0\x9f\x99\x82", 2},                                 /* an emoji */
		{"\xff\xfe\x80", 2},                                     /* no UTF-8: punctuation */
		{"\xf0\x9f", 2},                                         /* cut off */
	};

	(void)state;
	for (size_t i = 0; i < COUNT(table); i++) {
		uint64_t tokens = estimate_text(slice_of_string(table[i].text));

		if (tokens != table[i].tokens)
			fail_msg("row %zu: %llu", i, (unsigned long long)tokens);
	}
}

#define MEDIA "\"data:image/png;base64,iVBORw0KGgo=\""

static void requests(void **state)
{
	static const struct {
		const char *json;
		uint64_t tokens;
	} table[] = {
		{"{}", 3},
		{"{\"model\":\"some-model-of-a-long-name\",\"stream\":true,\"user\":\"x\"}", 3},
		{"{\"messages\":[{\"role\":\"user\",\"content\":\"one two\"}]}", 3 + 3 + 2},
		{"{\"messages\":[{\"role\":\"user\",\"content\":\"one\"},{\"role\":\"assistant\",\"content\":\"two\"}],"
		 "\"stop\":\"x\"}",
			3 + 6 + 2},
		/* Escapes are what they stand for. */
		{"{\"input\":\"one\\n\\n\\\"two\\\" \\u4f60\\u597d\"}", 3 + 6},
		/* Media are a flat figure, wherever a dialect has them; their bytes are no text. */
		{"{\"messages\":[{\"role\":\"user\",\"content\":[{\"type\":\"text\",\"text\":\"one\"},{\"type\":"
		 "\"image_url\","
		 "\"image_url\":{\"url\":" MEDIA ",\"detail\":\"low\"}}]}]}",
			3 + 3 + 1 + 765},
		{"{\"system\":\"one\",\"messages\":[{\"role\":\"user\",\"content\":[{\"type\":\"image\",\"source\":{"
		 "\"type\":\"url\","
		 "\"url\":\"https://example.com/cat.jpg\"}}]}]}",
			3 + 1 + 3 + 765},
		{"{\"prompt\":\"see https://example.com/cat.jpg\"}", 3 + 10},
		/* Of tools the names count as well: 14 of them and of what they are. */
		{"{\"tools\":[{\"type\":\"function\",\"function\":{\"name\":\"f\",\"parameters\":{\"type\":\"object\","
		 "\"properties\":"
		 "{\"city\":{\"type\":\"string\"},\"days\":{\"maximum\":100}}}}}]}",
			3 + 19},
		/* What is no JSON is not read beyond its end. */
		{"{\"messages\":\"one", 3 + 1},
		{"{\"messages\":\"one\\", 3 + 2},
		{"{\"messages\":\"one\\\\\"    \n\n", 3 + 2},
		{"\"", 3},
	};

	(void)state;
	for (size_t i = 0; i < COUNT(table); i++) {
		uint64_t tokens = estimate_request(slice_of_string(table[i].json));

		if (tokens != table[i].tokens)
			fail_msg("row %zu: %llu", i, (unsigned long long)tokens);
	}
}

/* What is beyond a megabyte of text is taken for four bytes a token, so that a large request costs little to estimate.
 */
static void large_texts(void **state)
{
	enum { TEXT_BYTES = 1 << 20, MORE_BYTES = 4000 };
	char *json = malloc(TEXT_BYTES + MORE_BYTES + 64);
	size_t size;

	(void)state;
	assert_non_null(json);
	size = (size_t)snprintf(json, 64, "{\"messages\":[\"");
	memset(json + size, ' ', TEXT_BYTES + MORE_BYTES);
	memcpy(json + size + TEXT_BYTES, "\",\"", 3);
	size += TEXT_BYTES + MORE_BYTES;
	memcpy(json + size, "\"]}", 3);
	assert_int_equal(estimate_request(slice_of(json, size + 3)), 3 + TEXT_BYTES / 16 + (MORE_BYTES - 3 + 3) / 4);
	free(json);
}

static uint64_t estimate_repeated(const char *text, unsigned count)
{
	static char json[1 << 20];
	char *end = stpcpy(json, "{\"messages\":[\"");

	while (count--)
		end = stpcpy(end, text);
	end = stpcpy(end, "\"]}");
	return estimate_request(slice_of(json, (size_t)(end - json)));
}

static void a_sample_comes_within_five_percent(void **state)
{
	static const char *const repeated[] = {"The quick brown fox jumps over it. ",
		"if (a[i] != 10) return -1;\\n\\t", "今日は良い天気ですね。", "\\u4eca\\u65e5\\u306f\\u826f\\u3044 ",
		"One of many short messages.\",\""};

	(void)state;
	for (size_t i = 0; i < sizeof(repeated) / sizeof(repeated[0]); i++) {
		uint64_t read_whole = 20 * estimate_repeated(repeated[i], 1000);

		assert_in_range(estimate_repeated(repeated[i], 20000), read_whole * 95 / 100, read_whole * 105 / 100);
	}
}

/* A megabyte of base64 is one medium, unless its member holds text. */
static void large_media(void **state)
{
	enum { BYTES = 1 << 20 };
	char *json = malloc(BYTES + 64);
	size_t size;

	(void)state;
	assert_non_null(json);
	size = (size_t)snprintf(json, 64, "{\"messages\":[{\"data\":\"");
	memset(json + size, 'A', BYTES);
	memcpy(json + size + BYTES, "\"}]}", 4);
	assert_int_equal(estimate_request(slice_of(json, size + BYTES + 4)), 3 + 765);
	free(json);
}

enum { PAGE = 1500, IMAGE = 765, UNREAD = 32000, STORED = 8000, WORDS_MAX = 40 };

/* Checks a request with one part, in which @ stands for `code`. */
static void assert_part(const char *part, struct slice code, uint64_t tokens)
{
	const char *mark = strchr(part, '@');
	size_t capacity = code.size + 512;
	char *json = malloc(capacity);
	uint64_t found;
	int size;

	assert_non_null(json);
	size = snprintf(json, capacity, "{'messages':[{'content':[%.*s%.*s%s,{'type':'text','text':'one'}]}]}",
		(int)(mark - part), part, (int)code.size, code.data, mark + 1);
	for (char *quote = json; (quote = strchr(quote, '\'')); quote++)
		*quote = '"';
	found = estimate_request(slice_of(json, (size_t)size));
	if (found < tokens || found > tokens + WORDS_MAX)
		fail_msg("%s: %llu, not %llu", part, (unsigned long long)found, (unsigned long long)tokens);
	free(json);
}

/* Returns `opening`, and `count` times `repeated` with noise between, in base64. The next call reuses the memory. */
static struct slice encoded(const char *opening, const char *repeated, unsigned count, unsigned noise_bytes)
{
	static char plain[1 << 20], memory[BASE64_BYTES(sizeof(plain))];
	struct text code = text_over(memory, sizeof(memory));
	char *end = stpcpy(plain, opening);

	for (unsigned i = 0; i < count; i++) {
		end = stpcpy(end, repeated);
		for (unsigned j = 0; j < noise_bytes; j++)
			*end++ = (char)random();
	}
	base64_encode(&code, slice_of(plain, (size_t)(end - plain)));
	return text_slice(&code);
}

#define PDF_OPENING "%PDF-1.5\n<</Type/Catalog/PageMode/UseNone>> <</Type /Pages>>"
#define PDF_PAGE "<</Type /Page/Parent 2 0 R>> <</Length 9>>stream\n"
#define FILE_PART "{'type':'file','file':{'file_data':'data:application/pdf;base64,@'}}"

static void files_count_by_their_pages(void **state)
{
	static const char *const parts[] = {FILE_PART, "{'file':{'file_data':'@','filename':'a.pdf'},'type':'file'}",
		"{'type':'input_file','file_data':'data:application/pdf;base64,@'}",
		"{'source':{'data':'@','media_type':'application/pdf','type':'base64'},'type':'document'}",
		"{'type':'tool_result','content':[{'type':'document','source':{'type':'base64','data':'@'}}]}",
		"{'type':'document_url','document_url':'data:application/pdf;base64,@'}",
		"{'inlineData':{'data':'@','mimeType':'application/pdf'}}"};

	(void)state;
	for (size_t i = 0; i < COUNT(parts); i++) {
		assert_part(parts[i], encoded(PDF_OPENING, PDF_PAGE, 1, 900000), PAGE);
		assert_part(parts[i], encoded(PDF_OPENING, PDF_PAGE, 600, 44 + (unsigned)i), 600 * PAGE);
	}
	assert_part(FILE_PART, encoded("%PDF-1.5\n", "", 1, 500), UNREAD + IMAGE);
}

/* Returns a PDF with three object streams of `page_count` pages each, and `noise_bytes` before each, in base64. */
static struct slice compressed(unsigned page_count, unsigned noise_bytes)
{
	static char objects[1 << 20], plain[1 << 18], memory[BASE64_BYTES(sizeof(plain))];
	struct text code = text_over(memory, sizeof(memory));
	char *objects_end = objects, *end = stpcpy(plain, "%PDF-1.5\n");

	for (unsigned i = 0; i < page_count; i++)
		objects_end = stpcpy(objects_end, "<</Type/Page/Parent 2 0 R>> <</Type/Pages>>");
	for (unsigned i = 0; i < 3; i++) {
		uLongf size = sizeof(plain) / 8;

		end = stpcpy(end, "<</Length 9>>stream\n");
		end = (char *)memset(end, 'x', noise_bytes) + noise_bytes;
		end = stpcpy(end, i ? "<</Type/ObjStm/N 9>>stream\r\n" : "<< /N 9 /Type /ObjStm >>\nstream\n");
		assert_int_equal(compress((Bytef *)end, &size, (Bytef *)objects, (uLong)(objects_end - objects)), Z_OK);
		end = stpcpy(end + size, "\nendstream\n");
	}
	base64_encode(&code, slice_of(plain, (size_t)(end - plain)));
	return text_slice(&code);
}

static void compressed_pages_count_and_other_streams_do_not(void **state)
{
	struct slice bomb;

	(void)state;
	for (unsigned noise_bytes = 2900; noise_bytes < 3100; noise_bytes++) /* a piece ends at each byte */
		assert_part(FILE_PART, compressed(100, noise_bytes), 300 * PAGE);
	assert_part(FILE_PART, encoded("%PDF-1.5\n", "<</Type/ObjStm/Length 9>>stream\n", 12, 500), UNREAD + IMAGE);
	bomb = compressed(20000, 0);
	assert_in_range(pdf_count_pages(bomb), 1, bomb.size / 10);
}

static void escapes_hide_no_page(void **state)
{
	static char json[1 << 18];
	struct slice code = encoded(PDF_OPENING, PDF_PAGE, 100, 500);
	char *end = json;

	(void)state;
	for (size_t i = 0; i < code.size; i++) {
		const char plain[] = {code.data[i], 0};

		end = stpcpy(end, plain[0] == '/' ? "\\/" : plain[0] == '+' ? "\\u002B" : plain);
		end = stpcpy(end, i % 76 == 75 ? "\\r\\n" : "");
	}
	assert_part(FILE_PART, slice_of(json, (size_t)(end - json)), 100 * PAGE);
}

static void other_files_count_by_their_size(void **state)
{
	(void)state;
	assert_part(FILE_PART, encoded("", "one,two,three4\n", 30000, 0), 120000);
	assert_part(FILE_PART, encoded("PK\3\4", "", 1, 14996), 4000);
	assert_part(FILE_PART, encoded("PK\3\4", "", 1, 900000), UNREAD + IMAGE);
	assert_part("{'type':'input_audio','input_audio':{'data':'@'}}", encoded("", "", 1, 960000), 2000);
	assert_part("{'inlineData':{'mimeType':'image/png','data':'@'}}", encoded("", "", 1, 960000), IMAGE);
	assert_part("{'type':'text','text':'@'}", encoded("", "qqq", 3000, 0), 3000); /* "cXFx": base64 as text */
	assert_part("{'type':'function_call_output','output':'@'}", encoded("", "qqq", 3000, 0), 3000);
	assert_part("{'type':'function','description':'@'}", encoded("", "qqq", 3000, 0), 3000);
	assert_part("{'type':'redacted_thinking','data':'@'}", encoded("", "", 1, 960000), IMAGE);
}

static void what_is_only_named_counts_once(void **state)
{
	static const struct {
		const char *part;
		uint64_t tokens;
	} table[] = {
		{"{'type':'file','file':{'file_id':'@'}},{'file_id':'b','type':'input_file'}", UNREAD},
		{"{'type':'input_file','file_url':'https://example.com/@'}", UNREAD + IMAGE},
		{"{'type':'document','source':{'type':'file','file_id':'@'}}", UNREAD},
		{"{'fileData':{'fileUri':'gs://b/@'}}", UNREAD},
		{"{'type':'item_reference','id':'@'}", STORED},
		{"{'source':{'type':'file','file_id':'@'},'type':'image'}", IMAGE},
		{"{'file_id':'@','type':'input_image'}", IMAGE},
		{"{'fileData':{'fileUri':'gs://b/@','mimeType':'image/png'}}", IMAGE},
		{"{'type':'tool_use','input':{'file_id':'@'}},{'type':'document','source':{'type':'text','data':'a'}}",
			0},
	};

	(void)state;
	for (size_t i = 0; i < COUNT(table); i++)
		assert_part(table[i].part, SLICE("a"), table[i].tokens);
	assert_int_equal(estimate_request(SLICE("{\"previous_response_id\":\"resp_1\"}")), 3 + STORED);
	assert_int_equal(estimate_request(SLICE("{\"previous_response_id\":null,\"user\":\"a\"}")), 3);
}

/* Writes runs of all kinds and lengths, and now and then ends the string. */
static char *write_runs(char *end, const char *most)
{
	static const char *const characters[] = {"a", "n", "u", "z", "A", "Z", "0", "9", " ", " ", ".", "@", "[", "`", "{",
		"/", ":", "\x7f", "\\n", "\\t", "\\r", "\\b", "\\\\", "\\\"", "\\u0061", "\\u0020", "é", "今", "\n",
		"\\é"};
	static const char *const between[] = {"\",\"", "\",false,\"", "\",10,\"", "\":\""};

	while (end < most) {
		const char *character = characters[random() % (random() % 8 ? 24 : COUNT(characters))];

		for (long length = 1 + random() % (random() % 16 ? 3 : random() % 2 ? 20 : 150); length; length--)
			end = stpcpy(end, character);
		if (random() % 40 == 0)
			end = stpcpy(end, between[random() % COUNT(between)]);
	}
	return end;
}

/* The estimate is rounded to tokens, so requests are long enough for a wrong thousandth to add up. */
static void vector_code_counts_as_plain_code_does(void **state)
{
	static char json[320 * 1024];
	const char *given = getenv("SEED");
	unsigned seed = given ? (unsigned)strtoul(given, NULL, 10) : 1;

	(void)state;
	print_message("SEED=%u\n", seed);
	srandom(seed);
	for (unsigned round = 0; round < 600; round++) {
		char *end = stpcpy(json, round % 2 ? "{\"messages\":[\"" : "{\"tools\":[\"");
		struct slice request;

		end = stpcpy(write_runs(end, json + (round < 10 ? 300 * 1024 : random() % 20000)), "\"]}");
		request = slice_of(json, (size_t)(end - json));
		assert_int_equal(estimate_request(request), estimate_request_plain(request));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(texts), cmocka_unit_test(requests),
		cmocka_unit_test(large_media), cmocka_unit_test(files_count_by_their_pages),
		cmocka_unit_test(compressed_pages_count_and_other_streams_do_not),
		cmocka_unit_test(escapes_hide_no_page), cmocka_unit_test(other_files_count_by_their_size),
		cmocka_unit_test(what_is_only_named_counts_once), cmocka_unit_test(large_texts),
		cmocka_unit_test(a_sample_comes_within_five_percent),
		cmocka_unit_test(vector_code_counts_as_plain_code_does)};

	return cmocka_run_group_tests_name("estimate", tests, NULL, NULL);
}
