/* The kind of call that serves files and batches: its routes, its verbs and its table of steps. See call.h. */
#include "route/serve/batches/batches.h"

#include "core/kconfig.h"
#include "route/serve/attempt/client_headers.h"
#include "route/serve/batches/intake.h"
#include "route/serve/call/guard.h"
#include "route/serve/request/challenge.h"

#include <assert.h>
#include <stdlib.h>

enum { CREATE_BYTES_MAX = 64 * 1024, HOST_BYTES_MAX = 256 };

enum verb { UPLOAD, CREATE, CREATE_INLINE, LIST, RETRIEVE, CANCEL, DELETE, DOWNLOAD };

/* clang-format off */
static const struct verb_row {
	object_step *begin, *finish;
	bool looks_up; /* begin() follows object_look_up() */
} verbs[] = {
	[UPLOAD]        = {intake_pump,     upload_finish,   false},
	[CREATE]        = {create_read,     create_finish,   false},
	[CREATE_INLINE] = {intake_pump,     create_finish,   false},
	[LIST]          = {list_begin,      list_finish,     false},
	[RETRIEVE]      = {verb_found,      verb_retrieve,   true},
	[CANCEL]        = {verb_found,      verb_cancel,     true},
	[DELETE]        = {verb_found_idle, verb_delete,     true},
	[DOWNLOAD]      = {verb_download,   verb_downloaded, true},
};
/* clang-format on */

static const struct verb_row *verb_of(const struct call *base)
{
	return &verbs[base->request->route->verb];
}

/* ---- the head ---- */

/* It only ever goes back to the client that named it. Without a host the URL is relative, which SDKs take too. */
static struct slice origin_of(struct request *request)
{
	struct slice host = request_header(request, SLICE("host"));
	struct text origin = arena_text(&request->arena, strlen("https://") + HOST_BYTES_MAX);

	if (host.size && host.size <= HOST_BYTES_MAX && slice_is_alnum_or(host, ".-_:[]"))
		challenge_print_origin(request, &origin);
	return text_or(&origin, SLICE_NONE);
}

/* A finish may run when the client has left, so what it needs of the head is copied. */
static enum call_step accept_head(struct call *base)
{
	struct object_call *call = object_call_of(base);
	struct request *request = base->request;
	struct transfer *transfer = &call->transfer;

	call->status.object = (struct provider_object){.owner = request_object_owner(request), .kind = call->kind};
	call->id = arena_copy(&request->arena, request->argument);
	call->origin = origin_of(request);
	transfer->anthropic_version = arena_copy(&request->arena, request_header(request, SLICE("anthropic-version")));
	transfer->anthropic_beta = arena_copy(&request->arena, client_betas(request, SLICE("anthropic-beta")));
	if (!call->id.data || !call->origin.data || !transfer->anthropic_version.data || !transfer->anthropic_beta.data)
		return call_refuse_memory(base);
	if (verb_of(base)->begin == intake_pump)
		return intake_open(call) ? CALL_NEXT : CALL_REFUSE;
	request->http->body_max_bytes = CREATE_BYTES_MAX;
	return request->route->verb != CREATE || request_check_media_type(request, false, &base->error) ? CALL_NEXT
													: CALL_REFUSE;
}

/* ---- the steps ---- */

static enum call_step receive(struct call *base)
{
	if (!object_call_of(base)->intake)
		return CALL_WAIT;
	base->request->http->passing =
		!base->request->identifying.has_waited; /* else the server may have gathered a beginning */
	return step_received(base);
}

static enum call_step received(struct call *base)
{
	enum call_step next = step_received(base);

	if (next != CALL_NEXT || !CONFIG(CLUSTER) || !base->request->worker->services->cluster)
		return next;
	return object_locate(object_call_of(base));
}

static enum call_step guard(struct call *base)
{
	if (object_call_of(base)->intake)
		return labels_open_guard(base);
	return base->request->route->verb == CREATE ? check_creation_body(base) : CALL_NEXT;
}

