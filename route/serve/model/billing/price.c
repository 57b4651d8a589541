/*
 * The step that works out what a call has to reserve, while the view still holds its payload: the most that
 * each candidate can cost, and its tokens.
 */
#include "route/serve/model/state/cache.h"
#include "route/serve/model/billing/billing.h"

#include "route/serve/attempt/client_headers.h"
#include "route/serve/model/billing/estimate.h"
#include "route/serve/model/billing/output.h"
#include "route/serve/model/billing/prompt_count.h"
#include "route/serve/model/billing/reservation.h"
#include "route/serve/model/billing/sent_prompt.h"
#include "route/serve/model/billing/service_tier.h"
#include "route/serve/model/replay/recall.h"
#include "route/serve/model/billing/side_calls.h"
#include "route/metering/money/budget_bound.h"
#include "route/metering/money/hourly.h"
#include "route/metering/money/price_extras.h"
#include "route/serve/request/unpriced.h"

#include <stdckdint.h>
#include <sys/param.h>

enum { LONG_WINDOW_TOKENS = 1000000 };

/* ---- money ---- */

/*
 * Returns the rates that a candidate is reserved at. Free tokens are reserved once for all deployments of their model,
 * so that reservation has to cover each.
 */
static const struct price_settings *reserved_price(const struct candidate *candidate)
{
	const struct model_settings *model = candidate->model;

	if (!model->covering_price)
		return &model->price;
	return model->free_tokens_per_month ? model->covering_price : deployment_price(model, candidate->deployment);
}

static bool may_hold_sound(const struct model_call *call)
{
	for (unsigned i = 0; call->body.prompt.has_unsure_image && i < call->plan.candidate_count; i++)
		if (call->plan.candidates[i].provider->kind->image_may_be_recording)
			return true;
	return call->body.prompt.has_recording;
}

static uint32_t default_extras(const struct model_call *call)
{
	for (unsigned i = 0; i < call->plan.candidate_count; i++)
		if (call->plan.candidates[i].model->defaults.keeps_cache_long)
			return PRICE_EXTRA_CACHE_1H | PRICE_EXTRA_CACHE_12H;
	return 0;
}

/*
 * Returns the higher rates that the request may be charged. Only a request that could be charged a higher rate is
 * searched for one.
 */
static uint32_t find_extras(const struct model_call *call)
{
	if (payload_is_media(&call->payload))
		return PRICE_EXTRA_AUDIO;
	for (unsigned i = 0; i < call->plan.candidate_count; i++)
		if (price_has_extras(reserved_price(&call->plan.candidates[i])))
			return price_extras_read(call->payload.json) | (may_hold_sound(call) ? PRICE_EXTRA_AUDIO : 0);
	return 0;
}

static uint32_t asked_window(const struct model_call *call)
{
	const struct slice beta = SLICE("context-1m");
	struct slice betas = client_betas(call->request, SLICE("anthropic-beta"));

	return betas.size && memmem(betas.data, betas.size, beta.data, beta.size) ? LONG_WINDOW_TOKENS : 0;
}

uint64_t price_window_tokens(const struct model_call *call, const struct candidate *candidate)
{
	uint32_t window = candidate->model->context_window;

	return window ? MAX(window, call->body.prompt.asked_window) : LONG_WINDOW_TOKENS;
}

static void bound_payload(struct model_call *call, struct prompt_bound *prompt)
{
	const struct payload *payload = &call->payload;

	call->budget.estimates = settings_estimate(call->request->settings) && estimate_applies(call);
	if (call->inputs.replayed) {
		recall_bound(call, &side_provider_tool);
	} else {
		prompt_bound_read(payload->json, payload->api, payload_document(payload).size, prompt);
		prompt->bytes -= payload->media.given_bytes; /* images are counted by the piece */
		if (prompt->files || prompt->images)
			prompt->asked_window = asked_window(call);
		call->budget.price_extras = find_extras(call) | default_extras(call);
		service_tier_choose(call);
		side_bound(call);
	}
	prompt->prompts = payload->counts.prompts;
	call->budget.predicted_tokens = prompt->prediction_bytes;
	call->budget.answer_count = (uint32_t)payload_answer_count(payload);
	if (payload_wants_text(payload)) {
		output_bound(call);
	} else if (payload_is_media(payload)) {
		struct usage most = recall_media_most(call);

		prompt->bytes += most.prompt_tokens;
		call->budget.output_tokens = most.completion_tokens;
	}
}

