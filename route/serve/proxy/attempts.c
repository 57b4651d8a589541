/*
 * The attempts of a call: which upstream is asked, what its outcome means for its health, and whether another is asked.
 * A request goes to a second upstream only if none of it has left, or if its method is safe (RFC 9110, 9.2.1).
 */
#include "route/serve/proxy/internal.h"

#include "route/serve/attempt/deployment_request.h"
#include "route/serve/call/interim.h"

#include <assert.h>

static_assert((int)ROUTE_UPSTREAMS_MAX <= (int)BALANCE_OPTIONS_MAX, "all upstreams of a route are balanced");

static struct proxy_call *call_of(struct upstream_call *upstream)
{
	return container_of(upstream, struct proxy_call, attempt.upstream);
}

static unsigned shard_index(const struct proxy_call *call)
{
	return call->base.request->worker->shard->index;
}

/* ---- choosing ---- */

/* Lists the upstreams that were not tried: all, or only those whose breaker lets a call through. */
static unsigned list_options(const struct proxy_call *call, bool all, struct balance_option *options, unsigned *indexes)
{
	uint64_t now_ns = request_now_ns(call->base.request);
	unsigned count = 0, shard = shard_index(call);

	for (unsigned i = 0; i < call->upstreams->count; i++) {
		const struct named_health *named = call->upstreams->backends[i].health;
		const struct health_state *state = &named->health.states[shard];

		if (call->tried >> i & 1 || !(all || breaker_allows(&state->breaker, now_ns)))
			continue;
		options[count] = health_balance_option(state, 1, &named->latencies[shard], now_ns);
		indexes[count++] = i;
	}
	return count;
}

/* Where all breakers are open, any upstream is better than none: one path's errors must not close the whole route. */
static const struct backend *choose(struct proxy_call *call)
{
	struct shard *shard = call->base.request->worker->shard;
	struct balance_option options[ROUTE_UPSTREAMS_MAX];
	unsigned indexes[ROUTE_UPSTREAMS_MAX], index = 0;

	if (call->upstreams->count > 1) {
		unsigned count = list_options(call, false, options, indexes);

		if (!count)
			count = list_options(call, true, options, indexes);
		index = indexes[balance_choose(options, count, &shard->rand, shard_now_ns(shard))];
	}
	assert(!(call->tried >> index & 1));
	call->tried |= 1u << index;
	return &call->upstreams->backends[index];
}

static bool is_repeatable(const struct proxy_call *call)
{
	enum http_method method = proxy_request_head(call)->method;

	return !call->body.streams && (method == HTTP_GET || method == HTTP_HEAD || method == HTTP_OPTIONS);
}

static bool take_retry(const struct proxy_call *call)
{
	const struct request *request = call->base.request;
	const struct routing_settings *routing = &request->settings->routing;
	struct balance_option options[ROUTE_UPSTREAMS_MAX];
	unsigned indexes[ROUTE_UPSTREAMS_MAX];

	if (call->attempt.upstream.http.handed_over && !is_repeatable(call))
		return false;
	return call->attempt_count < routing->max_attempts && list_options(call, false, options, indexes) &&
	       retry_budget_take(&call->upstreams->retry_budgets[shard_index(call)],
		       deployment_request_retrier(request, API_HTTP), routing->retry_budget_percent,
		       request_now_ns(request));
}

/* ---- the end of an attempt ---- */

static void end_health(struct proxy_call *call, enum health_outcome outcome)
{
	const struct request *request = call->base.request;
	struct proxy_attempt *attempt = &call->attempt;
	struct named_health *named = proxy_backend(call)->health;
	const struct health_end end = {.outcome = outcome,
		.probe = attempt->probe,
		.took_ns = request_now_ns(request) - attempt->started_ns,
		.latency = &named->latencies[shard_index(call)],
		.rules = &request->snapshot->deployments->rules};

	if (attempt->counted)
		health_end(&named->health, &end, request->worker->health);
	attempt->counted = false;
}

void proxy_cancel_attempt(struct proxy_call *call)
{
	if (!call->attempt_count)
		return;
	upstream_cancel(&call->attempt.upstream);
	end_health(call, HEALTH_ABANDONED);
}

static void note_failure(struct proxy_call *call, struct slice error, unsigned status, enum receipt_cause connection)
{
	struct receipt *receipt = &call->base.receipt;

	if (receipt->attempt_count < RECEIPT_ATTEMPTS_MAX)
		receipt->attempts[receipt->attempt_count++] =
			(struct receipt_attempt){.provider = proxy_backend(call)->authority,
				.error = error,
				.status = (uint16_t)status,
				.cause = connection,
				.start = receipt->start,
				.latency_ns = request_now_ns(call->base.request) - call->attempt.started_ns};
}

static enum call_step fail(struct proxy_call *call, unsigned status, struct slice cause)
{
	bool sent = call->attempt.upstream.http.handed_over;
	struct api_error error = {.status = status, .code = SLICE("upstream_unreachable")};

	if (status == 504)
		error.code = SLICE("upstream_timeout");
	else if (sent)
		error.code = SLICE("upstream_error");
	error.message = arena_format(&call->base.request->arena, SLICE("The upstream failed."),
		sent ? "The upstream failed: %.*s. It may have received the request."
		     : "The upstream could not be reached: %.*s. The request was not sent.",
		SLICE_ARGUMENTS(cause));
	error.final = sent && !is_repeatable(call);
	return call_fail(&call->base, error);
}