static enum call_step begin(struct call *base)
{
	struct object_call *call = object_call_of(base);

	call->begun = true;
	return verb_of(base)->looks_up ? object_look_up(call, verb_of(base)->begin) : verb_of(base)->begin(call);
}

static enum call_step finish(struct call *base)
{
	return verb_of(base)->finish(object_call_of(base));
}

static enum call_step go_on(struct call *base)
{
	return object_call_of(base)->then(object_call_of(base));
}

static void cancel(struct call *base)
{
	transfer_cancel(&object_call_of(base)->transfer);
}

static enum call_step refuse(struct call *base)
{
	return guard_counts_refusal(base) && !base->limits.asked ? limits_count_refusal(base) : step_refuse(base);
}

static enum call_step fail(struct call *base)
{
	cancel(base);
	return step_fail(base);
}

static enum call_step answer(struct call *base)
{
	if (base->outcome != OUTCOME_SERVED || !base->request->head_sent || base->receipt_lost)
		return step_answer(base);
	request_write(base->request, base->last_bytes);
	request_end(base->request);
	return CALL_NEXT;
}

/* clang-format off */
static const struct call_step_row steps[CALL_DONE] = {
	[CALL_AUTHENTICATE]  = {step_authenticate,  NULL,                 TO(REFUSE)},
	[CALL_RECEIVE]       = {receive,            received,             TO(REFUSE) | TO(DONE)},
	[CALL_USER]          = {step_user,          step_user_found,      TO(REFUSE)},
	[CALL_GUARD]         = {guard,              step_guard_resume,    TO(REFUSE)},
	[CALL_PRICE]         = {step_find_limits,   NULL,                 TO(REFUSE)},
	[CALL_LIMIT_ADDRESS] = {step_limit_address, step_address_decided, TO(REFUSE)},
	[CALL_LIMIT_KEY]     = {step_limit_key,     step_key_decided,     TO(REFUSE)},
	[CALL_ATTEMPT]       = {begin,              go_on,                TO(REFUSE) | TO(FAIL)},
	[CALL_SETTLE]        = {finish,             go_on,                TO(REFUSE) | TO(FAIL)},
	[CALL_RECEIPT]       = {step_receipt,       step_go_on,           0},
	[CALL_ANSWER]        = {answer,             NULL,                 0},
	[CALL_REFUSE]        = {refuse,             NULL,                 TO(RECEIPT) | TO(LIMIT_ADDRESS)},
	[CALL_FAIL]          = {fail,               NULL,                 TO(RECEIPT)},
	[CALL_ABANDON]       = {step_abandon,       NULL,                 TO(RECEIPT)},
	[CALL_CUT]           = {step_cut,           NULL,                 TO(REFUSE) | TO(FAIL)},
};
/* clang-format on */

/* ---- for the shared steps ---- */

static enum call_work work(const struct call *base)
{
	const struct object_call *call = object_call_of(base);

	return call->asked_provider ? WORK_UPSTREAM : call->begun ? WORK_CACHED : WORK_NONE;
}

/* A batch reserves when its call can no longer be interrupted. A client that has left may send the batch again. */
static bool may_wait_for_money(const struct call *base)
{
	return base->request->status != STATUS_CLIENT_GONE;
}

/* Its lines are at the provider already. */
static bool forget(struct call *)
{
	return false;
}

static void settle(struct call *base, struct limit_use *)
{
	create_release(object_call_of(base));
}

static void fill_receipt(struct call *base)
{
	const struct object_call *call = object_call_of(base);
	const struct deployment_option *option = call->transfer.option;

	if (base->outcome == OUTCOME_SERVED)
		base->receipt.reason = call->status.object.id.size ? call->status.object.id : call->found.id;
	if (!call->asked_provider)
		return;
	base->receipt.provider = slice_of_string(option->provider->name);
	base->receipt.credential = option->credential ? slice_of_string(option->credential->name) : SLICE_NONE;
}

/* ---- the request ---- */

