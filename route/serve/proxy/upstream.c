/*
 * The attempts of a call: which upstream is asked, what its outcome means for its health, and whether another is asked.
 * A request goes to a second upstream only if none of it has left, or if its method is safe (RFC 9110, 9.2.1).
 */
#include "route/serve/proxy/internal.h"

#include "core/clock.h"
#include "core/kconfig.h"
#include "proto/http/proxy.h"

#include <assert.h>

enum { RESPONSE_HEAD_BYTES_MAX = 65536, MESSAGE_BYTES = HTTP_PROXY_FAILURE_BYTES + 192 };

#define TOKEN_WAIT_NS (10 * NS_PER_S)

static_assert((int)ROUTE_UPSTREAMS_MAX <= (int)BALANCE_OPTIONS_MAX, "all upstreams of a route are balanced");

static struct proxy_call *call_of(struct http_call *http)
{
	return container_of(http, struct proxy_call, attempt.http);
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

	if (call->attempt.http.handed_over && !is_repeatable(call))
		return false;
	return call->attempt_count < routing->max_attempts && list_options(call, false, options, indexes) &&
	       retry_budget_take(&call->upstreams->retry_budgets[shard_index(call)], routing->retry_budget_percent,
		       request_now_ns(request));
}

/* ---- the end of an attempt ---- */

static void end_health(struct proxy_call *call, enum health_outcome outcome)
{
	const struct request *request = call->base.request;
	struct proxy_attempt *attempt = &call->attempt;
	struct named_health *named = attempt->access.backend->health;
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
	backend_access_cancel(&call->attempt.access);
	http_call_cancel(&call->attempt.http);
	end_health(call, HEALTH_ABANDONED);
}

static void note_failure(struct proxy_call *call, struct slice error, unsigned status)
{
	struct receipt *receipt = &call->base.receipt;

	if (receipt->attempt_count < RECEIPT_ATTEMPTS_MAX)
		receipt->attempts[receipt->attempt_count++] =
			(struct receipt_attempt){.provider = call->attempt.access.backend->authority,
				.error = error,
				.status = (uint16_t)status,
				.latency_ns = request_now_ns(call->base.request) - call->attempt.started_ns};
}

static enum call_step fail(struct proxy_call *call, unsigned status, struct slice cause)
{
	bool sent = call->attempt.http.handed_over;
	struct text message = arena_text(&call->base.request->arena, MESSAGE_BYTES);
	struct api_error error = {.status = status, .code = SLICE("upstream_unreachable")};

	if (status == 504)
		error.code = SLICE("upstream_timeout");
	else if (sent)
		error.code = SLICE("upstream_error");
	text_string(&message, sent ? "The upstream failed: " : "The upstream could not be reached: ");
	text_add(&message, cause);
	text_string(&message, sent ? ". It may have received the request." : ". The request was not sent.");
	error.message = text_or(&message, SLICE("The upstream failed."));
	error.final = sent && !is_repeatable(call);
	return call_fail(&call->base, error);
}

/* `cause` lives as long as the call. */
static enum call_step after_fault(struct proxy_call *call, unsigned status, struct slice cause)
{
	end_health(call, HEALTH_FAULT);
	note_failure(call, cause, 0);
	return !call->response.status && take_retry(call) ? CALL_ATTEMPT : fail(call, status, cause);
}

static void end_await(struct proxy_call *call, enum call_step next)
{
	call->after_await = next;
	call_wake(&call->base, CALL_AWAIT);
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
	if (!backend_reject_token(&call->attempt.access) || !is_repeatable(call))
		return false;
	call->tried &= ~(1u << (call->attempt.access.backend - call->upstreams->backends));
	return true;
}

static void on_head(struct http_call *http)
{
	struct proxy_call *call = call_of(http);
	unsigned status = http->head->status;

	end_health(call, outcome_of(call, status));
	if (retries_status(call, status)) {
		note_failure(call, SLICE("error status"), status);
		http_call_cancel(http);
		end_await(call, CALL_ATTEMPT);
	} else if (!proxy_response_begin(call)) {
		http_call_cancel(http);
		end_await(call, CALL_FAIL);
	}
}

static void on_data(struct http_call *http, struct slice data, struct buffer *buffer)
{
	(void)buffer;
	proxy_response_data(call_of(http), data);
}

static void on_end(struct http_call *http)
{
	end_await(call_of(http), CALL_NEXT);
}

