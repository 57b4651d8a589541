/* The model `auto`: all models that may serve a call, ranked; and the figures by which its receipt explains that. */
#include "route/serve/model/routing/routing.h"

#include "core/clock.h"
#include "route/routing/auto/decision.h"
#include "route/routing/auto/rank.h"
#include "route/metering/money/hourly.h"
#include "route/serve/model/routing/prompt_cache.h"

#include <sys/param.h>

enum {
	REASON_BYTES = 320,
	OUTPUT_TOKENS_USUAL = 500,                /* assumed when the output has no limit */
	OWN_TOKENS_PER_S = 50,                    /* assumed for a server priced by the hour */
	SKIPPED_MAX = RECEIPT_CANDIDATES_MAX / 2, /* per receipt, to leave room for tried candidates */
	RANKED_MAX = RECEIPT_CANDIDATES_MAX + SKIPPED_MAX
};

struct ranked_figures {
	const struct model_settings *model;
	struct receipt_figures figures;
	bool leads_to_fallbacks; /* It was planned, or is disabled. */
};

static uint64_t asked_output_tokens(const struct model_call *call)
{
	const struct chat *chat = call->payload.chat;

	return chat && chat->max_tokens > 0 ? (uint64_t)chat->max_tokens : 0;
}

/* Self-hosted servers are filled first, so the first of them sets the model's cost. */
static const struct provider_settings *paid_provider(
	const struct settings *settings, const struct model_settings *model)
{
	for (unsigned i = 0; i < model->deployment_count; i++)
		if (settings->providers[model->deployments[i].provider].has_gpu)
			return &settings->providers[model->deployments[i].provider];
	return &settings->providers[model->deployments[0].provider];
}

static int64_t usual_cost_nusd(const struct model_call *call, const struct provider_settings *provider,
	const struct model_settings *model, const struct price_settings *price, uint64_t prompt_tokens)
{
	uint64_t asked = asked_output_tokens(call);
	const struct usage usage = {
		.prompt_tokens = prompt_tokens, .completion_tokens = asked ? asked : OUTPUT_TOKENS_USUAL};

	if (hourly_applies(provider, model))
		return hourly_cost(
			provider, MIN(usage.completion_tokens, UINT32_MAX) * (NS_PER_S / OWN_TOKENS_PER_S), 0)
			.total_nusd;
	return price_cost(price_at(price, call->request->received_wall_ns), &usage, 0).total_nusd;
}

int64_t auto_usual_cost_nusd(const struct model_call *call, const struct candidate *candidate)
{
	return usual_cost_nusd(call, candidate->provider, candidate->model,
		deployment_price(candidate->model, candidate->deployment), payload_tokens_by_size(&call->payload));
}

/* A conversation that uses the prompt cache is ranked at the size of its first turn, so that its order holds. */
static uint64_t ranked_tokens(const struct model_call *call, uint64_t later_bytes)
{
	size_t bytes = payload_document(&call->payload).size;

	return (bytes - MIN(bytes, later_bytes)) / USAGE_BYTES_PER_TOKEN + 1;
}

/* Nor does latency break its ties, since that changes from turn to turn. */
static bool ranks_latency(const struct model_call *call)
{
	return !call->prompt_cache.keeps_model || call->choice.priority == PRIORITY_LATENCY || call->choice.latency_ns;
}

uint64_t auto_latency_ns(const struct model_call *call, const struct deployment_option *option)
{
	const struct deployment *deployment = deployment_for_api(option->of, call->payload.api);
	const struct deployment_state *state = &deployment->states[call->request->worker->shard->index];
	enum balance_kind kind = call->payload.stream ? BALANCE_STREAM : BALANCE_UNARY;

	return balance_ewma(state->ewma[kind], hedge_class(payload_tokens_by_size(&call->payload)))->peak_ns;
}

