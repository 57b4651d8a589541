/* An attempt as routing knows it: its place at a deployment, and what its end says about that deployment. */
#include "route/serve/attempt/internal.h"

#include "route/serve/attempt/bedrock.h"
#include "route/serve/attempt/token.h"
#include "route/serve/attempt/deployment_request.h"

/* The trunk's, since what a model refuses is the same for all APIs. */
static struct deployment_state *state_of(const struct attempt *attempt)
{
	return &attempt->candidate->option->of->states[attempt->request->worker->shard->index];
}

enum receipt_verdict attempt_admit(struct attempt *attempt)
{
	const struct attempt_options *options = &attempt->options;
	const struct deployment_ask ask = {.api = attempt->payload->api,
		.caller = options->caller,
		.is_last = options->last,
		.repeats = options->repeats};
	enum receipt_verdict verdict =
		deployment_request_begin(&attempt->deployment_call, attempt->request, attempt->candidate, ask);

	attempt->connection.despite_breaker = attempt->deployment_call.despite_breaker;
	return verdict;
}

/* NULL: the attempt before went to another candidate, or there is none. */
static const struct attempt *earlier_try(const struct attempt *attempt)
{
	return attempt->earlier && attempt->earlier->candidate == attempt->candidate ? attempt->earlier : NULL;
}

/* The request succeeded without what the gateway had added, so that caused the refusal. */
static void remember_refusals(const struct attempt *attempt)
{
	struct deployment_state *state = state_of(attempt);
	const struct attempt *earlier = earlier_try(attempt);

	state->refused_options |= attempt->left_out & OPTIONS_ADDED;
	if (attempt->left_out & OPTION_HIGH_CAP && earlier &&
		earlier->options.output_cap_tokens > attempt->options.output_cap_tokens)
		state->refused_cap_tokens = (uint32_t)earlier->options.output_cap_tokens;
}

void deployment_read_head(struct attempt *attempt)
{
	if (attempt->head.status / 100 != 2)
		deployment_note_answer(attempt->deployment_call.deployment);
	if (attempt->deployment_call.probes_credential &&
		attempt->head.status / 100 == 2) /* a stream may end much later */
		deployment_call_accepted(&attempt->deployment_call, attempt->request->worker->health);
	if (attempt->left_out && !(attempt->left_out & OPTION_DOUBTFUL) && attempt->head.status == 200)
		remember_refusals(attempt);
	if (attempt->candidate->second_way == SECOND_WAY_TAKEN && attempt->head.status == 200)
		bedrock_warn_of_second_way(attempt);
}

/*
 * Caps follow what budgets have left. One a little below the refused one would likely be refused too. That guess may
 * lower a cap, but must not drop one.
 */
uint16_t deployment_refused_options(const struct attempt *attempt)
{
	const struct deployment_state *state = state_of(attempt);
	const struct attempt *earlier = earlier_try(attempt);
	uint64_t cap = attempt->options.output_cap_tokens, refused = state->refused_cap_tokens;
	bool is_too_high = refused && (attempt->options.drops_refused_cap ? cap >= refused : cap > refused / 2);

	return state->refused_options | (is_too_high ? OPTION_HIGH_CAP : 0) | (earlier ? earlier->left_out : 0);
}

bool deployment_leave_out(struct attempt *attempt, enum refusable_option option)
{
	bool was_sent = !(attempt->left_out & option);

	attempt->left_out |= (uint16_t)option;
	return was_sent;
}

enum deployment_outcome deployment_outcome_of(const struct attempt *attempt)
{
	const struct failure *failure = &attempt->failure;

	if (attempt->state == ATTEMPT_SERVED) /* a continuation's first token says nothing about an answer's */
		return attempt->options.continues || attempt->long_answer ? DEPLOYMENT_ANSWERED : DEPLOYMENT_SERVED;
	if (attempt->http.may_be_stale) /* the next attempt tells, on a new connection */
		return DEPLOYMENT_ABANDONED;
	if (failure->kind == FAILURE_CREDENTIAL && attempt->token && attempt->token->excused)
		return DEPLOYMENT_ABANDONED;
	if (failure->kind == FAILURE_CREDENTIAL && attempt->token &&
		attempt->token->rejected) /* AWS says so with 403 */
		return DEPLOYMENT_REJECTED;
	if (failure->kind == FAILURE_RATE_LIMITED && attempt->payload->own_credential.data)
		return DEPLOYMENT_ANSWERED; /* of this caller alone */
	if (failure->kind == FAILURE_TOTAL_TIMEOUT && !attempt->options.first)
		return DEPLOYMENT_ABANDONED; /* earlier attempts used the time */
	return deployment_request_outcome(failure);
}

static inline struct deployment_end end_of(const struct attempt *attempt, enum deployment_outcome outcome)
{
	bool stream = attempt->payload->stream;
	bool by_first_token = stream && attempt->committed && attempt->committed_ns >= attempt->started_ns;
	uint64_t until_ns = by_first_token ? attempt->committed_ns : request_now_ns(attempt->request);

	return (struct deployment_end){.outcome = outcome,
		.kind = stream ? BALANCE_STREAM : BALANCE_UNARY,
		.took_ns = until_ns - attempt->started_ns,
		.tokens = payload_tokens_by_size(attempt->payload)};
}

/* A provider may stop reading because of what it has read, so a part of a request can provoke a failure too. */
static bool began_to_send(const struct attempt *attempt)
{
	return attempt->http.handed_over || attempt_reached_provider(attempt) ||
	       (attempt->state == ATTEMPT_FAILED && attempt->failure.kind == FAILURE_SEND);
}

void deployment_count_overdue(struct attempt *attempt)
{
	struct deployment_end end = end_of(attempt, DEPLOYMENT_FAULT);
	const bool has_head = attempt->http.head_received_ns != 0;
	const struct failure failure = {.kind = has_head ? FAILURE_FIRST_TOKEN_TIMEOUT : FAILURE_HEAD_TIMEOUT};

	deployment_request_describe_failure(&end, &failure, began_to_send(attempt));
	end.unanswered = !has_head; /* The call may stand in the provider's queue, so no other is refused for it. */
	deployment_request_count_overdue(&attempt->deployment_call, &end, attempt->request->worker);
}

/*
 * Whether the provider's address is wrong or retired (410). That opens no breaker, but only the operator can mend it.
 * Only chats count, since many a working server lacks the other routes.
 */
static bool is_misdirected(const struct attempt *attempt)
{
	const struct deployment *deployment = attempt->deployment_call.deployment;
	const struct failure *failure = &attempt->failure;

	return deployment && deployment->family == FAMILY_CHAT && failure->kind == FAILURE_STATUS &&
	       failure_status(failure) < 500 && (!failure->told_status || failure->told_status == 410) &&
	       !failure->only_this_call;
}

void deployment_leave(struct attempt *attempt, enum deployment_outcome outcome)
{
	const struct worker *worker = attempt->request->worker;
	struct deployment_end end = end_of(attempt, outcome);

	if (attempt->state == ATTEMPT_FAILED) {
		deployment_request_describe_failure(&end, &attempt->failure, began_to_send(attempt));
		if (is_misdirected(attempt)) {
			end.error = failure_name(&attempt->failure);
			end.status = (uint16_t)attempt->failure.status;
		}
		attempt->failure.is_deployments = end.error.data != NULL;
		end.unanswered &= !attempt->committed;
	}
	deployment_request_end(&attempt->deployment_call, &end, worker);
	if (!attempt->whole.ended_ns)
		attempt->whole.ended_ns = shard_now_ns(worker->shard);
}
