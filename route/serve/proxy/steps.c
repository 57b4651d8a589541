/* The kind of call that the HTTP gateway makes: its route, its table of steps, and what the shared steps ask of it. */
#include "route/serve/proxy/internal.h"

#include "route/serve/proxy/proxy.h"

#include <assert.h>

static enum call_step set_price(struct call *base)
{
	struct proxy_call *call = proxy_call_of(base);

	call->price = (struct cost){0};
	if (call->route->upstream.per_call_nusd) {
		call->price = price_with_fee(call->route->upstream.per_call_nusd, call_fee_ppm(base));
		call->price.source = COST_SOURCE_CONFIGURED;
	}
	return limits_set_price(base, call->price.total_nusd);
}

/* clang-format off */
static const struct call_step_row steps[CALL_DONE] = {
	[CALL_AUTHENTICATE]  = {step_authenticate,  NULL,                 TO(REFUSE)},
	[CALL_RECEIVE]       = {proxy_receive,      step_received,        TO(REFUSE)},
	[CALL_USER]          = {step_user,          step_user_found,      TO(REFUSE)},
	[CALL_PRICE]         = {set_price,          NULL,                 TO(REFUSE)},
	[CALL_LIMIT_ADDRESS] = {step_limit_address, step_address_decided, TO(REFUSE)},
	[CALL_LIMIT_KEY]     = {step_limit_key,     step_key_decided,     TO(REFUSE) | TO(USER) | TO(PRICE)},
	[CALL_ATTEMPT]       = {proxy_attempt,      NULL,                 0},
	[CALL_AWAIT]         = {step_wait,          step_after_await,     TO(ATTEMPT) | TO(FAIL)},
	[CALL_SETTLE]        = {proxy_settle,       NULL,                 0},
	[CALL_RECEIPT]       = {step_receipt,       step_go_on,           0},
	[CALL_ANSWER]        = {proxy_answer,       NULL,                 0},
	[CALL_REFUSE]        = {step_refuse,        NULL,                 TO(RECEIPT)},
	[CALL_FAIL]          = {step_fail,          NULL,                 TO(RECEIPT)},
	[CALL_ABANDON]       = {step_abandon,       NULL,                 TO(RECEIPT)},
	[CALL_CUT]           = {step_cut,           NULL,                 TO(REFUSE) | TO(FAIL)},
};
/* clang-format on */

/* ---- for the shared steps ---- */

static enum call_work work(const struct call *base)
{
	return proxy_call_of(base)->attempt_count ? WORK_UPSTREAM : WORK_NONE;
}

/* A WebSocket, or a response without a length. */
static bool is_endless(const struct call *base)
{
	return base->request->head_sent && !proxy_call_of(base)->response.sized;
}

/* A caller who leaves after the whole request has left pays for it, or leaving would be a way round every budget. */
static void cancel(struct call *base)
{
	struct proxy_call *call = proxy_call_of(base);
	const struct http_call *http = &call->attempt.upstream.http;

	if (base->outcome == OUTCOME_ABANDONED && http->active && http->handed_over && !call->body.upload.left)
		proxy_charge(call);
	proxy_cancel_attempt(call);
}

static void fill_receipt(struct call *base)
{
	const struct backend *backend = proxy_backend(proxy_call_of(base));

	if (backend)
		base->receipt.provider = backend->authority;
	if (base->outcome == OUTCOME_SERVED && base->receipt.status >= 400)
		base->receipt.error = (struct receipt_error){.code = SLICE("upstream_status"),
			.message = SLICE("The upstream responded with this status, and its response was passed on.")};
}

void proxy_stop(struct proxy_call *call)
{
	if (!call->base.request->head_sent) {
		call_interrupt(&call->base, CALL_REFUSE);
		return;
	}
	proxy_cancel_attempt(call);
	call_end_await(&call->base, CALL_FAIL);
}

/* ---- the request ---- */

/* Either side may be the first to close a WebSocket. */
static void on_broken(struct request *request, unsigned status)
{
	call_client_left(request, request->head_sent && request->status == 101 ? 101 : status);
}

static void on_done(struct request *request)
{
	struct call *base = request_handler(request, HANDLER_CALL);
	struct log_field fields[REQUEST_LOG_FIELDS_MAX];
	unsigned count = 0;

	if (base->endpoint)
		fields[count++] = LOG_TEXT("endpoint", base->endpoint->name);
	call_done(base, fields, count);
}

static void on_freed(struct request *request)
{
	struct proxy_call *call = request_handler(request, HANDLER_PROXY_CALL);

	assert(!upstream_is_running(&call->attempt.upstream) && !call->attempt.counted);
	call_fini(&call->base);
}

static void on_head(struct request *request)
{
	static const struct call_kind kind = {.steps = steps,
		.work = work,
		.cancel = cancel,
		.accept_head = proxy_match,
		.is_endless = is_endless,
		.admit_again = proxy_admit_again,
		.fill_receipt = fill_receipt};
	static const struct request_events events = {.body = proxy_body_piece,
		.drained = proxy_response_drained,
		.broken = on_broken,
		.done = on_done,
		.freed = on_freed};
	struct proxy_call *call = arena_alloc(&request->arena, sizeof(*call));

	if (!call) {
		request_refuse_memory(request);
		return;
	}
	call_init(&call->base, HANDLER_PROXY_CALL, &kind, request);
	memset((char *)call + sizeof(call->base), 0, sizeof(*call) - sizeof(call->base));
	request->events = &events;
	call_start(&call->base, CALL_AUTHENTICATE);
}

/* A project that does not exist is refused by the endpoints where they take the method, since they suggest a name. */
void proxy_find_route(struct request *request, struct route_match *match)
{
	static const struct route route = {.path = SLICE_INIT(PROXY_PREFIX "**"),
		.access = ACCESS_KEY,
		.permission = SCOPE_ENDPOINTS,
		.subject = API_HTTP,
		.begin = on_head,
		.handle = proxy_body_end};
	struct http_request *http = request->http;
	struct slice below = slice_after(http->head.path, strlen(PROXY_PREFIX)), rest = below;
	const struct project_settings *project;

	if (!slice_starts_with(http->head.path, SLICE(PROXY_PREFIX)))
		return;
	project = project_find_any(request->snapshot->endpoints, slice_cut(&rest, '/'));
	if (project ? project->kind != PROJECT_HTTP : match->route != NULL)
		return;
	*match = (struct route_match){.route = &route, .argument = below};
	if (project)
		proxy_move_key(request, project);
	http->proxied = true;
	http->body_max_bytes = INT64_MAX; /* body.c holds it to its route's */
}
