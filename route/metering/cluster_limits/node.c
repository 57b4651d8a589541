/*
 * A node's life, its messages, and the arithmetic that both of its roles use.
 *
 * cluster.home or its successor counts the limits of providers' credentials. A call that takes more than a sixteenth of
 * a limit makes the home wait for a majority of the voters. After the home's stop, upgrade or move, the first call
 * waits up to twice lease_wait_ms. Once the home is dead or given up, limits_cut_off decides at once, and a 429 says
 * that the node is cut off.
 */
#include "route/metering/cluster_limits/node_internal.h"

#include "core/array.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

struct own_message {
	struct list link;
	enum quota_message type;
	size_t size;
	char body[];
};

void quota_read_time(struct quota_node *node)
{
	node->time = node->host.time(node->host.context);
}

uint64_t quota_wait_ns(const struct quota_node *node)
{
	return node->host.settings(node->host.context)->lease_wait_ms * NS_PER_MS;
}

struct quota_node *quota_node_open(const struct quota_host *host, uint64_t id, uint64_t instance)
{
	struct quota_node *node = calloc(1, sizeof(*node));

	if (!node)
		return NULL;
	node->host = *host;
	node->id = id;
	node->instance = instance;
	node->last_loan = instance >> 1; /* loan ids differ from an earlier process's, and never wrap */
	quota_read_time(node);
	timers_init(&node->timers, node->time.now_ns);
	list_init(&node->to_self);
	return node;
}

void quota_node_close(struct quota_node *node)
{
	list_take_each (message, &node->to_self, struct own_message, link)
		free(message);
	trie_fini(&node->loans);
	trie_fini(&node->own_meters);
	trie_fini(&node->grants);
	trie_fini(&node->home_meters);
	free(node);
}

void quota_node_set_members(struct quota_node *node, const uint64_t *ids, unsigned count)
{
	assert(count <= CONFIG_CLUSTER_MAX_NODES);
	memcpy(node->members, ids, count * sizeof(*ids));
	node->member_count = count;
}

void quota_node_set_voters(struct quota_node *node, const uint64_t *ids, unsigned count)
{
	assert(count <= CONFIG_CLUSTER_MAX_NODES);
	for (unsigned i = 0; i < count; i++)
		node->voters[i] = ids[i];
	node->voter_count = count;
}

bool quota_is_majority(const struct quota_node *node, unsigned voter_count)
{
	return !node->voter_count || voter_count > node->voter_count / 2;
}

bool quota_is_live(const struct quota_node *node, uint64_t id)
{
	return array_has_u64(node->members, node->member_count, id);
}

/* Sends a message, which may be lost. One to this node waits for quota_node_run(), so that no handler is re-entered. */
void quota_send(struct quota_node *node, uint64_t to, enum quota_message type, const struct packer *out)
{
	struct own_message *message;

	assert(!out->full);
	if (to != node->id) {
		node->host.send(node->host.context, to, type, packed(out));
		return;
	}
	message = malloc(sizeof(*message) + packed_bytes(out));
	if (!message)
		return;
	message->type = type;
	message->size = packed_bytes(out);
	memcpy(message->body, out->start, packed_bytes(out));
	list_append(&node->to_self, &message->link);
}

void quota_node_receive(struct quota_node *node, uint64_t from, uint8_t type, struct slice body)
{
	static quota_receiver *const receivers[] = {quota_on_ask, quota_on_grant, quota_on_report, quota_on_noted,
		quota_on_count, quota_on_counted, quota_on_transfer, quota_on_transferred};
	struct unpacker in = unpacker_over(body);
	uint64_t id = unpack_u64(&in);

	if (in.bad || type < QUOTA_ASK || type > QUOTA_TRANSFERRED || body.size > QUOTA_MESSAGE_BYTES)
		return;
	quota_read_time(node);
	receivers[type - QUOTA_ASK](node, from, id, &in);
}

uint64_t quota_node_run(struct quota_node *node)
{
	quota_read_time(node);
	timers_run(&node->timers, node->time.now_ns);
	list_take_each (message, &node->to_self, struct own_message, link) {
		quota_node_receive(node, node->id, (uint8_t)message->type, slice_of(message->body, message->size));
		free(message);
	}
	return timers_next_ns(&node->timers);
}

void quota_meter_init(struct limit_meter *meter)
{
	limit_meter_init(meter);
	limit_meter_set_lease(meter, QUOTA_LEASE_NS);
}

struct quota_amount quota_amount_of_one(const struct quota_ask *ask)
{
	struct quota_amount amount = {.requests = 1, .tokens = ask->tokens};

	for (unsigned i = 0; i < ask->scope_count; i++)
		if (ask->scopes[i].limits.concurrency)
			amount.slots = 1;
	return amount;
}

static uint64_t raise_to(uint64_t *known, uint64_t reported)
{
	uint64_t rise = reported > *known ? reported - *known : 0;

	*known += rise;
	return rise;
}

struct quota_use quota_use_merge(
	struct quota_use *known, const struct quota_use *reported, const struct quota_amount *granted)
{
	const struct quota_amount *unused = &reported->unused;

	return (struct quota_use){
		.unused.requests = raise_to(&known->unused.requests, MIN(unused->requests, granted->requests)),
		.unused.tokens = raise_to(&known->unused.tokens, MIN(unused->tokens, granted->tokens)),
		.unused.slots = raise_to(&known->unused.slots, MIN(unused->slots, granted->slots)),
		.excess_tokens = raise_to(&known->excess_tokens, reported->excess_tokens)};
}

void quota_credit(struct quota_node *node, const struct limit_scope *scope, const struct limit_time *debited,
	const struct quota_use *change)
{
	const struct limit_return back = {.debited_ns = debited->now_ns,
		.day = debited->wall_ns / LIMIT_DAY_NS,
		.requests = change->unused.requests,
		.tokens = change->unused.tokens,
		.excess_tokens = change->excess_tokens};

	limit_give_back(scope, 1, &node->time, &back);
	if (scope->limits.concurrency)
		scope->meter->concurrency -= MIN(change->unused.slots, scope->meter->concurrency);
}
