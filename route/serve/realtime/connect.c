/* From the query of a handshake to an open socket at a provider. The model's deployments are tried in order. */
#include "route/serve/realtime/session.h"

#include "route/serve/request/own_credential.h"
#include "route/serve/request/allowed.h"
#include "route/routing/deployments/retry_after.h"
#include "route/serve/attempt/deployment_request.h"
#include "route/serve/call/revocation.h"
#include "route/serve/request/parameters.h"

#include <assert.h>

static const struct api_error no_deployment = {.status = 503,
	.code = SLICE_INIT("no_deployment"),
	.message = SLICE_INIT("No deployment of this model can serve the call at the moment."),
	.retry_after_s = 1};

/* ---- the plan ---- */

/* The SDKs for Azure name the model `deployment`. */
static enum call_step find_model(struct realtime_session *session)
{
	struct call *call = &session->client.call;
	struct slice rest = call->request->http->head.query, name, value, model = SLICE_NONE;

	while (request_next_parameter(call->request, &rest, &name, &value)) {
		if (slice_equal(name, SLICE("call_id")) || slice_equal(name, SLICE("intent")))
			return call_refuse(
				call, api_error_of(400, SLICE("unsupported_feature"),
					      SLICE("This gateway serves only sessions that name a model, and "
						    "neither 'call_id' nor 'intent'."),
					      name));
		if (slice_equal(name, SLICE("model")) || slice_equal(name, SLICE("deployment")))
			model = value;
	}
	if (!model.size)
		return call_refuse(
			call, api_error_of(400, SLICE("missing_required_parameter"),
				      SLICE("Name the model, as in /v1/realtime?model=gpt-realtime."), SLICE("model")));
	session->model = realtime_find_model(call, model);
	return session->model ? CALL_NEXT : CALL_REFUSE;
}

static enum receipt_verdict judge(void *context, struct candidate *candidate)
{
	const struct request *request = context;

	if (!request_allows_deployment(request, candidate->model, candidate->deployment))
		return VERDICT_NOT_ALLOWED;
	return provider_verdict(
		&request->settings->routing.more, request->workspace, request->key, candidate->provider);
}

/* Of judge(). */
static struct api_error error_of_verdict(enum receipt_verdict verdict)
{
	if (verdict == VERDICT_NOT_ALLOWED)
		return api_error_of(403, SLICE("model_not_allowed"),
			SLICE("Routing allows this virtual key no provider of this model."), SLICE("model"));
	return api_error_of(403, SLICE("residency"),
		SLICE("No provider in this workspace's region serves this model. Use another model."), SLICE_NONE);
}

static bool is_empty_for_now(const struct plan *plan)
{
	return plan->verdicts_given &
	       ~(1u << VERDICT_NO_CAPABILITY | 1u << VERDICT_RESIDENCY | 1u << VERDICT_NOT_ALLOWED);
}

static struct api_error error_of_empty_plan(const struct plan *plan)
{
	if (is_empty_for_now(plan))
		return no_deployment;
	if (plan->lacks_own_credential)
		return own_credential_unserved;
	if (plan->verdicts_given & 1u << VERDICT_NOT_ALLOWED)
		return error_of_verdict(VERDICT_NOT_ALLOWED);
	if (plan->verdicts_given & 1u << VERDICT_RESIDENCY)
		return error_of_verdict(VERDICT_RESIDENCY);
	return api_error_of(400, SLICE("unsupported_feature"),
		SLICE("This model does not offer this API: it lacks the capability 'realtime'. Use another model."),
		SLICE("model"));
}