static int64_t pieces_nusd(const struct model_call *call, const struct candidate *candidate, struct usage pieces)
{
	const struct price_settings *price = price_at(reserved_price(candidate), call->request->received_wall_ns);

	pieces.prompt_tokens = pieces.completion_tokens = 0;
	return price_cost(price, &pieces, call_fee_ppm(&call->base)).total_nusd;
}

static int64_t search_nusd(const struct model_call *call, const struct candidate *candidate)
{
	for (unsigned i = 0; i < candidate->model->deployment_count; i++)
		if (candidate->model->deployments[i].traits.always_searches)
			return pieces_nusd(call, candidate, (struct usage){.web_searches = 1});
	return 0;
}

/* Returns what the provider may bill as output beside what a request's limit covers, for one answer. */
static uint64_t unlimited_tokens(const struct model_call *call, const struct model_settings *model)
{
	for (unsigned i = 0; i < model->deployment_count; i++)
		if (model->deployments[i].traits.reasons_beyond_limit && payload_wants_text(&call->payload))
			return call->budget.predicted_tokens + output_model_tokens(model);
	return call->budget.predicted_tokens;
}

int64_t price_tokens_nusd(const struct model_call *call, const struct candidate *candidate, uint64_t prompt_tokens,
	uint64_t output_tokens)
{
	const struct price_bound bound = {prompt_tokens, output_tokens, call->request->received_wall_ns,
		call->budget.price_extras, call->budget.way};

	return add_nusd(price_bound_nusd(reserved_price(candidate), &bound, call_fee_ppm(&call->base)),
		search_nusd(call, candidate));
}

static int64_t most_nusd(const struct model_call *call, const struct candidate *candidate, uint64_t prompt_tokens,
	uint64_t output_tokens, bool is_worst)
{
	const struct model_settings *model = candidate->model;
	uint64_t model_most = (uint64_t)model->max_output_tokens * call->budget.answer_count;
	uint64_t unlimited = is_worst ? unlimited_tokens(call, model) * call->budget.answer_count : 0;
	int64_t nusd;

	if (model_most && output_tokens > model_most)
		output_tokens = model_most;
	if (ckd_add(&output_tokens, output_tokens, unlimited)) /* stored inputs may hold any number */
		output_tokens = UINT64_MAX;
	nusd = price_tokens_nusd(call, candidate, prompt_tokens, output_tokens);
	if (payload_is_media(&call->payload))
		nusd = add_nusd(nusd, pieces_nusd(call, candidate, recall_media_most(call)));
	nusd = add_nusd(nusd, call->body.side.nusd);
	return nusd < BUDGET_REQUEST_MAX_NUSD ? nusd : BUDGET_REQUEST_MAX_NUSD;
}

int64_t price_most_nusd(const struct model_call *call, const struct candidate *candidate, uint64_t prompt_tokens,
	uint64_t output_tokens)
{
	return most_nusd(call, candidate, prompt_tokens, output_tokens, worst_case_matters(call));
}

int64_t price_worst_nusd(const struct model_call *call, const struct candidate *candidate, uint64_t prompt_tokens,
	uint64_t output_tokens)
{
	return most_nusd(call, candidate, prompt_tokens, output_tokens, true);
}

bool price_is_hosted(const struct model_call *call, const struct candidate *candidate)
{
	return candidate->model->hosted && call->base.limits.key.subject->has_balance;
}

static int64_t most_by_the_hour_nusd(const struct model_call *call, const struct candidate *candidate)
{
	struct cost most = hourly_cost(candidate->provider, UINT64_MAX, call_fee_ppm(&call->base));

	return hourly_cap(most, call->base.limits.key.subject->per_request_nusd, NULL).total_nusd;
}

/* ---- a cost without a bound ---- */

/*
 * Whether the candidate would get the field that has no bound or no price. Of all that a provider runs beside the
 * model, only a web search is translated. A spare one is left out where its reserve could be refused.
 */
static bool refusal_reaches(const struct model_call *call, const struct candidate *candidate)
{
	return side_reaches(call, candidate) || (payload_sends_search(&call->payload, candidate) &&
							(call->payload.chat->needs & CHAT_WEB_SEARCH ||
								price_subject(call, candidate)->per_request_nusd < 0));
}

