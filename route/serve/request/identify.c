/*
 * Resolves a request's credential to a key: see authenticate.h. In a cluster a request waits until this node can judge
 * its secret. After a start any secret may have been revoked, so the node catches up first. An unknown secret may be
 * new, so the node asks the other members. Requests with one secret share that lookup, and the shard's few slots bound
 * how often it asks.
 */
#include "route/serve/request/authenticate.h"

#include "core/clock.h"
#include "core/kconfig.h"
#include "route/serve/request/offload.h"
#include "route/serve/request/page_events.h"
#include "route/serve/request/route.h"
#include "route/control/tenancy/lockout.h"
#include "route/control/tenancy/replication/replicator.h"
#include "route/control/tenancy/shard.h"

#define UNKNOWN_KEPT_NS NS_PER_S
#define CATCH_UP_POLL_NS (10 * NS_PER_MS)
#define CATCH_UP_WAIT_NS (10 * NS_PER_S)

struct waiter {
	struct list link;
	struct request *request;
	request_resume *resume;
	/* While the node is behind. */
	struct timer poll;
	uint64_t deadline_ns;
	/* Used by the first waiter of a slot, which asks for all. */
	struct replicator_lookup lookup;
	struct lookup_slot *slot;
};

/* A caller who is still unknown may not fill the memory with its body. */
static void bound_body(struct request *request, struct slice piece)
{
	const struct http_request *http = request->http;

	(void)piece;
	if (http->body.size >= OFFLOAD_BYTES && (http->head.chunked || http->body.size < http->head.content_length))
		http_pause_body(request->http);
}

/* The waiter holds the request until end_wait(). NULL: out of memory. */
static struct waiter *begin_wait(struct request *request, request_resume *resume)
{
	static const struct request_events events = {
		.body = bound_body, .broken = page_broken, .done = page_done, .freed = page_freed};
	struct waiter *waiter = arena_alloc(&request->arena, sizeof(*waiter));

	if (!waiter)
		return NULL;
	*waiter = (struct waiter){.request = request, .resume = resume};
	if (request->route->begin)
		request->http->metered = true;
	else
		request->http->body_max_bytes = request->route->body_bytes_max;
	request->events = &events;
	request->waits = request->has_waited = true;
	request_hold(request);
	return waiter;
}

static void end_wait(const struct waiter *waiter)
{
	struct request *request = waiter->request;

	if (!request->gone) {
		request->waits = request->http->metered = false;
		request->events = NULL;
		waiter->resume(request);
	}
	request_release(request);
}

/* ---- a node that is behind ---- */

static void on_poll(struct timer *timer)
{
	const struct waiter *waiter = container_of(timer, struct waiter, poll);
	struct request *request = waiter->request;
	bool behind = replicator_is_behind(request->worker->services->tenancy);

	if (behind && !request->gone && request_now_ns(request) < waiter->deadline_ns)
		timer_arm(request_timers(request), timer, request_now_ns(request) + CATCH_UP_POLL_NS);
	else
		end_wait(waiter);
}

static enum identity wait_for_catch_up(struct request *request, request_resume *resume)
{
	struct waiter *waiter = request->has_waited ? NULL : begin_wait(request, resume);

	if (!waiter)
		return IDENTITY_STALE;
	waiter->deadline_ns = request_now_ns(request) + CATCH_UP_WAIT_NS;
	timer_init(&waiter->poll, on_poll);
	timer_arm(request_timers(request), &waiter->poll, request_now_ns(request) + CATCH_UP_POLL_NS);
	return IDENTITY_WAITS;
}

/* ---- an unknown secret ---- */

static void on_looked_up(struct replicator_lookup *lookup)
{
	struct lookup_slot *slot = container_of(lookup, struct waiter, lookup)->slot;

	slot->denied = lookup->outcome == LOOKUP_DENIED;
	slot->until_ns = lookup->outcome == LOOKUP_FOUND ? 0 : shard_now_ns(lookup->shard) + UNKNOWN_KEPT_NS;
	while (!list_empty(&slot->waiters))
		end_wait(container_of(list_take_first(&slot->waiters), struct waiter, link));
}

/* Addresses that are locked out get half of the slots, so that they cannot keep others from asking. */
static struct lookup_slot *find_free_slot(const struct request *request)
{
	const struct lockout *lockout = request->worker->services->lockout;
	struct lookup_slot *slots = request->worker->tenancy->lookups;
	uint64_t now_ns = request_now_ns(request);
	bool locked = lockout_left_ns(lockout, lockout_id_of_address(lockout, request->client), now_ns) > 0;

	for (unsigned i = locked ? LOOKUP_SLOTS / 2 : 0; i < LOOKUP_SLOTS; i++)
		if (slots[i].until_ns <= now_ns)
			return &slots[i];
	return NULL;
}

static void start_lookup(struct waiter *waiter, struct lookup_slot *slot, const uint8_t *sha256)
{
	const struct worker *worker = waiter->request->worker;

	*slot = (struct lookup_slot){.until_ns = LOOKUP_UNDER_WAY};
	list_init(&slot->waiters);
	memcpy(slot->sha256, sha256, SECRET_HASH_BYTES);
	waiter->slot = slot;
	waiter->lookup =
		(struct replicator_lookup){.shard = worker->shard, .done = on_looked_up, .sha256 = slot->sha256};
	replicator_lookup_start(worker->services->tenancy, &waiter->lookup);
}

static bool wait_for_lookup(struct request *request, const uint8_t *sha256, request_resume *resume)
{
	struct lookup_slot *slot = tenancy_shard_lookup(request->worker->tenancy, sha256, request_now_ns(request));
	struct waiter *waiter;

	if (slot && slot->until_ns != LOOKUP_UNDER_WAY)
		return false;
	if (!slot)
		slot = find_free_slot(request);
	waiter = slot ? begin_wait(request, resume) : NULL;
	if (!waiter)
		return false;
	if (slot->until_ns != LOOKUP_UNDER_WAY)
		start_lookup(waiter, slot, sha256);
	list_append(&slot->waiters, &waiter->link);
	return true;
}

static enum identity ask_cluster(struct request *request, struct slice secret, request_resume *resume)
{
	uint8_t sha256[SECRET_HASH_BYTES];

	/* Only the file can revoke the master key, and an operator needs that key to see why the node is behind. */
	if (replicator_is_behind(request->worker->services->tenancy))
		return same_secret(secret, slice_of_string(request->settings->admin.master_key))
			       ? IDENTITY_SETTLED
			       : wait_for_catch_up(request, resume);
	if (request->caller.key || request->has_waited || !tenant_secret_is_well_formed(secret) ||
		secret_is_known(request->snapshot->keys, request->settings, secret) || !secret_hash(secret, sha256))
		return IDENTITY_SETTLED;
	return wait_for_lookup(request, sha256, resume) ? IDENTITY_WAITS : IDENTITY_SETTLED;
}

enum identity request_identify(struct request *request, request_resume *resume)
{
	const struct snapshot *snapshot = request->snapshot;
	struct slice secret = request->route->access == ACCESS_OPEN ? SLICE_NONE : key_presented(&request->http->head);

	if (!secret.data)
		return IDENTITY_SETTLED;
	request->caller = key_find(
		snapshot->keys, snapshot->limits, &request->worker->tenancy->keys, secret, request->received_wall_ns);
	if (CONFIG(CLUSTER) && request->worker->services->cluster)
		return ask_cluster(request, secret, resume);
	return IDENTITY_SETTLED;
}
