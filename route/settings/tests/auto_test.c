/* Settings whose default is `auto`: writing that changes nothing, and a number keeps its meaning. */
#include "core/clock.h"
#include "route/settings/tests/told.h"

#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first. */
#include <cmocka.h>

static struct settings *load(const char *timeouts, const char *more)
{
	struct told errors = {0}, warnings = {0};
	struct settings *settings;
	char yaml[1024];

	snprintf(yaml, sizeof(yaml),
		"admin: { master_key: 0123456789abcdef }\n"
		"providers: [{ name: p, kind: ollama, timeouts: { %s } }]\n%s",
		timeouts, more);
	settings = parse(yaml, &errors, &warnings);
	assert_string_equal(errors.text, "");
	return settings;
}

static void writing_the_documented_default_changes_nothing(void **)
{
	struct settings *silent = load("", ""),
			*written = load("connect_ms: auto, first_token_ms: auto, idle_ms: auto, total_ms: 'auto'",
				"http: { body_timeout_ms: auto }\n"
				"workspaces: [{ id: default, budget: { reserve_output_tokens: auto } }]\n"
				"routing:\n"
				"  retries: { max_attempts: auto }\n"
				"  breaker: { consecutive_failures: auto, error_rate: auto, min_requests: auto,\n"
				"    window_ms: auto, open_ms: auto, last_resort: auto }\n");

	for (int i = 0; i < 2; i++) {
		const struct settings *s = i ? written : silent;
		const struct provider_settings *provider = s->providers;

		assert_memory_equal(&provider->fixed, &(struct fixed_timeouts){0}, sizeof(provider->fixed));
		assert_int_equal(provider->connect_ns, 2 * NS_PER_S);
		assert_int_equal(provider_last_connect_ns(provider), 10 * NS_PER_S);
		assert_int_equal(provider->first_token_ns, 60 * NS_PER_S);
		assert_int_equal(provider->idle_ns, 60 * NS_PER_S);
		assert_int_equal(provider->total_ns, 600 * NS_PER_S);
		assert_int_equal(s->http.fixed_body_timeout_ns, 0);
		assert_int_equal(s->http.body_timeout_ns, 30 * NS_PER_S);
		assert_int_equal(s->workspaces->budget.reserve_output_tokens, 0);
		assert_int_equal(s->routing.fixed_attempts, 0);
		assert_int_equal(s->routing.max_attempts, 3);
		assert_int_equal(s->routing.more.breaker.consecutive_failures, 5);
		assert_int_equal(s->routing.more.breaker.error_rate_milli, 500);
		assert_int_equal(s->routing.more.breaker.min_requests, 20);
		assert_int_equal(s->routing.more.breaker.window_ns, 10 * NS_PER_S);
		assert_int_equal(s->routing.more.breaker.open_ns, 30 * NS_PER_S);
		assert_int_equal(s->routing.more.breaker.last_resort, true);
	}
	settings_free(silent);
	settings_free(written);
}

static void a_number_is_fixed_even_if_auto_begins_with_it(void **)
{
	const struct fixed_timeouts fixed = {2 * NS_PER_S, 60 * NS_PER_S, 60 * NS_PER_S, 600 * NS_PER_S};
	struct settings *s = load("connect_ms: 2000, first_token_ms: 60000, idle_ms: 60000, total_ms: 600000",
		"http: { body_timeout_ms: 30000 }\n"
		"workspaces: [{ id: default, budget: { reserve_output_tokens: 1024 } }]\n"
		"routing: { retries: { max_attempts: 3 } }\n");

	assert_memory_equal(&s->providers->fixed, &fixed, sizeof(fixed));
	assert_int_equal(provider_last_connect_ns(s->providers), 2 * NS_PER_S);
	assert_int_equal(s->http.fixed_body_timeout_ns, 30 * NS_PER_S);
	assert_int_equal(s->workspaces->budget.reserve_output_tokens, 1024);
	assert_int_equal(s->routing.fixed_attempts, 3);
	settings_free(s);
}

static void any_number_of_the_breaker_turns_the_last_resort_off(void **)
{
	static const char *const numbers[] = {"consecutive_failures: 5", "error_rate: 0.5", "error_rate: 0",
		"min_requests: 20", "window_ms: 10000", "open_ms: 30000"};
	static const char *const choices[] = {"null", "auto", "false", "true"};

	for (size_t i = 0; i < countof(numbers); i++) {
		for (size_t k = 0; k < countof(choices); k++) {
			struct settings *s;
			char yaml[128];

			snprintf(yaml, sizeof(yaml), "routing: { breaker: { %s, last_resort: %s } }", numbers[i],
				choices[k]);
			s = load("", yaml);
			assert_int_equal(s->routing.more.breaker.last_resort, strcmp(choices[k], "true") == 0);
			settings_free(s);
		}
	}
}

static void other_words_are_refused_and_other_settings_refuse_auto(void **)
{
	struct told errors = {0}, warnings = {0};

	assert_null(parse("routing: { retries: { max_attempts: many, pause_ms: auto } }", &errors, &warnings));
	assert_non_null(strstr(errors.text, "max_attempts: \"many\" is invalid (expected auto or 1..20)"));
	assert_non_null(strstr(errors.text, "pause_ms: \"auto\" is invalid"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(writing_the_documented_default_changes_nothing),
		cmocka_unit_test(a_number_is_fixed_even_if_auto_begins_with_it),
		cmocka_unit_test(any_number_of_the_breaker_turns_the_last_resort_off),
		cmocka_unit_test(other_words_are_refused_and_other_settings_refuse_auto),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
