/* Mistakes that would expose a gateway or send a broken request head, and the messages that report them. */
#include "route/settings/tests/told.h"

#include "core/config_tree.h"
#include "route/settings/exposure.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first. */
#include <cmocka.h>

#define ADMIN(more) "admin: { master_key: 9f3c71e0b85d2a64" more " }\n"
#define LOCAL "listen: [{ address: 127.0.0.1:1 }]\n"
#define CLOSED LOCAL ADMIN("")
#define KEY CLOSED "keys:\n- name: a\n  secret: s\n  "
#define PROVIDER(more) CLOSED "providers: [{ name: p, credentials: [{ api_key: k }], " more " }]"
#define ASSERT_ROWS(rows, good) assert_rows(rows, countof(rows), good)

struct row {
	const char *yaml, *said; /* NULL: nothing */
};

static void tell_exposure(void *context, const char *line)
{
	tell(context, 0, 0, line);
}

static void assert_rows(const struct row *rows, size_t count, bool good)
{
	for (const struct row *row = rows; row < rows + count; row++) {
		struct told told = {.count = 0};
		struct settings *settings = parse(row->yaml, &told, &told);

		if (settings)
			exposure_list(settings, tell_exposure, &told);
		if ((settings != NULL) != good || (row->said ? !strstr(told.text, row->said) : told.count > 0))
			fail_msg("%s\nexpected: %s\ntold: %s", row->yaml, row->said ? row->said : "nothing", told.text);
		settings_free(settings);
	}
}

static void test_blank_variables(void **)
{
	static const char blank[] = "variable BLANK is blank";
	static const struct row refused[] = {
		{KEY "allow_ips: ${BLANK}", blank},
		{KEY "allow_ips: ['${BLANK}']", blank},
		{KEY "allow_ips: ${SPACES}", "variable SPACES is blank"},
		{KEY "budget:\n    daily_usd: ${BLANK}", blank},
		{KEY "limits: ${BLANK}", blank},
		{KEY "expires_at: ${BLANK}", blank},
		{KEY "models: ['${BLANK}*']", blank},
		{KEY "team: ${BLANK}", blank},
		{CLOSED "plans:\n  own:\n    rpm: ${BLANK}", blank},
		{CLOSED "plans:\n  own: ${BLANK}", blank},
		{CLOSED "workspaces:\n- id: w\n  residency: ${BLANK}", blank},
		{CLOSED "routing:\n  allowed_models: ${BLANK}", blank},
		{CLOSED "telemetry:\n  metrics_token: ${BLANK}", blank},
		{ADMIN("") "listen:\n- address: ${BLANK}", blank},
		{ADMIN("") "listen:\n- tls:\n    client_ca: ${BLANK}", blank},
	};
	static const struct row taken[] = {
		{KEY "allow_ips: ${BLANK:-}", NULL},
		{KEY "allow_ips: ['${BLANK:-}']", NULL},
		{KEY "budget: { daily_usd: '${BLANK:-}' }", NULL},
		{KEY "environment: ${BLANK}", NULL},
		{CLOSED "region: ${BLANK}\nhttp:\n  trusted_proxies: ${BLANK}", NULL},
	};

	setenv("BLANK", "", 1);
	setenv("SPACES", " \n", 1);
	ASSERT_ROWS(refused, false);
	ASSERT_ROWS(taken, true);
}

static void test_line_ends(void **)
{
	static const struct row refused[] = {
		{CLOSED "providers: [{ name: p, credentials: [{ api_key: \"a\\nb\" }] }]",
			"api_key: byte 2 is a line end"},
		{PROVIDER("api_version: \"1\\r\\nX: y\""), "api_version: byte 2 is a line end"},
		{"admin: { master_key: \"9f3c71e0\\rb85d2a64\" }", "master_key: byte 9 is a line end"},
		{"admin: { master_key: \"9f3c71e0b85d2a6\\n\" }", "expected 16..256 bytes"},
	};
	struct told told = {.count = 0};
	struct settings *settings =
		parse("admin: { master_key: \"9f3c71e0b85d2a64\\n\" }\n"
		      "providers: [{ name: p, api_version: \"1\\n\\n\", credentials: [{ api_key: \"k\\r\\n\" }] }]",
			&told, &told);

	assert_non_null(settings);
	assert_string_equal(settings->admin.master_key, "9f3c71e0b85d2a64");
	assert_string_equal(settings->providers[0].api_version, "1");
	assert_string_equal(settings->providers[0].credentials[0].api_key, "k");
	settings_free(settings);
	ASSERT_ROWS(refused, false);
}

static void test_causes_are_named(void **)
{
	static const struct row refused[] = {
		{KEY "limits: { rpm: '60' }", "without quotes"},
		{KEY "budget: { daily_usd: '1.5' }", "without quotes"},
		{CLOSED "log: { access: 'true' }", "without quotes"},
		{CLOSED "log:\n\tlevel: info", "indented with a tab"},
		{KEY "\tteam: t", "indented with a tab"},
		{"```yaml\n" CLOSED "```\n", "without the ``` of Markdown"},
		{CLOSED "```\n", "without the ``` of Markdown"},
		{CLOSED "log:\u00a0{ level: info }\nshards:\u00a01\n", "a no-break space"},
		{CLOSED "log:\n  level:\u00a0info\n", "a no-break space"},
		{CLOSED "log: { level: ${LEVEL} }", "a variable needs quotes"},
		{KEY "models: [${MODEL}]", "a variable needs quotes"},
		{CLOSED "telemetry: { metrics_on: admin }", "expected admin.address"},
		{ADMIN(", tls: { cert: c, key: k }"), "expected admin.address"},
	};
	struct told told = {.count = 0};
	struct settings *settings =
		parse(CLOSED "log: { access: FALSE }\nrouting: { score_always: True }", &told, &told);

	assert_true(settings && !settings->log.access && settings->routing.score_always);
	settings_free(settings);
	ASSERT_ROWS(refused, false);
}

