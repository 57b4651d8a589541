#include "route/serve/model/line.h"

#include "route/metering/money/hourly.h"
#include "route/serve/model/billing/estimate.h"
#include "route/serve/model/routing/provider_objects.h"
#include "route/serve/model/guardrails/guard.h"
#include "route/serve/model/billing/billing.h"
#include "route/serve/model/intake/intake.h"
#include "route/serve/model/routing/routing.h"
#include "route/serve/model/billing/output.h"
#include "route/serve/model/billing/reservation.h"
#include "route/serve/model/billing/sent_prompt.h"
#include "route/serve/model/billing/side_calls.h"

#include <assert.h>
#include <errno.h>
#include <sys/param.h>

const struct api_error line_result_unchecked = {.status = 400,
	.code = SLICE_INIT("unsupported_feature"),
	.message = SLICE_INIT("The guardrails of this virtual key check responses, which they cannot do for a batch.")};

static enum call_step refuse(struct call *base, struct slice message, struct slice param)
{
	return call_refuse(base, api_error_of(400, SLICE("unsupported_feature"), message, param));
}

/* The gateway keeps earlier responses itself, and the provider would show any client's. */
static enum call_step check_fields(struct call *base)
{
	struct payload *payload = &model_call_of(base)->payload;
	const struct slice previous = SLICE("previous_response_id");

	if (call_read(base) == CALL_REFUSE)
		return CALL_REFUSE;
	if (payload->stream)
		return refuse(base, SLICE("A batch cannot stream."), SLICE("stream"));
	if (payload_view(payload) < 0)
		return call_refuse_memory(base);
	if (chat_given(payload->json, json_member(payload->json, 0, previous)))
		return refuse(base, SLICE("A batch cannot continue a response. Send the whole input."), previous);
	if (chat_is_true(payload->json, json_member(payload->json, 0, SLICE("background"))))
		return refuse(base, SLICE("A line of a batch cannot run in the background. Leave it out."),
			SLICE("background"));
	return CALL_NEXT;
}

static enum call_step read_line(struct call *base)
{
	return call_offload(base, model_call_of(base)->payload.body.size, check_fields, NULL);
}

static bool guards_response(const struct model_call *call)
{
	return call->base.guard && line_has_checked_result(&call->base.guard->guard.policy, call->payload.api);
}

static bool is_connection(const struct candidate *candidate)
{
	return candidate->credential && candidate->credential->workspace;
}

/* A batch stores one price for each model, so its lines are not balanced over deployments whose prices differ. */
static bool may_replace(const struct candidate *other, const struct candidate *kept)
{
	return other->deployment == kept->deployment ||
	       (kept->model->covering_price && other->model == kept->model && other->provider == kept->provider &&
		       other->deployment->weight_milli);
}

/* Files go to a provider's first credential, and a later line may name one. So the batch goes there too. */
static void keep_first_credential(struct plan *plan)
{
	struct candidate *kept = &plan->candidates[0];

	for (const struct candidate *other = kept + 1; other < kept + plan->candidate_count; other++)
		if (may_replace(other, kept) && is_connection(other) == is_connection(kept) &&
			other->option < kept->option)
			*kept = *other;
	plan->candidate_count = 1;
}

/*
 * A beta raises the limit of Claude 4.6 and later. The line then has copies of its model and deployment with that
 * limit, so that fitting and pricing agree. A lower limit of the operator's stays. False: out of memory.
 */
static bool allow_long_output(struct model_call *call, struct candidate *candidate)
{
	enum { USUAL_OUTPUT_TOKENS = 128000, LONG_OUTPUT_TOKENS = 300000 };
	struct model_settings *model;
	struct deployment_settings *deployment;

	if (!slice_contains(call->objects->line->betas, SLICE("output-300k-")) ||
		candidate->deployment->traits.thinking != THINKING_ADAPTIVE ||
		candidate->model->max_output_tokens < USUAL_OUTPUT_TOKENS)
		return true;
	model = arena_alloc(&call->request->arena, sizeof(*model));
	deployment = arena_alloc(&call->request->arena, sizeof(*deployment));
	if (!model || !deployment)
		return false;
	*model = *candidate->model;
	*deployment = *candidate->deployment;
	model->max_output_tokens = deployment->traits.max_output_tokens = LONG_OUTPUT_TOKENS;
	candidate->model = model;
	candidate->deployment = deployment;
	return true;
}

static enum call_step price_line(struct call *base)
{
	struct model_call *call = model_call_of(base);
	const struct candidate *candidate = &call->plan.candidates[0];