static void on_room(struct http_call *http)
{
	http_resume_body(call_of(http)->base.request->http);
}

static struct slice cause_of(struct proxy_call *call, enum http_failure failure, int error)
{
	const struct http_call *http = &call->attempt.http;
	struct text cause;

	if (CONFIG(TLS) && http->tls_cause)
		return slice_of_string(tls_cause_text(http->tls_cause));
	if (!http->failed_proxy)
		return slice_of_string(http_failure_name(failure));
	cause = arena_text(&call->base.request->arena, HTTP_PROXY_FAILURE_BYTES);
	http_proxy_describe_failure(&cause, http->failed_proxy, error, http->proxy_status);
	return text_or(&cause, SLICE("the proxy failed"));
}

static void on_failed(struct http_call *http, enum http_failure failure, int error, struct slice detail)
{
	struct proxy_call *call = call_of(http);
	bool timed_out = failure == HTTP_FAILURE_CONNECT_TIMEOUT || failure == HTTP_FAILURE_HEAD_TIMEOUT ||
			 failure == HTTP_FAILURE_IDLE_TIMEOUT;

	(void)detail;
	end_await(call, after_fault(call, timed_out ? 504 : 502, cause_of(call, failure, error)));
}

/* ---- the steps ---- */

static enum call_step after_problem(struct proxy_call *call, enum backend_problem problem)
{
	struct slice cause = slice_of_string(backend_problem_text(problem));

	if (problem == BACKEND_UNRESOLVED || problem == BACKEND_FORBIDDEN)
		return after_fault(call, 502, cause);
	end_health(call, HEALTH_ABANDONED); /* the gateway itself lacks something */
	return problem == BACKEND_NO_MEMORY ? call_fail(&call->base, api_error_no_memory()) : fail(call, 502, cause);
}

enum call_step proxy_send(struct call *base)
{
	static const struct http_call_handler handler = {
		.on_head = on_head, .on_data = on_data, .on_end = on_end, .on_room = on_room, .on_failed = on_failed};
	struct proxy_call *call = proxy_call_of(base);
	struct proxy_attempt *attempt = &call->attempt;
	struct http_call *http = &attempt->http;
	const struct http_route_settings *route = call->route;

	if (attempt->access.problem != BACKEND_READY)
		return after_problem(call, attempt->access.problem);
	http->request_head = proxy_write_request_head(call);
	if (!http->request_head.data)
		return after_problem(call, BACKEND_NO_MEMORY);
	attempt->body = iovec_of(call->body.whole);
	http->handler = &handler;
	http->body = &attempt->body;
	http->body_count = 1;
	http->upload = call->body.streams ? &call->body.upload : NULL;
	http->head_request = proxy_request_head(call)->method == HTTP_HEAD;
	http->upgrade = call->websocket;
	http->once = !is_repeatable(call);
	http->timeouts = (struct http_timeouts){.connect_ns = route->upstream.connect_ns,
		.head_ns = route->upstream.timeout_ns,
		.idle_ns = route->idle_ns};
	http->limits = (struct http_limits){RESPONSE_HEAD_BYTES_MAX, HTTP_HEADERS_MAX, INT64_MAX};
	http->head = &attempt->head;
	backend_aim(&attempt->access, http);
	http_call_start(base->request->worker->client, http);
	return CALL_NEXT;
}

static void on_ready(struct backend_access *access)
{
	call_wake(&container_of(access, struct proxy_call, attempt.access)->base, CALL_ATTEMPT);
}

enum call_step proxy_attempt(struct call *base)
{
	struct proxy_call *call = proxy_call_of(base);
	struct proxy_attempt *attempt = &call->attempt;
	struct backend_access *access = &attempt->access;
	struct request *request = base->request;
	const struct upstream_settings *settings = &call->route->upstream;

	if (call->attempt_count++ == 0)
		retry_budget_request(&call->upstreams->retry_budgets[shard_index(call)], request_now_ns(request));
	access->snapshot = request->shard_snapshot;
	access->backend = choose(call);
	access->arena = &request->arena;
	access->wait_max_ns = settings->credential.identity.given ? TOKEN_WAIT_NS : settings->connect_ns;
	access->ready = on_ready;
	attempt->http.handed_over = false;
	attempt->started_ns = request_now_ns(request);
	attempt->probe = health_begin(&access->backend->health->health, request->worker->health);
	attempt->counted = true;
	return backend_access_open(access) ? proxy_send(base) : CALL_WAIT;
}