/*
 * Whether to reserve unbounded_reserve_usd for a model that always searches, whose findings are billed as input. A
 * batch's line and a call under per_request_usd reserve none, since no wait could make room for it.
 */
static bool reserves_for_findings(const struct model_call *call, const struct candidate *candidate)
{
	return candidate->deployment->traits.always_searches && price_subject(call, candidate)->per_request_nusd < 0 &&
	       (call->inputs.replayed || call->base.kind == call->shard->kind);
}

static bool lacks_bound(const struct model_call *call, const struct candidate *candidate)
{
	uint64_t tokens;

	if (call->body.side.refusal && refusal_reaches(call, candidate))
		return side_only_lacks_bound(call);
	return reserves_for_findings(call, candidate) || !prompt_tokens_most(call, candidate, &tokens);
}

static __attribute__((noinline)) void reserve_for_unbounded(struct model_call *call)
{
	int64_t reserve_nusd = call_unbounded_reserve_nusd(call);

	for (unsigned i = 0; reserve_nusd > 0 && i < call->plan.candidate_count; i++)
		call->budget.unbounded |= lacks_bound(call, &call->plan.candidates[i]);
	if (call->budget.unbounded)
		call->body.side.nusd = MIN(add_nusd(call->body.side.nusd, reserve_nusd), BUDGET_REQUEST_MAX_NUSD);
}

/* ---- candidates ---- */

/* Whether all of the candidate's price is the reserve for a cost that only other candidates have. */
static bool is_free_but_for_reserve(const struct model_call *call, const struct candidate *candidate)
{
	return call->budget.unbounded && candidate->most_nusd == call_unbounded_reserve_nusd(call) &&
	       !lacks_bound(call, candidate);
}

/* Prices the candidate by an estimate. Returns the prompt's tokens that its output is priced beside. */
static uint64_t price_estimate(const struct model_call *call, struct candidate *candidate, uint64_t most_tokens)
{
	uint64_t tokens = estimate_prompt_tokens(call, candidate, most_tokens);

	if (is_free_but_for_reserve(call, candidate))
		candidate->most_nusd = 0;
	estimate_lower_prompt(call, candidate, tokens);
	if (!call->budget.open_ended)
		estimate_lower_output(call, candidate, tokens);
	return worst_case_matters(call) ? most_tokens : tokens;
}

/* Why candidates were skipped. */
struct pricing {
	bool unbounded, side;
	enum price_gap gap;
	int64_t least_nusd; /* the lowest price above the per-request budget; INT64_MAX: none */
};

/* Sets candidate->most_nusd. Returns VERDICT_CHOSEN if the candidate stays in the plan. */
static enum receipt_verdict price_candidate(
	struct model_call *call, struct pricing *pricing, struct candidate *candidate)
{
	const struct limit_subject *subject = price_subject(call, candidate);
	const struct model_settings *model = candidate->model;
	bool hourly = hourly_applies(candidate->provider, model), has_bound;
	uint64_t prompt_tokens, uncounted_tokens;
	enum price_gap gap;

	candidate->most_nusd = candidate->unreserved_nusd = 0;
	candidate->covered_bytes = 0;
	if (!price_applies(call, candidate))
		return VERDICT_CHOSEN;
	if (!model->price.known && !hourly) {
		unpriced_warn(call->request->worker, model);
		return VERDICT_PRICE_UNKNOWN;
	}
	gap = hourly || !service_tier_is_named(call) ? PRICE_GAP_NONE : service_tier_gap_of_request(call, candidate);
	if (gap) {
		pricing->gap = gap;
		return VERDICT_PRICE_UNKNOWN;
	}
	if (call->body.side.refusal && !(call->budget.unbounded && side_only_lacks_bound(call))) {
		call->payload.withholds_search = true;
		if (refusal_reaches(call, candidate)) {
			pricing->side = true;
			return VERDICT_OVER_BUDGET;
		}
	}
	has_bound = prompt_tokens_by_size(call, candidate, &uncounted_tokens);
	prompt_tokens = uncounted_tokens;
	if (prompt_is_counted_for(call, candidate))
		has_bound = prompt_tokens_most(call, candidate, &prompt_tokens);
	if (!has_bound && !call->budget.unbounded) {
		pricing->unbounded = true;
		return VERDICT_OVER_BUDGET;
	}
	prompt_tokens += sent_prompt_grown_tokens(call, candidate);
	candidate->bound_tokens = has_bound ? prompt_tokens : MAX(prompt_tokens, price_window_tokens(call, candidate));
	candidate->most_nusd = hourly ? most_by_the_hour_nusd(call, candidate)
				      : price_most_nusd(call, candidate, prompt_tokens, call->budget.output_tokens);
	if (subject->per_request_nusd >= 0 && candidate->most_nusd > subject->per_request_nusd) {
		if (candidate->most_nusd < pricing->least_nusd)
			pricing->least_nusd = candidate->most_nusd;
		return VERDICT_OVER_BUDGET;
	}
	if (!hourly && candidate->most_nusd)
		candidate->covered_bytes = sent_prompt_covered_bytes(call, candidate);
	if (!hourly && call->budget.estimates)
		prompt_tokens = price_estimate(call, candidate, prompt_tokens);
	call->budget.prompt_tokens = MAX(call->budget.prompt_tokens, prompt_tokens);
	call->budget.uncounted_tokens = MAX(call->budget.uncounted_tokens, uncounted_tokens);
	return VERDICT_CHOSEN;
}