static uint64_t ranked_latency_ns(struct model_call *call, const struct deployment_option *option)
{
	bool recalled = call->inputs.replayed && inputs_have(&call->inputs, INPUT_RANKED);
	struct input_latency input = {.latency_ns = recalled ? 0 : auto_latency_ns(call, option)};

	if (!recalled && !input.latency_ns)
		return 0;
	input.deployment = plan_fact_name(option);
	if (recalled)
		INPUTS_FIND(&call->inputs, INPUT_LATENCY, &input);
	else
		INPUTS_NOTE(&call->inputs, INPUT_LATENCY, &input);
	return input.latency_ns;
}

static uint64_t fastest_in_ns(struct model_call *call, struct deployment_options span)
{
	uint64_t fastest = 0;

	for (const struct deployment_option *option = span.first; option < span.end; option++) {
		uint64_t latency_ns = ranked_latency_ns(call, option);

		if (latency_ns && (!fastest || latency_ns < fastest))
			fastest = latency_ns;
	}
	return fastest;
}

/* The workspace's own connections are called first, so their latency counts where it is known. */
static uint64_t fastest_ns(struct model_call *call, const struct plan_request *wanted, unsigned model)
{
	uint64_t own_ns = fastest_in_ns(call, deployment_connection_options(wanted->view, model, wanted->workspace));

	return own_ns ? own_ns : fastest_in_ns(call, deployment_common_options(wanted->view, model));
}

/* Returns the rank of the most preferred provider that has the model. */
static uint8_t preference_of(const struct model_settings *model, const uint8_t *provider_ranks)
{
	uint8_t best = PLAN_PROVIDER_EXCLUDED;

	if (!provider_ranks)
		return PLAN_PROVIDER_UNRANKED;
	for (unsigned i = 0; i < model->deployment_count; i++)
		best = MIN(best, provider_ranks[model->deployments[i].provider]);
	return best;
}

static struct rank_model describe(
	struct model_call *call, const struct plan_request *wanted, unsigned index, uint64_t prompt_tokens)
{
	const struct model_settings *model = &call->request->settings->models[index];
	const struct provider_settings *provider = paid_provider(call->request->settings, model);
	struct rank_model described = {.model = model,
		.cost_nusd = usual_cost_nusd(call, provider, model, &model->price, prompt_tokens),
		.latency_ns = ranks_latency(call) ? fastest_ns(call, wanted, index) : 0,
		.verdict = VERDICT_CHOSEN,
		.preference = preference_of(model, wanted->provider_ranks)};

	if (described.preference == PLAN_PROVIDER_EXCLUDED) {
		described.verdict = VERDICT_EXCLUDED;
	} else if (!dialect_model_lists(model, "chat")) {
		described.verdict = VERDICT_NO_CAPABILITY;
		described.preference = PLAN_PROVIDER_EXCLUDED; /* so a refusal is about the chat models first */
	} else if (plan_is_out_of_rotation(wanted, index)) {
		described.verdict = VERDICT_DISABLED;
	}
	return described;
}

static void print_reason(struct model_call *call, unsigned count, bool preferred)
{
	static const struct slice orders[] = {{"cheapest", 8}, {"fastest", 7}, {"best", 4}};
	const struct score *score = &call->choice.score;
	struct text reason = arena_text(&call->request->arena, REASON_BYTES);

	if (!reason.data)
		return;
	text_add(&reason, orders[call->choice.priority]);
	text_string(&reason, preferred ? " at a preferred provider, of " : " of ");
	text_append(&reason, count, " that fit a ", score_bucket_name(score->bucket), " request");
	if (score->unsure)
		text_literal(&reason, " (or an easier one)");
	for (unsigned i = 0; i < score->reason_count; i++) {
		text_string(&reason, i ? ", " : ": ");
		text_string(&reason, score->reasons[i].harder ? "more by " : "less by ");
		text_add(&reason, score->reasons[i].name);
	}
	call->choice.reason = text_slice(&reason);
}

