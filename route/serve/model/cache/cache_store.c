/* The step that stores a response and hands it to the call's followers, and what the cache adds to a receipt. */
#include "route/serve/model/cache/cache.h"

#include "core/kconfig.h"
#include "route/content/cache/soundness.h"
#include "route/serve/model/guardrails/guard.h"
#include "route/serve/model/routing/routing.h"
#include "route/serve/model/cache/semantic.h"
#include "route/serve/model/billing/unfinished.h"

/* The vault account of the level that has its own cache share. NULL data: no level has one, or out of memory. */
static struct slice share_account(struct model_call *call)
{
	const struct key_settings *key = call->request->key;
	const struct slice names[CACHE_LEVELS] = {
		[CACHE_OF_ENDPOINT] = call->base.endpoint ? call->base.endpoint->name : SLICE_NONE,
		[CACHE_OF_KEY] = slice_of_string(key->id)};
	enum cache_level level = call->cache->policy.share_level;
	struct iovec pieces[] = {iovec_of(slice_of_string(key->workspace)), iovec_of(CACHE_ACCOUNT), {0}};

	if (level == CACHE_LEVELS)
		return SLICE_NONE;
	pieces[2] = iovec_of(names[level]);
	return arena_join_padded(&call->request->arena, pieces, countof(pieces));
}

/* The vault counts whole seconds, so its row lasts one second longer than the entry. */
void cache_put(struct model_call *call, const struct cache_item *items, unsigned count)
{
	const struct cache_policy *policy = &call->cache->policy;
	struct slice share = share_account(call);
	const struct vault_row row = {.ttl_s = (uint32_t)policy->settings.ttl_s + 1,
		.expendable = true,
		.quotas = {{share, share.data ? policy->share_bytes : 0, false},
			{CACHE_ACCOUNT, policy->settings.max_bytes, false}}};

	cache_write(&call->cache->access, items, count, &row);
}

void cache_drop(struct request *request, const struct cache_key *key)
{
	const struct cache_access access = cache_access_of(request);
	struct cache_item *item = arena_alloc(&request->arena, sizeof(*item));

	if (!item)
		return;
	*item = (struct cache_item){.key = *key};
	cache_write(&access, item, 1, &(struct vault_row){0});
}

/* The attempt reports only the first choice's finish reason. */
static bool is_whole(const struct model_call *call, const struct cache_entry *entry)
{
	return (entry->finish == CHAT_FINISH_STOP || entry->finish == CHAT_FINISH_TOOLS) &&
	       !(call->payload.counts.answers > 1 && playback_has_cut_choice(entry));
}

/* Takes the response as the attempt wrote it, before guardrails restored masked values. False: it is too large. */
static bool take_answer(struct model_call *call, struct cache_entry *entry)
{
	const struct attempt *attempt = call->attempts.latest;

	if (call->payload.stream && !call->cache->recorder.cut)
		cache_recorder_fill(&call->cache->recorder, entry);
	else if (!call->payload.stream &&
		 iovec_bytes(attempt->answer.pieces, attempt->answer.piece_count) < CACHE_WHOLE_BYTES_MAX)
		entry->answer =
			arena_join_padded(&call->request->arena, attempt->answer.pieces, attempt->answer.piece_count);
	return entry->answer.data != NULL;
}

/* A call that went on only for its followers ends as abandoned. */
static enum call_step land(struct model_call *call, enum flight_state state)
{
	cache_land(call, state, &call->cache->entry);
	if (!call->cache->lingers || unfinished_keeps_replay(call))
		return CALL_NEXT;
	call->request->status = STATUS_CLIENT_GONE;
	call->base.outcome = OUTCOME_ABANDONED;
	return CALL_RECEIPT;
}

/* Translation maps every unknown finish reason to a stop, so ask the attempt whether it was interrupted. */
static bool is_sound(struct model_call *call)
{
	const struct attempt *attempt = call->attempts.latest;
	const struct cache_wish wish = {call->cache->wants_json, call->payload.counts.answers};
	struct arena *arena = &call->request->arena;

	if (call->payload.stream ? attempt->stream.reader.interrupted : attempt->notes.interrupted)
		return false;
	return cache_digest_is_sound(&call->cache->digest, call->payload.api, wish, arena, call->payload.json) ||
	       cache_entry_is_sound(&call->cache->entry, wish, arena, call->payload.json);
}

