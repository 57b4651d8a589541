/* The step that sends the client a cached response, or the response of the call that it follows. */
#include "route/serve/model/cache/cache.h"

#include "core/clock.h"
#include "route/serve/model/guardrails/guard.h"
#include "route/serve/model/response/response.h"

#include <errno.h>

enum { SLICE_BYTES = 32 * 1024 /* of events per turn of the shard */, SUMMARY_BYTES = 1024 };

#define BEHIND_SETTLE (CALL_SETTLE + 1)

struct slice cache_summary(struct model_call *call)
{
	const struct slice name = SLICE("\"x-llm-gateway\":");
	struct text member = arena_text(&call->request->arena, SUMMARY_BYTES);

	text_add(&member, name);
	if (call->bill.summary.data)
		text_add(&member, call->bill.summary);
	else
		summary_print(call, NULL, &member);
	if (!member.full)
		call->bill.summary = slice_after(text_slice(&member), name.size);
	return text_or(&member, SLICE_NONE);
}

/* Drop an entry that cannot be played, or it would fail again until it expires. */
static enum call_step fail(struct model_call *call, int err)
{
	if (err == -ENOMEM)
		return call_fail(&call->base, failure_error(&(struct failure){.kind = FAILURE_NO_MEMORY}));
	if (call->cache->read)
		cache_drop(call->request, &call->cache->read->items->key);
	return call_fail(&call->base, failure_error(&(struct failure){.kind = FAILURE_BAD_ANSWER}));
}

/* The Responses API numbers its events, so its error has to come from the writer of the others. */
void cache_write_error(struct model_call *call)
{
	struct playback *playback = call->cache ? call->cache->playback : nullptr;
	struct request *request = call->request;
	struct api_error error = call->base.error;
	struct text event;

	if (!playback || !request->dialect->print_stream_error)
		return;
	if (!error.type.data)
		error.type = api_error_type(error.status);
	playback->writer.kept.sequence -= playback->writer.last_bytes > 0; /* it takes the last event's place */
	event = arena_text(&request->arena, call->base.last_bytes.size + SUMMARY_BYTES);
	if (!event.full)
		request->dialect->print_stream_error(
			&error, request_id(request), &playback->frame, &playback->writer, &event);
	call->base.last_bytes = text_or(&event, SLICE_NONE);
}

static enum call_step serve(struct model_call *call)
{
	if (!call->cache->vectors || call->cache->status == CACHE_SHARED)
		call->cache->savings_nusd += call->cache->entry.cost_nusd;
	cache_leave_flight(call);
	call->base.outcome = OUTCOME_SERVED;
	return BEHIND_SETTLE;
}

static enum call_step serve_whole(struct model_call *call, struct slice body)
{
	struct response *response = &call->base.response;

	response_init(response, call->request, 200, MEDIA_JSON);
	headers_add(call, &response->headers);
	headers_add_cost(call, &response->headers);
	response_set_body(response, call->request, body);
	return response->headers.full ? fail(call, -ENOMEM) : serve(call);
}

/* Returns false when out of memory. */
static bool send_events(struct model_call *call)
{
	struct text *out = &call->cache->playback->out;

	if (!out->size)
		return true;
	if (!call->stream.first_content_ns && !client_stream_commit(call, NULL))
		return false;
	call->cache->client_is_slow = !client_stream_send(call, STREAM_CACHE + 1, text_slice(out));
	out->size = 0;
	return true;
}

static enum call_step serve_stream_end(struct model_call *call, struct slice last)
{
	enum { FRAME_BYTES = 32 };
	struct text end = arena_text(&call->request->arena, FRAME_BYTES + call->bill.summary.size + last.size);
	struct slice rest = summary_open(call->request->dialect, last, &end);

	text_add(&end, call->bill.summary);
	summary_close(call->request->dialect, rest, &end);
	call->base.last_bytes = text_or(&end, SLICE_NONE);
	return call->base.last_bytes.data && send_events(call) ? serve(call) : fail(call, -ENOMEM);
}

static enum call_step end(struct model_call *call)
{
	struct call_cache *cache = call->cache;
	struct slice summary = cache_summary(call), last = SLICE_NONE;
	int err = summary.data ? playback_end(cache->playback, &cache->entry, summary, &last) : -ENOMEM;

