/* Which proxy the settings and the environment choose for a URL. Nothing here opens a socket. */
#include "route/settings/proxy.h"

#include "route/settings/settings.h"
#include "route/settings/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
/* cmocka wants the above first. */
#include <cmocka.h>

#define VARIABLES(...) ((const char *[]){__VA_ARGS__, NULL})

static char said[1024];

static const char *look_up(void *variables, const char *name)
{
	for (const char **next = variables; next && *next; next += 2)
		if (strcmp(*next, name) == 0)
			return next[1];
	return NULL;
}

static void say(void *, unsigned, unsigned, const char *message)
{
	snprintf(said + strlen(said), sizeof(said) - strlen(said), "%s\n", message);
}

static struct settings *load(const char *more, const char **variables)
{
	char yaml[1024];
	int size = snprintf(yaml, sizeof(yaml), "admin: { master_key: 0123456789abcdef }\n%s", more);
	const struct config_source source = {
		.yaml = slice_of(yaml, (size_t)size), .lookup = look_up, .lookup_context = variables};

	said[0] = '\0';
	return settings_parse_source(&source, NULL, say, say, NULL);
}

/* `expected` is the proxy's host, or "direct". */
static void assert_route(const struct proxy_rules *rules, const char *expected, const char *urls)
{
	for (struct slice rest = slice_of_string(urls); rest.size;) {
		struct slice url = slice_cut(&rest, ' ');
		const struct http_proxy *proxy;
		struct url_parts parts;

		assert_true(url_split(url, &parts));
		proxy = proxy_choose(rules, parts.https, parts.host, parts.port);
		if (strcmp(proxy ? proxy->host : "direct", expected) != 0)
			fail_msg("%.*s does not go %s", (int)url.size, url.data, expected);
	}
}

static void test_bypass(void **)
{
	struct settings *settings =
		load("proxy: { url: 'http://p', bypass: [.internal, '*.corp', Plain.Example, "
		     "'port.example:8443', 10.0.0.0/8, 192.0.2.1, 'fd00::/8', '[2001:db8::1]:81'] }",
			VARIABLES("HTTPS_PROXY", "http://other", "NO_PROXY", "*"));

	assert_route(settings->proxy.rules, "direct",
		"https://a.b.internal https://internal http://A.INTERNAL. https://a.corp https://plain.example "
		"https://a.plain.example https://port.example:8443 http://10.255.0.1 http://192.0.2.1:9 http://[fd00::1] "
		"http://[2001:db8::1]:81 http://localhost https://a.localhost http://127.9.9.9 https://[::1]");
	assert_route(settings->proxy.rules, "p",
		"https://example http://example https://notinternal https://internal.example https://port.example "
		"http://11.0.0.1 http://192.0.2.10 http://10.0.0.1.example http://[2001:db8::1] http://localhost.example");
	settings_free(settings);
}

static void test_environment(void **)
{
	static const struct {
		const char *yaml, *variables[9], *route, *urls;
	} rows[] = {
		{"", {NULL}, "direct", "https://a"},
		{"", {"HTTPS_PROXY", "http://p:1"}, "p", "https://a"},
		{"", {"HTTPS_PROXY", "http://p:1"}, "direct", "http://a https://localhost"},
		{"", {"HTTPS_PROXY", "http://upper", "https_proxy", "lower:3128"}, "lower", "https://a"},
		{"", {"HTTPS_PROXY", "HTTP://upper/", "https_proxy", ""}, "upper", "https://a"},
		{"", {"https_proxy", "p", "NO_PROXY", "a, <local>,,.b c"}, "direct", "https://a https://x.b https://c"},
		{"", {"https_proxy", "p", "NO_PROXY", "a", "no_proxy", "b,"}, "p", "https://a"},
		{"", {"https_proxy", "p", "no_proxy", "*"}, "direct", "https://a https://192.0.2.1"},
		{"proxy: { bypass: [a] }", {"https_proxy", "p", "no_proxy", "b"}, "direct", "https://a https://b"},
		{"", {"HTTP_PROXY", "p", "HTTPS_PROXY", "p", "ALL_PROXY", "p"}, "direct",
			"http://a http://10.0.0.1:8000"},
		{"", {"ALL_PROXY", "http://p"}, "p", "https://a"},
		{"", {"ALL_PROXY", "p", "NO_PROXY", "a"}, "direct", "http://a https://a https://localhost"},
		{"", {"ALL_PROXY", "upper", "all_proxy", "lower", "HTTP_PROXY", "p"}, "lower", "https://a"},
		{"", {"ALL_PROXY", "socks5://s", "HTTP_PROXY", "p", "HTTPS_PROXY", "p"}, "p", "https://a"},
		{"proxy: { url: none }", {"ALL_PROXY", "socks5://s"}, "direct", "http://a https://a"},
		{"proxy: { url: none }", {"https_proxy", "p"}, "direct", "https://a"},
	};

	for (size_t i = 0; i < countof(rows); i++) {
		struct settings *settings = load(rows[i].yaml, (const char **)rows[i].variables);

		assert_string_equal(said, "");
		assert_route(settings->proxy.rules, rows[i].route, rows[i].urls);
		settings_free(settings);
	}
}