static struct slice unbounded_field(const struct prompt_bound *prompt)
{
	if (prompt->unbounded.data)
		return prompt->unbounded;
	return prompt->named_file.data ? prompt->named_file : SLICE("messages");
}

static enum call_step refuse_all(struct model_call *call, const struct pricing *pricing)
{
	if (pricing->least_nusd != INT64_MAX)
		return limit_refuse_per_request(&call->base, pricing->least_nusd);
	if (pricing->gap)
		return call_refuse(&call->base, service_tier_refusal(pricing->gap));
	if (pricing->side && side_only_lacks_bound(call))
		return limit_refuse_unbounded(&call->base, call->base.limits.key.subject,
			call->body.side.refusal->message, call->body.side.field);
	if (pricing->side) {
		call->base.error = *call->body.side.refusal;
		call->base.error.param = call->body.side.field;
		return CALL_REFUSE;
	}
	if (pricing->unbounded)
		return limit_refuse_unbounded(&call->base, call->base.limits.key.subject,
			SLICE("the size of this field's input is not known. Send the content itself"),
			unbounded_field(&call->body.prompt));
	return call_refuse(
		&call->base, api_error_of(400, SLICE("price_unknown"),
				     SLICE("This virtual key has a budget, and this model has no price. Use another "
					   "model, or tell the gateway's operator."),
				     SLICE("model")));
}

/* Lists the candidates' prices. The owner shard reserves for the first that fits. */
static enum call_step list_prices(struct model_call *call)
{
	const struct plan *plan = &call->plan;
	struct limit_request *limit = &call->base.limits.key;
	struct limit_price *prices = arena_alloc(&call->request->arena, plan->candidate_count * sizeof(*prices));

	if (!prices)
		return call_refuse_memory(&call->base);
	if (call->budget.bounded)
		reservation_pass_over_remainders(call);
	for (unsigned i = 0; i < plan->candidate_count; i++)
		prices[i] = (struct limit_price){.nusd = plan->candidates[i].most_nusd,
			.hosted = price_is_hosted(call, &plan->candidates[i]),
			.allowance = price_allowance(call, &plan->candidates[i]),
			.tokens = call->budget.prompt_tokens + call->budget.output_tokens,
			.subject = call->budget.bounded ? plan->candidates[i].subject : NULL};
	call->base.limits.advice =
		call->budget.open_ended || call->payload.api == API_COMPACT ? NULL : "Allow fewer output tokens";
	if (call->budget.bounded) {
		limit->subject = prices[0].subject;
		if (bounds_cover_other_model(call, &plan->candidates[0])) /* another requested model would not help */
			call->base.limits.advice = "Leave out the advisor or tool that names such a model";
		else
			call->base.limits.first_model = plan->candidates[0].model;
	}
	prices[0].nusd += reservation_ample_nusd(call, &plan->candidates[0]);
	limit->ask.prices = prices;
	limit->ask.price_count = plan->candidate_count;
	limit->ask.nusd = prices[0].nusd;
	limit->ask.hosted = prices[0].hosted;
	return CALL_NEXT;
}