static void make_plan(const struct call *call, const struct model_settings *model, struct plan *plan)
{
	struct request *request = call->request;
	struct shard *shard = request->worker->shard;
	struct arena scratch;
	struct replay_inputs inputs = {.arena = &scratch}; /* a session is not replayed, so these are dropped */
	const struct plan_request wanted = {.view = request->snapshot->deployments,
		.shard = shard->index,
		.now_ns = shard_now_ns(shard),
		.seed = rand_u64(&shard->rand),
		.facts = &inputs,
		.api = API_REALTIME,
		.residency = request->workspace ? request->workspace->residency : NULL,
		.workspace = request->workspace ? request->workspace->id : NULL,
		.caller = deployment_request_caller(request, call->receipt.user),
		.judge = judge,
		.context = request};

	arena_init(&scratch, &shard->arenas, REQUEST_ARENA_BYTES_MAX);
	inputs_begin(&inputs);
	plan_begin(plan);
	plan_model(plan, &wanted, model);
	plan_end(plan);
	arena_fini(&scratch);
}

enum call_step session_plan(struct call *call)
{
	struct realtime_session *session = session_of(call);
	struct plan plan;

	if (find_model(session) == CALL_REFUSE)
		return CALL_REFUSE;
	make_plan(call, session->model, &plan);
	if (!plan.candidate_count)
		return call_refuse(call, error_of_empty_plan(&plan));
	session->candidates = arena_alloc(&call->request->arena, plan.candidate_count * sizeof(*plan.candidates));
	if (!session->candidates)
		return call_refuse_memory(call);
	memcpy(session->candidates, plan.candidates, plan.candidate_count * sizeof(*plan.candidates));
	session->candidate_count = plan.candidate_count;
	return CALL_NEXT;
}

/* The session cannot move, so it is its own provider that has to be allowed. */
static enum call_step judge_own_provider(struct call *call)
{
	const struct settings *settings = call->request->settings;
	struct candidate candidate = *session_of(call)->provider.candidate;
	enum receipt_verdict verdict;

	for (unsigned i = 0; i < settings->provider_count; i++)
		if (strcmp(settings->providers[i].name, candidate.provider->name) == 0)
			candidate.provider = &settings->providers[i];
	verdict = judge(call->request, &candidate);
	return verdict == VERDICT_CHOSEN ? CALL_NEXT : call_refuse(call, error_of_verdict(verdict));
}

/* Deployments that only take no call at the moment end no session. */
enum call_step session_admit_again(struct call *call)
{
	const struct realtime_session *session = session_of(call);
	const struct model_settings *model;
	struct plan plan;

	if (!session->provider.open) /* on_head() asks for another check */
		return CALL_NEXT;
	model = realtime_find_model(call, slice_of_string(session->model->id));
	if (!model || realtime_check_policy(call) == CALL_REFUSE)
		return CALL_REFUSE;
	make_plan(call, model, &plan);
	if (!plan.candidate_count && !is_empty_for_now(&plan))
		return call_refuse(call, error_of_empty_plan(&plan));
	return judge_own_provider(call);
}

/* ---- the provider's events ---- */

/* A deployment counts a session as a call only until its handshake has ended. `failure` may be NULL. */
static void leave_deployment(
	struct realtime_session *session, enum deployment_outcome outcome, const struct failure *failure)
{
	const struct request *request = session_request(session);
	const struct http_call *http = &session->provider.upstream.http;
	struct deployment_end end = {.outcome = outcome, .took_ns = request_now_ns(request) - http->started_ns};

	if (failure)
		deployment_request_describe_failure(&end, failure, http->sent_ns || http->head_received_ns);
	deployment_request_end(&session->provider.deployment_call, &end, request->worker);
}

void session_cancel_connect(struct call *call)
{
	struct realtime_session *session = session_of(call);

	session->provider.candidate = session_candidate(session);
	upstream_cancel(&session->provider.upstream);
	leave_deployment(session, DEPLOYMENT_ABANDONED, NULL);
}

/* `status` is the provider's, or 0. Its words are not passed on, since they may quote the credential. */
static void fail_attempt(
	struct realtime_session *session, struct slice cause, unsigned status, enum receipt_cause connection)
{
	struct call *call = &session->client.call;
	struct receipt *receipt = &call->receipt;
	struct text message = arena_text(&call->request->arena, 128 + cause.size);