static void keep_figures(struct model_call *call, const struct rank_model *model, unsigned place)
{
	struct call_choice *choice = &call->choice;
	unsigned declared = (unsigned)(model->model - call->request->settings->models);

	if (choice->ranked_count < RANKED_MAX)
		choice->ranked[choice->ranked_count++] = (struct ranked_figures){model->model,
			decision_figures(model, declared, place), place || model->verdict == VERDICT_DISABLED};
}

static void name_skipped(struct model_call *call, struct rank_model *models, unsigned count)
{
	struct ranking ranking = ranking_open(models, count, call->choice.priority);

	while (ranking.count && call->plan.verdict_count < SKIPPED_MAX) {
		const struct rank_model *model = ranking_take(&ranking);

		plan_verdict(&call->plan, model->model, model->verdict);
		keep_figures(call, model, 0);
	}
}

/* A receipt records no preferences, so its ranking uses the figures alone and can be replayed. */
static unsigned place_among(
	const struct rank_model *model, const struct rank_model *models, unsigned count, enum route_priority priority)
{
	unsigned place = 1;

	for (unsigned i = 0; i < count; i++)
		place += rank_is_better(&models[i], model, priority);
	return place;
}

/* Notes that models are ranked. Returns what the conversation's earlier turns mean for their order. */
static struct input_ranked begin_ranking(struct model_call *call)
{
	struct input_ranked input = {prompt_cache_unranked_bytes(call), prompt_cache_recall_model(call)};

	if (call->inputs.replayed)
		INPUTS_FIRST(&call->inputs, INPUT_RANKED, &input);
	INPUTS_NOTE(&call->inputs, INPUT_RANKED, &input);
	return input;
}

static const struct model_settings *find_named(const struct rank_model *models, unsigned count, uint64_t name)
{
	for (unsigned i = 0; name && i < count; i++)
		if (input_name(slice_of_string(models[i].model->id)) == name)
			return models[i].model;
	return NULL;
}

/* The model named `stayed_name` goes first if it still fits. */
static void plan_best(struct model_call *call, const struct plan_request *wanted, struct rank_model *models,
	unsigned count, uint64_t stayed_name)
{
	const struct model_settings *stayed = find_named(models, count, stayed_name);
	struct ranking ranking = ranking_open(models, count, call->choice.priority);
	unsigned kept = 0;

	if (stayed)
		plan_model(&call->plan, wanted, stayed);
	while (ranking.count && call->plan.candidate_count < PLAN_CANDIDATES_MAX) {
		const struct model_settings *model = ranking_take(&ranking)->model;

		if (model != stayed)
			plan_model(&call->plan, wanted, model);
		kept += kept < RECEIPT_CANDIDATES_MAX;
	}
	for (unsigned i = 1; i <= kept; i++) {
		const struct rank_model *model = &models[count - i];

		keep_figures(call, model,
			wanted->provider_ranks ? place_among(model, models + count - kept, kept, ranking.priority) : i);
	}
	if (call->plan.candidate_count && call->plan.candidates[0].model == stayed)
		call->choice.reason = SLICE("the conversation stays with its model");
	else
		print_reason(call, count, count && models[count - 1].preference < PLAN_PROVIDER_UNRANKED);
}

enum call_step auto_plan(struct model_call *call, const struct plan_request *wanted)
{
	struct call_choice *choice = &call->choice;
	const struct rank_rules rules = {.priority = choice->priority,
		.quality_milli = choice->quality_milli,
		.quality_asked = choice->quality_asked,
		.latency_ns = choice->latency_ns,
		.tokens = wanted->tokens + asked_output_tokens(call)};
	const struct settings *settings = call->request->settings;
	const struct input_ranked earlier = begin_ranking(call);
	uint64_t prompt_tokens = ranked_tokens(call, earlier.later_bytes);
	unsigned count = 0, fit;
	struct rank_model *models = arena_alloc(&call->request->arena, settings->model_count * sizeof(*models));

