/* A shard forgets the hosts and origins of hooks that nobody calls any more, with the real HTTP client. */
#include "route/control/snapshot/backend_address.h"

#include <malloc.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { FEW = 100, MANY = 2000, SLACK_BYTES = 16 << 10 };

static struct shard shard;
static struct shard_snapshots owner = {.shard = &shard};
static struct settings settings;
static struct snapshot shared = {.settings = &settings};
static struct shard_snapshot snapshot = {.shared = &shared, .owner = &owner};

struct hook {
	struct hook_settings settings;
	struct backend backend;
	struct backend_host *host;
};

/* As a call does before it connects, which none does here. */
static struct http_origin *aim(struct hook *hook, uint16_t port)
{
	struct backend_address address;
	struct http_call call = {0};

	hook->settings.address = (struct upstream_url){.host = (char *)"127.0.0.1", .port = port};
	hook->backend = backend_of_hook(&shared, &hook->settings);
	hook->backend.hosts = &hook->host;
	assert_int_equal(backend_address_open(&address, &snapshot, &hook->backend), UPSTREAM_READY);
	assert_false(backend_address_is_coming(&address, 0));
	assert_int_equal(backend_address_aim(&address, &call), UPSTREAM_READY);
	return call.origin;
}

/* Each twice, since a known address takes another way than a new one. */
static size_t heap_bytes_after(uint16_t first_port, unsigned count)
{
	for (unsigned i = 0; i < 2 * count; i++) {
		struct hook hook = {0};

		aim(&hook, (uint16_t)(first_port + i / 2));
		backend_give_host(&hook.backend, &shard);
	}
	return mallinfo2().uordblks;
}

static void test_changing_addresses_take_bounded_memory(void **state)
{
	struct hook held = {0}, again = {0};
	struct http_origin *origin;
	size_t before_bytes;

	(void)state;
	assert_int_equal(http_client_open(&owner.client, &shard, 1, 0), 0);
	origin = aim(&held, 1);
	before_bytes = heap_bytes_after(1000, FEW);
	assert_in_range(heap_bytes_after(2000, MANY), 0, before_bytes + SLACK_BYTES);
	assert_ptr_equal(aim(&again, 1), origin);
	assert_ptr_equal(again.host, held.host);
	backend_hosts_free(&owner);
	http_client_close(owner.client);
	http_client_free(owner.client);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_changing_addresses_take_bounded_memory)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
