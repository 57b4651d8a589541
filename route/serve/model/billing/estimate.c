#include "route/serve/model/billing/estimate.h"

#include "route/serve/model/billing/billing.h"
#include "route/serve/model/billing/prompt_count.h"
#include "route/serve/model/billing/reservation.h"
#include "route/serve/model/billing/sent_prompt.h"

#include <assert.h>
#include <sys/param.h>

/*
 * Whether the call may reserve an estimate. It may not with a hosted candidate, since a balance must never be
 * overdrawn, nor as a batch's line under per_request_usd, which is checked against what the lines reserve.
 */
bool estimate_applies(const struct model_call *call)
{
	bool is_line = call->base.kind != call->shard->kind && !call->inputs.replayed && !call->shadow;

	for (unsigned i = 0; i < call->plan.candidate_count; i++)
		if (call->plan.candidates[i].model->hosted)
			return false;
	return !is_line || call->base.limits.key.subject->per_request_nusd < 0;
}

/*
 * Estimates the prompt's tokens. Requests for images and audio have no text to estimate by, so they keep their bound.
 */
uint64_t estimate_prompt_tokens(const struct model_call *call, const struct candidate *candidate, uint64_t most_tokens)
{
	enum { RECORDING_BYTES_PER_TOKEN = 160 }; /* 32 kbit/s in base64, at Gemini's 32 tokens a second */
	struct prompt_bound text = call->body.prompt;

	if (payload_is_media(&call->payload))
		return most_tokens;
	if (prompt_is_counted_for(call, candidate))
		return MIN(call->budget.counted.likely_tokens +
				   sent_prompt_grown_tokens(call, candidate) / USAGE_BYTES_PER_TOKEN,
			most_tokens);
	text.bytes -= MIN(text.recording_bytes, text.bytes);
	return MIN(prompt_bound_estimate(&text) + text.recording_bytes / RECORDING_BYTES_PER_TOKEN, most_tokens);
}

uint64_t estimate_output_tokens(const struct model_call *call, uint64_t tokens)
{
	return MIN(tokens, estimated_output_tokens(call->base.limits.key.subject) * call->budget.answer_count);
}

static void leave_unreserved(struct candidate *candidate, int64_t nusd)
{
	nusd = MAX(nusd, 0);
	assert(nusd <= candidate->most_nusd);
	candidate->most_nusd -= nusd;
	candidate->unreserved_nusd += nusd;
}

void estimate_lower_prompt(const struct model_call *call, struct candidate *candidate, uint64_t prompt_tokens)
{
	leave_unreserved(candidate,
		candidate->most_nusd - price_most_nusd(call, candidate, prompt_tokens, call->budget.output_tokens));
}

void estimate_lower_output(const struct model_call *call, struct candidate *candidate, uint64_t prompt_tokens)
{
	uint64_t whole_tokens = call->budget.output_tokens, tokens = estimate_output_tokens(call, whole_tokens);
	int64_t whole_nusd;

	if (tokens == whole_tokens || !payload_wants_text(&call->payload) ||
		candidate->most_nusd > reservation_room(call, candidate).idle_nusd)
		return;
	whole_nusd = MIN(price_most_nusd(call, candidate, prompt_tokens, whole_tokens), candidate->most_nusd);
	leave_unreserved(candidate, whole_nusd - price_most_nusd(call, candidate, prompt_tokens, tokens));
}