static void test_base_urls(void **)
{
	static const struct row refused[] = {
		{PROVIDER("base_url: 'http://10.0.0.257/v1'"), "a name or an address"},
		{PROVIDER("base_url: 'http://10.0.0.1.2/v1'"), "a name or an address"},
		{PROVIDER("base_url: 'http://10..1:80/v1'"), "a name or an address"},
	};
	static const struct row taken[] = {
		{PROVIDER("base_url: 'http://10.0.0.257.example/v1/'"), NULL},
		{PROVIDER("base_url: 'http://h', kind: azure"), NULL},
		{PROVIDER("base_url: 'http://h', kind: bedrock"), NULL},
		{PROVIDER("base_url: 'http://h/', kind: gemini"), "/v1beta is used"},
		{PROVIDER("base_url: 'http://h', kind: groq"), "usually has /openai/v1"},
		{PROVIDER("base_url: 'http://h', kind: openai_compatible"), "usually has /v1"},
		{PROVIDER("base_url: 'http://h/v1/chat/completions'"), "ends with /chat/completions"},
		{PROVIDER("base_url: 'http://h/anthropic/', kind: anthropic"), "expected /anthropic/v1"},
		{PROVIDER("base_url: 'http://h/anthropic/v1', kind: anthropic"), NULL},
		{PROVIDER("base_url: 'http://h/v1/v1'"), "twice"},
	};

	ASSERT_ROWS(refused, false);
	ASSERT_ROWS(taken, true);
}

static void test_exposures(void **state)
{
	static const struct row rows[] = {
		{ADMIN(""), "0.0.0.0:8080 has no TLS"},
		{ADMIN(""), "try the admin API"},
		{ADMIN("") "telemetry: { metrics_public: true }", "at /metrics"},
		{ADMIN("") "listen: [{ address: '[::]:1' }]", "[::]:1 has no TLS"},
		{ADMIN("") "listen: [{ address: '[::1]:1' }]", NULL},
		{LOCAL ADMIN(", address: 10.0.0.1:2"), "set admin.tls"},
		{LOCAL ADMIN(", address: 10.0.0.1:2") "telemetry: { metrics_on: admin, metrics_public: true }",
			"at /metrics"},
		{LOCAL "admin: { master_key: aaaaaaaaaaaaaaaa }", "master_key can be guessed"},
		{LOCAL "admin: { master_key: 0123456789abcdef }", "master_key can be guessed"},
		{LOCAL "admin: { master_key: changemechangeme }", "master_key can be guessed"},
		{LOCAL "admin: { master_key: demo-master-key-0123456789 }", "master_key can be guessed"},
		{CLOSED "telemetry: { metrics_token: prometheus }", "metrics_token can be guessed"},
		{CLOSED "keys: [{ name: a, secret: gw_virt_demo }]", "published secret"},
#ifdef CONFIG_TLS
		{PROVIDER("tls: { insecure: true }"), "impersonated"},
		{ADMIN("") "listen: [{ tls: { cert: c, key: k, client_ca: i } }]", NULL},
		{ADMIN(", address: 127.0.0.1:2") "listen: [{ tls: { cert: c, key: k } }]", NULL},
		{ADMIN(", address: 127.0.0.1:2") "listen: [{ tls: { cert: c, key: k } }]\n"
						 "telemetry: { metrics_on: admin, metrics_public: true }",
			NULL},
#endif
	};

	(void)state;
	ASSERT_ROWS(rows, true);
}

static const char *no_variables(void *, const char *)
{
	return nullptr;
}

/* Release 0.6.0 accepted each of these, so a cluster's stored configuration may have it. */
static void test_newer_rules_spare_what_is_stored(void **)
{
	static const struct row rows[] = {
		{CLOSED "providers: [{ name: anthropic, credentials: [{ api_key: k }] }]", "\"kind\" is missing"},
		{PROVIDER("kind: bedrock"), "has no AWS region"},
		{PROVIDER("kind: openai") "\nmodels: [{ id: half, provider: p, price: { input: 3 } }]",
			"has no output"},
	};

	for (const struct row *row = rows; row < rows + countof(rows); row++)
		for (unsigned is_stored = 0; is_stored < 2; is_stored++) {
			const struct config_source source = {.yaml = slice_of_string(row->yaml),
				.lookup = no_variables,
				.stored_after_line = is_stored ? 2 : 0};
			struct told told = {.count = 0};
			struct settings *settings = settings_parse_source(&source, nullptr, tell, tell, &told);

			if ((settings != nullptr) != is_stored || !strstr(told.text, row->said))
				fail_msg("%s\nexpected: %s\ntold: %s", row->yaml, row->said, told.text);
			if (settings && settings->model_count)
				assert_true(settings->models[0].price.incomplete);
			settings_free(settings);
		}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_blank_variables),
		cmocka_unit_test(test_line_ends),
		cmocka_unit_test(test_causes_are_named),
		cmocka_unit_test(test_base_urls),
		cmocka_unit_test(test_exposures),
		cmocka_unit_test(test_newer_rules_spare_what_is_stored),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
