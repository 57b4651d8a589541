/* Verifies a share of semantic hits: after the client is served, the model is called and the responses are compared. */
#include "route/serve/model/cache/semantic.h"

#include "proto/json/arena.h"
#include "route/routing/auto/agreement.h"
#include "route/serve/model/state/shadow.h"

static void remove_member(struct json_edits *edits, const struct json_parser *json, struct slice name)
{
	json_ref member = json_member(json, 0, name);

	if (member != JSON_NONE)
		json_remove(edits, json, 0, member);
}

/* Returns the same request, changed so that it is neither streamed nor stored. */
static struct slice body_to_verify(struct model_call *call)
{
	struct payload *payload = &call->payload;
	struct json_edits edits;

	if (payload_view(payload) < 0)
		return SLICE_NONE;
	json_edits_init(&edits);
	remove_member(&edits, payload->json, SLICE("stream"));
	remove_member(&edits, payload->json, SLICE("stream_options"));
	remove_member(&edits, payload->json, SLICE("store"));
	if (payload->api == API_RESPONSES)
		json_insert(&edits, payload->json, 0, SLICE("\"store\":false"));
	return json_edited_copy(&edits, payload->body, &call->request->arena);
}

static struct slice beginning_of_text(struct model_call *call, const struct cache_entry *entry)
{
	struct slice text = cache_entry_text(entry, &call->request->arena, call->payload.json);

	return slice_of(text.data, text.size < AGREEMENT_BYTES_MAX ? text.size : AGREEMENT_BYTES_MAX);
}

void call_semantic_draw(struct model_call *call)
{
	const struct call_cache *cache = call->cache;
	struct call_semantic *semantic = call->semantic;

	if (rand_below(&call->request->worker->shard->rand, 100) >= cache->policy.settings.verify_percent)
		return;
	if (!shadow_has_room(call) || cache_entry_answer_bytes(&cache->entry) >= CACHE_WHOLE_BYTES_MAX)
		return;
	semantic->job.answers[0] = beginning_of_text(call, &cache->entry);
	if (semantic->job.answers[0].size)
		semantic->verify_body = body_to_verify(call);
}

static void on_compared(struct offload_job *job)
{
	struct call_semantic *semantic = container_of(job, struct call_semantic, job.offload);
	struct cache_key key = semantic_cache_key(&semantic->job.match);

	if (semantic->job.false_hit)
		cache_drop(semantic->call->request, &key);
	request_release(semantic->call->request);
}

/* A response that failed or was cut proves nothing. One that calls a tool instead has no text, and so disagrees. */
static void on_answered(struct model_call *shadow)
{
	struct model_call *call = request_handler(shadow->shadow->original, HANDLER_MODEL_CALL);
	const struct attempt *attempt = shadow->attempts.latest;
	struct cache_entry fresh = {.api = shadow->payload.api};

	if (shadow->base.outcome != OUTCOME_SERVED ||
		iovec_bytes(attempt->answer.pieces, attempt->answer.piece_count) >= CACHE_WHOLE_BYTES_MAX)
		return;
	fresh.finish = chat_finish_of(slice_of(attempt->finish_reason, attempt->finish_reason_size));
	fresh.answer = arena_join_padded(&shadow->request->arena, attempt->answer.pieces, attempt->answer.piece_count);
	if (!fresh.answer.data || fresh.finish == CHAT_FINISH_LENGTH)
		return;
	call->semantic->job.answers[1] = beginning_of_text(call, &fresh);
	call_semantic_send(call, SEMANTIC_VERIFY, on_compared);
}

void call_semantic_verify(struct model_call *call)
{
	static const struct shadow_kind kind = {SLICE_INIT("cache_verification"),
		SLICE_INIT("a fresh answer, for comparison with "), .background = true, .for_cache = true,
		.finished = on_answered};
	struct slice body = call->semantic->verify_body;

	if (body.data && call->base.outcome == OUTCOME_SERVED && !call->request->gone && shadow_has_room(call))
		shadow_start(call->request, &kind, call->payload.api, call->cache->model->id, body);
}
