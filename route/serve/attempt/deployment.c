/* An attempt as routing knows it: its place at a deployment, and what its end says about that deployment. */
#include "route/serve/attempt/internal.h"

#include "core/clock.h"
#include "route/serve/attempt/token.h"

#include <sys/param.h>

#define SERVED_COUNTS_NS (30 * NS_PER_S)

static struct deployment_state *state_of(const struct attempt *attempt)
{
	return &attempt->candidate->option->of->states[attempt->request->worker->shard->index];
}

enum receipt_verdict attempt_admit(struct attempt *attempt)
{
	const struct request *request = attempt->request;
	bool full;

	if (attempt->candidate->last_resort && /* another call may have taken the probe since the plan */
		!deployment_may_probe(
			attempt->candidate->option->of, request->worker->shard->index, request_now_ns(request)))
		return VERDICT_NO_CREDENTIAL;
	if (deployment_call_begin(&attempt->deployment_call, request->snapshot->deployments, attempt->candidate->option,
		    attempt->candidate->last_resort, payload_tokens_by_size(attempt->payload), request->worker->health,
		    &full))
		return VERDICT_CHOSEN;
	return full ? VERDICT_LIMITED : VERDICT_BREAKER_OPEN;
}

void deployment_read_head(struct attempt *attempt)
{
	const struct shard *shard = attempt->request->worker->shard;

	if (!attempt->payload->own_credential.data) /* one caller's room is not the next one's */
		rate_room_read(&state_of(attempt)->room, &attempt->head, shard_now_ns(shard), shard_wall_ns(shard));
	if (attempt->deployment_call.probes_credential &&
		attempt->head.status / 100 == 2) /* a stream may end much later */
		deployment_call_accepted(&attempt->deployment_call, attempt->request->worker->health);
	/* The request succeeded without `stream_options`, so they caused the refusal. */
	if ((attempt->left_out & OPTION_STREAM_OPTIONS) && attempt->head.status == 200)
		state_of(attempt)->refused_options |= OPTION_STREAM_OPTIONS;
}

uint8_t deployment_refused_options(const struct attempt *attempt)
{
	const struct attempt *earlier = attempt->earlier;

	return state_of(attempt)->refused_options |
	       (earlier && earlier->candidate == attempt->candidate ? earlier->left_out : 0);
}

bool deployment_leave_out(struct attempt *attempt, enum refusable_option option, bool lasting)
{
	bool was_sent = !(attempt->left_out & option);

	attempt->left_out |= (uint8_t)option;
	if (lasting)
		state_of(attempt)->refused_options |= (uint8_t)option;
	return was_sent;
}

enum deployment_outcome deployment_outcome_of(const struct attempt *attempt)
{
	const struct failure *failure = &attempt->failure;

	if (attempt->state == ATTEMPT_SERVED) /* a continuation's first token says nothing about an answer's */
		return attempt->options.continues ? DEPLOYMENT_ANSWERED : DEPLOYMENT_SERVED;
	if (failure->only_this_call)
		return DEPLOYMENT_ANSWERED;
	switch (failure->kind) {
	case FAILURE_REFUSED_REQUEST:
	case FAILURE_OVER_QUOTA:
	case FAILURE_MODEL_GONE:
		return DEPLOYMENT_ANSWERED;
	case FAILURE_CREDENTIAL:
		if (attempt->token && attempt->token->excused)
			return DEPLOYMENT_ABANDONED;
		if (attempt->token && attempt->token->rejected) /* AWS says so with 403 */
			return DEPLOYMENT_REJECTED;
		return failure->status == 403 ? DEPLOYMENT_FORBIDDEN : DEPLOYMENT_REJECTED;
	case FAILURE_RATE_LIMITED:
		if (attempt->payload->own_credential.data) /* said in a stream, and of this caller alone */
			return DEPLOYMENT_ANSWERED;
		return failure->all_models ? DEPLOYMENT_ALL_THROTTLED : DEPLOYMENT_THROTTLED;
	case FAILURE_OVERLOADED:
		return failure->retry_after_s ? DEPLOYMENT_THROTTLED : DEPLOYMENT_FAULT;
	case FAILURE_STATUS:
		return failure->status >= 500 ? DEPLOYMENT_FAULT : DEPLOYMENT_ANSWERED;
	case FAILURE_NO_MEMORY:
	case FAILURE_NO_SOCKET:
		return DEPLOYMENT_ABANDONED;
	case FAILURE_TOTAL_TIMEOUT:
		return attempt->options.first ? DEPLOYMENT_FAULT
					      : DEPLOYMENT_ABANDONED; /* earlier attempts used the time */
	default:
		return DEPLOYMENT_FAULT;
	}
}

