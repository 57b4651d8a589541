/*
 * Shadows. Of the simple requests that `auto` gave to a small model, a share is also sent to the best model that could
 * have served, once the client has its answer, and the two answers are compared (route/routing/auto/agreement.h). So an
 * operator learns from their own traffic what the small model's answers are worth. A trial does the same for samples of
 * the simple requests that name a model, with the model that might take them over.
 */
#include "route/serve/model/state/shadow.h"

#include "core/kconfig.h"
#include "route/routing/auto/agreement.h"
#include "route/serve/model/steps.h"
#include "route/serve/model/routing/sample.h"
#include "route/serve/model/cache/semantic.h"

/* ---- what an answer says ---- */

/* Returns the content of a chat completion's first choice, of a message, or of a first candidate. */
static json_ref content_of(const struct json_parser *json, enum api api)
{
	json_ref message = 0;

	if (api == API_GEMINI) {
		message = chat_first(json, json_member(json, 0, SLICE("candidates")));
		return json_member(json, json_member(json, message, SLICE("content")), SLICE("parts"));
	}
	if (api == API_CHAT_COMPLETIONS)
		message = json_member(json, chat_first(json, json_member(json, 0, SLICE("choices"))), SLICE("message"));
	return json_member(json, message, SLICE("content"));
}

/* The model's text before guardrails. Takes the view. NULL data: there is no text, or out of memory. */
static struct slice text_of_answer(struct model_call *call)
{
	struct json_parser *json = call->payload.json;
	const struct attempt *attempt = call->attempts.latest;
	json_ref content;

	if (json_parse_pieces(json, &call->request->arena, attempt->answer.pieces, attempt->answer.piece_count))
		return SLICE_NONE;
	content = content_of(json, call->payload.api);
	if (content == JSON_NONE)
		return SLICE_NONE;
	if (json_type(json, content) == JSON_ARRAY)
		return chat_join_texts(json, content, "", &call->request->arena);
	return json_string(json, content);
}

/* ---- which calls get one ---- */

static bool can_be_compared(const struct model_call *call)
{
	return call->attempts.latest && call->base.outcome == OUTCOME_SERVED && !call->payload.stream &&
	       !call->request->gone && !call->base.endpoint && !call->payload.conversation;
}

static bool is_drawn(const struct model_call *call)
{
	const struct request *request = call->request;
	const struct call_choice *choice = &call->choice;
	uint32_t percent = request->settings->routing.more.shadow_percent;

	return percent && choice->automatic && choice->scored && choice->score.bucket == BUCKET_SIMPLE &&
	       can_be_compared(call) && rand_below(&request->worker->shard->rand, 100) < percent;
}

/* Returns the shadow model of the newest running trial of the model that served, or NULL. */
static const struct model_settings *model_on_trial(const struct model_call *call)
{
	const struct request *request = call->request;
	const struct routing_features *routing = &request->settings->routing.more;

	for (unsigned i = routing->trial_count; i && can_be_compared(call); i--) {
		const struct trial_settings *trial = &routing->trials[i - 1];

		if ((!trial->until_ns || request->received_wall_ns < trial->until_ns) &&
			model_index_means(request->snapshot->model_index, trial->model,
				slice_of_string(call->attempts.latest->candidate->model->id)))
			return model_index_find(request->snapshot->model_index, slice_of_string(trial->shadow_model));
	}
	return NULL;
}

/* Returns the best model in the plan, or NULL if none is better than the one that served. */
static const struct model_settings *better_model(const struct model_call *call)
{
	const struct model_settings *best = call->attempts.latest->candidate->model;

	for (unsigned i = 0; i < call->plan.candidate_count; i++)
		if (call->plan.candidates[i].model->quality_milli > best->quality_milli)
			best = call->plan.candidates[i].model;
	return best == call->attempts.latest->candidate->model ? NULL : best;
}

static void compare(struct model_call *call)
{
	const struct model_call *original = request_handler(call->shadow->original, HANDLER_MODEL_CALL);
	struct input_agreement agreement = {.model = input_name(original->base.receipt.winner)};

	if (call->base.outcome != OUTCOME_SERVED)
		return;
	agreement.permille = agreement_permille(*(struct slice *)call->shadow->user, text_of_answer(call));
	INPUTS_NOTE(&call->inputs, INPUT_AGREEMENT, &agreement);
}

static void count(struct model_call *call)
{
	struct model_metrics *metrics = &call->shard->metrics;
	struct input_agreement agreement;

	if (!INPUTS_FIRST(&call->inputs, INPUT_AGREEMENT, &agreement)) {
		metric_add(&metrics->shadows_failed, 1);
		return;
	}
	metric_add(&metrics->shadows_compared, 1);
	metric_add(&metrics->shadow_agreement_permille, agreement.permille);
	metric_add(&metrics->shadows_agreed, agreement.permille >= AGREEMENT_MUCH_PERMILLE);
}

static const struct shadow_kind better_kind = {SLICE_INIT("shadow"),
	SLICE_INIT("the better model, for comparison with "), .background = true, .note = compare, .finished = count};
static const struct shadow_kind trial_kind = {SLICE_INIT("shadow"),
	SLICE_INIT("the model on trial, for comparison with "), .background = true, .note = compare, .finished = count};

/* `model` may be NULL. */
static void cast(struct model_call *call, const struct shadow_kind *kind, const struct model_settings *model)
{
	struct slice text = model ? text_of_answer(call) : SLICE_NONE, *answer;
	struct model_call *shadow = NULL;

	if (!text.size)
		return;
	answer = shadow_has_room(call) ? arena_alloc(&call->request->arena, sizeof(*answer)) : NULL;
	if (answer)
		*answer = arena_copy(&call->request->arena, text);
	if (answer && answer->data)
		shadow = shadow_start(call->request, kind, call->payload.api, model->id, call->payload.body);
	if (shadow)
		shadow->shadow->user = answer;
	else
		metric_add(&call->shard->metrics.shadows_left_out, 1);
}

/* No client sent a shadow, so it counts in usage and cost but not in requests. */
static void end(struct timer *timer)
{
	struct model_call *call = container_of(timer, struct shadow, timer)->call;

	call_count_usage(call);
	metric_add(&call->base.shard->metrics.cost_nusd, (uint64_t)call->base.charge.cost.total_nusd);
	call->shard->shadow_count -= call->shadow->kind->background;
	request_release(call->shadow->original);
	request_release(call->request);
}

enum call_step step_shadow(struct call *base)
{
	struct model_call *call = model_call_of(base);

	if (call->shadow) {
		call->shadow->kind->finished(call);
		shadow_defer(call->shadow, end);
	} else if (call_is_cached(call)) {
		if (CONFIG(SEMANTIC_CACHE) && call->semantic)
			call_semantic_verify(call);
	} else if (is_drawn(call)) {
		cast(call, &better_kind, better_model(call));
	} else if (call_is_simple_sample(call)) {
		cast(call, &trial_kind, model_on_trial(call));
	}
	return CALL_DONE;
}