static void on_body_piece(struct request *request, struct slice piece)
{
	struct object_call *call = request_handler(request, HANDLER_OBJECT_CALL);

	if (!call->intake || !call_is_open(&call->base))
		return;
	if (!request->http->passing)
		piece = request->http->body;
	request->http->passing = true;
	intake_add(call, piece, false);
}

static void on_body_end(struct request *request)
{
	struct object_call *call = request_handler(request, HANDLER_OBJECT_CALL);

	if (!call->intake)
		call_wake(&call->base, CALL_RECEIVE);
	else if (call_is_open(&call->base))
		intake_add(call, request->http->body, true);
}

static void on_freed(struct request *request)
{
	struct object_call *call = request_handler(request, HANDLER_OBJECT_CALL);

	assert(!call->pending && !call->transfer.running);
	if (call->intake)
		line_end(&call->intake->line);
	free(call->found_memory);
	free(call->page.bytes);
	call_fini(&call->base);
}

/* Both APIs have /v1/files, and only Anthropic's clients send their version. */
static enum provider_object_kind kind_of(const struct request *request)
{
	if (request->route->subject == API_FILES)
		return request_header(request, SLICE("anthropic-version")).data ? OBJECT_ANTHROPIC_FILE
										: OBJECT_OPENAI_FILE;
	return slice_starts_with(request->route->path, SLICE("/v1/messages/")) ? OBJECT_ANTHROPIC_BATCH
									       : OBJECT_OPENAI_BATCH;
}

static void on_head(struct request *request)
{
	static const struct call_kind kind = {.steps = steps,
		.work = work,
		.cancel = cancel,
		.accept_head = accept_head,
		.forget = forget,
		.may_wait_for_money = may_wait_for_money,
		.settle = settle,
		.fill_receipt = fill_receipt};
	static const struct request_events events = {.body = on_body_piece,
		.drained = download_drained,
		.broken = call_client_left,
		.done = call_request_done,
		.freed = on_freed};
	struct object_call *call = arena_zalloc(&request->arena, sizeof(*call));

	request->dialect = object_dialect(kind_of(request));
	if (!call) {
		request_refuse_memory(request);
		return;
	}
	call_init(&call->base, HANDLER_OBJECT_CALL, &kind, request);
	call->kind = kind_of(request);
	call->transfer.request = request;
	request->events = &events;
	call_start(&call->base, CALL_AUTHENTICATE);
}

#define ROUTE(method, path, what, action, ...)                                                                         \
	{HTTP_##method, SLICE_INIT(path), ACCESS_KEY, SCOPE_##what, .subject = API_##what, .verb = action,             \
		.begin = on_head, .handle = on_body_end, __VA_ARGS__}

static const struct route routes[] = {
	ROUTE(POST, "/v1/files", FILES, UPLOAD, .streams = true),
	ROUTE(GET, "/v1/files", FILES, LIST),
	ROUTE(GET, "/v1/files/*", FILES, RETRIEVE),
	ROUTE(DELETE, "/v1/files/*", FILES, DELETE),
	ROUTE(GET, "/v1/files/*/content", FILES, DOWNLOAD),
	ROUTE(POST, "/v1/batches", BATCHES, CREATE),
	ROUTE(GET, "/v1/batches", BATCHES, LIST),
	ROUTE(GET, "/v1/batches/*", BATCHES, RETRIEVE),
	ROUTE(POST, "/v1/batches/*/cancel", BATCHES, CANCEL),
	ROUTE(POST, "/v1/messages/batches", BATCHES, CREATE_INLINE, .streams = true),
	ROUTE(GET, "/v1/messages/batches", BATCHES, LIST),
	ROUTE(GET, "/v1/messages/batches/*", BATCHES, RETRIEVE),
	ROUTE(DELETE, "/v1/messages/batches/*", BATCHES, DELETE),
	ROUTE(POST, "/v1/messages/batches/*/cancel", BATCHES, CANCEL),
	ROUTE(GET, "/v1/messages/batches/*/results", BATCHES, DOWNLOAD),
	{0},
};

const struct route *const batches_routes[] = {routes, NULL};
