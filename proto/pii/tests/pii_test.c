/* What is found, and that a stream finds the same under every cut and in every form of escapes. */
#include "proto/pii/stream.h"
#include "proto/pii/tests/samples.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <cmocka.h>

#define RANDOM "a1B2c3D4e5F6g7H8i9J0kLmNoPqRsTuV"
#define LONG RANDOM RANDOM RANDOM

enum { SEED = 1, TEXT_BYTES = 8192, TOKEN_BYTES = 4, ESCAPE_BYTES = 16 };

static struct sample samples[SAMPLES_MAX];
static size_t sample_count;
static struct pii_scanner scanner;
static struct arena_pool pool;
static struct pii_rules rules;
static size_t pieces_holding[TEXT_BYTES]; /* so many bytes */

static void print_release(const struct pii_release *release, struct text *out)
{
	size_t at = release->from;

	for (size_t i = 0; i < release->found.count; i++) {
		const struct pii_match *match = &release->found.matches[i];

		text_add(out, slice_of(release->bytes + at, match->begin - at));
		if (!match->continues) {
			text_char(out, '#');
			text_u64(out, match->kind);
		}
		at = match->end;
	}
	text_add(out, slice_of(release->bytes + at, release->found.decided - at));
}

/* Matches become # and their kind's number. */
static const char *hide_whole(const char *text, char memory[static TEXT_BYTES])
{
	struct text out = text_over(memory, TEXT_BYTES);
	struct pii_release release = {.bytes = text};

	assert_int_equal(
		pii_find(&scanner, &rules, (struct pii_text){.bytes = slice_of_string(text)}, &release.found), 0);
	print_release(&release, &out);
	text_char(&out, '\0');
	return memory;
}

static void expect_in_pieces(const char *text, size_t first_bytes, size_t next_bytes, const char *expected)
{
	char memory[TEXT_BYTES];
	struct text out = text_over(memory, sizeof(memory));
	struct pii_stream stream = {0};
	struct pii_release release;
	struct arena arena;

	arena_init(&arena, &pool, 1 << 20);
	for (size_t size = strnlen(text, first_bytes);; text += size, size = strnlen(text, next_bytes)) {
		assert_int_equal(
			pii_stream_add(&stream, &arena, &scanner, &rules, slice_of(text, size), !size, &release), 0);
		print_release(&release, &out);
		if (!size)
			break;
		pieces_holding[stream.window.size - stream.decided]++;
	}
	arena_fini(&arena);
	text_char(&out, '\0');
	assert_string_equal(memory, expected);
}

/* Every n-th character, and every line end, is escaped behind `backslashes`. */
static void escape(const char *text, unsigned every, const char *backslashes, char *out)
{
	for (unsigned i = 0; *text; i++) {
		size_t size = text_utf8_bytes(text, strlen(text));
		unsigned code = (unsigned char)*text & (size == 1 ? 0x7f : 0x7f >> size);

		for (size_t k = 1; k < size; k++)
			code = code << 6 | (text[k] & 0x3f);
		if (i % every == 0)
			out += snprintf(out, ESCAPE_BYTES, i % 2 ? "%su%04x" : "%su%04X", backslashes, code);
		else if (code == '\n' || code == '/')
			out += snprintf(out, ESCAPE_BYTES, "%s%c", backslashes, code == '/' ? '/' : 'n');
		else
			out += snprintf(out, ESCAPE_BYTES, "%.*s", (int)size, text);
		text += size;
	}
}

static void expect_in_every_form(const char *text, const char *expected)
{
	char escaped[TEXT_BYTES], hidden[TEXT_BYTES], plain[TEXT_BYTES];

	assert_string_equal(hide_whole(text, hidden), expected);
	expect_in_pieces(text, 1, 1, expected);
	for (size_t cut = 1; text[cut]; cut++)
		expect_in_pieces(text, cut, TEXT_BYTES, expected);
	for (unsigned every = 1; every <= 3; every++) {
		escape(text, every, every == 3 ? "\\\\" : "\\", escaped);
		expect_in_pieces(escaped, 1, 1, hide_whole(escaped, hidden));
		plain[pii_unescape(slice_of_string(hidden), plain)] = '\0';
		assert_string_equal(plain, expected);
	}
}

