/* The headers of a model call's response, whether it is whole, a stream or an error. Add new headers here. */
#include "route/serve/model/state/wait.h"
#include "route/serve/model/response/response.h"
#include "route/serve/model/routing/routing.h"

#include "core/clock.h"
#include "route/serve/call/own_budget.h"
#include "route/serve/model/billing/output.h"
#include "route/content/stored/session.h"

static void add_cache_status(const struct model_call *call, struct text *headers)
{
	const struct call_cache *cache = call->cache;
	uint64_t wall_ns = call->request->received_wall_ns, stored_ns = cache->entry.stored_ns;

	header_add(headers, SLICE("X-Gateway-Cache: "), call_cache_status(call));
	if (cache->status == CACHE_HIT || cache->status == CACHE_SEMANTIC)
		header_add_number(headers, SLICE("Age: "), wall_ns > stored_ns ? (wall_ns - stored_ns) / NS_PER_S : 0);
}

/* Every attempt that failed was followed by another, except the last one of a call that failed as a whole. */
static unsigned retry_count(const struct model_call *call)
{
	unsigned failed = call->base.receipt.attempt_count;

	return failed && call->request->status != 200 ? failed - 1 : failed;
}

static void add_route(
	const struct model_call *call, const struct model_settings *model, struct slice dropped, struct text *headers)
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
	/* A new session exists only once it has a response. */
	if (call->session && (call->session->history.data || call->request->status == 200))
		header_add(headers, SLICE("X-Session-ID: "), slice_of(call->session->id, SESSION_ID_BYTES));
	if (call->cache)
		add_cache_status(call, headers);
	else
		text_literal(headers, "X-Gateway-Cache: bypass\r\n");
	header_add_number(headers, SLICE("X-Gateway-Retries: "), retry_count(call));
	header_add_number(headers, SLICE("X-Gateway-Overhead-Us: "), call->base.overhead_ns / NS_PER_US);
}

static void add_providers_own(const struct model_call *call, const struct attempt *attempt, struct text *headers)
{
	if (attempt->from_head.request_id.size)
		header_add(headers, SLICE("X-Gateway-Provider-Request-Id: "), attempt->from_head.request_id);
	if (attempt->from_head.limit_headers.size && arena_text_reserve(&call->request->arena, headers,
							     headers->capacity + attempt->from_head.limit_headers.size))
		text_add(headers, attempt->from_head.limit_headers);
}

void headers_add_model(const struct model_call *call, struct text *headers)
{
	uint64_t cap_tokens = call->budget.output_cap_tokens ? output_cap_told(call->attempts.latest) : 0;

	if (cap_tokens)
		header_add_number(headers, SLICE("X-Gateway-Output-Cap: "), cap_tokens);
	/* A Codex that pays with its own credential gets the provider's x-codex-* headers in place of these. */
	if (call->payload.api == API_RESPONSES && slice_starts_with_nocase(call->base.receipt.agent, SLICE("codex")) &&
		!call_is_paid_by_caller(call))
		own_budget_add_codex_headers(&call->base, headers);
	if (call->attempts.latest && call->request->status == 200 && call_is_from_claude_code(call) &&
		!call_is_paid_by_caller(call))
		own_budget_add_claude_headers(&call->base, call->attempts.latest->candidate->model, headers);
	if (call->attempts.latest) {
		add_route(call, call->attempts.latest->candidate->model, call->attempts.latest->dropped, headers);
		add_providers_own(call, call->attempts.latest, headers);
	} else if (call_is_cached(call) && call->base.outcome != OUTCOME_REFUSED) {
		add_route(call, call->cache->model, call->cache->dropped, headers);
	} else if (call->wait && call->wait->money.keeps_alive && call->plan.candidate_count) {
		add_route(call, call->plan.candidates[0].model, SLICE_NONE, headers);
	}
}

void headers_add(const struct model_call *call, struct text *headers)
{
	limit_add_headers(&call->base, headers);
	headers_add_model(call, headers);
}

void headers_add_cost(const struct model_call *call, struct text *headers)
{
	text_literal(headers, "X-Gateway-Cost-Usd: ");
	text_usd(headers, call->base.charge.cost.total_nusd);
	text_literal(headers, "\r\nx-llm-gateway: ");
	if (call->bill.summary.data)
		text_add(headers, call->bill.summary);
	else
		summary_print(call, call->attempts.latest, headers);
	text_literal(headers, "\r\n");
}