	if (guards_response(call))
		return call_refuse(base, line_result_unchecked);
	if (candidate->model->hosted || hourly_applies(candidate->provider, candidate->model))
		return refuse(
			base, SLICE("A model that is hosted or priced by the hour takes no batches."), SLICE("model"));
	keep_first_credential(&call->plan);
	return allow_long_output(call, &call->plan.candidates[0]) ? step_price(base) : call_refuse_memory(base);
}

/* Sets `tokens` to those that the result pays for, by which a file is priced anew. */
static int64_t likely_or_half_nusd(
	const struct model_call *call, const struct candidate *in_batch, struct price_bound *tokens)
{
	const struct call_budget *budget = &call->budget;
	const struct limit_subject *subject = call->base.limits.key.subject;
	uint64_t bound_tokens = call->plan.candidates[0].bound_tokens;
	uint64_t whole_tokens = budget->open_ended ? output_whole_tokens(call, in_batch->model) * budget->answer_count
						   : budget->output_tokens;
	int64_t half_nusd = reservation_half_nusd(call, in_batch, bound_tokens, whole_tokens), likely_nusd;

	tokens->prompt_tokens = budget->prompt_tokens;
	tokens->completion_tokens =
		payload_wants_text(&call->payload) ? estimate_output_tokens(call, whole_tokens) : whole_tokens;
	likely_nusd = price_most_nusd(call, in_batch, tokens->prompt_tokens, tokens->completion_tokens);
	if (likely_nusd >= half_nusd)
		return likely_nusd;
	tokens->prompt_tokens = howmany(bound_tokens, 2);
	if (!subject->reserve_output_tokens)
		tokens->completion_tokens = howmany(whole_tokens, 2);
	return half_nusd;
}

/*
 * Returns what the line reserves. Nothing can stop a batch midway, so its worst case is all that the line may write.
 * Where that is not known, the line is capped.
 */
static int64_t bound_nusd(struct model_call *call, const struct candidate *candidate, struct price_bound *priced)
{
	struct model_settings model = *candidate->model;
	const struct candidate in_batch = {.model = &model, .deployment = candidate->deployment};
	uint64_t tokens = call->budget.least_tokens;

	model.covering_price = NULL;
	model.price = price_of_batch(deployment_price(candidate->model, candidate->deployment), call->budget.way,
		call->request->received_wall_ns);
	if (call->budget.estimates)
		return likely_or_half_nusd(call, &in_batch, priced);
	if (call->budget.open_ended) {
		const struct candidate_terms terms = reservation_terms(call, &in_batch);

		if (model.max_output_tokens || model.defaults.max_tokens)
			tokens = rule_most_tokens(
				&terms.rule, terms.rule.cost_nusd, terms.rule.whole_tokens, BUDGET_REQUEST_MAX_NUSD);
		output_limit(call, candidate, tokens);
		if (call->budget.sure_cap_tokens) /* a line that is refused cannot be sent again */
			call->budget.output_cap_tokens = call->budget.sure_cap_tokens;
		return price_most_nusd(
			       call, &in_batch, call->budget.prompt_tokens, tokens * call->budget.answer_count) +
		       (call->body.side.growing ? side_extra_nusd(call, tokens) : 0);
	}
	return price_most_nusd(call, &in_batch, call->budget.prompt_tokens, call->budget.output_tokens);
}

/* A file outlives the prices of its upload. It needs bound_nusd() first, which settles the output's limit. */
static void count_tokens(const struct model_call *call, const struct model_settings *model, struct line *line)
{
	const struct call_budget *budget = &call->budget;
	uint64_t output_tokens = budget->estimates ? line->most.completion_tokens : budget->output_tokens;

	if (model->max_output_tokens)
		output_tokens = MIN(output_tokens, (uint64_t)model->max_output_tokens * budget->answer_count);
	line->most = (struct price_bound){
		.prompt_tokens = budget->estimates ? line->most.prompt_tokens : budget->prompt_tokens,
		.completion_tokens = output_tokens + budget->predicted_tokens * budget->answer_count,
		.extras = budget->price_extras};
	line->has_side_calls =
		call->body.side.nusd > 0 || call->body.prompt.way.place; /* tokens alone do not price it */
}

static enum call_step write_body(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct attempt *attempt = &call->first_attempt;
	int err = attempt_write_body(attempt);

	if (err)
		return err == -EINVAL ? call_refuse(base, api_error_invalid(&call->payload.problem))
				      : call_refuse_memory(base);
	if (attempt->translates)
		return refuse(base,
			SLICE("This request has to be adapted to its model in a way that its response would have to "
			      "undo, and the results of a batch are not edited."),
			SLICE_NONE);
	return CALL_NEXT;
}

