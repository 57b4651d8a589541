/* Stored routing: what may change goes into the settings, what the file gives stays, and a row comes back as it was. */
#include "core/buffer.h"
#include "route/control/tenancy/stored_section.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

enum { ROW_BYTES = 4096 };

#define FILE_BEFORE "admin: { master_key: 0123456789abcdef }\nrouting: "

static int set_up(void **state)
{
	*state = json_parser_open(ROW_BYTES);
	return *state ? 0 : -1;
}

static int tear_down(void **state)
{
	json_parser_close(*state);
	return 0;
}

static void complain(void *context, unsigned line, unsigned column, const char *message)
{
	(void)context;
	print_error("%u:%u: %s\n", line, column, message);
}

static struct settings *settings_of(const char *routing)
{
	char yaml[1024];
	struct settings *settings;

	snprintf(yaml, sizeof(yaml), FILE_BEFORE "%s\n", routing);
	settings = settings_parse(slice_of_string(yaml), complain, NULL, NULL);
	assert_non_null(settings);
	return settings;
}

static struct stored_section *read_row(struct json_parser *json, const char *row)
{
	char *copy = json_config_pad(slice_of_string(row));
	struct stored_section *routing;

	assert_non_null(copy);
	routing = stored_section_read_row(SECTION_ROUTING, json, slice_of(copy, strlen(row)));
	free(copy);
	return routing;
}

static void print(const struct settings *settings, char *memory, size_t size)
{
	struct text text = text_over(memory, size - 1);

	section_print(SECTION_ROUTING, settings, &text);
	assert_false(text.full);
	memory[text.size] = '\0';
}

/* A stored row over a file shows as another file would alone. */
static void test_applied(void **state)
{
	static const struct {
		const char *file, *row, *same_as;
	} rows[] = {
		{"{}", "{}", "{}"},
		{"{}", "{\"default_priority\":\"latency\",\"quality_threshold\":0.25,\"max_latency_ms\":7}",
			"{ default_priority: latency, quality_threshold: 0.25, max_latency_ms: 7 }"},
		{"{ quality_threshold: 0.5 }", "{\"quality_threshold\":0.25,\"score_always\":true}",
			"{ quality_threshold: 0.5, score_always: true }"},
		{"{ quality_threshold: 0.8 }", "{\"quality_threshold\":0.25}", "{ quality_threshold: 0.8 }"},
		{"{ quality_threshold: null }", "{\"quality_threshold\":0.25}", "{ quality_threshold: 0.25 }"},
		{"{}", "{\"hedge\":{\"enabled\":true},\"retries\":{\"max_attempts\":5,\"budget_percent\":50}}",
			"{ hedge: { enabled: true }, retries: { max_attempts: 5, budget_percent: 50 } }"},
		{"{ hedge: { enabled: true } }", "{\"hedge\":{\"enabled\":false,\"after_percentile\":5}}",
			"{ hedge: { enabled: true, after_percentile: 5 } }"},
		{"{ hedge: { after_percentile: null } }", "{\"hedge\":{\"enabled\":true,\"after_percentile\":5}}",
			"{ hedge: { enabled: true } }"},
		{"{ blocked_models: [c] }", "{\"allowed_models\":[\"a/*\",\"b\"],\"blocked_models\":[]}",
			"{ allowed_models: [a/*, b], blocked_models: [c] }"},
		{"{}",
			"{\"default_model\":\"auto\",\"baseline_model\":\"x/y\",\"fallback_enabled\":false,"
			"\"stream_recovery\":\"continue\",\"shadow_percent\":100}",
			"{ baseline_model: x/y, fallback_enabled: false, stream_recovery: continue, shadow_percent: "
			"100 }"},
	};

	for (unsigned i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		struct settings *settings = settings_of(rows[i].file), *same = settings_of(rows[i].same_as);
		struct stored_section *routing = read_row(*state, rows[i].row);
		char shown[2048], expected[2048];

		assert_non_null(routing);
		assert_string_equal(stored_section_row_of(routing).data, rows[i].row);
		stored_section_apply(routing, settings);
		print(settings, shown, sizeof(shown));
		print(same, expected, sizeof(expected));
		assert_string_equal(shown, expected);
		stored_section_give(&routing);
		settings_free(settings);
		settings_free(same);
	}
}

static void auto_is_stored_as_null(void **state)
{
	struct settings *settings = settings_of("{}");
	struct stored_section *number = read_row(*state, "{\"retries\":{\"max_attempts\":5}}");
	struct stored_section *word = read_row(*state, "{\"default_model\":\"auto\",\"retries\":{\"max_attempts\":\"auto\"}}");

	assert_string_equal(stored_section_row_of(word).data, "{\"default_model\":\"auto\",\"retries\":{\"max_attempts\":null}}");
	stored_section_apply(number, settings);
	assert_int_equal(settings->routing.fixed_attempts, 5);
	assert_int_equal(settings->routing.max_attempts, 5);
	stored_section_apply(word, settings);
	assert_int_equal(settings->routing.fixed_attempts, 0);
	assert_int_equal(settings->routing.max_attempts, 3);
	stored_section_give(&number);
	stored_section_give(&word);
	settings_free(settings);
}

static void test_unreadable(void **state)
{
	static const char *const rows[] = {"", "[]", "{\"quality_threshold\":2}", "{\"rules\":[]}", "{\"color\":1,\"critical\":[\"color\"]}",
		"{\"score_always\":\"true\"}", "{\"hedge\":{\"after_percentile\":0}}", "{\"allowed_models\":\"a\"}"};

	for (unsigned i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		assert_null(read_row(*state, rows[i]));
}

static void test_names(void **state)
{
	(void)state;
	assert_int_equal(section_field(SECTION_ROUTING, SLICE("color")), -1);
	assert_true(section_field_may_change(SECTION_ROUTING, section_field(SECTION_ROUTING, SLICE("score_always"))));
	assert_false(section_field_may_change(SECTION_ROUTING, section_field(SECTION_ROUTING, SLICE("rules"))));
	assert_false(section_field_may_change(SECTION_ROUTING, section_field(SECTION_ROUTING, SLICE("breaker"))));
	assert_true(slice_equal(stored_section_row_of(NULL), SLICE("{}")));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_applied, set_up, tear_down),
		cmocka_unit_test_setup_teardown(auto_is_stored_as_null, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_unreadable, set_up, tear_down),
		cmocka_unit_test(test_names),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