static enum call_step after_fault(
	struct proxy_call *call, unsigned status, struct slice cause, enum receipt_cause connection)
{
	end_health(call, HEALTH_FAULT);
	note_failure(call, arena_copy(&call->base.request->arena, cause), 0, connection);
	return !call->response.status && take_retry(call) ? CALL_ATTEMPT : fail(call, status, cause);
}

/* ---- the upstream's events ---- */

/* The time of an upload is its client's, so it is no sample of the upstream's latency. */
static enum health_outcome outcome_of(const struct proxy_call *call, unsigned status)
{
	if (status >= 500 && status != 501)
		return HEALTH_FAULT;
	return status >= 400 || call->body.streams ? HEALTH_ANSWERED : HEALTH_SERVED;
}

/* After a 401 the same upstream gets the request again, with a new token. */
static bool retries_status(struct proxy_call *call, unsigned status)
{
	if (status != 401)
		return status >= 502 && status <= 504 && take_retry(call);
	if (!call->attempt.upstream.has_newer_token || !is_repeatable(call))
		return false;
	call->tried &= ~(1u << (proxy_backend(call) - call->upstreams->backends));
	return true;
}

static void on_head(struct upstream_call *upstream)
{
	struct proxy_call *call = call_of(upstream);
	unsigned status = upstream->head.status;

	end_health(call, outcome_of(call, status));
	if (retries_status(call, status)) {
		note_failure(call, SLICE("error status"), status, CAUSE_NONE);
		upstream_cancel(upstream);
		call_end_await(&call->base, CALL_ATTEMPT);
	} else if (!proxy_response_begin(call)) {
		upstream_cancel(upstream);
		call_end_await(&call->base, CALL_FAIL);
	}
}

static void on_data(struct upstream_call *upstream, struct slice data)
{
	proxy_response_data(call_of(upstream), data);
}

static void on_end(struct upstream_call *upstream)
{
	call_end_await(&call_of(upstream)->base, CALL_NEXT);
}

static void on_room(struct upstream_call *upstream)
{
	http_resume_body(call_of(upstream)->base.request->http);
}

static enum call_step after_failure(struct proxy_call *call, const struct upstream_failure *failure)
{
	struct slice cause = slice_of_string(failure->cause);
	enum upstream_problem problem = failure->problem;
	bool timed_out = failure->http == HTTP_FAILURE_CONNECT_TIMEOUT || failure->http == HTTP_FAILURE_HEAD_TIMEOUT ||
			 failure->http == HTTP_FAILURE_IDLE_TIMEOUT;

	if (problem == UPSTREAM_READY || problem == UPSTREAM_UNRESOLVED || problem == UPSTREAM_FORBIDDEN)
		return after_fault(call, timed_out ? 504 : 502, cause, failure->connection);
	end_health(call, HEALTH_ABANDONED); /* the gateway itself lacks something */
	return problem == UPSTREAM_NO_MEMORY ? call_fail(&call->base, api_error_no_memory()) : fail(call, 502, cause);
}

static void on_failed(struct upstream_call *upstream, const struct upstream_failure *failure)
{
	struct proxy_call *call = call_of(upstream);

	call_end_await(&call->base, after_failure(call, failure));
}

/* ---- the step ---- */

static void send_to(struct proxy_call *call, const struct backend *backend)
{
	static const struct upstream_handler handler = {on_head, on_data, on_room, on_end, on_failed};
	struct request *request = call->base.request;
	const struct upstream_settings *settings = &call->route->upstream;
	struct slice query;
	const bool has_memory = proxy_remove_key(call, &query);
	const struct upstream_options options = {.handler = &handler,
		.snapshot = request->shard_snapshot,
		.arena = &request->arena,
		.backend = backend,
		.method = proxy_request_head(call)->method_name,
		.path = call->path.size ? call->path : SLICE(""),
		.query = query,
		.lines = has_memory ? proxy_write_request_headers(call) : SLICE_NONE,
		.body = call->body.whole,
		.upload = call->body.streams ? &call->body.upload : NULL,
		.timeouts = {settings->connect_ns, settings->timeout_ns, call->route->idle_ns, 0, 0},
		.wait_max_ns = settings->credential.identity.given ? TOKEN_WAIT_NS : settings->connect_ns,
		.body_bytes_max = INT64_MAX,
		.upgrade = call->websocket,
		.closes = proxy_has_unexpected_body(call),
		.once = !is_repeatable(call),
		.on_401 = UPSTREAM_RENEW};

	upstream_start(&call->attempt.upstream, &options);
}

enum call_step proxy_attempt(struct call *base)
{
	struct proxy_call *call = proxy_call_of(base);
	struct proxy_attempt *attempt = &call->attempt;
	const struct backend *backend = choose(call);

	assert(!attempt->counted && !call->response.status);
	if (call->attempt_count++ == 0)
		retry_budget_request(&call->upstreams->retry_budgets[shard_index(call)], request_now_ns(base->request));
	attempt->started_ns = request_now_ns(base->request);
	base->receipt.start = receipt_start(base->request->received_ns, attempt->started_ns);
	attempt->probe = health_begin(&backend->health->health, base->request->worker->health);
	attempt->counted = true;
	call_keep_interim_once(base, call->price, backend->authority, SLICE_NONE);
	send_to(call, backend);
	return CALL_NEXT;
}
