#include "route/serve/model/billing/reservation.h"

#include "route/metering/money/hourly.h"
#include "route/serve/model/billing/billing.h"
#include "route/serve/model/billing/estimate.h"
#include "route/serve/model/billing/output.h"

#include <sys/param.h>

struct budget_room reservation_room(const struct model_call *call, const struct candidate *candidate)
{
	const struct limit_subject *subject = price_subject(call, candidate);
	struct budget_room room = budget_room_of(
		subject->budgets, subject->budget_count + price_is_hosted(call, candidate), call_moment(&call->base));
	struct budget_room run;

	if (!call_run_has_budget(&call->base))
		return room;
	run = call_run_room(&call->base);
	run.idle_nusd -= call->base.booked.nusd + call->base.booked.unaccounted_nusd; /* it books at the call's end */
	return (struct budget_room){.left_nusd = MIN(room.left_nusd, run.left_nusd),
		.idle_nusd = MIN(room.idle_nusd, run.idle_nusd),
		.unspent_nusd = MIN(room.unspent_nusd, run.unspent_nusd),
		.tightest = run.left_nusd < room.left_nusd ? NULL : room.tightest};
}

int64_t reservation_half_nusd(const struct model_call *call, const struct candidate *candidate, uint64_t prompt_tokens,
	uint64_t output_tokens)
{
	const struct limit_subject *subject = call->base.limits.key.subject;

	output_tokens = halved_output_tokens(subject, output_tokens, call->budget.answer_count);
	return half_worst_nusd(subject, price_worst_nusd(call, candidate, prompt_tokens, output_tokens),
		subject->reserve_output_tokens ? price_worst_nusd(call, candidate, prompt_tokens, 0) : 0);
}

/* ---- the terms ---- */

/* Returns the price with all of an output whose limit cannot be lowered. The least price has only its likely part. */
static int64_t fixed_limit_nusd(const struct model_call *call, const struct candidate *candidate)
{
	const struct call_budget *budget = &call->budget;
	uint64_t likely_tokens = estimate_output_tokens(call, budget->output_tokens);
	int64_t beyond_nusd;

	if (likely_tokens == budget->output_tokens || !payload_wants_text(&call->payload))
		return candidate->most_nusd;
	beyond_nusd = price_most_nusd(call, candidate, budget->prompt_tokens, budget->output_tokens) -
		      price_most_nusd(call, candidate, budget->prompt_tokens, likely_tokens);
	return candidate->most_nusd + MIN(beyond_nusd, candidate->unreserved_nusd);
}

static int64_t cost_nusd(const struct rule_terms *rule, uint64_t tokens)
{
	const struct candidate_terms *terms = (const struct candidate_terms *)rule;
	int64_t nusd = terms->candidate->most_nusd, output_nusd;

	if (!terms->call->budget.open_ended)
		return tokens < rule->whole_tokens ? nusd : fixed_limit_nusd(terms->call, terms->candidate);
	if (tokens <= rule->least_tokens)
		return nusd;
	output_nusd = output_price_nusd(terms->call, terms->candidate, tokens);
	/* A price at the ceiling may stand for any higher one, so no money pays it. */
	return nusd + output_nusd - (output_nusd < BUDGET_REQUEST_MAX_NUSD ? terms->least_output_nusd : -1);
}

static int64_t half_nusd(const struct rule_terms *rule, uint64_t tokens)
{
	const struct candidate_terms *terms = (const struct candidate_terms *)rule;
	const struct call_budget *budget = &terms->call->budget;

	if (!terms->candidate->most_nusd)
		return 0;
	return reservation_half_nusd(terms->call, terms->candidate, terms->candidate->bound_tokens,
		budget->open_ended ? tokens * budget->answer_count : budget->output_tokens);
}

struct candidate_terms reservation_terms(const struct model_call *call, const struct candidate *candidate)
{
	const struct call_budget *budget = &call->budget;

	return (struct candidate_terms){
		.rule = {.least_tokens = budget->least_tokens,
			.likely_tokens = estimated_output_tokens(call->base.limits.key.subject),
			.whole_tokens =
				budget->open_ended ? output_whole_tokens(call, candidate->model) : budget->least_tokens,
			.is_exact = !budget->estimates,
			.cost_nusd = cost_nusd,
			.half_nusd = half_nusd},
		.call = call,
		.candidate = candidate,
		.least_output_nusd = budget->open_ended ? output_price_nusd(call, candidate, budget->least_tokens) : 0};
}

int64_t reservation_allowed_nusd(const struct model_call *call, const struct candidate *candidate)
{
	int64_t per_request_nusd = call->base.limits.key.subject->per_request_nusd;

	if (per_request_nusd < 0)
		return BUDGET_REQUEST_MAX_NUSD;
	return per_request_nusd - call->bill.earlier.cost.total_nusd - candidate->most_nusd -
	       candidate->unreserved_nusd;
}

