/* The steps in which equal calls find each other (route/content/cache/flight.h), and what a leader owes its followers.
 */
#include "route/serve/model/cache/cache.h"

#include "core/clock.h"
#include "route/serve/model/response/response.h"
#include "route/serve/attempt/timeouts.h"

enum {
	FLIGHTS_MAX = 3, /* after these a call goes alone, so that equal failing calls do not run in series */
	FOLLOWED_BYTES_MAX = 32 << 20,
};

void cache_leave_flight(struct model_call *call)
{
	struct call_cache *cache = call->cache;

	timer_disarm(request_timers(call->request), &cache->timer);
	if (cache->follows)
		metric_add(&call->shard->cache->followers, (uint64_t)-1);
	if (cache->flight)
		flight_leave(cache->flight);
	cache->follows = false;
	cache->flight = NULL;
}

/* ---- leading ---- */

struct cache_entry cache_entry_of(const struct model_call *call)
{
	const struct attempt *attempt = call->attempts.latest;
	uint64_t wall_ns = shard_wall_ns(call->request->worker->shard);

	return (struct cache_entry){.api = call->payload.api,
		.streamed = call->payload.stream,
		.finish = chat_finish_of(slice_of(attempt->finish_reason, attempt->finish_reason_size)),
		.stored_ns = wall_ns,
		.expires_ns = wall_ns + call->cache->policy.settings.ttl_s * NS_PER_S,
		.cost_nusd = call->base.charge.cost.total_nusd - call->bill.earlier.cost.total_nusd,
		.usage = attempt_whole_usage(attempt),
		.server = cache_server_of(attempt->candidate->provider),
		.workspace = slice_of_string(call->request->key->workspace),
		.key_id = slice_of_string(call->request->key->id),
		.model = slice_of_string(attempt->candidate->model->id),
		.provider = slice_of_string(attempt->candidate->provider->name),
		.dropped = attempt->dropped,
		.question = call->cache->question};
}

static void look_at_followers(struct timer *timer)
{
	struct call_cache *cache = container_of(timer, struct call_cache, timer);
	struct model_call *call = call_of_scope(cache->access.scope.user);

	if (request_postpones(call->request, timer) || !call_is_open(&call->base))
		return;
	if (call_is_followed(call) && call->attempts.latest)
		attempt_resume(call->attempts.latest, PAUSE_CLIENT);
	if (call_is_followed(call) || !cache->lingers)
		return;
	call->request->status = STATUS_CLIENT_GONE;
	call_interrupt(&call->base, CALL_ABANDON);
}

static void on_followers_changed(void *user)
{
	struct request *request = user;

	timer_arm(request_timers(request), &call_of_scope(user)->cache->timer, request_now_ns(request));
}

/* A further attempt needs the request's head and body, so pin them. */
bool cache_outlives_client(struct model_call *call)
{
	call->cache->lingers = call_is_followed(call);
	if (!call->cache->lingers)
		return false;
	http_pin(call->request->http);
	if (call->attempts.latest && attempt_is_running(call->attempts.latest))
		attempt_lose_client(call->attempts.latest);
	return true;
}

static void unpin(struct timer *timer)
{
	const struct request *request = container_of(timer, struct call_cache, timer)->access.scope.user;

	if (!request_postpones(request, timer))
		http_unpin(request->http);
}

/* Unpin from a timer, since unpinning may free the call. */
void cache_stop_lingering(struct model_call *call)
{
	timer_init(&call->cache->timer, unpin);
	timer_arm(request_timers(call->request), &call->cache->timer, request_now_ns(call->request));
}

void cache_land(struct model_call *call, enum flight_state state, const struct cache_entry *entry)
{
	struct flight *flight = call->cache->flight;

	if (flight)
		flight->update = (struct flight_update){state, *entry};
	cache_leave_flight(call);
}

void cache_record(struct model_call *call, struct slice bytes)
{
	struct call_cache *cache = call->cache;
	struct flight *flight = cache->flight;

	cache_recorder_add(&cache->recorder, bytes,
		call_is_followed(call) ? FOLLOWED_BYTES_MAX : CACHE_STREAM_BYTES_MAX, &call->request->arena);
	if (!flight)
		return;
	if (cache->recorder.cut) {
		cache_land(call, FLIGHT_UNSHARED, &flight->update.entry);
		on_followers_changed(call->request);
		return;
	}
	if (!flight->update.entry.streamed || call->attempts.broken)
		flight->update.entry = cache_entry_of(call);
	cache_recorder_fill(&cache->recorder, &flight->update.entry);
	flight_publish(flight);
}

