/*
 * Resolves a request's credential to a key: see authenticate.h. In a cluster a request waits until this node can judge
 * its secret. After a start any secret may have been revoked, so the node catches up first. An unknown secret may be
 * new, so the node asks the other members. Requests with one secret share that lookup, and the shard's few slots bound
 * how often it asks. A new token of an issuer waits for the check of its signature.
 */
#include "route/serve/request/authenticate.h"

#include "core/clock.h"
#include "core/kconfig.h"
#include "route/serve/request/page_events.h"
#include "route/serve/request/personal_key.h"
#include "route/serve/request/route.h"
#include "route/serve/request/token.h"
#include "route/control/access/lockout.h"
#include "route/control/tenancy/replication/replicator.h"
#include "route/control/tenancy/shard.h"

enum { WAITING_BODY_BYTES = 32 * 1024 };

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
static void bound_body(struct request *request, struct slice)
{
	const struct http_request *http = request->http;

	if (http->body.size >= WAITING_BODY_BYTES &&
		(http->head.chunked || http->body.size < http->head.content_length))
		http_pause_body(request->http);
}

/* NULL: out of memory. */
static struct waiter *make_waiter(struct request *request, request_resume *resume)
{
	struct waiter *waiter = arena_alloc(&request->arena, sizeof(*waiter));

	if (waiter)
		*waiter = (struct waiter){.request = request, .resume = resume};
	return waiter;
}

void request_begin_wait(struct request *request)
{
	static const struct request_events events = {
		.body = bound_body, .broken = page_broken, .done = page_done, .freed = page_freed};

	if (request->route->begin)
		request->http->metered = true;
	else
		request->http->body_max_bytes = request->route->body_bytes_max;
	request->events = &events;
	request->identifying.waits = request->identifying.has_waited = true;
}

void request_end_wait(struct request *request, request_resume *resume)
{
	request->identifying.waits = request->http->metered = false;
	request->events = NULL;
	resume(request);
}

/* Holds the request until end_wait(). */
static void begin_wait(struct request *request)
{
	request_begin_wait(request);
	request_hold(request);
}

static void end_wait(const struct waiter *waiter)
{
	struct request *request = waiter->request;

	if (!request->gone)
		request_end_wait(request, waiter->resume);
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
	struct waiter *waiter = request->identifying.has_waited ? NULL : make_waiter(request, resume);

	if (!waiter)
		return IDENTITY_STALE;
	begin_wait(request);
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
	list_take_each (waiter, &slot->waiters, struct waiter, link)
		end_wait(waiter);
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
	waiter = slot ? make_waiter(request, resume) : NULL;
	if (!waiter)
		return false;
	begin_wait(request);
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
	if (request->caller.key || request->identifying.has_waited || !tenant_secret_is_well_formed(secret) ||
		secret_is_known(request->snapshot->keys, request->settings, secret) || !secret_hash(secret, sha256))
		return IDENTITY_SETTLED;
	return wait_for_lookup(request, sha256, resume) ? IDENTITY_WAITS : IDENTITY_SETTLED;
}

/* ---- callers without a secret ---- */

static bool is_behind(const struct request *request)
{
	return CONFIG(CLUSTER) && request->worker->services->cluster &&
	       replicator_is_behind(request->worker->services->tenancy);
}

static void on_verified(void *waiter)
{
	end_wait(waiter);
}

static enum identity verify_token(struct request *request, struct slice token, request_resume *resume)
{
	struct waiter *waiter = make_waiter(request, resume);

	if (!waiter)
		request->token_fault = TOKEN_BUSY;
	if (!waiter || !token_verify(request, token, on_verified, waiter))
		return IDENTITY_SETTLED;
	begin_wait(request);
	return IDENTITY_WAITS;
}

/* Only the file gives roles, so an admin need not wait for the cluster, as the master key does not. */
static enum identity identify_token(struct request *request, struct slice secret, request_resume *resume)
{
	const struct snapshot *snapshot = request->snapshot;

	if (request->route->access != ACCESS_ADMIN && is_behind(request))
		return wait_for_catch_up(request, resume);
	if (request->token_fault || token_recall(request, secret))
		return IDENTITY_SETTLED;
	if (secret.size <= KEY_SECRET_BYTES_MAX)
		request->caller = key_find(snapshot->keys, snapshot->limits, &request->worker->tenancy->keys, secret,
			request->received_wall_ns);
	return request->caller.key ? IDENTITY_SETTLED : verify_token(request, secret, resume);
}

/* A browser shows its certificate unasked, also for another site's page. Such a request has an Origin. */
static enum identity identify_certificate(struct request *request, request_resume *resume)
{
	const char *id = key_id_of_certificate(&request->settings->access.callers, request->client_certificate);

	if (!id || request->route->access != ACCESS_KEY || request_header(request, SLICE("origin")).data ||
		slice_equal(request_header(request, SLICE("sec-fetch-site")), SLICE("cross-site")))
		return IDENTITY_SETTLED;
	request->caller = caller_of_key_id(request->snapshot->keys, request->snapshot->limits, id);
	return is_behind(request) ? wait_for_catch_up(request, resume) : IDENTITY_SETTLED;
}

enum identity request_identify(struct request *request, request_resume *resume)
{
	const struct snapshot *snapshot = request->snapshot;
	struct slice secret = request->route->access == ACCESS_OPEN ? SLICE_NONE : key_presented(&request->http->head);
	enum identity identity = IDENTITY_SETTLED;

	request->caller = (struct caller){0};
	if (!secret.data)
		return identify_certificate(request, resume);
	if (CONFIG(TLS) && request->settings->access.callers.issuer_count && token_has_form(secret))
		return identify_token(request, secret, resume);
	request->caller = key_find(
		snapshot->keys, snapshot->limits, &request->worker->tenancy->keys, secret, request->received_wall_ns);
	if (CONFIG(CLUSTER) && request->worker->services->cluster)
		identity = ask_cluster(request, secret, resume);
	if (CONFIG(TLS) && !request->caller.key && identity == IDENTITY_SETTLED && request->route->access == ACCESS_KEY)
		personal_key_identify(request, secret);
	return identity;
}