/* Leaves the item without a value if the response is not fit to be cached. */
static enum call_step encode_answer(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct call_cache *cache = call->cache;

	if (!is_sound(call))
		return CALL_NEXT;
	if (CONFIG(SEMANTIC_CACHE) && call->semantic)
		cache->entry.indexing = call_semantic_indexing(call);
	cache->item = (struct cache_item){
		.key = cache->key, .value = cache_entry_encode(&cache->entry, &call->request->arena)};
	return CALL_NEXT;
}

static enum call_step put_answer(struct call *base)
{
	struct model_call *call = model_call_of(base);

	if (!call->cache->item.value.data)
		return land(call, FLIGHT_DONE);
	cache_put(call, &call->cache->item, 1);
	if (CONFIG(SEMANTIC_CACHE) && call->cache->entry.indexing.data)
		call_semantic_stored(call, &call->cache->entry);
	return land(call, FLIGHT_DONE);
}

static bool is_kept(const struct model_call *call)
{
	const struct call_cache *cache = call->cache;

	return cache->writes && !guard_altered_answer(call) && !call->attempts.broken &&
	       cache_entry_answer_bytes(&cache->entry) <= CACHE_STREAM_BYTES_MAX &&
	       !cache_policy_excludes(&cache->policy, call->request->settings, call->attempts.latest->candidate->model);
}

static enum call_step store_answer(struct model_call *call)
{
	struct cache_entry *entry = &call->cache->entry;

	if (!take_answer(call, entry))
		return land(call, FLIGHT_UNSHARED);
	if (!is_whole(call, entry)) /* followers asked for the same limit, but have budgets of their own */
		return land(call, call->budget.output_cap_tokens || call->attempts.latest->long_answer ? FLIGHT_FAILED
												       : FLIGHT_DONE);
	return is_kept(call) ? call_offload(&call->base, cache_entry_answer_bytes(entry), encode_answer, put_answer)
			     : land(call, FLIGHT_DONE);
}

static enum call_step store_vectors(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct slice body = cache_vectors_body(call);

	if (body.data)
		response_set_body(&base->response, call->request, body);
	cache_vectors_put(call);
	return land(call, call->cache->entry.answer.data ? FLIGHT_DONE : FLIGHT_UNSHARED);
}

/* Not inlined, so that a call without a cache saves no registers for it. */
static __attribute__((noinline)) enum call_step store(struct model_call *call)
{
	struct call_cache *cache = call->cache;

	cache->entry = cache_entry_of(call);
	if (cache->vectors)
		return cache_vectors_answer(call, store_vectors);
	return store_answer(call);
}

enum call_step step_cache_store(struct call *base)
{
	struct model_call *call = model_call_of(base);

	return call->cache && !call_is_cached(call) ? store(call) : CALL_NEXT;
}

/* ---- the end ---- */

static void fill_route(const struct model_call *call, struct receipt *receipt)
{
	const struct call_cache *cache = call->cache;

	receipt->provider = slice_of_string(cache->provider->name);
	receipt->model = slice_of_string(cache->model->id);
	receipt->strategy = choice_strategy(call);
	receipt->bucket = choice_bucket(call);
	receipt->has_score = choice_shows_score(call);
	receipt->score_milli = call->choice.score.permille;
	receipt->reason = cache->status == CACHE_SHARED ? SLICE("an equal call was under way")
							: SLICE("the answer was in the cache");
	receipt->cache_similarity_ppm = cache->status == CACHE_SEMANTIC ? cache->similarity_ppm : 0;
	if (call->base.outcome != OUTCOME_SERVED)
		return;
	receipt->winner = receipt->model;
	receipt->finish_reason = chat_finish_name(cache->entry.finish);
}

void cache_end(struct model_call *call)
{
	struct call_cache *cache = call->cache;

	if (cache->read)
		cache_read_end(cache->read);
	cache_leave_flight(call);
	if (cache->lingers)
		cache_stop_lingering(call);
	/* The cache did not serve the call. A start would count it in the limits if its receipt named a provider. */
	if (call->base.outcome == OUTCOME_REFUSED || cache->awaits_admission) {
		if (call_is_cached(call))
			call->choice = (struct call_choice){0}; /* nothing was ranked */
		call->cache = NULL;
		return;
	}
	if (call_is_cached(call))
		fill_route(call, &call->base.receipt);
	call->base.receipt.cache_savings_nusd = call->base.outcome == OUTCOME_SERVED ? cache->savings_nusd : 0;
	metric_add(&call->shard->cache->calls[cache->status], 1);
	metric_add(&call->shard->cache->savings_nusd, (uint64_t)call->base.receipt.cache_savings_nusd);
}
