#include "route/serve/model/billing/reservation.h"

#include "route/metering/money/hourly.h"
#include "route/serve/model/billing/billing.h"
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

int64_t reservation_rest_nusd(const struct model_call *call, const struct candidate *candidate, uint64_t tokens)
{
	const struct call_budget *budget = &call->budget;
	uint64_t likely_tokens = MIN(tokens, estimated_output_tokens(call->base.limits.key.subject));
	int64_t likely_nusd = 0, half_nusd;

	if (!budget->estimates)
		return budget->open_ended ? output_extra_nusd(call, candidate, tokens) : 0;
	if (!candidate->most_nusd)
		return 0;
	if (budget->open_ended && likely_tokens > budget->least_tokens)
		likely_nusd = output_extra_nusd(call, candidate, likely_tokens);
	half_nusd = reservation_half_nusd(call, candidate, candidate->bound_tokens,
		budget->open_ended ? tokens * budget->answer_count : budget->output_tokens);
	return MAX(likely_nusd, half_nusd - candidate->most_nusd);
}

uint64_t reservation_covered_tokens(
	const struct model_call *call, const struct candidate *candidate, uint64_t most_tokens, int64_t rest_nusd)
{
	return output_most_tokens(call, candidate, reservation_rest_nusd, most_tokens, rest_nusd);
}

int64_t reservation_nusd(const struct model_call *call, const struct candidate *candidate, int64_t idle_nusd)
{
	uint64_t tokens;

	if (!output_is_priced(call, candidate))
		return candidate->most_nusd;
	tokens = output_paid_tokens(
		call, candidate, MIN(idle_nusd - candidate->most_nusd, budget_allowed_nusd(call, candidate)));
	return candidate->most_nusd + reservation_rest_nusd(call, candidate, tokens);
}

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
	uint64_t tokens = MIN(
		output_whole_tokens(call, candidate->model), estimated_output_tokens(call->base.limits.key.subject));

	if (!candidate->most_nusd || tokens <= call->budget.least_tokens ||
		hourly_applies(candidate->provider, candidate->model))
		return candidate->most_nusd;
	return MIN(add_nusd(candidate->most_nusd, output_extra_nusd(call, candidate, tokens)), BUDGET_REQUEST_MAX_NUSD);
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
	int64_t rest_nusd, left_nusd;
	uint64_t tokens;

	if ((!budget->open_ended && (!budget->estimates || call->inputs.replayed)) || subject->reserve_output_tokens ||
		call->request->settings->cluster.enabled || candidate->model->hosted ||
		call_run_has_budget(&call->base) || !output_is_priced(call, candidate))
		return 0;
	tokens = budget->open_ended ? output_whole_tokens(call, candidate->model) : budget->least_tokens;
	if (subject->per_request_nusd >= 0 &&
		output_paid_tokens(call, candidate, budget_allowed_nusd(call, candidate)) < tokens)
		return 0;
	rest_nusd = reservation_rest_nusd(call, candidate, tokens);
	left_nusd = budget_room_of(subject->budgets, subject->budget_count, call_moment(&call->base)).left_nusd;
	if (candidate->most_nusd + rest_nusd > MIN(left_nusd / TINY_PARTS, BUDGET_REQUEST_MAX_NUSD / 4))
		return 0;
	budget->ample_for = candidate->deployment;
	return rest_nusd;
}
