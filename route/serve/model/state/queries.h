/* Small questions about a model call that several features ask, and the verdicts on its candidates. */
#ifndef ROUTE_SERVE_MODEL_STATE_QUERIES_H
#define ROUTE_SERVE_MODEL_STATE_QUERIES_H

#include "route/serve/model/state/call.h"

#include <sys/param.h>

static inline void call_add_verdict(
	struct model_call *call, const struct model_settings *model, enum receipt_verdict verdict)
{
	struct receipt *receipt = &call->base.receipt;

	if (receipt->candidate_count < RECEIPT_CANDIDATES_MAX)
		receipt->candidates[receipt->candidate_count++] =
			(struct receipt_candidate){slice_of_string(model->id), verdict};
}

/* Records that a candidate of the plan is skipped, and why. */
static inline void call_skip(struct model_call *call, const struct candidate *candidate, enum receipt_verdict verdict)
{
	call->plan.verdicts_given |= 1u << verdict;
	call_add_verdict(call, candidate->model, verdict);
}

static inline bool call_is_interaction(const struct model_call *call)
{
	return call->request->dialect == &dialect_interactions;
}

static inline bool call_may_use(const struct model_call *call, const struct model_settings *model)
{
	const struct request *request = call->request;

	return lists_allow_model(request->snapshot->model_index, &request->settings->routing.more, request->workspace,
		request->key, model);
}

/* Whether it may be hedged or continued. A conversation keeps one provider's answer. */
static inline bool call_may_pay_twice(const struct model_call *call)
{
	return payload_is_chat(&call->payload) && !call->payload.conversation;
}

static inline int call_attempts_left(const struct model_call *call)
{
	return (int)call->request->settings->routing.max_attempts -
	       (int)(call->attempts.count - call->attempts.excused_count);
}

/* Returns NULL when the plan or routing.max_attempts is used up. */
static inline const struct candidate *call_next_candidate(const struct model_call *call)
{
	const struct call_attempts *attempts = &call->attempts;

	if (attempts->next_candidate >= call->plan.candidate_count || call_attempts_left(call) <= 0)
		return NULL;
	return &call->plan.candidates[attempts->next_candidate];
}

static inline bool call_has_failover(const struct model_call *call)
{
	return call->base.endpoint && call->base.endpoint->settings->failover.count;
}

/* Whether the latest attempt went to another model than the one that was named. */
static inline bool call_is_at_fallback(const struct model_call *call)
{
	const struct attempt *attempt = call->attempts.latest;

	return attempt && attempt->candidate->model != call->choice.named && call->choice.named;
}

static inline bool call_is_from_claude_code(const struct model_call *call)
{
	return call->payload.api == API_MESSAGES && slice_starts_with(call->base.receipt.agent, SLICE("claude-c"));
}

/* The value of `fallback_used` in a response's summary. */
static inline bool call_used_fallback(const struct model_call *call)
{
	return call->base.receipt.attempt_count || call_is_at_fallback(call);
}

/* The estimate of the prompt that the subject's limits count. */
static inline uint64_t limits_prompt_tokens(const struct model_call *call, const struct limit_subject *subject)
{
	const struct model_limits *limits = &call->limits;

	return limits->known_tokens && limit_subject_skips_cached(subject)
		       ? limits->prompt_tokens - limits->known_tokens
		       : limits->prompt_tokens;
}

/* A stream's own output limit is reserved only if it is small, since agents send their model's maximum. */
static inline bool limits_guess_output(const struct model_call *call, const struct limit_subject *subject)
{
	enum { SMALL_PARTS = 16, LARGE_PARTS = 4 };
	const struct model_limits *limits = &call->limits;
	uint64_t most = subject->tokens_least;

	if (limits->output_guessed || !call->payload.stream || !limits->output_tokens)
		return limits->output_guessed;
	return limits_prompt_tokens(call, subject) + limits->output_tokens > most ||
	       limits->output_tokens > MAX(most / SMALL_PARTS, MIN(most / LARGE_PARTS, RESERVE_OUTPUT_TOKENS_DEFAULT));
}

#endif