static void bound_line(struct model_call *call)
{
	const struct candidate *candidate = &call->plan.candidates[0];
	struct line *line = call->objects->line;

	line->most_nusd = call->base.limits.key.subject->has_budget ? bound_nusd(call, candidate, &line->most) : -1;
	if (line->most_nusd >= 0)
		count_tokens(call, candidate->model, line);
}

/* The batch reserves for all its lines afterwards, so one that has grown needs only a new price. */
static enum call_step reprice_line(struct call *base)
{
	struct model_call *call = model_call_of(base);
	const struct candidate *candidate = &call->plan.candidates[0];
	int64_t per_request_nusd = base->limits.key.subject->per_request_nusd;

	if (!attempt_has_outgrown(&call->first_attempt))
		return CALL_NEXT;
	sent_prompt_reprice(call, &call->first_attempt);
	if (per_request_nusd >= 0 && candidate->most_nusd > per_request_nusd)
		return limit_refuse_per_request(base, candidate->most_nusd);
	bound_line(call);
	return CALL_NEXT;
}

static enum call_step write_line(struct call *base)
{
	struct model_call *call = model_call_of(base);
	const struct candidate *candidate = &call->plan.candidates[0];
	struct line *line = call->objects->line;

	line->option = candidate->option;
	line->side_models = call->body.survey.side_models;
	line->names_unowned = call->body.survey.reference.data != NULL;
	bound_line(call);
	attempt_init(&call->first_attempt, &call->shard->attempts, &call->payload, candidate,
		&(struct attempt_options){.output_cap_tokens = call->budget.output_cap_tokens,
			.text_limit = sent_prompt_text_limit(call, candidate)});
	return call_offload(base, call->payload.body.size, write_body, reprice_line);
}

static void tell(struct letter *letter)
{
	struct line *line = container_of(letter, struct line, letter);

	line->busy = false;
	line->done(line);
}

/* The line's owner may free the call, so it hears of the end when the driver has returned. */
static enum call_step finish(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct line *line = call->objects->line;
	struct shard *shard = call->request->worker->shard;

	line->error = base->step == CALL_REFUSE ? &base->error : NULL;
	if (!line->error) {
		line->body = call->first_attempt.body;
		line->body_count = call->first_attempt.http.body_count;
		line->dropped = call->first_attempt.dropped;
	}
	if (base->guard)
		call_count_guardrails(base);
	line->busy = line->started;
	line->letter.open = tell;
	if (line->busy)
		shard_post(shard, &line->letter, shard);
	return CALL_DONE;
}

/* clang-format off */
static const struct call_step_row steps[CALL_DONE] = {
	[CALL_READ]    = {read_line,  NULL,              TO(REFUSE)},
	[CALL_GUARD]   = {step_guard, step_guard_woken,  TO(REFUSE)},
	[CALL_PLAN]    = {step_plan,  step_objects_found, TO(REFUSE)},
	[CALL_PRICE]   = {price_line, NULL,              TO(REFUSE)},
	[CALL_ATTEMPT] = {write_line, NULL,              TO(REFUSE)},
	[CALL_SETTLE]  = {finish,     NULL,              TO(DONE)},
	[CALL_REFUSE]  = {finish,     NULL,              TO(DONE)},
};
/* clang-format on */

bool line_start(struct line *line, const struct call *batch, struct slice body)
{
	static const struct call_kind kind = {.steps = steps, .offload = model_offload};
	static const struct request_events events = {.freed = model_call_free};
	struct request *request = request_open_internal(batch->request, SLICE(""));
	struct call_objects *objects = request ? arena_zalloc(&request->arena, sizeof(*objects)) : NULL;
	struct model_call *call = objects ? model_call_make(request, line->api) : NULL;

	assert(!line->call);
	if (!call) {
		if (request)
			request_release(request);
		return false;
	}
	request->events = &events;
	objects->line = line;
	objects->batch_dialect = line->dialect;
	if (line->option)
		objects->named.credential = input_name(slice_of_string(line->option->of->credential->name));
	call->objects = objects;
	call->base.kind = &kind;
	call->base.user = batch->user;
	call->base.receipt.user = batch->receipt.user;
	call->base.tags_header = batch->tags_header;
	call->payload.body = request->http->body = body;
	line->call = call;
	line->started = false;
	line->busy = true;
	call_start(&call->base, CALL_READ);
	line->started = true;
	return true;
}

void line_end(struct line *line)
{
	assert(!line->busy);
	if (line->call)
		request_release(line->call->request);
	line->call = NULL;
}