static void test_precision_and_recall(void **state)
{
	struct kind_score scores[PII_KIND_CUSTOM] = {0};
	struct pii_found found;

	(void)state;
	rules = (struct pii_rules){.kinds = DEFAULT_KINDS};
	for (const struct sample *sample = samples; sample < samples + sample_count; sample++) {
		assert_int_equal(
			pii_find(&scanner, &rules, (struct pii_text){.bytes = slice_of_string(sample->text)}, &found),
			0);
		samples_score(&found, &sample->label, sample->label_count, scores);
	}
	for (const struct kind_score *score = scores; score < scores + PII_KIND_IBAN; score++) {
		assert_true(score->labelled >= 100);
		assert_true(score->right * 100 >= score->found * 97);
		assert_true(score->covered * 100 >= score->labelled * 95);
	}
}

static void test_no_cut_and_no_escape_leaks(void **state)
{
	char hidden[TEXT_BYTES];

	(void)state;
	rules = (struct pii_rules){.kinds = PII_BUILT_IN};
	for (size_t i = 0; i < sample_count; i++)
		expect_in_every_form(samples[i].text, hide_whole(samples[i].text, hidden));
}

static void test_edges_and_rare_kinds(void **state)
{
	static const char *const cases[][2] = {
		{"Pay to DE89 3704 0044 0532 0130 00 or gb82west12345698765432.", "Pay to #5 or #5."},
		{"Not DE88 3704 0044 0532 0130 00 nor DE893704004405320130001"},
		{"From 192.0.2.1:80, [2001:db8::1] and fe80::1ff:fe23.", "From #6:80, [#6] and #6."},
		{"Not 127.0.0.1, 1.2.3.256, 1.2.3.4.5, version 1.2.3.4 or dead::beef"},
		{"mac:00:00:5e:00:53:01 and 00-00-5E-00-53-AF", "mac:#7 and #7"},
		{"The fingerprint is 00:00:5e:00:53:01:aa:bb at 10:20:30"},
		{"Two: 4111 1111 1111 1111 5555 5555 5555 4444", "Two: #3 #3"},
		{"Not card 4111 1111 1111 1112, nor +999 1234 5678, nor phone 4155550132"},
		{"Call 415-555-0132 415-555-0133", "Call #1 #1"},
		{"See ann@example.org.pdf, or ann@example.org.mp3", "See #0.pdf, or #0.mp3"},
		{"-----BEGIN X PRIVATE KEY-----\nAAAAAAAAAAAAAAAAAAAA\nIs it cut?", "#4\nIs it cut?"},
		{"a<<EMAIL_12>>, but not <EMAIL_> or <H1>", "a<#8>, but not <EMAIL_> or <H1>"},
	};

	(void)state;
	rules = (struct pii_rules){.kinds = PII_BUILT_IN | 1 << PII_KIND_PLACEHOLDER};
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
		expect_in_every_form(cases[i][0], cases[i][1] ? cases[i][1] : cases[i][0]);
}

static void test_custom_patterns(void **state)
{
	static const char *const expressions[] = {"\\bE\\d{4}\\b", "org now", "x+"};
	char text[TEXT_BYTES] = "E1234 E12345 ann@example.org now, ";
	struct pattern_problem problem;
	struct config_memory memory;

	(void)state;
	config_memory_init(&memory, SIZE_MAX);
	rules = (struct pii_rules){.kinds = DEFAULT_KINDS, .custom_count = 1};
	rules.custom[0] = patterns_compile(expressions, 2, PATTERNS_SPANS, &memory, &problem);
	expect_in_every_form(text, "#9 E12345 #0, ");
	expect_in_every_form("sk-" LONG "org now, sk-" LONG " E1234", "#4, #4 #9");
	rules.custom[rules.custom_count++] = patterns_compile(expressions + 2, 1, PATTERNS_SPANS, &memory, &problem);
	memset(text + strlen(text), 'x', 600);
	expect_in_every_form(text, "#9 E12345 #0, #9");
	config_memory_fini(&memory);
}

