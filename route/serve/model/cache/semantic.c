/*
 * The step that embeds a question, searches the index and fetches what it finds. The index only proposes a key: whether
 * that entry still exists, and whether this caller may have it, is the exact cache's decision.
 */
#include "route/serve/model/cache/semantic.h"

#include "core/clock.h"
#include "core/kconfig.h"
#include "route/serve/model/cache/semantic_embedding.h"
#include "route/serve/model/state/shadow.h"

#include <assert.h>

enum { SEARCHES_MAX = 4 }; /* per call, when matches have left the cache */

static_assert(sizeof(struct cache_key) == SEMANTIC_KEY_BYTES, "the index holds whole keys");

struct cache_key semantic_cache_key(const struct semantic_match *match)
{
	struct cache_key key;

	memcpy(key.bytes, match->answer.key, sizeof(key.bytes));
	return key;
}

void semantic_restore_once(struct request *request)
{
	const struct services *services = request->worker->services;
	struct cache_reindex *reindex = &call_shard_of(request->worker)->models->cache->reindex;
	atomic_bool *begun = &services->cache_versions->reindex_begun;

	if (atomic_load(begun) || atomic_exchange(begun, true))
		return;
	*reindex = (struct cache_reindex){.semantic = services->semantic,
		.store = services->store,
		.entries_max = request->settings->cache.semantic_entries_max,
		.bytes_max = request->settings->cache.max_bytes};
	cache_reindex_start(reindex, request->worker->shard);
}

void call_semantic_send(struct model_call *call, enum semantic_verb verb, void (*done)(struct offload_job *job))
{
	request_hold(call->request);
	semantic_start(&call->semantic->job, verb, call->request->worker->shard, done);
}

static void wake(struct request *request)
{
	call_wake(request_handler(request, HANDLER_CALL), CALL_SEMANTIC);
}

static void on_reply(struct offload_job *job)
{
	struct request *request = container_of(job, struct call_semantic, job.offload)->call->request;

	wake(request);
	request_release(request);
}

static enum call_step miss(struct model_call *call)
{
	return payload_view(&call->payload) < 0 ? call_refuse_memory(&call->base) : CALL_NEXT;
}

static call_step_function fetch_match;

static enum call_step search(struct model_call *call, enum semantic_verb verb)
{
	if (call->semantic->searches++ == SEARCHES_MAX)
		return miss(call);
	call->semantic->resume = fetch_match;
	call_semantic_send(call, verb, on_reply);
	return CALL_WAIT;
}

static enum call_step judge_entry(struct call *base)
{
	struct model_call *call = model_call_of(base);
	enum cache_found found = cache_found(call);

	if (found == CACHE_ABSENT)
		return search(call, SEMANTIC_FIND_ANOTHER);
	if (found == CACHE_UNUSABLE || call->cache->entry.finish != CHAT_FINISH_STOP)
		return miss(call);
	call->cache->similarity_ppm = (uint32_t)(call->semantic->job.match.similarity * 1e6f + 0.5f);
	call_semantic_draw(call);
	return payload_view(&call->payload) < 0 ? call_refuse_memory(base) : cache_serve(call, CACHE_SEMANTIC);
}

static enum call_step fetch_match(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct call_semantic *semantic = call->semantic;
	struct cache_key key = semantic_cache_key(&semantic->job.match);

	if (!semantic->job.found)
		return miss(call);
	if (cache_key_equal(&key, &call->cache->key)) /* this key has just missed, and will be indexed again */
		return search(call, SEMANTIC_FIND_ANOTHER);
	semantic->resume = judge_entry;
	return cache_fetch(call, &key) == CALL_WAIT ? CALL_WAIT : judge_entry(base);
}

static enum call_step search_word(struct call *base)
{
	return search(model_call_of(base), SEMANTIC_FIND);
}

/* A completion continues its prompt's exact words, so only chats are compared. */
static bool is_eligible(const struct model_call *call)
{
	const struct call_cache *cache = call->cache;

	return cache->policy.settings.semantic && payload_is_chat(&call->payload) && (cache->reads || cache->writes) &&
	       cache->question.size;
}

enum call_step step_semantic(struct call *base)
{
	struct model_call *call = model_call_of(base);
	const struct call_cache *cache = call->cache;
	struct request *request = call->request;
	struct call_semantic *semantic = is_eligible(call) ? arena_alloc(&request->arena, sizeof(*semantic)) : NULL;
	struct model_call *shadow;

	if (!CONFIG(SEMANTIC_CACHE) || !semantic)
		return CALL_NEXT;
	call->semantic = semantic;
	*semantic = (struct call_semantic){.call = call, .resume = search_word};
	embedding_prepare_job(&semantic->job, request, &cache->policy.settings, cache->question);
	memcpy(semantic->job.question.context, cache->context.bytes, SEMANTIC_KEY_BYTES);
	semantic_restore_once(request);
	shadow = embedding_start(request, &cache->policy.settings, &semantic->job.question, wake);
	if (!shadow)
		return search_word(base);
	shadow_attribute(shadow, call);
	shadow->shadow->may_be_stored = cache->writes;
	return CALL_WAIT;
}

enum call_step step_semantic_resume(struct call *base)
{
	return model_call_of(base)->semantic->resume(base);
}

/* A tool call depends on the exact words of its question, so it is never served for a similar one. */
struct slice call_semantic_indexing(struct model_call *call)
{
	const struct question *question = &call->semantic->job.question;

	if (!question->vector.values || call->cache->entry.finish != CHAT_FINISH_STOP)
		return SLICE_NONE;
	return cache_indexing_encode(question, &call->request->id, &call->request->arena);
}

void call_semantic_stored(struct model_call *call, const struct cache_entry *entry)
{
	struct semantic_job *job = &call->semantic->job;
	struct semantic_answer *answer = &job->match.answer;

	job->question.key_id = entry->key_id;
	job->question.model = entry->model;
	memcpy(answer->key, call->cache->key.bytes, SEMANTIC_KEY_BYTES);
	answer->request_id = call->request->id;
	answer->expires_ns = request_now_ns(call->request) + call->cache->policy.settings.ttl_s * NS_PER_S;
	call_semantic_send(call, SEMANTIC_ADD, on_reply);
}
