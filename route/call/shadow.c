/*
 * Shadows. Of the simple requests that `auto` gave to a small model, a share is also sent to the best model that could
 * have served, once the client has its answer, and the two answers are compared (route/auto/agreement.h). So an
 * operator learns from their own traffic what the small model's answers are worth.
 *
 * A shadow is a call that no client waits for. It is held to the same key's limits and budgets, and has a receipt of
 * strategy "shadow" with the tag shadow=true.
 */
#include "route/call/internal.h"

#include "route/auto/agreement.h"

enum { SHADOWS_AT_ONCE = 8 /* on a shard */, BODY_BYTES_MAX = 256 * 1024, REASON_BYTES = 96 };

struct shadow {
	struct call *call;
	struct timer timer;  /* to its start, then to its end: neither may run inside a step */
	struct slice answer; /* the small model's */
};

/* ---- what an answer says ---- */

static struct slice join_texts(struct call *call, json_ref parts)
{
	const struct json_parser *json = call->payload.json;
	struct text joined = arena_text(&call->request->arena, json_raw(json, parts).size);

	for (json_ref part = json_first(json, parts); part != JSON_NONE; part = json_next(json, part))
		text_add(&joined, chat_member_text(json, part, SLICE("text")));
	return text_or(&joined, SLICE_NONE);
}

/* A chat completion's first choice, or a message. */
static json_ref content_of(const struct json_parser *json, enum api api)
{
	json_ref at = 0;

	if (api == API_CHAT_COMPLETIONS) {
		at = json_member(json, at, SLICE("choices"));
		at = at != JSON_NONE && json_type(json, at) == JSON_ARRAY ? json_first(json, at) : JSON_NONE;
		at = at != JSON_NONE && json_type(json, at) == JSON_OBJECT ? json_member(json, at, SLICE("message"))
									   : JSON_NONE;
	}
	return at != JSON_NONE && json_type(json, at) == JSON_OBJECT ? json_member(json, at, SLICE("content"))
								     : JSON_NONE;
}

/* Takes the view. NULL data: it has no text, or memory is out. */
static struct slice text_of_answer(struct call *call)
{
	struct json_parser *json = call->payload.json;
	json_ref content;

	if (json_parse_pieces(json, &call->request->arena, call->response.body, call->response.body_count))
		return SLICE_NONE;
	content = content_of(json, call->payload.api);
	if (content == JSON_NONE)
		return SLICE_NONE;
	if (json_type(json, content) == JSON_ARRAY)
		return join_texts(call, content);
	return json_type(json, content) == JSON_STRING ? json_string(json, content) : SLICE_NONE;
}

/* ---- a shadow's life ---- */

static void soon(struct shadow *shadow, timer_expired *function)
{
	const struct request *request = shadow->call->request;

	timer_init(&shadow->timer, function);
	timer_arm(request_timers(request), &shadow->timer, request_now_ns(request));
}

static void start(struct timer *timer)
{
	struct call *call = container_of(timer, struct shadow, timer)->call;

	call->payload.body = call->request->http->body;
	call->payload.complete_ns = request_now_ns(call->request);
	call_start(call, CALL_READ);
}

/* No client asked, so it is in no count of requests. */
static void end(struct timer *timer)
{
	struct call *call = container_of(timer, struct shadow, timer)->call;

	call_count_usage(call);
	call->shard->shadow_count--;
	request_release(call->request);
}

static void compare(struct call *call)
{
	struct call_metrics *metrics = &call->shard->metrics;
	unsigned permille;

	if (call->outcome != OUTCOME_SERVED) {
		metric_add(&metrics->shadows_failed, 1);
		return;
	}
	permille = agreement_permille(call->shadow->answer, text_of_answer(call));
	metric_add(&metrics->shadows_compared, 1);
	metric_add(&metrics->shadow_agreement_permille, permille);
	metric_add(&metrics->shadows_agreed, permille >= AGREEMENT_MUCH_PERMILLE);
}

static bool make(
	struct request *request, const struct call *original, const struct model_settings *model, struct slice answer)
{
	static const struct request_events events = {.freed = call_free};
	struct shadow *shadow = arena_alloc(&request->arena, sizeof(*shadow));
	struct text reason = arena_text(&request->arena, REASON_BYTES);
	struct slice copy = arena_copy(&request->arena, answer);
	struct call *call = shadow && copy.data && !reason.full ? call_make(request, original->payload.api) : NULL;

	if (!call)
		return false;
	request->events = &events;
	*shadow = (struct shadow){.call = call, .answer = copy};
	text_literal(&reason, "the better model, for comparison with ");
	text_add(&reason, request_id(original->request));
	call->receipt.reason = text_slice(&reason);
	call->model_name = slice_of_string(model->id);
	call->shadow = shadow;
	call->shard->shadow_count++;
	soon(shadow, start);
	return true;
}

/* ---- which calls get one ---- */

static bool is_drawn(const struct call *call)
{
	const struct request *request = call->request;
	const struct call_choice *choice = &call->choice;
	uint32_t percent = request->settings->routing.more.shadow_percent;

	return percent && call->attempts.latest && call->outcome == OUTCOME_SERVED && choice->automatic &&
	       choice->scored && choice->score.bucket == BUCKET_SIMPLE && !call->payload.stream && !request->gone &&
	       !call->endpoint && !call->payload.conversation &&
	       rand_below(&request->worker->shard->rand, 100) < percent;
}

/* Of those that might have served the request; NULL: none is better than the one that did. */
static const struct model_settings *better_model(const struct call *call)
{
	const struct model_settings *best = call->attempts.latest->candidate->model;

	for (unsigned i = 0; i < call->plan.candidate_count; i++)
		if (call->plan.candidates[i].model->quality_milli > best->quality_milli)
			best = call->plan.candidates[i].model;
	return best == call->attempts.latest->candidate->model ? NULL : best;
}

static bool has_room(const struct call *call)
{
	return call->shard->shadow_count < SHADOWS_AT_ONCE && call->payload.body.size <= BODY_BYTES_MAX &&
	       !atomic_load_explicit(&call->request->worker->services->draining, memory_order_relaxed);
}

static void cast(struct call *call)
{
	const struct model_settings *model = better_model(call);
	struct slice answer = model ? text_of_answer(call) : SLICE_NONE;
	struct request *request;

	if (!answer.size)
		return;
	request = has_room(call) ? request_open_internal(call->request, call->payload.body) : NULL;
	if (request && make(request, call, model, answer))
		return;
	if (request)
		request_release(request);
	metric_add(&call->shard->metrics.shadows_left_out, 1);
}

enum call_step step_shadow(struct call *call)
{
	if (call->shadow) {
		compare(call);
		soon(call->shadow, end);
	} else if (is_drawn(call)) {
		cast(call);
	}
	return CALL_DONE;
}
