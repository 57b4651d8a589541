/*
 * The output that a call reserves, and its cap. Output counts `n` or `best_of` times, whichever is larger, for each
 * prompt in a list. A limit of 0 is ignored. Under an exact limit, a batch's line without a limit, for a model whose
 * longest output is unknown, is capped at reserve_output_tokens.
 */
#include "route/serve/model/billing/output.h"

#include "route/serve/attempt/defaults.h"
#include "route/serve/model/billing/billing.h"
#include "route/serve/model/billing/side_calls.h"
#include "route/metering/money/hourly.h"

#include <sys/param.h>

enum {
	RESPONSES_CAP_MIN = 16, /* OpenAI refuses a lower cap */
	/* For a model with unknown limits: its assumed longest output, and the highest cap that it surely accepts. */
	UNKNOWN_OUTPUT_TOKENS = 262144,
	UNKNOWN_CAP_TOKENS = 4096,
};

static uint64_t lower(uint64_t tokens, uint64_t bound)
{
	return bound && bound < tokens ? bound : tokens;
}

/* ---- the least ---- */

static void bound_unlimited(struct model_call *call)
{
	struct call_budget *budget = &call->budget;
	uint32_t set_tokens = call->base.limits.key.subject->reserve_output_tokens;
	uint64_t tokens = lower(set_tokens ? set_tokens : RESERVE_OUTPUT_TOKENS_DEFAULT, budget->endpoint_cap_tokens);

	if (call->payload.api == API_RESPONSES)
		tokens = MAX(tokens, RESPONSES_CAP_MIN);
	budget->least_tokens = MAX(tokens, call->payload.counts.output_tokens);
	budget->open_ended = true;
}

bool output_may_lower_limit(const struct payload *payload)
{
	return payload->stream && payload_wants_text(payload) && payload->counts.output_bounded &&
	       payload->counts.output_tokens > STREAM_LEAST_TOKENS;
}

/* Whether some candidate cannot be given a token limit. A provider's own compaction takes no limit. */
static bool refuses_cap(const struct model_call *call)
{
	for (unsigned i = 0; call->payload.api == API_COMPACT && i < call->plan.candidate_count; i++)
		if (!dialect_translates(call->request->dialect, call->plan.candidates[i].dialect))
			return true;
	return false;
}

void output_bound(struct model_call *call)
{
	struct call_budget *budget = &call->budget;
	const struct payload *payload = &call->payload;

	budget->endpoint_cap_tokens = budget->output_cap_tokens;
	if (payload->counts.output_bounded) {
		budget->open_ended = output_may_lower_limit(payload);
		budget->least_tokens = budget->open_ended ? STREAM_LEAST_TOKENS : payload->counts.output_tokens;
	} else if (refuses_cap(call)) {
		budget->least_tokens = UNKNOWN_OUTPUT_TOKENS; /* the price counts no more than the model can write */
	} else {
		bound_unlimited(call);
	}
	budget->output_tokens = budget->least_tokens * budget->answer_count;
}

/* ---- the most ---- */

uint64_t output_model_tokens(const struct model_settings *model)
{
	if (model->max_output_tokens)
		return model->max_output_tokens;
	return model->context_window ? model->context_window : UNKNOWN_OUTPUT_TOKENS;
}

/* Returns the output's limit apart from any budget, or UINT64_MAX if none is known. */
static uint64_t known_end_tokens(const struct model_call *call, const struct model_settings *model)
{
	const struct payload_counts *counts = &call->payload.counts;
	uint64_t tokens =
		lower(UINT64_MAX, model->max_output_tokens ? model->max_output_tokens : model->context_window);

	if (counts->output_bounded)
		return lower(tokens, counts->output_tokens);
	return lower(lower(tokens, model->defaults.max_tokens), call->budget.endpoint_cap_tokens);
}

uint64_t output_whole_tokens(const struct model_call *call, const struct model_settings *model)
{
	uint64_t tokens = known_end_tokens(call, model);

	return MAX(tokens == UINT64_MAX ? UNKNOWN_OUTPUT_TOKENS : tokens, call->budget.least_tokens);
}

/* ---- money ---- */

bool output_is_priced(const struct model_call *call, const struct candidate *candidate)
{
	return (call->base.limits.key.subject->has_budget || price_is_hosted(call, candidate)) &&
	       !hourly_applies(candidate->provider, candidate->model); /* else all of its time is reserved */
}

int64_t output_price_nusd(const struct model_call *call, const struct candidate *candidate, uint64_t tokens)
{
	int64_t nusd = price_most_nusd(call, candidate, call->budget.prompt_tokens, tokens * call->budget.answer_count);

	if (!call->body.side.growing)
		return nusd;
	if (tokens >= known_end_tokens(call, candidate->model)) /* the request keeps its own limit */
		tokens = call->payload.counts.output_tokens;
	return MIN(nusd + side_extra_nusd(call, tokens), BUDGET_REQUEST_MAX_NUSD);
}

/* ---- the cap ---- */

/*
 * Lowers a cap to what the provider will accept. Some servers refuse a limit that does not fit the model's context
 * beside the prompt.
 */
static uint64_t acceptable_cap_tokens(
	const struct model_call *call, const struct model_settings *model, uint64_t tokens)
{
	uint64_t window = model->context_window, prompt_tokens = MIN(call->budget.uncounted_tokens, window);

	if (call->payload.counts.output_bounded)
		return tokens;
	tokens = lower(tokens, window - prompt_tokens / 2);
	return lower(MAX(tokens, call->budget.least_tokens), call->budget.endpoint_cap_tokens);
}

/* Returns a lower cap for a second try, or 0. Some servers refuse a limit above the model's, which may be unknown. */
static uint64_t sure_cap_tokens(const struct model_call *call, const struct model_settings *model)
{
	uint64_t tokens = MAX(UNKNOWN_CAP_TOKENS, call->budget.least_tokens);

	if (call->payload.counts.output_bounded || model->max_output_tokens)
		return 0;
	return tokens < call->budget.output_cap_tokens ? tokens : 0;
}

void output_leave_open(struct model_call *call)
{
	call->budget.output_cap_tokens = call->budget.endpoint_cap_tokens;
	call->budget.sure_cap_tokens = 0;
	call->payload.fails_at_cap = false;
}

void output_limit(struct model_call *call, const struct candidate *candidate, uint64_t tokens)
{
	struct call_budget *budget = &call->budget;
	uint64_t end_tokens = known_end_tokens(call, candidate->model);

	output_leave_open(call);
	budget->output_tokens = tokens * budget->answer_count;
	if (tokens >= end_tokens || (end_tokens == UINT64_MAX && tokens >= UNKNOWN_OUTPUT_TOKENS))
		return;
	budget->output_cap_tokens = acceptable_cap_tokens(call, candidate->model, tokens);
	budget->sure_cap_tokens = sure_cap_tokens(call, candidate->model);
}

uint64_t output_cap_told(const struct attempt *attempt)
{
	uint64_t cap = attempt ? attempt->options.output_cap_tokens : 0;

	if (!cap || !payload_wants_text(attempt->payload) || defaults_output_cap_tokens(attempt) < cap)
		return 0;
	return lower(cap + 1, attempt->candidate->model->max_output_tokens) > cap ? cap : 0;
}
