/* The model `auto`: all models that may serve a call, ranked; and the figures by which its receipt explains that. */
#include "route/call/internal.h"

#include "route/auto/decision.h"
#include "route/auto/rank.h"

enum {
	REASON_BYTES = 320,
	OUTPUT_TOKENS_USUAL = 500,                /* of an answer whose length is not bounded */
	SKIPPED_MAX = RECEIPT_CANDIDATES_MAX / 2, /* on a receipt, which needs room for what is tried */
	RANKED_MAX = RECEIPT_CANDIDATES_MAX + SKIPPED_MAX
};

struct ranked_figures {
	const struct model_settings *model;
	struct receipt_figures figures;
};

static uint64_t asked_output_tokens(const struct call *call)
{
	const struct chat *chat = call->payload.chat;

	return chat && chat->max_tokens > 0 ? (uint64_t)chat->max_tokens : 0;
}

int64_t auto_usual_cost_nusd(const struct call *call, const struct model_settings *model)
{
	uint64_t asked = asked_output_tokens(call);
	const struct usage usage = {.prompt_tokens = payload_tokens_by_size(&call->payload),
		.completion_tokens = asked ? asked : OUTPUT_TOKENS_USUAL};

	return price_cost(&model->price, &usage, 0).total_nusd;
}

uint64_t auto_latency_ns(const struct call *call, const struct fleet_option *option)
{
	const struct deployment_state *state = &option->of->states[call->request->worker->shard->index];
	enum balance_kind kind = call->payload.stream ? BALANCE_STREAM : BALANCE_UNARY;

	return balance_ewma(state->ewma[kind], hedge_class(payload_tokens_by_size(&call->payload)))->value_ns;
}

static uint64_t fastest_ns(const struct call *call, unsigned model)
{
	const struct fleet_view *view = call->request->snapshot->fleet;
	uint64_t fastest = 0;

	for (unsigned i = view->first_option[model]; i < view->first_option[model + 1]; i++) {
		uint64_t latency_ns = auto_latency_ns(call, &view->options[i]);

		if (latency_ns && (!fastest || latency_ns < fastest))
			fastest = latency_ns;
	}
	return fastest;
}

static struct rank_model describe(const struct call *call, unsigned index)
{
	const struct model_settings *model = &call->request->settings->models[index];

	return (struct rank_model){.model = model,
		.cost_nusd = auto_usual_cost_nusd(call, model),
		.latency_ns = fastest_ns(call, index),
		.verdict = call_may_use(call, model) ? VERDICT_CHOSEN : VERDICT_NOT_ALLOWED};
}

static void print_reason(struct call *call, unsigned count)
{
	static const struct slice orders[] = {{"cheapest", 8}, {"fastest", 7}, {"best", 4}};
	const struct score *score = &call->choice.score;
	struct text reason = arena_text(&call->request->arena, REASON_BYTES);

	if (!reason.data)
		return;
	text_add(&reason, orders[call->choice.priority]);
	text_literal(&reason, " of ");
	text_u64(&reason, count);
	text_literal(&reason, " that fit a ");
	text_add(&reason, score_bucket_name(score->bucket));
	text_literal(&reason, " request");
	if (score->unsure)
		text_literal(&reason, " (or an easier one)");
	for (unsigned i = 0; i < score->reason_count; i++) {
		text_string(&reason, i ? ", " : ": ");
		text_string(&reason, score->reasons[i].harder ? "more by " : "less by ");
		text_add(&reason, score->reasons[i].name);
	}
	call->choice.reason = text_slice(&reason);
}

static void keep_figures(struct call *call, const struct rank_model *model, unsigned place)
{
	struct call_choice *choice = &call->choice;
	unsigned declared = (unsigned)(model->model - call->request->settings->models);

	if (choice->ranked_count < RANKED_MAX)
		choice->ranked[choice->ranked_count++] =
			(struct ranked_figures){model->model, decision_figures(model, declared, place)};
}

/* Models that the key may not use at all are not named. */
static void name_skipped(struct call *call, const struct rank_model *models, unsigned count)
{
	for (unsigned i = 0; i < count && call->plan.verdict_count < SKIPPED_MAX; i++) {
		if (models[i].verdict == VERDICT_NOT_ALLOWED)
			continue;
		plan_verdict(&call->plan, models[i].model, models[i].verdict);
		keep_figures(call, &models[i], 0);
	}
}

enum call_step auto_plan(struct call *call, const struct plan_request *wanted)
{
	struct call_choice *choice = &call->choice;
	const struct rank_rules rules = {.priority = choice->priority,
		.quality_milli = choice->quality_milli,
		.quality_asked = choice->quality_asked,
		.latency_ns = choice->latency_ns,
		.tokens = wanted->tokens + asked_output_tokens(call)};
	unsigned count = call->request->settings->model_count, fit;
	struct rank_model *models = arena_alloc(&call->request->arena, count * sizeof(*models));

	choice->tokens = rules.tokens;
	choice->ranked = arena_alloc(&call->request->arena, RANKED_MAX * sizeof(*choice->ranked));
	if (!models || !choice->ranked)
		return call_refuse_memory(call);
	for (unsigned i = 0; i < count; i++)
		models[i] = describe(call, i);
	fit = rank_models(models, count, &rules);
	for (unsigned i = 0; i < fit && call->plan.candidate_count < PLAN_CANDIDATES_MAX; i++)
		plan_model(&call->plan, wanted, models[i].model);
	for (unsigned i = 0; i < fit && i < RECEIPT_CANDIDATES_MAX; i++)
		keep_figures(call, &models[i], i + 1);
	print_reason(call, fit);
	name_skipped(call, models + fit, count - fit);
	return CALL_NEXT;
}

/* ---- the receipt ---- */

static void name_runners_up(struct call *call, const struct candidate *winner)
{
	for (const struct candidate *c = winner + 1; c < call->plan.candidates + call->plan.candidate_count; c++)
		if (c->model != c[-1].model)
			call_add_verdict(call, c->model, rank_behind(call->choice.priority));
}

/* A model may stand on a receipt once for each of its deployments; its figures stand there once. */
static struct receipt_figures figures_of(struct call_choice *choice, struct slice model)
{
	for (unsigned i = 0; i < choice->ranked_count; i++)
		if (choice->ranked[i].model && choice->ranked[i].model->id == model.data) {
			choice->ranked[i].model = NULL;
			return choice->ranked[i].figures;
		}
	return (struct receipt_figures){.known = false};
}

void auto_fill_receipt(struct call *call)
{
	struct call_choice *choice = &call->choice;
	struct receipt *receipt = &call->receipt;

	if (choice->automatic && call->outcome == OUTCOME_SERVED)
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