	session->provider.asked = session->provider.candidate;
	if (receipt->attempt_count < RECEIPT_ATTEMPTS_MAX)
		receipt->attempts[receipt->attempt_count++] = (struct receipt_attempt){
			.provider = slice_of_string(session->provider.candidate->provider->name),
			.model = slice_of_string(session->model->id),
			.error = arena_copy(&call->request->arena, cause),
			.status = (uint16_t)status,
			.cause = connection,
			.start = receipt_start(call->request->received_ns, session->provider.upstream.http.started_ns),
			.latency_ns = request_now_ns(call->request) - session->provider.upstream.http.started_ns};
	text_format(&message, "The provider did not open the session: %.*s", SLICE_ARGUMENTS(cause));
	if (status)
		text_format(&message, " %u", status);
	text_char(&message, '.');
	call->error = (struct api_error){.status = status == 429 ? 429 : 502,
		.code = status == 429 ? SLICE("upstream_rate_limited") : SLICE("upstream_error"),
		.message = text_or(&message, SLICE("The provider did not open the session.")),
		.retry_after_s = status == 429};
	call_end_await(&session->client.call, CALL_ATTEMPT);
}

/* As for a call, a token that is rejected once may only have expired early, which says nothing of its credential. */
static void judge_refusal(struct realtime_session *session)
{
	const struct upstream_call *upstream = &session->provider.upstream;
	const struct candidate *candidate = session->provider.candidate;
	unsigned status = upstream->head.status;
	const struct failure failure = {.kind = status == 101 ? FAILURE_PROTOCOL : failure_kind_of_status(status),
		.status = status,
		.retry_after_s =
			retry_after_read(&upstream->head, shard_wall_ns(session_request(session)->worker->shard))};

	if (status == 401 && !upstream->has_newer_token && candidate->credential && candidate->credential->slot)
		atomic_store(&candidate->option->of->credential->rejected_token, candidate->credential->slot);
	leave_deployment(session,
		upstream->has_newer_token ? DEPLOYMENT_ABANDONED : deployment_request_outcome(&failure), &failure);
}

/* The same candidate gets the new token, unless that would take the last attempt from another one. */
static bool may_repeat(const struct realtime_session *session)
{
	const struct call *call = &session->client.call;

	return session->tried_count == session->candidate_count ||
	       call->receipt.attempt_count + 2u < call->request->settings->routing.max_attempts;
}

static void on_head(struct upstream_call *upstream)
{
	struct realtime_session *session = session_of_upstream(upstream);
	struct provider_socket *provider = &session->provider;
	unsigned status = upstream->head.status;

	deployment_note_answer(provider->deployment_call.deployment);
	if (status != 101 || !websocket_is_accepted(&upstream->head, slice_of(provider->key, sizeof(provider->key)))) {
		upstream_cancel(upstream);
		judge_refusal(session);
		session->tried_count -= upstream->has_newer_token && may_repeat(session);
		fail_attempt(session, status == 101 ? SLICE("a wrong handshake with status") : SLICE("status"), status,
			CAUSE_NONE);
		return;
	}
	leave_deployment(session, DEPLOYMENT_SERVED, NULL);
	if (!client_socket_open(&session->client, HTTP_GET)) {
		upstream_cancel(upstream);
		call_end_await(&session->client.call, call_fail(&session->client.call, api_error_no_memory()));
		return;
	}
	http_pin(session_request(session)->http); /* until the session has finished, which may be after its client */
	revocation_watch_endless(&session->client.call);
	provider_socket_open(session);
}

static void on_end(struct upstream_call *upstream)
{
	struct realtime_session *session = session_of_upstream(upstream);

	session_lose_provider(session, SLICE("The connection to the provider broke. Open a new session."));
	session_advance(session);
}

static void on_failed(struct upstream_call *upstream, const struct upstream_failure *failure)
{
	struct realtime_session *session = session_of_upstream(upstream);

	if (session->provider.open) {
		on_end(upstream);
	} else if (failure->problem) { /* the gateway lacks something, so the candidate is skipped */
		leave_deployment(session, DEPLOYMENT_ABANDONED, NULL);
		session->provider.candidate = session->provider.asked;
		call_end_await(&session->client.call, CALL_ATTEMPT);
	} else {
		const struct failure broken = {.kind = (enum failure_kind)failure->http, .cause = failure->connection};

		leave_deployment(session, deployment_request_outcome(&broken), &broken);
		fail_attempt(session, slice_of_string(failure->cause), 0, failure->connection);
	}
}

