/* The routes of model calls, and their handlers for a request's events: head, body, slow reading, end. */
#include "route/serve/model/response/response.h"
#include "route/serve/model/steps.h"

#include "route/serve/attempt/upload.h"
#include "route/serve/model/cache/cache.h"
#include "route/serve/model/intake/intake.h"

/* ---- a form that is sent upstream as it arrives ---- */

static void pass_upload(struct model_call *call, struct slice piece)
{
	if (!call_is_open(&call->base))
		return;
	if (!upload_add(call->payload.upload, piece, &call->base.error)) {
		call_interrupt(&call->base, CALL_REFUSE);
		return;
	}
	if (call->attempts.latest)
		attempt_upload_grew(call->attempts.latest);
	upload_throttle_client(call->payload.upload);
}

/* CALL_PLAN decides whether the form is sent upstream as it arrives. */
static void begin_upload(struct model_call *call)
{
	struct http_request *http = call->request->http;
	struct upload *upload;
	int result = upload_open(call->request, &upload);

	if (result < 0)
		call_interrupt(&call->base, call_refuse_memory(&call->base));
	if (result <= 0)
		return;
	call->payload.upload = upload;
	call->payload.form = &upload->form;
	call_wake(&call->base, CALL_RECEIVE);
	if (http->passing)
		pass_upload(call, slice_after(http->body, upload->head_bytes));
}

static void end_upload(struct model_call *call)
{
	struct payload *payload = &call->payload;
	bool accepted = upload_read_tail(payload->upload, &call->base.error) &&
			payload_read(payload, &call->base.error) && body_user_read_late(call);

	if (!accepted) {
		call_interrupt(&call->base, CALL_REFUSE);
		return;
	}
	upload_complete(payload->upload);
	if (!call->attempts.latest)
		return;
	if (payload->stream)
		client_stream_open(call);
	attempt_upload_grew(call->attempts.latest);
}

/* ---- events ---- */

static void on_body_piece(struct request *request, struct slice piece)
{
	struct model_call *call = request_handler(request, HANDLER_MODEL_CALL);

	if (!call_is_open(&call->base))
		return;
	if (request->http->passing)
		pass_upload(call, piece);
	else if (body_count(&call->base, request->http->body.size) && request->http->watched)
		begin_upload(call);
}

static void on_body_end(struct request *request)
{
	struct model_call *call = request_handler(request, HANDLER_MODEL_CALL);

	if (!request->http->passing)
		call_wake(&call->base, CALL_RECEIVE);
	else if (call_is_open(&call->base))
		end_upload(call);
}

static void on_drained(struct request *request)
{
	struct model_call *call = request_handler(request, HANDLER_MODEL_CALL);

	if (call->attempts.latest)
		attempt_resume(call->attempts.latest, PAUSE_CLIENT);
	else if (call->cache)
		cache_client_drained(call);
}

/* The call may still wait for the store. */
static void on_done(struct request *request)
{
	struct model_call *call = request_handler(request, HANDLER_MODEL_CALL);

	call->payload.body = SLICE_NONE; /* the HTTP server may own it */
	call_count_and_log(call);
}

static void on_head(struct request *request)
{
	static const struct request_events events = {.body = on_body_piece,
		.drained = on_drained,
		.broken = call_client_left,
		.done = on_done,
		.freed = model_call_free};
	enum api api = request->route->subject;
	struct model_call *call = model_call_make(request, api == API_ENDPOINT ? API_CHAT_COMPLETIONS : api);

	if (!call) {
		request_refuse_memory(request);
		return;
	}
	if (request->route->dialect)
		request->dialect = request->route->dialect;
	request->events = &events;
	call_start(&call->base, CALL_AUTHENTICATE);
}

#define ROUTE(api, path, scope, ...)                                                                                   \
	{HTTP_POST, SLICE_INIT(path), ACCESS_KEY, scope, .subject = api, .begin = on_head, .handle = on_body_end},

static const struct route routes[] = {API_ROWS(ROUTE){0}};

#define GEMINI_ROUTE(method, api, scope)                                                                               \
	{HTTP_POST, SLICE_INIT("/v1beta/models/**:" method), ACCESS_KEY, scope, .subject = api, .begin = on_head,      \
		.handle = on_body_end, .dialect = &dialect_gemini}

/* Google's methods that have no API of their own. */
static const struct route gemini_routes[] = {
	GEMINI_ROUTE("streamGenerateContent", API_GEMINI, SCOPE_CHAT),
	GEMINI_ROUTE("batchEmbedContents", API_EMBEDDINGS, SCOPE_EMBEDDINGS),
	GEMINI_ROUTE("embedContent", API_EMBEDDINGS, SCOPE_EMBEDDINGS),
	{HTTP_POST, SLICE_INIT("/v1/interactions"), ACCESS_KEY, SCOPE_RESPONSES, .subject = API_RESPONSES,
		.begin = on_head, .handle = on_body_end, .dialect = &dialect_interactions},
	{0},
};

const struct route *const model_call_routes[] = {routes, gemini_routes, NULL};