/* The 99th percentile, of the samples that have no value of more than so many bytes. */
static size_t held_bytes_p99(size_t value_bytes_max)
{
	size_t pieces = 0, bytes = 0, texts = 0;
	char hidden[TEXT_BYTES];

	memset(pieces_holding, 0, sizeof(pieces_holding));
	for (const struct sample *sample = samples; sample < samples + sample_count; sample++) {
		if (sample->label_count && sample->label.end - sample->label.begin > value_bytes_max)
			continue;
		expect_in_pieces(sample->text, TOKEN_BYTES, TOKEN_BYTES, hide_whole(sample->text, hidden));
		pieces += (strlen(sample->text) + TOKEN_BYTES - 1) / TOKEN_BYTES;
		texts++;
	}
	for (size_t seen = pieces_holding[0]; seen * 100 < pieces * 99;)
		seen += pieces_holding[++bytes];
	print_message("held back in %zu texts: p99 %zu bytes\n", texts, bytes);
	return bytes;
}

static void test_little_is_held_back(void **state)
{
	(void)state;
	rules = (struct pii_rules){.kinds = PII_BUILT_IN};
	assert_in_range(held_bytes_p99(63), 1, 63);
	assert_in_range(held_bytes_p99(TEXT_BYTES), 1, 63);
}

static void test_a_long_key_is_not_held(void **state)
{
	static const char *const cases[][2] = {
		{"sk-" LONG ".a sk-" LONG, "#4.a #4"},
		{"ya29." LONG "..a... So", "#4... So"},
		{"eyJhbGci" LONG ".a.b.", "#4."},
		{"eyJ" RANDOM ".eyJ" LONG ".a ann@example.org", "#4 #0"},
		{"secret=" LONG "/.a==b", "secret=#4b"},
		{"-----BEGIN X PRIVATE KEY-----\n" LONG "\n" LONG "\na==\n-----END X PRIVATE KEY-----a", "#4a"},
		{"-----BEGIN X PRIVATE KEY-----\n" LONG "\nAsk ann@example.org", "#4\nAsk #0"},
	};

	(void)state;
	rules = (struct pii_rules){.kinds = PII_BUILT_IN};
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		expect_in_every_form(cases[i][0], cases[i][1]);
		memset(pieces_holding, 0, sizeof(pieces_holding));
		expect_in_pieces(cases[i][0], 1, 1, cases[i][1]);
		assert_int_equal(pieces_holding[64], 0);
	}
}

static void test_a_key_with_a_doubtful_head_is_found(void **state)
{
	(void)state;
	rules = (struct pii_rules){.kinds = PII_BUILT_IN};
	expect_in_every_form("xoxp-"
			     "1234567890123456-1234567890123456-1234567890123456-" LONG "!",
		"#4!");
	expect_in_every_form("eyJ" LONG "..a!", "#4!");
	expect_in_every_form("eyJ" LONG ".a.", "eyJ" LONG ".a.");
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_precision_and_recall),
		cmocka_unit_test(test_no_cut_and_no_escape_leaks), cmocka_unit_test(test_edges_and_rare_kinds),
		cmocka_unit_test(test_custom_patterns), cmocka_unit_test(test_little_is_held_back),
		cmocka_unit_test(test_a_long_key_is_not_held),
		cmocka_unit_test(test_a_key_with_a_doubtful_head_is_found)};
	int failed;

	printf("seed %d\n", SEED);
	sample_count = samples_draw(SEED, samples);
	arena_pool_init(&pool, 4);
	failed = pii_prepare() ? cmocka_run_group_tests(tests, NULL, NULL) : 1;
	arena_pool_fini(&pool);
	pii_scanner_fini(&scanner);
	return failed;
}