/* ---- an attempt ---- */

/* Azure has the API on its surface /openai/v1 alone, whichever the provider's other calls use. */
static struct slice write_path(struct arena *arena, const struct candidate *candidate)
{
	struct slice prefix = slice_of_string(candidate->provider->path_prefix);
	struct slice model = slice_of_string(candidate->deployment->upstream_model);
	struct text path = arena_text(arena, sizeof("/openai/v1/realtime?model=") + prefix.size + 3 * model.size);

	text_add(&path, prefix);
	if (candidate->dialect == &dialect_azure && !slice_ends_with(prefix, SLICE("/v1")))
		text_string(&path, slice_ends_with(prefix, SLICE("/openai")) ? "/v1" : "/openai/v1");
	text_append(&path, dialect_path(candidate->dialect, API_REALTIME), "?model=");
	upstream_add_segment(&path, model);
	return text_or(&path, SLICE_NONE);
}

static struct slice write_headers(struct realtime_session *session)
{
	struct request *request = session_request(session);
	struct provider_socket *provider = &session->provider;
	struct rand *rand = &request->worker->shard->rand;
	const uint64_t nonce[] = {rand_u64(rand), rand_u64(rand)};
	struct text lines = arena_text(&request->arena, WEBSOCKET_HEADERS_BYTES);

	websocket_make_key((const uint8_t *)nonce, provider->key);
	websocket_add_request_headers(&lines, slice_of(provider->key, sizeof(provider->key)));
	return text_or(&lines, SLICE_NONE);
}

static bool is_at_last(const struct realtime_session *session)
{
	return session->tried_count == session->candidate_count;
}

static void send_handshake(struct realtime_session *session, const struct candidate *candidate)
{
	static const struct upstream_handler handler = {
		on_head, provider_socket_received, provider_socket_sent, on_end, on_failed};
	struct request *request = session_request(session);
	const struct upstream_options options = {.handler = &handler,
		.snapshot = request->shard_snapshot,
		.arena = &request->arena,
		.provider = {candidate->provider, candidate->credential, candidate->dialect, .api = API_REALTIME},
		.provider_index = candidate->deployment->provider,
		.method = SLICE("GET"),
		.path = write_path(&request->arena, candidate),
		.lines = write_headers(session),
		.timeouts = {.connect_ns = candidate->provider->connect_ns,
			.last_connect_ns = is_at_last(session) ? provider_last_connect_ns(candidate->provider) : 0,
			.head_ns = candidate->provider->first_token_ns},
		.wait_max_ns = TOKEN_WAIT_NS,
		.upgrade = true,
		.on_401 = UPSTREAM_RENEW};

	upstream_start(&session->provider.upstream, &options);
}

/* False: the candidate is skipped. */
static bool start_attempt(struct realtime_session *session, const struct candidate *candidate)
{
	const struct deployment_ask ask = {.api = API_REALTIME,
		.caller = deployment_request_caller(session_request(session), session->client.call.receipt.user),
		.is_last = is_at_last(session)};

	assert(!session->provider.open && !session->provider.deployment_call.deployment);
	session->provider.candidate = candidate;
	if (deployment_request_begin(&session->provider.deployment_call, session_request(session), candidate, ask) !=
		VERDICT_CHOSEN)
		return false;
	send_handshake(session, candidate);
	return true;
}

enum call_step session_connect(struct call *call)
{
	struct realtime_session *session = session_of(call);

	if (!call->receipt.attempt_count) /* a failed attempt has left its own error */
		call->error = no_deployment;
	while (session->tried_count < session->candidate_count &&
		call->receipt.attempt_count < call->request->settings->routing.max_attempts)
		if (start_attempt(session, &session->candidates[session->tried_count++]))
			return CALL_NEXT;
	return CALL_FAIL;
}
