/* A look-up among 20,000 networks of the configuration is a binary search. */
#include "core/tests/count_work.h"
#include "core/text.h"
#include "route/settings/networks.c" /* NOLINT(bugprone-suspicious-include) */
#include "route/settings/settings.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <cmocka.h>

enum { NETWORKS = 20000, HALVINGS = 15, FUNCTIONS_A_HALVING = 4 };

static void complain(void *, unsigned line, unsigned column, const char *message)
{
	fail_msg("settings %u:%u: %s", line, column, message);
}

/* Every second /24 from 10.0.0.0 on, so that none are merged. */
static struct settings *with_networks(const char *before, const char *after)
{
	static char yaml[32 * NETWORKS];
	struct text text = text_over(yaml, sizeof(yaml));

	text_literal(&text, "admin: { master_key: master-key-of-the-test }\n");
	text_string(&text, before);
	for (unsigned i = 0; i < NETWORKS; i++) {
		text_string(&text, i ? ",\n 10." : " [10.");
		text_u64(&text, i / 128);
		text_char(&text, '.');
		text_u64(&text, 2 * i % 256);
		text_literal(&text, ".0/24");
	}
	text_char(&text, ']');
	text_string(&text, after);
	return settings_parse(text_slice(&text), complain, NULL, NULL);
}

static void expect_halving(const struct strings *networks)
{
	for (uint32_t i = 0; i < 3 * NETWORKS; i += 37) {
		const struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(10 << 24 | i << 8 | 7)};
		struct sockaddr_storage address = {0};

		memcpy(&address, &v4, sizeof(v4));
		functions_entered = 0;
		assert_int_equal(networks_contain(networks, &address), i % 2 == 0 && i < 2 * NETWORKS);
		assert_in_range(functions_entered, 1, HALVINGS * FUNCTIONS_A_HALVING);
	}
}

static void of_a_key(void **)
{
	struct settings *settings = with_networks("keys: [{ name: a, secret: b, allow_ips:", "}]");

	expect_halving(&settings->keys[0].allow_ips);
	settings_free(settings);
}

static void of_proxies(void **)
{
	struct settings *settings = with_networks("http: { trusted_proxies:", "}");

	expect_halving(&settings->http.trusted_proxies);
	settings_free(settings);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(of_a_key), cmocka_unit_test(of_proxies)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