static void log_change(struct log_writer *log, const struct deployment *deployment, enum deployment_change change)
{
	static const char *const texts[] = {
		[DEPLOYMENT_BREAKER_OPENED] = "a breaker opened: the deployment is left alone for a while",
		[DEPLOYMENT_BREAKER_CLOSED] = "a breaker closed: the deployment is in use again",
		[DEPLOYMENT_COOLING] = "a deployment has to wait: the provider limits it",
		[DEPLOYMENT_CREDENTIAL_OUT] = "a credential was not accepted: it is left alone for a while",
	};
	struct log_field field = LOG_TEXT("deployment", slice_of_string(deployment->name));

	log_say(log, change == DEPLOYMENT_BREAKER_CLOSED ? LOG_INFO : LOG_WARN, texts[change], &field, 1);
}

/* A request can cause these: a 500, a response that is broken or empty, or one that takes too long. */
static bool may_be_provoked(const struct attempt *attempt)
{
	return attempt_reached_provider(attempt) && attempt->failure.status <= 500 &&
	       attempt->failure.kind >= FAILURE_HEAD_TIMEOUT && attempt->failure.kind != FAILURE_OVERLOADED;
}

/* Whether the latest outcome that other workspaces had at this deployment was a recent success. */
static bool serves_others(const struct attempt *attempt, uint64_t workspace)
{
	const struct deployment_state *states = attempt->candidate->option->of->states;
	uint64_t served_ns = 0, failed_ns = 0;

	for (unsigned i = 0; i < attempt->request->snapshot->deployments->shard_count; i++) {
		served_ns = MAX(served_ns, recent_workspaces_other_ns(&states[i].served, workspace));
		failed_ns = MAX(failed_ns, recent_workspaces_other_ns(&states[i].failed, workspace));
	}
	return served_ns > failed_ns && served_ns + SERVED_COUNTS_NS > request_now_ns(attempt->request);
}

/* One workspace alone opens no breaker while the deployment serves others. */
static __attribute__((noinline)) enum deployment_outcome weigh_workspace(
	const struct attempt *attempt, enum deployment_outcome outcome)
{
	uint64_t workspace = chat_hash(slice_of_string(attempt->request->key->workspace));
	uint64_t now_ns = request_now_ns(attempt->request);

	if (outcome == DEPLOYMENT_SERVED)
		recent_workspaces_note(&state_of(attempt)->served, workspace, now_ns);
	if (outcome != DEPLOYMENT_FAULT)
		return outcome;
	recent_workspaces_note(&state_of(attempt)->failed, workspace, now_ns);
	return may_be_provoked(attempt) && serves_others(attempt, workspace) ? DEPLOYMENT_ABANDONED : DEPLOYMENT_FAULT;
}

void deployment_leave(struct attempt *attempt, enum deployment_outcome outcome)
{
	const struct deployment *deployment = attempt->deployment_call.deployment;
	const struct worker *worker = attempt->request->worker;
	bool stream = attempt->payload->stream;
	uint64_t until_ns = stream && attempt->committed ? attempt->committed_ns : shard_now_ns(worker->shard);
	bool shared = deployment && attempt->request->settings->workspace_count > 1;
	const struct deployment_end end = {.outcome = shared ? weigh_workspace(attempt, outcome) : outcome,
		.kind = stream ? BALANCE_STREAM : BALANCE_UNARY,
		.took_ns = until_ns - attempt->started_ns,
		.tokens = payload_tokens_by_size(attempt->payload),
		.overloaded = outcome == DEPLOYMENT_THROTTLED && attempt->failure.kind == FAILURE_OVERLOADED,
		.wait_ns = attempt->state == ATTEMPT_FAILED ? attempt->failure.retry_after_s * NS_PER_S : 0};
	enum deployment_change change =
		deployment ? deployment_call_end(&attempt->deployment_call, &end, worker->health) : DEPLOYMENT_SAME;

	if (!attempt->whole.ended_ns)
		attempt->whole.ended_ns = shard_now_ns(worker->shard);
	if (change != DEPLOYMENT_SAME && worker->log)
		log_change(worker->log, deployment, change);
}
