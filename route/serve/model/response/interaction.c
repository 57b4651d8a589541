/*
 * Gives a response the shape of Google's Interactions API as it leaves. What is cached, stored or screened before that
 * has the shape of the Responses API.
 */
#include "route/serve/model/response/response.h"

#include "proto/llm/interactions/interactions.h"

bool interaction_send_events(struct model_call *call, struct slice events, bool may_wait)
{
	struct request *request = call->request;
	struct model_shard *shard = call->shard;
	struct slice reshaped = SLICE_NONE;
	struct arena scratch;
	bool flows = true;

	if (!shard->reshaping)
		shard->reshaping = json_parser_open_like(request->worker->json);
	arena_init(&scratch, &request->worker->shard->arenas, REQUEST_ARENA_BYTES_MAX);
	scratch.holding = request->arena.holding;
	if (shard->reshaping && !call->stream.lost_events)
		reshaped = interactions_of_events(shard->reshaping, events, &scratch);
	if (reshaped.data)
		flows = may_wait ? request_write_unhurried(request, reshaped) : request_write(request, reshaped);
	else
		call->stream.lost_events = true;
	arena_fini(&scratch);
	return flows;
}

/* Without last bytes, step_answer() breaks the stream off. */
void interaction_reshape_end(struct model_call *call)
{
	struct slice last = interactions_of_events(call->payload.json, call->base.last_bytes, &call->request->arena);

	call->base.last_bytes = call->stream.lost_events ? SLICE_NONE : last;
}

/* A replayed stream is a whole body, which begins with an event or a comment. */
static struct slice reshape_body(struct model_call *call, struct slice body)
{
	struct json_parser *json = call->payload.json;
	struct arena *arena = &call->request->arena;

	if (call->base.outcome == OUTCOME_REPLAYED && !slice_starts_with(body, SLICE("{")))
		return interactions_of_events(json, body, arena);
	return json_try_parse(json, body) ? SLICE_NONE : interactions_of_response(json, 0, arena);
}

static enum call_step reshape(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct response *response = &base->response;
	struct slice body;

	if (call->request->head_sent) {
		interaction_reshape_end(call);
		return CALL_NEXT;
	}
	body = arena_join_padded(&call->request->arena, response->body, response->body_count);
	response_set_body(response, call->request, body.data ? reshape_body(call, body) : body);
	return CALL_NEXT;
}

enum call_step interaction_answer(struct model_call *call)
{
	size_t bytes = iovec_bytes(call->base.response.body, call->base.response.body_count);

	return call_offload(&call->base, bytes + call->base.last_bytes.size, reshape, step_answer);
}