	choice->tokens = rules.tokens;
	choice->ranked = arena_alloc(&call->request->arena, RANKED_MAX * sizeof(*choice->ranked));
	if (!models || !choice->ranked)
		return call_refuse_memory(&call->base);
	for (unsigned i = 0; i < settings->model_count; i++)
		if (!settings->models[i].by_name_only && !settings->models[i].unlisted &&
			call_may_use(call, &settings->models[i])) /* the receipt does not name the others */
			models[count++] = describe(call, wanted, i, prompt_tokens);
	fit = rank_judge(models, count, &rules);
	plan_best(call, wanted, models, fit, earlier.stayed_model);
	name_skipped(call, models + fit, count - fit);
	return plan_fallbacks(call, wanted);
}

const struct model_settings *auto_model_with_fallbacks(const struct model_call *call, unsigned *at)
{
	const struct call_choice *choice = &call->choice;

	for (; *at < choice->ranked_count; ++*at)
		if (choice->ranked[*at].leads_to_fallbacks)
			return choice->ranked[(*at)++].model;
	return NULL;
}

bool auto_takes_fallback(const struct model_call *call, const struct model_settings *model)
{
	const struct call_choice *choice = &call->choice;

	for (unsigned i = 0; i < choice->ranked_count; i++)
		if (choice->ranked[i].model == model && choice->ranked[i].leads_to_fallbacks)
			return false; /* it has been judged */
	return !plan_has_model(&call->plan, model) &&
	       (!choice->quality_asked || model->quality_milli >= choice->quality_milli);
}

/* ---- the receipt ---- */

/* Returns the model's rank, or 0 if it has none. */
static unsigned place_of(const struct call_choice *choice, const struct model_settings *model)
{
	for (unsigned i = 0; i < choice->ranked_count; i++)
		if (choice->ranked[i].model == model)
			return choice->ranked[i].figures.place;
	return 0;
}

/* A model with better figures than the winner lost because of the request's preferred providers. */
static void name_runners_up(struct model_call *call, const struct candidate *winner)
{
	unsigned won_at = place_of(&call->choice, winner->model);

	for (const struct candidate *c = winner + 1; c < call->plan.candidates + call->plan.candidate_count; c++) {
		unsigned place = place_of(&call->choice, c->model); /* A fallback has none, and has lost no ranking. */

		if (place && c->model != c[-1].model)
			call_add_verdict(
				call, c->model, place < won_at ? VERDICT_EXCLUDED : rank_behind(call->choice.priority));
	}
}

/* A model may appear on a receipt once for each of its deployments; its figures appear only once. */
static struct receipt_figures figures_of(struct call_choice *choice, struct slice model)
{
	for (unsigned i = 0; i < choice->ranked_count; i++)
		if (choice->ranked[i].model && choice->ranked[i].model->id == model.data) {
			choice->ranked[i].model = NULL;
			return choice->ranked[i].figures;
		}
	return (struct receipt_figures){.known = false};
}

void auto_fill_receipt(struct model_call *call)
{
	struct call_choice *choice = &call->choice;
	struct receipt *receipt = &call->base.receipt;

	if (choice->automatic && call->base.outcome == OUTCOME_SERVED)
		name_runners_up(call, call->attempts.latest->candidate);
	receipt->decision = (struct receipt_decision){.made = true,
		.automatic = choice->automatic,
		.quality_asked = choice->quality_asked,
		.unsure = choice->score.unsure,
		.priority = (uint8_t)choice->priority,
		.bucket = (uint8_t)choice->score.bucket,
		.rule = choice->rule,
		.quality_milli = choice->quality_milli,
		.latency_ns = choice->latency_ns,
		.tokens = choice->tokens};
	for (unsigned i = 0; i < receipt->candidate_count; i++)
		receipt->figures[i] = figures_of(choice, receipt->candidates[i].model);
}
