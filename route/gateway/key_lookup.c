/* See key_lookup.h. Requests with one secret share a lookup, and the shard's few slots bound how often it asks. */
#include "route/gateway/key_lookup.h"

#include "core/clock.h"
#include "route/gateway/shard.h"
#include "route/gateway/service.h"
#include "route/serve/request/authenticate.h"
#include "route/serve/request/offload.h"
#include "route/serve/request/page_events.h"
#include "route/serve/request/respond.h"
#include "route/control/tenancy/lockout.h"
#include "route/control/tenancy/replication/replicator.h"

#define UNKNOWN_KEPT_NS NS_PER_S
#define CATCH_UP_POLL_NS (10 * NS_PER_MS)
#define CATCH_UP_WAIT_NS (10 * NS_PER_S)

struct waiter {
	struct list link;
	struct request *request;
	const struct route *route;
	bool has_body;
	/* While the node is behind. */
	struct timer poll;
	uint64_t deadline_ns;
	/* Of the first one, who asks. */
	struct replicator_lookup lookup;
	struct lookup_slot *slot;
};

static void note_body(struct request *request)
{
	((struct waiter *)request->handler)->has_body = true;
}

/* The caller is nobody so far, and may not fill the memory. */
static void bound_body(struct request *request, struct slice piece)
{
	const struct http_request *http = request->http;

	(void)piece;
	if (http->body.size >= OFFLOAD_BYTES && (http->head.chunked || http->body.size < http->head.content_length))
		http_pause_body(request->http);
}

/* It holds the request. NULL: memory is out. */
static struct waiter *suspend(struct request *request)
{
	static const struct route waiting = {.handle = note_body};
	static const struct request_events events = {
		.body = bound_body, .broken = page_broken, .done = page_done, .freed = page_freed};
	struct waiter *waiter = arena_alloc(&request->arena, sizeof(*waiter));

	if (!waiter)
		return NULL;
	*waiter = (struct waiter){.request = request, .route = request->route};
	if (request->route->begin)
		request->http->metered = true;
	else
		request->http->body_max_bytes = request->route->body_bytes_max;
	request->route = &waiting;
	request->events = &events;
	request->handler = waiter;
	request_hold(request);
	return waiter;
}

static void resume(const struct waiter *waiter, void (*begin)(struct request *request))
{
	struct request *request = waiter->request;
	struct shard_snapshot *old = request->shard_snapshot;

	request->shard_snapshot = shard_snapshot_borrow(service_snapshot(request->worker));
	request->snapshot = request->shard_snapshot->shared;
	request->settings = request->snapshot->settings;
	shard_snapshot_give(old);
	request->route = waiter->route;
	request->events = NULL;
	request->handler = NULL;
	request->http->metered = false;
	begin(request);
	if (!waiter->has_body)
		http_resume_body(request->http);
	else if (!http_answered(request->http))
		service_handle(request);
}

/* ---- a node that is behind ---- */

static void refuse_behind(struct request *request)
{
	if (request->route->begin && request->route->subject != API_ENDPOINT)
		request->dialect = dialect_of_api(request->route->subject);
	request_refuse_overloaded(request, SLICE("cluster_stale"),
		SLICE("This node has not caught up with its cluster yet. Try again; another may answer."));
}

static void on_poll(struct timer *timer)
{
	const struct waiter *waiter = container_of(timer, struct waiter, poll);
	struct request *request = waiter->request;
	bool behind = replicator_is_behind(request->worker->services->tenancy);

	if (behind && !request->gone && request_now_ns(request) < waiter->deadline_ns) {
		timer_arm(request_timers(request), timer, request_now_ns(request) + CATCH_UP_POLL_NS);
		return;
	}
	if (!request->gone)
		resume(waiter, behind ? refuse_behind : service_begin);
	request_release(request);
}

/* Only the file can end the master key, and an operator needs it to see why the node is behind. */
static bool wait_for_catch_up(struct request *request, struct slice secret)
{
	struct waiter *waiter;

	if (!secret.data || same_secret(secret, slice_of_string(request->settings->admin.master_key)))
		return false;
	waiter = suspend(request);
	if (!waiter) {
		refuse_behind(request);
		return true;
	}
	waiter->deadline_ns = request_now_ns(request) + CATCH_UP_WAIT_NS;
	timer_init(&waiter->poll, on_poll);
	timer_arm(request_timers(request), &waiter->poll, request_now_ns(request) + CATCH_UP_POLL_NS);
	return true;
}

/* ---- an unknown secret ---- */

static void on_looked_up(struct replicator_lookup *lookup)
{
	struct lookup_slot *slot = container_of(lookup, struct waiter, lookup)->slot;

	slot->denied = lookup->outcome == LOOKUP_DENIED;
	slot->until_ns = lookup->outcome == LOOKUP_FOUND ? 0 : shard_now_ns(lookup->shard) + UNKNOWN_KEPT_NS;
	while (!list_empty(&slot->waiters)) {
		const struct waiter *waiter = container_of(list_take_first(&slot->waiters), struct waiter, link);

		if (!waiter->request->gone)
			resume(waiter, service_begin);
		request_release(waiter->request);
	}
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

static bool wait_for_lookup(struct request *request, const uint8_t *sha256)
{
	struct lookup_slot *slot = tenancy_shard_lookup(request->worker->tenancy, sha256, request_now_ns(request));
	struct waiter *waiter;

	if (slot && slot->until_ns != LOOKUP_UNDER_WAY)
		return false;
	if (!slot)
		slot = find_free_slot(request);
	waiter = slot ? suspend(request) : NULL;
	if (!waiter)
		return false;
	if (slot->until_ns != LOOKUP_UNDER_WAY)
		start_lookup(waiter, slot, sha256);
	list_append(&slot->waiters, &waiter->link);
	return true;
}

bool key_lookup_defers(struct request *request)
{
	const struct snapshot *snapshot = request->snapshot;
	struct key_cache *cache = &request->worker->tenancy->keys;
	struct slice secret = key_presented(&request->http->head);
	uint8_t sha256[SECRET_HASH_BYTES];

	if (request->route->access == ACCESS_OPEN)
		return false;
	if (replicator_is_behind(request->worker->services->tenancy))
		return wait_for_catch_up(request, secret);
	if (key_seems_cached(snapshot->keys, cache, secret) || !tenant_secret_is_well_formed(secret))
		return false;
	if (key_find(snapshot->keys, snapshot->limits, cache, secret, request->received_wall_ns).key ||
		secret_is_known(snapshot->keys, request->settings, secret))
		return false;
	return secret_hash(secret, sha256) && wait_for_lookup(request, sha256);
}
