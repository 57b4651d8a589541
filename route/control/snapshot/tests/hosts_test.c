/* A shard forgets the hosts and origins of hooks and projects that nobody calls any more, with the real HTTP client. */
#include "route/control/snapshot/backend_address.h"

#include <malloc.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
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

static void test_changing_addresses_take_bounded_memory(void **)
{
	struct hook held = {0}, again = {0};
	struct http_origin *origin;
	size_t before_bytes;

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

static void complain(void *, unsigned line, unsigned column, const char *message)
{
	fail_msg("%u:%u: %s", line, column, message);
}

/* The number changes the origin, but not the name of the route's health, which is kept for good. */
static struct snapshot *snapshot_with_route(struct deployments *deployments, unsigned number)
{
	char yaml[256], why[256];
	struct snapshot *made;

	snprintf(yaml, sizeof(yaml),
		"{admin: {master_key: a-master-key-for-this-test}, proxy: {url: 'http://127.0.0.1:%u'}, projects: "
		"[{id: p, kind: http, routes: [{name: r, path: /, upstreams: ['http://a.example']}]}]}",
		number);
	made = snapshot_make(
		settings_parse(slice_of_string(yaml), complain, NULL, NULL), deployments, NULL, why, sizeof(why));
	assert_non_null(made);
	return made;
}

static struct backend_host *host_of_route(struct shard_snapshot *local)
{
	const struct backend_group *group = backend_groups(local->shared->backends, local->shared->settings->projects);
	struct backend_address address;

	assert_int_equal(backend_address_open(&address, local, group->backends), UPSTREAM_READY);
	return address.host;
}

static size_t heap_bytes_after_changes(
	struct shard_snapshot **current, struct deployments *deployments, unsigned first, unsigned count)
{
	for (unsigned number = first; number < first + count; number++) {
		struct snapshot *next = snapshot_with_route(deployments, number);

		*current = shard_snapshot_replace(*current, next, calloc(1, sizeof(**current)));
		snapshot_give(&next);
		host_of_route(*current);
	}
	return mallinfo2().uordblks;
}

static void test_changing_routes_take_bounded_memory(void **)
{
	struct shard_snapshot *current, *held;
	struct deployments *deployments;
	struct backend_host *host;
	struct snapshot *first;
	size_t before_bytes;

	assert_int_equal(http_client_open(&owner.client, &shard, 1, 0), 0);
	assert_int_equal(deployments_open(&deployments, 1), 0);
	list_init(&owner.all);
	first = snapshot_with_route(deployments, 1);
	current = shard_snapshot_open(&owner, first);
	snapshot_give(&first);
	held = shard_snapshot_borrow(current);
	host = host_of_route(held);
	before_bytes = heap_bytes_after_changes(&current, deployments, 1000, FEW);
	assert_in_range(heap_bytes_after_changes(&current, deployments, 2000, FEW), 0, before_bytes + SLACK_BYTES);
	heap_bytes_after_changes(&current, deployments, 1, 1);
	assert_ptr_equal(host_of_route(current), host);
	shard_snapshot_close(current);
	shard_snapshot_give(held);
	deployments_close(deployments);
	http_client_close(owner.client);
	http_client_free(owner.client);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_changing_addresses_take_bounded_memory),
		cmocka_unit_test(test_changing_routes_take_bounded_memory),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
