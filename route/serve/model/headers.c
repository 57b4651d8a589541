/* The headers of a model call's answer, whether it is whole, a stream or an error. A new one is a line here. */
#include "route/serve/model/internal.h"

#include "core/clock.h"
#include "route/serve/model/cache.h"
#include "route/serve/model/output.h"
#include "route/content/kept/session.h"

/* ---- limits: of all that the call was held against, the tightest ---- */

/* As OpenAI writes them: 120ms, 1s, 6m0s, 1h0m0s; never less than it takes. */
static void print_duration(struct text *headers, uint64_t ns)
{
	uint64_t s = (ns + NS_PER_S - 1) / NS_PER_S;

	if (ns < NS_PER_S) {
		text_u64(headers, (ns + NS_PER_MS - 1) / NS_PER_MS);
		text_literal(headers, "ms");
		return;
	}
	if (s >= 3600) {
		text_u64(headers, s / 3600);
		text_literal(headers, "h");
	}
	if (s >= 60) {
		text_u64(headers, s / 60 % 60);
		text_literal(headers, "m");
	}
	text_u64(headers, s % 60);
	text_literal(headers, "s");
}

static void add_reset(const struct call *call, struct text *headers, struct slice name, const struct limit_view *view)
{
	uint64_t now_ns = request_now_ns(call->request);

	text_add(headers, name);
	print_duration(headers, view->reset_ns > now_ns ? view->reset_ns - now_ns : 0);
	text_literal(headers, "\r\n");
}

static uint64_t reset_unix_s(const struct call *call, const struct limit_view *view)
{
	uint64_t wall_ns = view->reset_ns + call->request->worker->shard->wall_offset_ns;

	/* Shards read the wall clock once a second each: by so little a day's end is not another second's. */
	return (wall_ns + NS_PER_S - 1 - NS_PER_MS) / NS_PER_S;
}

static const struct limit_answer *answer_of(const struct limit_request *request)
{
	static const struct limit_answer none;

	return request->asked && !request->answer.over_budget ? &request->answer : &none;
}

/* As between a key's own: where as much is left, the one that is free later. */
static const struct limit_view *tighter(const struct limit_view *a, const struct limit_view *b)
{
	if (!a->limit || !b->limit)
		return a->limit ? a : b;
	if (a->remaining != b->remaining)
		return a->remaining < b->remaining ? a : b;
	return a->reset_ns >= b->reset_ns ? a : b;
}

static void add_limits(const struct call *call, struct text *headers)
{
	const struct limit_answer *key = answer_of(&call->limits.key), *address = answer_of(&call->limits.address);
	const struct limit_view *requests = tighter(&key->requests, &address->requests);
	const struct limit_view *tokens = tighter(&key->tokens, &address->tokens);

	if (requests->limit) {
		header_add_number(headers, SLICE("X-RateLimit-Limit: "), requests->limit);
		header_add_number(headers, SLICE("X-RateLimit-Remaining: "), requests->remaining);
		header_add_number(headers, SLICE("X-RateLimit-Reset: "), reset_unix_s(call, requests));
		header_add_number(headers, SLICE("x-ratelimit-limit-requests: "), requests->limit);
		header_add_number(headers, SLICE("x-ratelimit-remaining-requests: "), requests->remaining);
		add_reset(call, headers, SLICE("x-ratelimit-reset-requests: "), requests);
	}
	if (tokens->limit) {
		header_add_number(headers, SLICE("x-ratelimit-limit-tokens: "), tokens->limit);
		header_add_number(headers, SLICE("x-ratelimit-remaining-tokens: "), tokens->remaining);
		add_reset(call, headers, SLICE("x-ratelimit-reset-tokens: "), tokens);
	}
}

/* ---- the route ---- */

/* Every attempt that failed was followed by another, but for the last one of a call that failed as a whole. */
static unsigned retry_count(const struct call *call)
{
	unsigned failed = call->receipt.attempt_count;

	return failed && call->request->status != 200 ? failed - 1 : failed;
}

static void add_route(
	const struct call *call, const struct model_settings *model, struct slice dropped, struct text *headers)
{
	if (dropped.size)
		header_add(headers, SLICE("X-Gateway-Dropped: "), dropped);
	header_add(headers, SLICE("X-Gateway-Decision: "), slice_of_string(model->id));
	header_add(headers, SLICE("X-Gateway-Route-Bucket: "), choice_bucket(call));
	if (choice_shows_score(call)) {
		text_literal(headers, "X-Gateway-Route-Score: ");
		text_milli(headers, call->choice.score.permille);
		text_literal(headers, "\r\n");
	}
	/* A new session exists only once it has an answer. */
	if (call->session && (call->session->history.data || call->request->status == 200))
		header_add(headers, SLICE("X-Session-ID: "), slice_of(call->session->id, SESSION_ID_BYTES));
	if (call->cache)
		cache_add_headers(call, headers);
	else
		text_literal(headers, "X-Gateway-Cache: bypass\r\n");
	header_add_number(headers, SLICE("X-Gateway-Retries: "), retry_count(call));
	header_add_number(headers, SLICE("X-Gateway-Overhead-Us: "), call->overhead_ns / NS_PER_US);
}

void headers_add(const struct call *call, struct text *headers)
{
	uint64_t cap_tokens = call->budget.output_cap_tokens ? output_cap_told(call->attempts.latest) : 0;

	add_limits(call, headers);
	if (cap_tokens)
		header_add_number(headers, SLICE("X-Gateway-Output-Cap: "), cap_tokens);
	if (call->attempts.latest)
		add_route(call, call->attempts.latest->candidate->model, call->attempts.latest->dropped, headers);
	else if (call_is_cached(call) && call->outcome != OUTCOME_REFUSED)
		add_route(call, call->cache->model, call->cache->dropped, headers);
}

void headers_add_cost(const struct call *call, struct text *headers)
{
	text_literal(headers, "X-Gateway-Cost-Usd: ");
	text_usd(headers, call->bill.total.cost.total_nusd);
	text_literal(headers, "\r\nx-llm-gateway: ");
	if (call->bill.summary.data)
		text_add(headers, call->bill.summary);
	else
		bill_print_summary(call, call->attempts.latest, headers);
	text_literal(headers, "\r\n");
}