/* A client that reads slowly does not hold back a stream that others share. The call may have left the cache since. */
static bool record_and_send(struct model_call *call, struct slice bytes)
{
	if (call->cache)
		cache_record(call, bytes);
	return client_stream_send(call, STREAM_CACHE + 1, bytes) || call_is_followed(call);
}

const struct stream_filter cache_filter = {record_and_send, cache_write_error};

/* ---- joining ---- */

/* A provider's total_ms may have run out while the call followed another. */
static enum call_step call_provider(struct model_call *call)
{
	static const struct failure too_late = {.kind = FAILURE_TOTAL_TIMEOUT};

	if (attempt_last_time_left_ns(&call->payload, call->plan.candidates[0].provider) == 0)
		call->attempts.failure = &too_late;
	return CALL_ATTEMPT;
}

/* Not inlined, so that a call without a cache saves no registers for it. */
static __attribute__((noinline)) enum call_step join(struct model_call *call)
{
	struct call_cache *cache = call->cache;
	const struct services *services = call->request->worker->services;
	struct worker *owner =
		atomic_load(&services->workers[cache_key_word(&cache->key, KEY_WORD_SHARD) % services->shard_count]);

	if (owner && cache->reads && cache->flight_count++ < FLIGHTS_MAX)
		cache->flight = arena_alloc(&call->request->arena, sizeof(*cache->flight));
	if (!cache->flight)
		return call_provider(call);
	*cache->flight = (struct flight){.scope = &cache->access.scope,
		.key = cache->key,
		.owner = owner->shard,
		.table = &call_shard_of(owner)->models->cache->flights,
		.changed = cache_wake,
		.followers_changed = on_followers_changed};
	timer_init(&cache->timer, look_at_followers);
	if (flight_lead_at_once(cache->flight)) /* A wait would cost the view, and so another parse of the body. */
		return CALL_NEXT;
	flight_join(cache->flight);
	return CALL_WAIT;
}

enum call_step step_coalesce(struct call *base)
{
	struct model_call *call = model_call_of(base);

	if (!call->cache)
		return CALL_ATTEMPT;
	return call_is_cached(call) ? CALL_PLAY : join(call);
}

static enum call_step await_update(struct model_call *call, size_t seen_bytes)
{
	if (call->payload.stream)
		client_stream_open(call);
	flight_poll(call->cache->flight, seen_bytes);
	return CALL_WAIT;
}

/* A non-streaming follower waits for the end, so until then it can still call a provider itself. */
static enum call_step follow(struct model_call *call)
{
	struct call_cache *cache = call->cache;
	const struct flight_update *update = &cache->flight->update;
	enum flight_state state = update->state;

	metric_add(&call->shard->cache->followers, !cache->follows);
	cache->follows = true;
	if (call->base.run) /* it needs none of the output that its run may hold since its admission */
		call_run_trim(&call->base);
	if (state == FLIGHT_RUNNING && (!call->payload.stream || !update->entry.answer.size))
		return await_update(call, call->payload.stream ? 0 : SIZE_MAX);
	cache->entry = update->entry;
	if ((state == FLIGHT_RUNNING || state == FLIGHT_DONE) && cache_accepts(call, state == FLIGHT_DONE)) {
		cache->status = CACHE_SHARED;
		return CALL_PLAY;
	}
	cache_leave_flight(call);
	return state == FLIGHT_FAILED ? join(call) : call_provider(call);
}

enum call_step step_coalesced(struct call *base)
{
	struct model_call *call = model_call_of(base);

	return call->cache->flight->leads ? CALL_NEXT : follow(call);
}

enum call_step step_lead(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct call_cache *cache = call->cache;

	if (cache->vectors || cache_version(cache->access.versions, &cache->key) == cache->version)
		return call_provider(call);
	/* Followers may read the entry after this call has ended. */
	return cache_fetch_own(call, &cache->key) == CALL_WAIT ? CALL_WAIT : step_lead_fetched(base);
}

enum call_step step_lead_fetched(struct call *base)
{
	struct model_call *call = model_call_of(base);

	if (cache_found(call) != CACHE_USABLE)
		return call_provider(call);
	call->cache->status = CACHE_HIT;
	cache_land(call, FLIGHT_DONE, &call->cache->entry);
	return call->cache->lingers ? CALL_ABANDON : CALL_NEXT;
}