static enum call_step price_candidates(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct pricing pricing = {.least_nusd = INT64_MAX};
	struct plan *plan = &call->plan;
	unsigned kept = 0;

	recall_note_bound(call, call->budget.estimates && call->body.side.refusal && !side_only_lacks_bound(call));
	if (base->limits.key.subject->unbounded_reserve_nusd > 0 ||
		default_reserve_nusd(call->request->settings, call->budget.estimates) > 0)
		reserve_for_unbounded(call);
	for (unsigned i = 0; i < plan->candidate_count; i++) {
		enum receipt_verdict verdict = price_candidate(call, &pricing, &plan->candidates[i]);

		if (verdict == VERDICT_CHOSEN)
			plan->candidates[kept++] = plan->candidates[i];
		else
			call_skip(call, &plan->candidates[i], verdict);
	}
	plan->candidate_count = kept;
	call->budget.refused_all = !kept;
	return kept ? list_prices(call) : call_note_refusal(call, refuse_all(call, &pricing));
}

/* ---- tokens ---- */

static bool any_limit_counts_tokens(const struct model_call *call)
{
	const struct limit_subject *addresses = call->request->snapshot->limits->addresses;

	if (call->base.limits.key.subject->counts_tokens || (addresses && addresses->counts_tokens))
		return true;
	for (unsigned i = 0; i < call->plan.candidate_count; i++) {
		const struct limit_subject *subject = credential_subject(call, &call->plan.candidates[i]);

		if (subject && subject->counts_tokens)
			return true;
	}
	return false;
}

static void count_tokens(struct model_call *call)
{
	struct model_limits *limits = &call->limits;

	limits->prompt_tokens = recall_prompt_tokens(call);
	if (call->inputs.replayed)
		limits->known_tokens = MIN(recall_known_tokens(call), limits->prompt_tokens);
	if (!payload_wants_text(&call->payload))
		return;
	limits->output_tokens = payload_output_tokens(&call->payload) * payload_answer_count(&call->payload);
	limits->output_guessed = limits->output_tokens == 0;
}

/* ---- the step ---- */

static bool counts_money(const struct model_call *call)
{
	const struct limit_subject *subject = call->base.limits.key.subject;

	if (call_is_paid_by_caller(call))
		return false;
	for (unsigned i = 0; subject->has_balance && i < call->plan.candidate_count; i++)
		if (call->plan.candidates[i].model->hosted)
			return true;
	return subject->has_budget || call->budget.bounded;
}

static enum call_step find_count(struct call *base)
{
	struct model_call *call = model_call_of(base);

	return payload_view(&call->payload) == 0 && prompt_count_find(call) ? CALL_NEXT : call_refuse_memory(base);
}

static enum call_step after_finding(struct call *base)
{
	struct model_call *call = model_call_of(base);

	recall_note_known_tokens(call);
	if (!counts_money(call))
		return CALL_NEXT;
	return prompt_count_needs_query(call) ? count_query_start(call, price_candidates) : price_candidates(base);
}

static enum call_step measure_payload(struct call *base)
{
	struct model_call *call = model_call_of(base);

	if (payload_view(&call->payload) < 0)
		return call_refuse_memory(base);
	if (any_limit_counts_tokens(call))
		count_tokens(call);
	if (counts_money(call))
		bound_payload(call, &call->body.prompt);
	return CALL_NEXT;
}

static enum call_step after_measuring(struct call *base)
{
	struct model_call *call = model_call_of(base);
	bool has_price = counts_money(call);

	if (prompt_count_is_wanted(call, has_price))
		return call_offload(base, call_work_bytes(call), find_count, after_finding);
	return has_price ? price_candidates(base) : CALL_NEXT;
}

enum call_step step_price(struct call *base)
{
	struct model_call *call = model_call_of(base);

	if (step_find_limits(base) == CALL_REFUSE)
		return CALL_REFUSE;
	if (call_is_cached(call)) {
		recall_note_request(call);
		inputs_mark(&call->inputs, INPUT_CACHED);
		return CALL_NEXT;
	}
	if (base->limits.key.subject->bounds_models && !bounds_find(call))
		return call_refuse_memory(base);
	if (!any_limit_counts_tokens(call) && !counts_money(call))
		return CALL_NEXT;
	return call_offload(base, call_work_bytes(call), measure_payload, after_measuring);
}
