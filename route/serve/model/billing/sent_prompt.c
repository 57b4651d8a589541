#include "route/serve/model/billing/sent_prompt.h"

#include "core/arena_text.h"
#include "route/serve/call/refusal_text.h"
#include "route/serve/model/billing/billing.h"
#include "route/serve/model/billing/estimate.h"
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

/* Returns the lower of the bounds by size and by count, for a body with at least `text_bytes`. */
static struct text_bound bound_for(
	const struct model_call *call, const struct candidate *candidate, uint64_t text_bytes)
{
	const struct prompt_bound *prompt = &call->body.prompt;
	const struct counted_bound *counted = &call->budget.counted;
	struct text_bound by_size = {.bytes = prompt->bytes + sent_prompt_frame_bytes(prompt->messages)}, by_count;
	bool has_bound = prompt_tokens_by_size(call, candidate, &by_size.tokens);

	by_size = widen_to(by_size, text_bytes);
	if (!prompt_is_counted_for(call, candidate))
		return by_size;
	by_count = widen_to((struct text_bound){counted->tokens, counted->bytes}, text_bytes);
	return has_bound && by_size.tokens <= by_count.tokens ? by_size : by_count;
}

/* The text that a body for this deployment was found to need. */
struct grown_size {
	struct grown_size *next; /* an earlier one */
	const struct deployment_settings *deployment;
	uint64_t text_bytes;
};

static uint64_t grown_bytes(const struct model_call *call, const struct candidate *candidate)
{
	for (const struct grown_size *grown = call->body.grown; grown; grown = grown->next)
		if (grown->deployment == candidate->deployment)
			return grown->text_bytes;
	return 0;
}

/*
 * Remembers the size that the request has at this deployment. A call that waits is priced anew at its turn. If it had
 * to grow again then, it would lose every turn.
 */
static void keep_grown_size(struct model_call *call, const struct candidate *candidate)
{
	struct grown_size *grown = arena_alloc(&call->request->arena, sizeof(*grown));

	if (!grown) /* the size is then measured again */
		return;
	*grown = (struct grown_size){call->body.grown, candidate->deployment, candidate->covered_bytes};
	call->body.grown = grown;
}

uint64_t sent_prompt_grown_tokens(const struct model_call *call, const struct candidate *candidate)
{
	uint64_t bytes = grown_bytes(call, candidate);

	return bytes ? bound_for(call, candidate, bytes).tokens - bound_for(call, candidate, 0).tokens : 0;
}

uint64_t sent_prompt_covered_bytes(const struct model_call *call, const struct candidate *candidate)
{
	return payload_is_chat(&call->payload) ? bound_for(call, candidate, grown_bytes(call, candidate)).bytes : 0;
}

struct attempt_text_limit sent_prompt_text_limit(const struct model_call *call, const struct candidate *candidate)
{
	if (!call->base.limits.key.ask.price_count || !candidate->covered_bytes)
		return (struct attempt_text_limit){0};
	return (struct attempt_text_limit){candidate->covered_bytes, call->body.prompt.bytes};
}

void sent_prompt_reprice(struct model_call *call, const struct attempt *attempt)
{
	struct candidate *candidate = &call->plan.candidates[attempt->candidate - call->plan.candidates];
	const struct text_bound before = bound_for(call, candidate, candidate->covered_bytes);
	const struct text_bound after = bound_for(call, candidate, attempt->notes.text_bytes + REWRITE_BYTES);
	struct call_budget *budget = &call->budget;
	uint64_t output_tokens = budget->least_tokens * budget->answer_count;
	int64_t nusd = price_most_nusd(call, candidate, after.tokens, output_tokens) -
		       price_most_nusd(call, candidate, before.tokens, output_tokens);

	assert(after.bytes > candidate->covered_bytes && after.tokens >= before.tokens && nusd >= 0);
	candidate->covered_bytes = after.bytes;
	candidate->bound_tokens = MAX(candidate->bound_tokens, after.tokens);
	if (worst_case_matters(call)) {
		candidate->most_nusd = MIN(candidate->most_nusd + nusd, BUDGET_REQUEST_MAX_NUSD);
		budget->prompt_tokens = MAX(budget->prompt_tokens, after.tokens);
	} else if (prompt_is_counted_for(call, candidate)) { /* its likely tokens are those of less text */
		candidate->most_nusd =
			MIN(candidate->most_nusd + nusd / USAGE_BYTES_PER_TOKEN, BUDGET_REQUEST_MAX_NUSD);
		budget->prompt_tokens += (after.tokens - before.tokens) / USAGE_BYTES_PER_TOKEN;
	}
	budget->growth.tokens = after.tokens - before.tokens;
	budget->growth.nusd = nusd;
	budget->growth.of = candidate;
	budget->growth.refusal = NULL;
	budget_ask_anew(call);
	keep_grown_size(call, candidate);
}

void sent_prompt_keep_refusal(struct model_call *call)
{
	struct arena *arena = &call->request->arena;
	struct api_error *refusal = arena_alloc(arena, sizeof(*refusal));

	if (refusal) {
		struct slice note = limit_note_of(&call->base, &call->base.error);

		*refusal = call->base.error;
		refusal->message = arena_format(arena, refusal->message,
			"%.*s In the form that its provider needs, this request has %llu bytes of text.%.*s",
			(int)(refusal->message.size - note.size), refusal->message.data,
			(unsigned long long)call->budget.growth.of->covered_bytes, SLICE_ARGUMENTS(note));
	}
	call->budget.growth.refusal = refusal;
	call->base.error = (struct api_error){0}; /* another candidate may still serve the call */
}
