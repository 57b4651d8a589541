/* Which words of a message are taken for secrets. */
#include "core/redact.h"

#include "core/rand.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
/* cmocka wants the above first. */
#include <cmocka.h>

#define BASE62 "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

static void expect(const char *given, size_t bytes, const char *wanted)
{
	char message[256];

	snprintf(message, bytes, "%s", given);
	redact_message(message, bytes);
	assert_string_equal(message, wanted);
}

static void names_stay(void **)
{
	static const char *const names[] = {"", "anthropic/claude-sonnet-4-5-20250929",
		"meta-llama/Llama-4-Maverick-17B-128E-Instruct-FP8", "Qwen/Qwen3-235B-A22B-Instruct-2507-FP8",
		"us.anthropic.claude-3-5-haiku-20241022-v1:0", "AWS_BEARER_TOKEN_BEDROCK", "maxOutputTokensPerRequest",
		"vk_01ARZ3NDEKTSV4RRFFQ69G5FAV", "/tmp/a1b2c3/d4e5f6/ca.pem", "https://example.org:8443/v1/a@b",
		"9223372036854775808", "task-runner", "ada@example.org"};

	for (size_t i = 0; i < countof(names); i++)
		expect(names[i], 256, names[i]);
}

static void secrets_go_and_the_rest_stays(void **)
{
	static const char *const rows[][2] = {
		{"kind: \"sk-1234\" is invalid", "kind: \"[redacted]\" is invalid"},
		{"https://a:b@c@example.org/v1", "https://[redacted]@example.org/v1"},
		{"https://example.org/v1?key=a1b2c3d4e5f6&b=1", "https://example.org/v1?key=[redacted]&b=1"},
		{"/hooks/a1b2c3d4e5f6/x", "/hooks/[redacted]/x"},
		{"Bearer 00000000-aaaa-4000-8000-000000000000.", "Bearer [redacted]."},
	};

	for (size_t i = 0; i < countof(rows); i++) {
		expect(rows[i][0], 256, rows[i][1]);
		expect(rows[i][1], 256, rows[i][1]);
	}
}

static void a_message_that_grows_is_cut(void **)
{
	expect("sk-1 and more", 14, "[redacted] an");
	expect("a sk-1", 11, "a ");
}

static void nearly_all_generated_keys_go(void **)
{
	enum { SEED = 1, KEYS = 10000 };
	static const struct {
		const char *prefix, *digits;
		size_t count;
	} forms[] = {{"", "0123456789abcdef", 32}, {"", BASE62, 32}, {"AIza", BASE62 "-_", 35}, {"", BASE62 "+/", 40},
		{"gw_virt_", BASE62, 32}};
	struct rand rand;

	print_message("seed %d\n", SEED);
	rand_seed(&rand, SEED);
	for (size_t f = 0; f < countof(forms); f++) {
		unsigned whole = 0;

		for (unsigned n = 0; n < KEYS; n++) {
			char key[64] = "", *at = stpcpy(key, forms[f].prefix);

			for (size_t i = 0; i < forms[f].count; i++)
				at[i] = forms[f].digits[rand_below(&rand, strlen(forms[f].digits))];
			redact_message(key, sizeof(key));
			whole += !strstr(key, "[redacted]");
		}
		assert_in_range(whole, 0, KEYS / 1000);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(names_stay),
		cmocka_unit_test(secrets_go_and_the_rest_stays),
		cmocka_unit_test(a_message_that_grows_is_cut),
		cmocka_unit_test(nearly_all_generated_keys_go),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
