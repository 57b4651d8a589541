/* Fuzzes the messages of quotas. An input is a list of: type and sender (1), tenths of a second (1), a string. */
#include "fuzz/input.h"
#include "route/metering/cluster_limits/messages.h"

#include <stdlib.h>

enum { TYPES = QUOTA_TRANSFERRED - QUOTA_ASK + 1 };

static struct limit_time host_time(void *now_ns)
{
	return (struct limit_time){*(uint64_t *)now_ns, *(uint64_t *)now_ns};
}

static const struct cluster_settings *host_settings(void *)
{
	static const struct cluster_settings settings = {.max_nodes = 16, .lease_wait_ms = 300};

	return &settings;
}

static uint64_t host_home_of(void *, uint64_t workspace, uint32_t *generation)
{
	*generation = workspace >> 1 & 1;
	return 1 + (workspace & 1);
}

static void host_send(void *, uint64_t to, enum quota_message type, struct slice body)
{
	assert(to != 1 && type >= QUOTA_ASK && body.size <= QUOTA_MESSAGE_BYTES);
}

static void host_restore(void *, uint64_t id, struct slice name, struct limit_meter *meter)
{
	meter->rpd.used += name.size ? (uint8_t)name.data[name.size - 1] : (uint8_t)id;
}

static void host_decided(void *, struct quota_order *order)
{
	assert(order->answer.kind < LIMIT_KINDS && order->answer.place < LIMIT_PLACES);
	if (order->loan)
		quota_node_report(order->loan, &(struct quota_use){.unused.tokens = 1}, true);
}

static uint64_t host_takeover_age_ns(void *now_ns, uint64_t)
{
	return *(uint64_t *)now_ns;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	uint64_t now_ns = NS_PER_S;
	const struct quota_host host = {&now_ns, host_time, host_settings, host_home_of, host_send, host_restore,
		host_decided, host_takeover_age_ns};
	struct quota_order order = {
		.ask = {.workspace = 1, .tokens = 9, .scope_count = 1, .scopes[0].limits.tpm = 999}};
	struct quota_node *node = quota_node_open(&host, 1, 0);
	struct unpacker in = unpacker_over(slice_of(data, size));

	assert(node);
	quota_node_set_members(node, (const uint64_t[]){1, 2}, 2);
	quota_node_set_voters(node, (const uint64_t[]){1, 2, 3}, size % 2 * 3);
	quota_node_ask(node, &order);
	while (unpack_has_more(&in) && !in.bad) {
		uint64_t kind = unpack_u8(&in);

		now_ns += unpack_u8(&in) * NS_PER_S / 10;
		quota_node_receive(node, 2 + kind / TYPES % 2, (uint8_t)(QUOTA_ASK + kind % TYPES), unpack_string(&in));
		quota_node_run(node);
	}
	quota_node_load(node, slice_of(data, size));
	free(quota_node_save(node, &size));
	quota_node_transfer(node);
	quota_node_close(node);
	return 0;
}