	if (err)
		return fail(call, err);
	return call->payload.stream ? serve_stream_end(call, last)
				    : serve_whole(call, text_slice(&cache->playback->out));
}

static void on_next_turn(struct timer *timer)
{
	call_wake(&call_of_scope(container_of(timer, struct call_cache, timer)->access.scope.user)->base, CALL_PLAY);
}

void cache_client_drained(struct model_call *call)
{
	bool waits = call->cache->client_is_slow;

	call->cache->client_is_slow = false;
	if (waits)
		call_wake(&call->base, CALL_PLAY);
}

/* Playback waits for one thing at a time: its client, the next turn, or its leader. */
static enum call_step play_events(struct model_call *call, bool complete)
{
	struct call_cache *cache = call->cache;
	size_t from = cache->playback->read_bytes;
	int err = playback_read(cache->playback, &cache->entry, SLICE_BYTES);

	if (!err && !send_events(call))
		err = -ENOMEM;
	if (err)
		return fail(call, err);
	if (cache->client_is_slow)
		return CALL_WAIT;
	if (cache->playback->read_bytes - from >= SLICE_BYTES)
		timer_arm(request_timers(call->request), &cache->timer, request_now_ns(call->request) + 1);
	else if (!complete)
		flight_poll(cache->flight, cache->entry.answer.size);
	else
		return end(call);
	return CALL_WAIT;
}

/* Returns false if the stream broke, or was continued by a model that this caller may not use. */
static bool take_update(struct model_call *call, const struct flight_update *update)
{
	struct cache_entry *entry = &call->cache->entry;
	bool same_origin =
		slice_equal(entry->model, update->entry.model) && slice_equal(entry->provider, update->entry.provider);

	if (update->state != FLIGHT_RUNNING && update->state != FLIGHT_DONE)
		return false;
	*entry = update->entry;
	return same_origin || cache_accepts(call, true);
}

enum call_step step_play_on(struct call *base)
{
	struct model_call *call = model_call_of(base);
	const struct flight *flight = call->cache->flight;

	if (flight && !take_update(call, &flight->update))
		return call_fail(base,
			failure_error(&(struct failure){.kind = FAILURE_BROKEN_STREAM,
				.message = SLICE(
					"The request whose stream this one shared has ended early. Try again.")}));
	if (!call->cache->entry.streamed)
		return end(call);
	return play_events(call, !flight || flight->update.state == FLIGHT_DONE);
}

static int begin_playback(struct model_call *call)
{
	struct playback *playback = arena_zalloc(&call->request->arena, sizeof(*playback));

	if (!playback)
		return -ENOMEM;
	playback->arena = &call->request->arena;
	playback->json = call->request->worker->json;
	playback->api = call->payload.api;
	playback->stream = call->payload.stream;
	playback->reader.asked = call->payload.counts.answers;
	payload_frame(&call->payload, &playback->frame);
	playback->frame.model_json = call->cache->model_json;
	call->cache->playback = playback;
	return playback_begin(playback);
}

static enum call_step serve_vectors(struct call *base)
{
	struct model_call *call = model_call_of(base);

	return serve_whole(call, cache_vectors_body(call));
}

enum call_step step_play(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct call_cache *cache = call->cache;
	struct arena *arena = &call->request->arena;

	cache->awaits_admission = false;
	if (cache->status != CACHE_SHARED)
		base->overhead_ns = clock_monotonic_ns() - call->payload.complete_ns;
	if (cache->entry.dropped.size && cache->entry.api == call->payload.api)
		cache->dropped = arena_copy(arena, cache->entry.dropped);
	if (!cache->vectors && cache->entry.api == call->payload.api &&
		!playback_is_edited(&cache->entry, call->payload.api, call->payload.stream))
		cache->dropped = chat_join_dropped(cache->dropped, CHAT_RESPONSE_REWRITTEN, arena);
	cache->model_json = arena_quote(arena, cache->entry.model);
	if (!cache->model_json.data)
		return fail(call, -ENOMEM);
	if (cache->vectors)
		return cache_vectors_answer(call, serve_vectors);
	if (begin_playback(call) < 0)
		return fail(call, -ENOMEM);
	if (call->payload.stream)
		client_stream_open(call);
	timer_init(&cache->timer, on_next_turn);
	return step_play_on(base);
}
