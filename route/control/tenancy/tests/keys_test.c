/* Keys: found by their secret alone, cache and reload, globs, address ranges, where a request carries its key. */
#include "proto/http/http.h"
#include "route/control/tenancy/keys.h"
#include "route/control/tenancy/tables.h"

#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <wolfssl/options.h>
#include <wolfssl/wolfcrypt/hash.h>

#include <cmocka.h>

enum { KEY_COUNT = 1000 };

static void secret_of(unsigned i, char text[static 32])
{
	snprintf(text, 32, "gw_virt_%u", i);
}

static const char *found_id(const struct tenant_index *index, struct key_cache *cache, struct slice secret)
{
	const struct key_settings *key = key_find(index, &(struct limit_table){0}, cache, secret, 1).key;

	return key ? key->id : NULL;
}

/* Lists with nested, adjacent and repeated networks of both families, against plain arithmetic. */
static void test_compiled_networks(void **state)
{
	enum { SEED = 3, NETWORKS = 12, ADDRESSES = 256 };
	struct rand rand;

	(void)state;
	print_message("seed %d\n", SEED);
	rand_seed(&rand, SEED);
	for (unsigned round = 0; round < 200; round++) {
		char texts[NETWORKS][48], *list[NETWORKS];
		struct strings networks = {.count = 1 + round % NETWORKS, .list = list};
		bool inside[2][ADDRESSES] = {{false}};
		struct config_memory memory;

		for (unsigned i = 0; i < networks.count; i++) {
			unsigned base = (unsigned)rand_below(&rand, ADDRESSES),
				 host_bits = (unsigned)rand_below(&rand, 8);
			bool v6 = rand_below(&rand, 2);

			snprintf(texts[i], sizeof(texts[i]), v6 ? "a00:%x::/%u" : "10.0.0.%u/%u", base, 32 - host_bits);
			list[i] = texts[i];
			for (unsigned a = 0; a < ADDRESSES; a++)
				inside[v6][a] |= a >> host_bits == base >> host_bits;
		}
		config_memory_init(&memory, 4096);
		networks.compiled = networks_compile(&networks, &memory);
		assert_non_null(networks.compiled);
		for (unsigned a = 0; a < ADDRESSES; a++) {
			struct sockaddr_storage v4 = {.ss_family = AF_INET}, v6 = {.ss_family = AF_INET6};
			const uint8_t bytes[] = {10, 0, 0, (uint8_t)a};

			memcpy(&((struct sockaddr_in *)&v4)->sin_addr, bytes, sizeof(bytes));
			memcpy(&((struct sockaddr_in6 *)&v6)->sin6_addr, bytes, sizeof(bytes));
			assert_int_equal(address_allowed(&networks, &v4), inside[0][a]);
			assert_int_equal(address_allowed(&networks, &v6), inside[1][a]);
		}
		config_memory_fini(&memory);
	}
}

static void test_find(void **state)
{
	struct key_settings *keys = calloc(KEY_COUNT, sizeof(*keys));
	struct key_cache *cache = calloc(1, sizeof(*cache));
	struct settings settings = {.key_count = KEY_COUNT, .keys = keys};
	struct tenant_index *index, *second;
	char secret[32];

	(void)state;
	assert_non_null(keys);
	assert_non_null(cache);
	for (unsigned i = 0; i < KEY_COUNT; i++) {
		secret_of(i, secret);
		snprintf(keys[i].id, sizeof(keys[i].id), "vk_%u", i);
		wc_Sha256Hash((const byte *)secret, (word32)strlen(secret), keys[i].secret_sha256);
	}
	index = tenant_index_make(&settings, NULL);
	assert_non_null(index);
	for (unsigned round = 0; round < 2; round++)
		for (unsigned i = 0; i < KEY_COUNT; i++) {
			secret_of(i, secret);
			for (unsigned again = 0; again < 2; again++)
				assert_string_equal(found_id(index, cache, slice_of_string(secret)), keys[i].id);
		}
	secret_of(KEY_COUNT, secret);
	assert_null(found_id(index, cache, slice_of_string(secret)));
	assert_null(found_id(index, cache, SLICE("gw_virt_")));
	assert_null(found_id(index, cache, slice_of(NULL, 0)));

	/* A second index: what the cache knows of the first must not count. */
	settings.key_count = 1;
	second = tenant_index_make(&settings, NULL);
	assert_non_null(second);
	secret_of(1, secret);
	assert_string_equal(found_id(index, cache, slice_of_string(secret)), keys[1].id);
	assert_null(found_id(second, cache, slice_of_string(secret)));
	key_cache_wipe(cache);
	for (size_t i = 0; i < sizeof(*cache); i++)
		assert_int_equal(((const char *)cache)[i], 0);
	tenant_index_free(second);
	tenant_index_free(index);
	free(cache);
	free(keys);
}

