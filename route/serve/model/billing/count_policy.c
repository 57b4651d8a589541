/* Which bound a candidate's prompt gets, and when a count is worth its work. */
#include "route/serve/model/billing/prompt_count.h"

#include "route/serve/call/guard.h"
#include "route/metering/money/hourly.h"
#include "route/serve/model/billing/billing.h"
#include "route/serve/model/billing/estimate.h"
#include "route/serve/model/billing/output.h"
#include "route/serve/model/billing/reservation.h"
#include "route/serve/model/state/wait.h"

#include <sys/param.h>

enum {
	COUNTED_BYTES_MIN = 8192, /* a shorter text gains too little */
	AMPLE_PROMPTS = 256,      /* that fit what is left */
};

bool prompt_tokens_by_size(const struct model_call *call, const struct candidate *candidate, uint64_t *tokens)
{
	return prompt_bound_tokens(&call->body.prompt, provider_kind_of(candidate->provider, candidate->deployment),
		candidate->model->context_window, tokens);
}

bool prompt_is_counted_for(const struct model_call *call, const struct candidate *candidate)
{
	return call->budget.counted.tokens && call->budget.counted.reader == prompt_count_reader(candidate);
}

bool prompt_tokens_most(const struct model_call *call, const struct candidate *candidate, uint64_t *tokens)
{
	bool has_bound = prompt_tokens_by_size(call, candidate, tokens);

	if (!prompt_is_counted_for(call, candidate))
		return has_bound;
	*tokens = has_bound ? MIN(*tokens, call->budget.counted.tokens) : call->budget.counted.tokens;
	return true;
}

/* ---- when a count is worth its work ---- */

static int64_t per_request_nusd(const struct model_call *call, const struct candidate *candidate)
{
	int64_t nusd = price_subject(call, candidate)->per_request_nusd;

	return nusd < 0 ? INT64_MAX : nusd;
}

static bool needs_bound(const struct model_call *call, const struct candidate *candidate)
{
	return price_applies(call, candidate) && candidate->model->price.known &&
	       !hourly_applies(candidate->provider, candidate->model) && prompt_count_holds(call);
}

/*
 * Whether the prompt's bound is a large enough part of the budget to look for a count. This holds while much is still
 * left, since a count must be remembered before it is needed.
 */
static bool is_money_tight(const struct model_call *call)
{
	const struct candidate *first = &call->plan.candidates[0];
	int64_t left_nusd;
	uint64_t tokens;

	if (!needs_bound(call, first))
		return false;
	left_nusd = reservation_room(call, first).left_nusd;
	return !prompt_tokens_by_size(call, first, &tokens) ||
	       price_most_nusd(call, first, tokens, 0) > MIN(left_nusd, per_request_nusd(call, first)) / AMPLE_PROMPTS;
}

/*
 * Whether a prompt of `tokens` would make the call wait, or make an exact limit or per_request_usd refuse or shorten
 * it. A call that has waited is taken to lack money still, since other nodes may hold what seems to be left.
 */
static bool bound_is_in_the_way(const struct model_call *call, const struct budget_room *room, uint64_t tokens)
{
	const struct candidate *first = &call->plan.candidates[0];
	const struct call_budget *budget = &call->budget;
	uint64_t output_tokens = budget->open_ended ? output_whole_tokens(call, first->model) * budget->answer_count
						    : budget->output_tokens;
	int64_t worst_nusd = price_most_nusd(call, first, tokens, output_tokens);

	if (worst_nusd > per_request_nusd(call, first) || (call->wait && call->wait->money.since_ns))
		return true;
	if (!budget->estimates)
		return worst_nusd > room->left_nusd;
	return room->left_nusd < budget_nearly_all_nusd(room->idle_nusd) &&
	       reservation_half_nusd(call, first, tokens, output_tokens) > room->left_nusd;
}

/*
 * A query delays the call, so it is made only for a bound that is in the way, and only if a count can change that. An
 * exact limit would also keep the bound of a prompt that is cut, which is worst where it alone has a long prompt's
 * rates.
 */
bool prompt_count_needs_query(const struct model_call *call)
{
	const struct candidate *first = &call->plan.candidates[0];
	const uint64_t long_tokens = deployment_price(first->model, first->deployment)->above_tokens;
	uint64_t tokens, likely_tokens, least_tokens = call->budget.output_tokens;
	int64_t most_nusd = per_request_nusd(call, first), gain_nusd;
	struct budget_room room;

	if (!needs_bound(call, first) || !count_query_is_possible(first) ||
		(call->wait && call->wait->money.has_queried) ||
		(call->body.count->is_whole && prompt_is_counted_for(call, first)))
		return false;
	if (guard_left_unchecked(&call->base)) /* A query would show the provider the prompt. */
		return false;
	room = reservation_room(call, first);
	if (price_most_nusd(call, first, prompt_bound_estimate(&call->body.prompt) / 2, least_tokens) >
		MIN(room.idle_nusd, most_nusd))
		return false;
	if (!prompt_tokens_most(call, first, &tokens))
		return worst_case_matters(call) || bound_is_in_the_way(call, &room, price_window_tokens(call, first));
	if (price_most_nusd(call, first, tokens, least_tokens) >
		MIN(call->budget.estimates ? INT64_MAX : room.left_nusd, most_nusd))
		return true;
	likely_tokens = estimate_prompt_tokens(call, first, tokens);
	gain_nusd = price_most_nusd(call, first, tokens, 0) - price_most_nusd(call, first, likely_tokens, 0);
	return gain_nusd > MIN(room.idle_nusd, most_nusd) / AMPLE_PROMPTS &&
	       (bound_is_in_the_way(call, &room, tokens) ||
		       (!call->budget.estimates && likely_tokens <= long_tokens && tokens > long_tokens));
}

static bool any_limit_skips_cached(const struct model_call *call)
{
	const struct limit_subject *addresses = call->request->snapshot->limits->addresses;

	if (call->base.limits.uncached || limit_subject_skips_cached(call->base.limits.key.subject) ||
		(addresses && limit_subject_skips_cached(addresses)))
		return true;
	for (unsigned i = 0; i < call->plan.candidate_count; i++) {
		const struct limit_subject *subject = credential_subject(call, &call->plan.candidates[i]);

		if (subject && limit_subject_skips_cached(subject))
			return true;
	}
	return false;
}

/*
 * Whether the call is a client's chat that is long or has a file. No turn follows a shadow or a line of a batch, which
 * is a call of another kind.
 */
static bool may_be_counted(const struct model_call *call)
{
	return (call->payload.body.size >= COUNTED_BYTES_MIN || call->body.prompt.files) &&
	       payload_is_chat(&call->payload) && !call->inputs.replayed && !call->shadow &&
	       call->base.kind == call->shard->kind;
}

bool prompt_count_is_wanted(const struct model_call *call, bool has_price)
{
	return may_be_counted(call) && ((has_price && is_money_tight(call)) || any_limit_skips_cached(call));
}
