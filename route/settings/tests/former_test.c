/* What only earlier releases took is refused in a file, and still read in a cluster's stored configuration. */
#include "core/config_tree.h"
#include "core/kconfig.h"
#include "route/settings/tests/told.h"

#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first. */
#include <cmocka.h>

/* The text follows one line of the node's own. */
static struct settings *load(const char *text, bool is_stored, struct told *told)
{
	char yaml[1024];

	snprintf(yaml, sizeof(yaml), "admin: { master_key: 0123456789abcdef }\n%s", text);
	*told = (struct told){.first_line = 2};
	return settings_parse_source(
		&(struct config_source){.yaml = slice_of_string(yaml), .stored_after_line = is_stored}, NULL, tell,
		tell, told);
}

static void expect_only_when_stored(const char *text, const char *complaint)
{
	struct settings *stored;
	struct told told;

	assert_null(load(text, false, &told));
	if (told.count != 1 || !strstr(told.text, complaint))
		fail_msg("%s", told.text);
	stored = load(text, true, &told);
	if (!stored || !strstr(told.text, complaint))
		fail_msg("%s", told.text);
	settings_free(stored);
}

static void the_error_says_what_to_write(void **)
{
	struct told told;

	expect_only_when_stored("webhooks: { allow: [10.0.0.1] }", "(expected private_networks)");
	assert_null(load("telemetry: { otlp_header: 'Authorization: hush' }", false, &told));
	assert_string_equal(
		told.text, "1:27: otlp_header: this setting is gone (expected otlp_headers: { NAME: VALUE })\n");
}

static void a_callback_has_no_effect(void **)
{
	if (!CONFIG(MCP_GATEWAY))
		skip();
	expect_only_when_stored("projects: [{ id: t, kind: mcp, servers: [{ name: s, url: 'http://h/mcp',\n"
				"  identity: { source: user_oauth, callback: shared } }] }]",
		"/oauth/servers/PROJECT/SERVER/callback");
}

static void an_unused_pattern_has_to_be_valid(void **)
{
	expect_only_when_stored("guardrails: { pii_custom: [{ name: old, pattern: '(' }] }", "pii_custom");
}

static void a_provider_that_is_named_after_a_kind_has_to_say_so(void **)
{
	expect_only_when_stored(
		"providers: [{ name: anthropic, credentials: [{ api_key: k }] }]", "\"kind\" is missing");
}

static void stored_webhooks_add_to_the_private_networks(void **)
{
	struct told told;
	struct settings *settings =
		load("webhooks: { allow: [10.0.0.1] }\nprivate_networks: { allow: [10.0.0.2] }", true, &told);

	assert_int_equal(settings->private_networks.allow.count, 2);
	assert_string_equal(settings->private_networks.allow.list[0], "10.0.0.2");
	assert_string_equal(settings->private_networks.allow.list[1], "10.0.0.1");
	assert_non_null(settings->private_networks.allow.compiled);
	settings_free(settings);
}

static void no_advice_names_a_former_field(void **)
{
	struct told told;

	assert_null(load("webhook: {}\nkeys: [{ name: k, secret: s, budget: { zzz: 1 } }]", false, &told));
	assert_int_equal(told.count, 2);
	assert_null(strstr(told.text, "webhooks"));
	assert_null(strstr(told.text, "reserve_output_set"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_error_says_what_to_write),
		cmocka_unit_test(a_callback_has_no_effect),
		cmocka_unit_test(an_unused_pattern_has_to_be_valid),
		cmocka_unit_test(a_provider_that_is_named_after_a_kind_has_to_say_so),
		cmocka_unit_test(stored_webhooks_add_to_the_private_networks),
		cmocka_unit_test(no_advice_names_a_former_field),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
