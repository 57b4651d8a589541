/* Which addresses a webhook may reach. Nothing here opens a socket. */
#include "route/settings/webhook_rule.h"

#include "core/resolve.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first. */
#include <cmocka.h>

static void assert_reach(const struct strings *allow, bool expected, const char *addresses)
{
	for (struct slice rest = slice_of_string(addresses); rest.size;) {
		struct slice text = slice_cut(&rest, ' ');
		struct sockaddr_storage address;

		assert_true(resolve_literal(text, 80, &address));
		if (webhook_may_reach(allow, &address) != expected)
			fail_msg("%.*s", (int)text.size, text.data);
	}
}

static const struct strings none;

static void test_edges_of_private_networks(void **)
{
	assert_reach(&none, false,
		"0.0.0.0 10.0.0.0 10.255.255.255 100.64.0.0 100.127.255.255 127.0.0.1 169.254.0.0 169.254.255.255 "
		"172.16.0.0 172.31.255.255 192.168.0.1 198.19.255.255 224.0.0.1 255.255.255.255 :: ::1 fc00::1 fdff::1 "
		"fe80::1 fec0::1 ff02::1 2001:db8::1");
	assert_reach(&none, true,
		"1.0.0.0 9.255.255.255 11.0.0.0 100.63.255.255 100.128.0.0 128.0.0.0 169.255.0.0 172.15.255.255 "
		"172.32.0.0 192.169.0.0 223.255.255.255 2001:200::1 2a00::1");
}

static void test_ipv4_inside_ipv6(void **)
{
	assert_reach(&none, false, "::ffff:10.0.0.1 ::10.0.0.1 64:ff9b::10.0.0.1 64:ff9b:1::1 2002:a00:1:: 2001::1");
	assert_reach(&none, true, "::ffff:11.0.0.1 64:ff9b::11.0.0.1");
}

static void test_allowed_networks(void **)
{
	const struct strings allow = {.count = 3, .list = (char *[]){"10.1.0.0/17", "127.0.0.2", "fd00::/8"}};

	assert_reach(&allow, true, "10.1.127.255 ::ffff:10.1.0.1 127.0.0.2 fd12::1 11.0.0.1");
	assert_reach(&allow, false, "10.1.128.0 127.0.0.1 fc00::1 ::1");
	assert_true(webhook_url_is_allowed(&allow, "https://[fd12::1]:8443/a"));
	assert_false(webhook_url_is_allowed(&allow, "https://[fc00::1]:8443/a"));
	assert_true(webhook_url_is_allowed(&none, "https://hooks.example/a"));
	assert_true(webhook_url_is_allowed(&none, NULL));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_edges_of_private_networks),
		cmocka_unit_test(test_ipv4_inside_ipv6),
		cmocka_unit_test(test_allowed_networks),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
