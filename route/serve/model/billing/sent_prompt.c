/* See sent_prompt.h. */
#include "route/serve/model/billing/sent_prompt.h"

#include "core/arena_text.h"
#include "route/serve/model/billing/billing.h"
#include "route/serve/model/billing/prompt_count.h"

#include <assert.h>
#include <sys/param.h>

enum {
	/* The client's own syntax of a message is about as long, and was reserved as tokens although it is none. */
	MESSAGE_FRAME_BYTES = 32,
	REQUEST_FRAME_BYTES = 256,
	REWRITE_BYTES = 64, /* by which the next body may differ, since it may get an output cap */
};

uint64_t sent_prompt_frame_bytes(uint64_t messages)
{
	return REQUEST_FRAME_BYTES + messages * MESSAGE_FRAME_BYTES;
}

/* A bound on a prompt, and the text that it pays for. */
struct text_bound {
	uint64_t tokens, bytes;
};

static struct text_bound widen_to(struct text_bound bound, uint64_t text_bytes)
{
	uint64_t further_bytes = text_bytes - MIN(bound.bytes, text_bytes);

	return (struct text_bound){bound.tokens + further_bytes, bound.bytes + further_bytes};
}

/* The lower of the bounds by size and by count, for a body with at least `text_bytes`. */
static struct text_bound bound_for(
	const struct model_call *call, const struct candidate *candidate, uint64_t text_bytes)
{
	const struct prompt_bound *prompt = &call->body.prompt;
	const struct counted_bound *counted = &call->budget.counted;
	struct text_bound by_size = {.bytes = prompt->bytes + sent_prompt_frame_bytes(prompt->messages)}, by_count;
	bool has_bound = prompt_tokens_by_size(call, candidate, &by_size.tokens);

	by_size = widen_to(by_size, text_bytes);
	if (!counted->tokens || counted->reader != prompt_count_reader(candidate))
		return by_size;
	by_count = widen_to((struct text_bound){counted->tokens, counted->bytes}, text_bytes);
	return has_bound && by_size.tokens <= by_count.tokens ? by_size : by_count;
}

uint64_t sent_prompt_covered_bytes(const struct model_call *call, const struct candidate *candidate)
{
	return payload_is_chat(&call->payload) ? bound_for(call, candidate, 0).bytes : 0;
}

struct attempt_cover sent_prompt_cover(const struct model_call *call, const struct candidate *candidate)
{
	return (struct attempt_cover){
		.text_bytes = call->base.limits.key.ask.price_count ? candidate->covered_bytes : 0,
		.client_text_bytes = call->body.prompt.bytes};
}

void sent_prompt_reprice(struct model_call *call, const struct attempt *attempt)
{
	struct candidate *candidate = &call->plan.candidates[attempt->candidate - call->plan.candidates];
	const struct text_bound before = bound_for(call, candidate, candidate->covered_bytes);
	const struct text_bound after = bound_for(call, candidate, attempt->notes.text_bytes + REWRITE_BYTES);
	struct call_budget *budget = &call->budget;
	uint64_t output_tokens = budget->least_tokens * budget->answer_count;
	int64_t nusd = price_most_nusd(call, candidate->model, after.tokens, output_tokens) -
		       price_most_nusd(call, candidate->model, before.tokens, output_tokens);

	assert(after.bytes > candidate->covered_bytes && after.tokens >= before.tokens && nusd >= 0);
	candidate->covered_bytes = after.bytes;
	candidate->most_nusd = MIN(candidate->most_nusd + nusd, BUDGET_REQUEST_MAX_NUSD);
	budget->prompt_tokens = MAX(budget->prompt_tokens, after.tokens);
	budget->growth.tokens = after.tokens - before.tokens;
	budget->growth.nusd = nusd;
	budget->growth.of = candidate;
	budget->asked_for = budget->widened_for = NULL;
}

struct api_error sent_prompt_refusal(const struct model_call *call)
{
	const struct candidate *candidate = call->budget.growth.of;
	bool is_balance = !price_subject(call, candidate)->has_budget;
	char memory[32];
	struct text usd = text_over(memory, sizeof(memory));

	text_usd(&usd, candidate->most_nusd);
	return api_error_of(402, is_balance ? SLICE("insufficient_balance") : SLICE("budget_exceeded"),
		arena_format(&call->request->arena,
			SLICE("As its provider would get it, this request costs more than is left."),
			"In the form that its provider needs, this request has %llu bytes of text and could cost %.*s USD, "
			"which is more than is left of %s. Send a shorter prompt, or schemas with fewer references.",
			(unsigned long long)candidate->covered_bytes, SLICE_ARGUMENTS(text_slice(&usd)),
			is_balance ? "this workspace's balance" : "a budget"),
		SLICE_NONE);
}
