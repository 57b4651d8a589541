#include "route/serve/model/billing/unaccounted.h"

#include "route/serve/model/billing/billing.h"
#include "route/metering/money/hourly.h"

#include <assert.h>
#include <sys/param.h>

enum {
	/* What a provider writes after the last bytes that it sent, until it notices that the connection is closed. */
	STOPPING_TOKENS = 256,
	/* It may hold a tool call back until that is whole, so each millisecond of silence counts for so many more. */
	SILENT_TOKENS_PER_MS = 1,
};

bool attempt_is_known_to_reason(const struct attempt *attempt)
{
	const struct model_traits *traits = &attempt->candidate->deployment->traits;

	if (traits->reasons_beyond_limit)
		return true;
	if (traits->thinking == THINKING_UNKNOWN)
		return candidate_reasons_for_minutes(attempt->candidate);
	return traits->thinking != THINKING_NEVER;
}

/* A token has at least one byte. */
static uint64_t written_tokens(const struct attempt *attempt)
{
	return attempt->usage.reasoning_tokens + MAX(attempt->output_bytes, attempt->usage.completion_tokens);
}

/* The most output tokens that the attempt can have been billed; UINT64_MAX: all that it was allowed. */
static uint64_t most_output_tokens(const struct model_call *call, const struct attempt *attempt, bool whole)
{
	uint64_t silent_ms = (request_now_ns(call->request) - call->stream.last_content_ns) / NS_PER_MS;

	if (!payload_wants_text(&call->payload) || call->body.side.nusd)
		return UINT64_MAX;
	/* Some servers never report a usage. Their whole responses would lock a budget, were they taken to reason. */
	if (whole)
		return !attempt_is_known_to_reason(attempt) || attempt_shows_output(attempt) ? written_tokens(attempt)
											     : UINT64_MAX;
	if (!attempt_shows_output(attempt))
		return UINT64_MAX;
	return written_tokens(attempt) +
	       (STOPPING_TOKENS + silent_ms * SILENT_TOKENS_PER_MS) * call->budget.answer_count;
}

static int64_t tokens_nusd(
	const struct model_call *call, const struct attempt *attempt, uint64_t prompt_tokens, uint64_t output_tokens)
{
	const struct price_bound bound = {
		prompt_tokens, output_tokens, call->request->received_wall_ns, call->budget.price_extras};

	return price_bound_nusd(&attempt->candidate->model->price, &bound, call_fee_ppm(&call->base));
}

/* A prompt that the provider has counted is charged exactly, so only the output is in doubt. */
static int64_t beyond_charge_nusd(const struct model_call *call, const struct attempt *attempt, bool whole)
{
	const struct call_budget *budget = &call->budget;
	const struct usage *usage = &attempt->usage;
	uint64_t prompt_tokens = attempt->notes.prompt_counted ? usage->prompt_tokens : budget->prompt_tokens;
	uint64_t output_tokens = most_output_tokens(call, attempt, whole);
	int64_t most_nusd = price_most_nusd(call, attempt->candidate->model, prompt_tokens, budget->output_tokens);

	if (call->body.side.growing) /* its side calls may have cost all that was reserved for them */
		return BUDGET_REQUEST_MAX_NUSD;
	if (output_tokens != UINT64_MAX) {
		int64_t seen_nusd = tokens_nusd(
			call, attempt, prompt_tokens, output_tokens + budget->predicted_tokens * budget->answer_count);

		most_nusd = MIN(most_nusd, seen_nusd);
	}
	if (attempt->notes.prompt_counted)
		return most_nusd - tokens_nusd(call, attempt, prompt_tokens, usage->completion_tokens);
	if (attempt->long_answer) /* its charge includes its earlier requests */
		most_nusd = add_nusd(most_nusd, attempt->long_answer->cost_nusd);
	return most_nusd - (call->base.charge.cost.total_nusd - call->bill.earlier.cost.total_nusd);
}

/*
 * Time on a GPU is charged exactly. Some providers never report the usage of sound or embeddings, so a whole response
 * of those holds nothing. What is held never exceeds what was reserved.
 */
static void hold(struct model_call *call, const struct attempt *attempt, bool whole)
{
	const struct candidate *candidate = attempt->candidate;
	struct call_bill *bill = &call->bill;
	int64_t room_nusd =
		call->base.limits.key.ask.nusd - call->base.charge.cost.total_nusd - bill->earlier_unaccounted_nusd;
	int64_t nusd = 0;

	if (hourly_applies(candidate->provider, candidate->model))
		return;
	call->base.charge.cost.incomplete = true;
	if (candidate->most_nusd && (!whole || payload_wants_text(&call->payload)))
		nusd = beyond_charge_nusd(call, attempt, whole);
	bill->unaccounted_nusd = bill->earlier_unaccounted_nusd + MAX(MIN(nusd, room_nusd), 0);
	assert(bill->unaccounted_nusd >= 0);
}

void unaccounted_hold(struct model_call *call, const struct attempt *attempt, bool whole)
{
	if (attempt->usage.estimated && attempt->usage.cost != USAGE_COST_REPORTED)
		hold(call, attempt, whole);
}

void unaccounted_hold_uncharged(struct model_call *call, const struct attempt *attempt)
{
	call->base.charge = call->bill.earlier;
	hold(call, attempt, false);
	bill_keep_charge(call);
}