static void test_long_secret(void **state)
{
	struct key_settings key = {.id = "vk_1"};
	struct settings settings = {.key_count = 1, .keys = &key};
	struct key_cache *cache = calloc(1, sizeof(*cache));
	struct tenant_index *index;
	char secret[KEY_SECRET_BYTES_MAX + 1];

	(void)state;
	assert_non_null(cache);
	memset(secret, 's', sizeof(secret));
	for (size_t size = KEY_SECRET_BYTES_MAX; size <= KEY_SECRET_BYTES_MAX + 1; size++) {
		wc_Sha256Hash((const byte *)secret, (word32)size, key.secret_sha256);
		index = tenant_index_make(&settings, NULL);
		assert_non_null(index);
		for (unsigned again = 0; again < 2; again++)
			assert_string_equal(found_id(index, cache, slice_of(secret, size)), key.id);
		assert_null(found_id(index, cache, slice_of(secret, size - 1)));
		tenant_index_free(index);
	}
	free(cache);
}

static void test_globs(void **state)
{
	static const struct {
		const char *pattern, *text;
		bool match;
	} rows[] = {
		{"*", "", true},
		{"*", "openai/gpt-4o", true},
		{"", "", true},
		{"", "a", false},
		{"openai/*", "openai/gpt-4o", true},
		{"openai/*", "anthropic/openai/x", false},
		{"*-mini", "openai/gpt-4o-mini", true},
		{"*-mini", "openai/gpt-4o-mini-2", false},
		{"*4o*mini*", "openai/gpt-4o-x-mini", true},
		{"gpt-?", "gpt-4", true},
		{"gpt-?", "gpt-", false},
		{"a*b*c", "aXbXbXc", true},
		{"a*b*c", "aXbXbX", false},
		{"**a", "bba", true},
		{"[a]", "a", false},
		{"*a*a*a*a*a*a*a*a*a*b", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", false},
	};

	(void)state;
	for (unsigned i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		if (glob_match(rows[i].pattern, slice_of_string(rows[i].text)) != rows[i].match)
			fail_msg("%s on %s", rows[i].pattern, rows[i].text);
}

static void test_routing(void **state)
{
	static const struct {
		const char *allowed, *blocked, *name;
		bool model, provider; /* whether each may be used */
	} rows[] = {
		{NULL, NULL, "a/b", true, true},
		{"a/b", NULL, "a/b", true, true},
		{"a/*", NULL, "a/b", true, false}, /* providers go by name */
		{"c", NULL, "a/b", false, false},
		{NULL, "a/b", "a/b", false, false},
		{NULL, "a/*", "a/b", false, true},
		{"a/b", "a/b", "a/b", false, false},
		{"a/b", "c", "a/b", true, true},
	};

	(void)state;
	for (unsigned i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		char *allowed = (char *)(uintptr_t)rows[i].allowed, *blocked = (char *)(uintptr_t)rows[i].blocked;
		const struct strings allowed_list = {.count = allowed ? 1 : 0, .list = &allowed},
				     blocked_list = {.count = blocked ? 1 : 0, .list = &blocked};
		const struct settings settings = {.provider_count = 1,
			.providers = &(struct provider_settings){.name = (char[]){"p"}},
			.routing.more = {.allowed_models = allowed_list,
							  .blocked_models = blocked_list,
							  .allowed_providers = allowed_list,
							  .blocked_providers = blocked_list}};
		struct model_index *index = model_index_make(&settings);

		assert_non_null(index);
		assert_int_equal(lists_allow_model(index, &settings.routing.more, NULL, NULL,
			 &(struct model_settings){.id = (char[]){"a/b"},
				 .deployment_count = 1,
				 .deployments = &(struct deployment_settings){0}}), rows[i].model);
		model_index_free(index);
		assert_int_equal(provider_verdict(&settings.routing.more, NULL, NULL,
					 &(struct provider_settings){.name = (char *)rows[i].name}),
			rows[i].provider ? VERDICT_CHOSEN : VERDICT_NOT_ALLOWED);
	}
}

static struct sockaddr_storage address_of(const char *text)
{
	struct sockaddr_storage address = {.ss_family = AF_INET};

	if (inet_pton(AF_INET, text, &((struct sockaddr_in *)&address)->sin_addr) != 1) {
		address.ss_family = AF_INET6;
		assert_int_equal(inet_pton(AF_INET6, text, &((struct sockaddr_in6 *)&address)->sin6_addr), 1);
	}
	return address;
}

static void test_addresses(void **state)
{
	static const struct {
		const char *range, *address;
		bool allowed;
	} rows[] = {
		{"10.0.0.0/8", "10.255.0.1", true},
		{"10.0.0.0/8", "11.0.0.0", false},
		{"10.0.0.0/8", "::ffff:10.1.2.3", true},
		{"192.168.4.0/22", "192.168.7.255", true},
		{"192.168.4.0/22", "192.168.8.0", false},
		{"127.0.0.1", "127.0.0.1", true},
		{"127.0.0.1", "127.0.0.2", false},
		{"127.0.0.1/32", "127.0.0.1", true},
		{"0.0.0.0/0", "203.0.113.9", true},
		{"0.0.0.0/0", "2001:db8::1", false},
		{"::/0", "2001:db8::1", true},
		{"::/0", "10.0.0.1", false},
		{"2001:db8::/33", "2001:db8:7fff::1", true},
		{"2001:db8::/33", "2001:db8:8000::1", false},
		{"2001:db8::1", "2001:db8::1", true},
		{"::ffff:10.0.0.0/104", "10.9.9.9", true},
		{"::ffff:10.0.0.0/104", "11.9.9.9", false},
		{"10.0.0.0/33", "10.0.0.0", false},
		{"10.0.0.0/", "10.0.0.0", false},
		{"10.0.0.0/-1", "10.0.0.0", false},
		{"10.0.0.0/8x", "10.0.0.0", false},
		{"example", "10.0.0.0", false},
	};
	struct sockaddr_storage local = {.ss_family = AF_UNIX};
	struct strings none = {0};

	(void)state;
	for (unsigned i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		struct sockaddr_storage address = address_of(rows[i].address);
		char range[64], *list[] = {(char[]){"198.51.100.1"}, range};

		snprintf(range, sizeof(range), "%s", rows[i].range);
		if (address_allowed(&(struct strings){.count = 2, .list = list}, &address) != rows[i].allowed)
			fail_msg("%s in %s", rows[i].address, rows[i].range);
		assert_true(address_allowed(&none, &address));
		assert_false(address_allowed(&(struct strings){.count = 2, .list = list}, &local));
	}
}

static void test_presented(void **state)
{
	static const struct {
		const char *name, *value, *secret;
	} rows[] = {
		{"authorization", "Bearer K", "K"},
		{"Authorization", "bearer   K", "K"},
		{"authorization", "Basic K", NULL},
		{"authorization", "Bearer", NULL},
		{"x-api-key", "K", "K"},
		{"x-goog-api-key", "K", "K"},
		{"authorization", "BEARER a b", "a b"},
		{"proxy-authorization", "Bearer K", NULL},
	};

	(void)state;
	for (unsigned i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		struct http_head head = {.header_count = 1, .headers = (struct http_header[1]){{.name.size = 0}}};
		struct slice secret;

		head.headers[0] = (struct http_header){slice_of_string(rows[i].name), slice_of_string(rows[i].value)};
		secret = key_presented(&head);
		if (!rows[i].secret)
			assert_null(secret.data);
		else
			assert_true(slice_equal(secret, slice_of_string(rows[i].secret)));
	}
}

/* Another node's row has won the key's name, although its clock was behind. */
static void test_replaced_override(void **state)
{
	const struct key_settings key = {.id = "vk_1", .secret_sha256 = {1}};
	const struct tenant_override ours = {.id = "vk_1", .disabled = true, .updated_ns = 9, .secret_sha256 = {1}};

	(void)state;
	for (uint8_t secret = 1; secret <= 2; secret++) {
		const struct tenant_override theirs = {.id = "vk_1", .updated_ns = 5, .secret_sha256 = {secret}};
		struct tenant_tables tables = {0};

		assert_true(tenant_tables_set_override(&tables, &ours) && tenant_tables_set_override(&tables, &theirs));
		assert_false(tenant_tables_override(&tables, &key)->disabled);
		tenant_tables_fini(&tables);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_find),
		cmocka_unit_test(test_compiled_networks),
		cmocka_unit_test(test_long_secret),
		cmocka_unit_test(test_globs),
		cmocka_unit_test(test_routing),
		cmocka_unit_test(test_addresses),
		cmocka_unit_test(test_presented),
		cmocka_unit_test(test_replaced_override),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