struct rule_decision reservation_decide(const struct candidate_terms *terms, int64_t unspent_nusd, int64_t free_nusd)
{
	int64_t allowed_nusd = terms->candidate->most_nusd + reservation_allowed_nusd(terms->call, terms->candidate);

	return rule_decide(&terms->rule, (struct rule_money){unspent_nusd, free_nusd, allowed_nusd});
}

int64_t reservation_nusd(const struct model_call *call, const struct candidate *candidate, int64_t idle_nusd)
{
	const struct candidate_terms terms = reservation_terms(call, candidate);

	return output_is_priced(call, candidate) ? reservation_decide(&terms, idle_nusd, INT64_MAX).nusd
						 : candidate->most_nusd;
}

/* ---- beside the rule ---- */

uint32_t reservation_fitting_tokens(const struct model_call *call, const struct candidate *candidate, int64_t left_nusd)
{
	const struct call_budget *budget = &call->budget;

	if (!payload_wants_text(&call->payload) || !output_is_priced(call, candidate))
		return 0;
	for (uint32_t tokens = RESERVED_ANSWER_TOKENS; tokens >= STREAM_LEAST_TOKENS; tokens /= 4) {
		uint64_t all_tokens = (uint64_t)tokens * budget->answer_count;

		if (tokens < output_whole_tokens(call, candidate->model) &&
			price_most_nusd(call, candidate, budget->prompt_tokens, all_tokens) <= left_nusd &&
			(!budget->estimates || reservation_half_nusd(call, candidate, candidate->bound_tokens,
						       all_tokens) <= left_nusd))
			return tokens;
	}
	return 0;
}

/* Returns the candidate's price with a likely answer in place of the shortest. */
static int64_t likely_price_nusd(const struct model_call *call, const struct candidate *candidate)
{
	const struct candidate_terms terms = reservation_terms(call, candidate);
	int64_t nusd = cost_nusd(&terms.rule, MIN(terms.rule.whole_tokens, terms.rule.likely_tokens));

	if (!candidate->most_nusd || hourly_applies(candidate->provider, candidate->model))
		return candidate->most_nusd;
	return MIN(nusd, BUDGET_REQUEST_MAX_NUSD);
}

/* A fallback has more money only if a budget by model is what the candidate lacks. */
static bool has_richer_fallback(const struct model_call *call, const struct candidate *candidate, int64_t idle_nusd)
{
	while (++candidate < call->plan.candidates + call->plan.candidate_count) {
		int64_t its_nusd = reservation_room(call, candidate).idle_nusd;

		if (!candidate->skipped_for && its_nusd > idle_nusd && its_nusd >= likely_price_nusd(call, candidate))
			return true;
	}
	return false;
}

/* The owner shard then refuses them as it does a spent model. Free tokens may pay for a hosted one. */
void reservation_pass_over_remainders(struct model_call *call)
{
	for (unsigned i = 0; call->budget.open_ended && i + 1 < call->plan.candidate_count; i++) {
		struct candidate *candidate = &call->plan.candidates[i];
		int64_t nusd = likely_price_nusd(call, candidate);
		int64_t idle_nusd = reservation_room(call, candidate).idle_nusd;

		if (nusd <= idle_nusd || candidate->model->hosted || !has_richer_fallback(call, candidate, idle_nusd))
			return;
		candidate->most_nusd = nusd;
	}
}

/*
 * Saves the call a second message to the owner shard. It never does so in a cluster (money may be out of reach), for a
 * hosted model (free tokens) or under a run's budget.
 */
int64_t reservation_ample_nusd(struct model_call *call, const struct candidate *candidate)
{
	enum { TINY_PARTS = 1024 };
	const struct limit_subject *subject = call->base.limits.key.subject;
	struct call_budget *budget = &call->budget;
	struct candidate_terms terms;
	int64_t nusd, left_nusd;

	if ((!budget->open_ended && (!budget->estimates || call->inputs.replayed)) || subject->reserve_output_tokens ||
		call->request->settings->cluster.enabled || candidate->model->hosted ||
		call_run_has_budget(&call->base) || !output_is_priced(call, candidate))
		return 0;
	terms = reservation_terms(call, candidate);
	if (subject->per_request_nusd >= 0 &&
		reservation_decide(&terms, INT64_MAX, INT64_MAX).tokens < terms.rule.whole_tokens)
		return 0;
	nusd = rule_reserved_nusd(&terms.rule, terms.rule.whole_tokens);
	left_nusd = budget_room_of(subject->budgets, subject->budget_count, call_moment(&call->base)).left_nusd;
	if (nusd > MIN(left_nusd / TINY_PARTS, BUDGET_REQUEST_MAX_NUSD / 4))
		return 0;
	budget->ample_for = candidate->deployment;
	return nusd - candidate->most_nusd;
}