static void test_http_proxy_alone_is_ignored_with_a_warning(void **)
{
	struct settings *settings = load("", VARIABLES("HTTP_PROXY", "http://p"));

	assert_non_null(strstr(said, "HTTP_PROXY is ignored"));
	assert_route(settings->proxy.rules, "direct", "http://a https://a");
	settings_free(settings);
}

static void test_an_unusable_variable_is_an_error_if_it_applies_to_a_provider(void **)
{
	static const struct {
		const char *name, *provider;
		bool loads;
	} rows[] = {
		{"ALL_PROXY", "base_url: 'https://a'", false},
		{"https_proxy", "base_url: 'https://a'", false},
		{"ALL_PROXY", "base_url: 'http://a'", true},
		{"HTTP_PROXY", "base_url: 'https://a'", true},
		{"ALL_PROXY", "base_url: 'https://bypassed'", true},
		{"ALL_PROXY", "base_url: 'http://127.0.0.1:1'", true},
		{"ALL_PROXY", "base_url: 'https://a', proxy: none", true},
	};
	char yaml[256];

	for (size_t i = 0; i < countof(rows); i++) {
		struct settings *settings;

		snprintf(yaml, sizeof(yaml), "providers: [{ name: a, kind: openai_compatible, %s }]", rows[i].provider);
		settings = load(yaml, VARIABLES(rows[i].name, "socks5://u:hush@p", "NO_PROXY", "bypassed"));
		assert_int_equal(settings != NULL, rows[i].loads);
		assert_non_null(strstr(said, rows[i].name));
		assert_null(strstr(said, "hush"));
		if (settings)
			settings_free(settings);
	}
}

static void test_a_providers_own_proxy(void **)
{
	struct settings *settings =
		load("proxy: { url: 'http://all', bypass: [b] }\nproviders:\n"
		     "- { name: a, kind: openai_compatible, base_url: 'http://a' }\n"
		     "- { name: b, kind: openai_compatible, base_url: 'http://a', proxy: none }\n"
		     "- { name: c, kind: openai_compatible, base_url: 'http://a', proxy: 'http://own' }",
			NULL);

	assert_route(settings->providers[0].proxy_rules, "all", "http://a");
	assert_route(settings->providers[1].proxy_rules, "direct", "http://a");
	assert_route(settings->providers[2].proxy_rules, "own", "http://a http://b http://127.0.0.1");
	settings_free(settings);
}

static void test_urls(void **)
{
	static const struct {
		const char *url, *host, *basic;
		uint16_t port;
	} rows[] = {
		{"http://p", "p", "", 80},
		{"http://[fd00::1]:3128/", "fd00::1", "", 3128},
		{"http://Aladdin:open%20sesame@p:1", "p", "QWxhZGRpbjpvcGVuIHNlc2FtZQ==", 1}, /* RFC 7617 */
		{"http://u:a@b%2F%@p", "p", "dTphQGIvJQ==", 80},
		{"http://u@p", "p", "dTo=", 80},
	};

	for (size_t i = 0; i < countof(rows); i++) {
		struct settings *settings = load("proxy: { url: '${URL}' }", VARIABLES("URL", rows[i].url));
		const struct http_proxy *proxy = &settings->proxy.rules->proxy;

		assert_string_equal(proxy->host, rows[i].host);
		assert_string_equal(proxy->basic, rows[i].basic);
		assert_int_equal(proxy->port, rows[i].port);
		settings_free(settings);
	}
}

static void test_unusable_urls(void **)
{
	static char too_long[2 * HTTP_PROXY_LOGIN_BYTES_MAX];
	const char *urls[] = {"socks5://u:hush@p:1080", "https://u:hush@p", "http://u:hush@", "http://u:hush@p:0",
		"http://u:hush@p/path", "http://u:hush", too_long};

	snprintf(too_long, sizeof(too_long), "http://u:hush%0*d@p", HTTP_PROXY_LOGIN_BYTES_MAX, 0);
	for (size_t i = 0; i < countof(urls); i++) {
		struct settings *settings = load("", VARIABLES("HTTPS_PROXY", urls[i]));

		assert_route(settings->proxy.rules, "direct", "https://a");
		assert_non_null(strstr(said, "HTTPS_PROXY is ignored"));
		assert_null(strstr(said, "hush"));
		settings_free(settings);
		assert_null(load("proxy: { url: '${URL}' }", VARIABLES("URL", urls[i])));
		assert_non_null(strstr(said, "expected http://"));
		assert_null(strstr(said, "hush"));
	}
	assert_null(load("proxy: { url: nonee }", NULL));
	assert_null(load("proxy: { bypass: ['a,b'] }", NULL));
	assert_null(load("proxy: { bypass: [10.0.0.0/33] }", NULL));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_bypass),
		cmocka_unit_test(test_environment),
		cmocka_unit_test(test_http_proxy_alone_is_ignored_with_a_warning),
		cmocka_unit_test(test_an_unusable_variable_is_an_error_if_it_applies_to_a_provider),
		cmocka_unit_test(test_a_providers_own_proxy),
		cmocka_unit_test(test_urls),
		cmocka_unit_test(test_unusable_urls),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
