#include "route/content/stored/peers.h"

#include "core/arena_text.h"
#include "core/clock.h"
#include "route/cluster/region.h"

#include <errno.h>
#include <stdlib.h>

enum { TRIES_MAX = 10 }; /* enough for a member that hands over to its next process */

#define PAUSE_NS (100 * NS_PER_MS)

struct leg {
	struct peers_call *call;
	uint64_t node;
	struct cluster_call rpc;
	struct timer pause;
	unsigned tries;
};

static void on_reply(struct cluster_call *rpc)
{
	struct leg *leg = container_of(rpc, struct leg, rpc);
	struct peers_call *call = leg->call;
	const struct stored_scope *scope = call->scope;
	bool unconnected = rpc->result == -EHOSTUNREACH || rpc->result == -ECONNRESET, enough;

	if (unconnected && call->insists && !call->finished && leg->tries < TRIES_MAX) {
		free(rpc->reply);
		timer_arm(&scope->shard->timers, &leg->pause, shard_now_ns(scope->shard) + PAUSE_NS);
		return;
	}
	enough = !call->finished && call->replied && call->replied(call, rpc);
	free(rpc->reply);
	if ((--call->pending == 0 || enough) && !call->finished) {
		call->finished = true;
		if (call->done)
			call->done(call);
	}
	scope->release(scope->user);
}

static void send_leg(struct timer *pause)
{
	struct leg *leg = container_of(pause, struct leg, pause);
	const struct peers_call *call = leg->call;

	leg->tries++;
	leg->rpc = (struct cluster_call){.shard = call->scope->shard,
		.done = on_reply,
		.node = leg->node,
		.service = call->service,
		.head = call->head,
		.body = call->body,
		.timeout_ns = call->timeout_ns};
	cluster_call_start(call->scope->cluster, &leg->rpc);
}

static const char *residency_of(const struct stored_scope *scope)
{
	return scope->workspace ? scope->workspace->residency : NULL;
}

/* Requests are forwarded to any node within a residency, so all its regions look the same to a client. */
bool peers_are_near(const struct stored_scope *scope, const struct cluster_member *member)
{
	return residency_of(scope) ? region_is_within(member->region, residency_of(scope)) : member->same_region;
}

static bool reaches(const struct peers_call *call, const struct cluster_member *member)
{
	if (call->reach == PEERS_REGION)
		return peers_are_near(call->scope, member);
	if (call->reach == PEERS_ONE && member->id != call->node)
		return false;
	return region_is_within(member->region, residency_of(call->scope));
}

int peers_call_start(struct peers_call *call)
{
	const struct cluster_member *members[CONFIG_CLUSTER_MAX_NODES];
	unsigned count = cluster_members(call->scope->cluster, members);
	struct leg *legs = arena_alloc(call->scope->arena, count * sizeof(*legs));

	if (!legs)
		return -ENOMEM;
	for (unsigned i = 1; i < count; i++) {
		enum cluster_state state = members[i]->state;

		if (state == CLUSTER_LEFT || !reaches(call, members[i]))
			continue;
		if (state == CLUSTER_DEAD) {
			call->some_dead = true;
			continue;
		}
		legs[i] = (struct leg){.call = call, .node = members[i]->id};
		timer_init(&legs[i].pause, send_leg);
		call->pending++;
		call->scope->hold(call->scope->user);
		send_leg(&legs[i].pause);
	}
	return call->pending > 0;
}

struct slice peers_take_reply(const struct peers_call *call, struct cluster_call *reply, size_t bytes)
{
	const struct stored_scope *scope = call->scope;
	struct slice taken = slice_of(reply->reply, bytes);

	memset(reply->reply + bytes, 0, reply->reply_bytes - bytes);
	if (!scope->adopt || !scope->adopt(scope->user, reply->reply, bytes))
		return arena_copy_padded(scope->arena, taken);
	reply->reply = NULL;
	return taken;
}
