/*
 * Accounts in a cluster. Each row is a replicated record, so it reaches a node that was down or joins later. A round
 * brings it to the live members at once, and keeps two nodes from using one refresh token: a node first claims the row
 * in its own table and then asks the others, so of two that try together, at least one sees the other's claim.
 *
 * A request is a row's id and value. The reply is the receiver's value, or -EBUSY.
 */
#include "route/serve/accounts/account.h"

#include "core/clock.h"
#include "route/cluster/record_classes.h"
#include "route/cluster/rpc.h"
#include "route/cluster/voters.h"
#include "route/control/tenancy/replication/replicator.h"
#include "route/outputs/notify/courier.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

enum { PUBLISHED_A_TICK = 256 };

#define REPLY_WAIT_NS (2 * NS_PER_S)

/* ---- records ---- */

/* A node empties its own record once another's is newer, since the old one holds tokens. */
static void on_record(void *context, const struct gossip_record *record, const struct gossip_record *)
{
	struct accounts *accounts = context;
	struct cluster *cluster = accounts->services->cluster;
	const struct gossip_record *own;

	assert_on_shard(cluster_thread(cluster));
	account_merge(accounts, record->id, record->value); /* without memory, the next round brings it */
	if (!cluster_speaks(cluster))
		return;
	own = gossip_get(cluster_gossip(cluster), RECORD_CLASS_ACCOUNT, record->id, cluster_self(cluster)->id);
	if (own && own->value.size && slice_compare(own->value, record->value) < 0) {
		const struct account_id id = *(const struct account_id *)own->id.data;

		gossip_write(cluster_gossip(cluster),
			&(struct gossip_record){
				.class = RECORD_CLASS_ACCOUNT, .id = account_name(&id), .value = SLICE("")},
			NULL);
	}
}

static bool publish(struct gossip *gossip, const struct account_row *row)
{
	const struct gossip_record record = {.class = RECORD_CLASS_ACCOUNT,
		.urgent = true,
		.id = account_name(&row->id),
		.value = slice_of(row->bytes, row->size)};

	for (const struct gossip_record *at = gossip_first(gossip, RECORD_CLASS_ACCOUNT, record.id); at;
		at = gossip_next(at))
		if (slice_equal(at->value, record.value))
			return true;
	return gossip_write(gossip, &record, NULL) == 0;
}

static void on_tick(void *context)
{
	struct accounts *accounts = context;
	const struct services *services = accounts->services;
	struct gossip *gossip = cluster_gossip(services->cluster);

	accounts->in_touch = gossip_caught_up(gossip) && !replicator_is_behind(services->tenancy) &&
			     majority_leased(cluster_majority(services->cluster));
	if (!gossip_recovered(gossip) || gossip_cloned(gossip))
		return;
	pthread_mutex_lock(&accounts->lock);
	for (unsigned i = 0; i < PUBLISHED_A_TICK && !list_empty(&accounts->unpublished); i++) {
		struct account_row *row = container_of(accounts->unpublished.next, struct account_row, unpublished);

		if (!publish(gossip, row))
			break;
		list_remove(&row->unpublished);
	}
	pthread_mutex_unlock(&accounts->lock);
}

static bool on_stop(void *context, enum cluster_stop)
{
	on_tick(context);
	return true;
}

/* ---- rounds ---- */

/* The claim is read before the row: a job writes the row before it gives its claim up. */
static void serve(void *context, struct cluster_request *request)
{
	struct accounts *accounts = context;
	const struct account_id *id = (const struct account_id *)request->body.data;
	struct slice value = SLICE("");
	struct config_memory memory;
	struct account_value account;
	char *reply;
	int rc = 0;

	assert_on_shard(cluster_thread(accounts->services->cluster));
	config_memory_init(&memory, SIZE_MAX);
	if (request->body.size < sizeof(*id))
		rc = -EBADMSG;
	else if (!account_merge(accounts, account_name(id), slice_after(request->body, sizeof(*id))))
		rc = -ENOMEM;
	else if (account_is_claimed(accounts, id))
		rc = -EBUSY;
	else
		value = account_copy(accounts, id, &memory, &account);
	reply = memory.failed ? NULL : malloc(value.size + 1);
	if (reply)
		memcpy(reply, value.data, value.size);
	cluster_reply(request, cluster_thread(accounts->services->cluster), reply ? rc : -ENOMEM, reply,
		reply ? value.size : 0);
	config_memory_fini(&memory);
}

struct peer_call {
	struct cluster_call rpc;
	struct account_round *round;
};

/* A node that was built without the MCP gateway renews nothing. */
static void on_reply(struct cluster_call *rpc)
{
	struct account_round *round = container_of(rpc, struct peer_call, rpc)->round;

	assert_on_shard(&round->accounts->services->courier->shard);
	if (rpc->result != -ENOSYS)
		round->is_clear &= rpc->result == 0 && account_merge(round->accounts, account_name(&round->id),
							       slice_of(rpc->reply, rpc->reply_bytes));
	if (rpc->reply)
		explicit_bzero(rpc->reply, rpc->reply_bytes);
	free(rpc->reply);
	assert(round->waiting > 0);
	if (--round->waiting == 0)
		round->done(round);
}

void account_round_start(struct account_round *round, const struct account_id *id, struct config_memory *memory)
{
	const struct services *services = round->accounts->services;
	const struct cluster_member *members[CONFIG_CLUSTER_MAX_NODES];
	unsigned member_count = cluster_members(services->cluster, members);
	struct peer_call *calls = config_alloc(memory, member_count, sizeof(*calls));
	struct account_value account;
	struct slice value = account_copy(round->accounts, id, memory, &account);

	round->id = *id;
	round->is_clear = !memory->failed;
	for (unsigned i = 1; !memory->failed && i < member_count; i++) {
		if (!cluster_member_is_up(members[i]))
			continue;
		calls[i] = (struct peer_call){.round = round,
			.rpc = {.shard = &services->courier->shard,
				.done = on_reply,
				.node = members[i]->id,
				.service = CLUSTER_SERVICE_ACCOUNTS,
				.head = account_name(&round->id),
				.body = value,
				.timeout_ns = REPLY_WAIT_NS}};
		round->waiting++;
		cluster_call_start(services->cluster, &calls[i].rpc);
	}
	if (!round->waiting)
		round->done(round);
}

void account_peers_open(struct accounts *accounts)
{
	struct cluster *cluster = accounts->services->cluster;

	gossip_register(cluster_gossip(cluster), &(struct gossip_class){.class = RECORD_CLASS_ACCOUNT,
							 .kind = GOSSIP_DURABLE,
							 .context = accounts,
							 .changed = on_record});
	cluster_add_user(cluster, &(struct cluster_user){.context = accounts, .tick = on_tick, .stop = on_stop});
	cluster_serve(cluster, CLUSTER_SERVICE_ACCOUNTS, serve, accounts);
}
