/* Answers and refusals: see respond.h. */
#include "route/serve/request/respond.h"

#include "route/serve/request/capture.h"
#include "route/providers/dialects/scim.h"
#include "route/serve/request/challenge.h"
#include "route/serve/request/held.h"
#include "route/serve/request/personal_key.h"

#include <assert.h>

enum { HEADERS_BYTES = 2560, PAGE_FIRST_BYTES = 16384, PAGE_BYTES_MAX = 16 * 1024 * 1024 };

static void add_source(struct request *request, struct text *headers)
{
	const struct answer_source *source = request->admin.source;

	header_add(headers, SLICE("X-Gateway-Source: "), source->name);
	if (!source->unanswered.size)
		return;
	headers->full |= !arena_text_reserve(&request->arena, headers, source->unanswered.size + HEADERS_BYTES);
	header_add(headers, SLICE("x-gateway-unanswered: "), source->unanswered);
}

void response_init(struct response *response, struct request *request, unsigned status, struct slice media_type)
{
	*response = (struct response){.headers = arena_text(&request->arena, HEADERS_BYTES)};
	request->status = status;
	header_add(&response->headers, SLICE("Content-Type: "), media_type);
	header_add(&response->headers, SLICE("x-request-id: "), request_id(request));
	if (request->dialect->id_header.data)
		header_add(&response->headers, request->dialect->id_header, request_id(request));
	if (request->admin.source)
		add_source(request, &response->headers);
	if (request->admin.etag && status < 300)
		header_add(&response->headers, SLICE("ETag: "), slice_of_string(request->admin.etag));
	if (request->admin.warning.data)
		header_add(&response->headers, SLICE("X-Gateway-Warning: "), request->admin.warning);
	if (request->identifying.personal_key_id)
		personal_key_add_header(request, &response->headers);
	response_allow_page(request, &response->headers);
}

void response_set_body(struct response *response, struct request *request, struct slice body)
{
	struct iovec *piece = arena_alloc(&request->arena, sizeof(*piece));

	if (!piece || !body.data) {
		response->headers.full = true;
		return;
	}
	*piece = iovec_of(body);
	response->body = piece;
	response->body_count = 1;
}

static void print_error(const struct dialect *dialect, struct api_error error, struct slice id, struct text *body)
{
	if (!error.type.data)
		error.type = api_error_type(error.status);
	dialect->print_error(&error, id, body);
}

/*
 * Clients give up on a wait that they think too long, but survive a second 429. So a limit by the minute names only
 * what they take: Claude Code ends beyond 60 s, and older SDKs ignore 60. A longer limit's wait is told as it is. So a
 * wait of about a minute is told as 59 s, or 30 s in Gemini's API.
 */
static uint32_t named_wait_s(const struct dialect *dialect, const struct api_error *error)
{
	enum { USUAL_PATIENCE_S = 59, MINUTE_LIMIT_S = 62 /* the window, its newest slot, and rounding */ };
	uint32_t patience_s = dialect->patience_s ? dialect->patience_s : USUAL_PATIENCE_S;

	if (error->status != 429 || error->final || error->retry_after_s > MINUTE_LIMIT_S)
		return error->retry_after_s;
	return error->retry_after_s < patience_s ? error->retry_after_s : patience_s;
}

/* Claude Code repeats a 401 for minutes in silence. With a key helper, it fetches a new key whatever it is told. */
static bool tells_of_ended_key(const struct api_error *error)
{
	return error->status == 401 && !error->relayed &&
	       (slice_equal(error->code, SLICE("expired_api_key")) ||
		       slice_equal(error->code, SLICE("revoked_api_key")));
}

void response_init_error(struct response *response, struct request *request, const struct api_error *error)
{
	struct api_error told = *error;
	size_t capacity = 1024 +
			  6 * (error->message.size + error->param.size + error->code.size + error->scope_name.size) +
			  error->upstream.size + error->members.size;
	struct text body = arena_text(&request->arena, capacity);

	told.retry_after_s = named_wait_s(request->dialect, error);
	print_error(request->dialect, told, request_id(request), &body);
	request->cause = error->code.size ? arena_copy(&request->arena, error->code) : api_error_type(error->status);
	response_init(response, request, error->status, request->dialect == &dialect_scim ? MEDIA_SCIM : MEDIA_JSON);
	response_set_body(response, request, text_or(&body, SLICE_NONE));
	if (told.retry_after_s)
		header_add_number(&response->headers, SLICE("Retry-After: "), told.retry_after_s);
	if (error->status == 401) /* RFC 9110 section 15.5.2 */
		challenge_print(request, &response->headers);
	text_add(&response->headers, error->headers);
	if (error->final || tells_of_ended_key(error))
		text_literal(&response->headers, "x-should-retry: false\r\n");
}

void respond_no_memory(struct http_request *http, const struct dialect *dialect)
{
	LOCAL_TEXT(body, 512);

	print_error(dialect, api_error_no_memory(), SLICE_NONE, &body);
	http_respond(http, 503, SLICE("Content-Type: application/json\r\nRetry-After: 1\r\n"), text_slice(&body));
}

/* The provider has billed the response, so SDKs must not send the request again. */
static void respond_paid_without_memory(struct request *request)
{
	struct api_error error = api_error_no_memory();
	LOCAL_TEXT(body, 512);

	error.message = SLICE("The gateway is out of memory. The provider has answered this call.");
	error.retry_after_s = 0;
	print_error(request->dialect, error, request_id(request), &body);
	http_respond(request->http, 503, SLICE("Content-Type: application/json\r\nx-should-retry: false\r\n"),
		text_slice(&body));
}

static void capture_begin(struct request *request, const struct response *response)
{
	struct capture *capture = request->http->user;

	capture->begin(capture, response);
}

static void capture_end(struct request *request, bool whole)
{
	struct capture *capture = request->http->user;

	capture->end(capture, whole);
}

void request_send(struct request *request, const struct response *response)
{
	assert(!request->head_sent);
	request->head_sent = true;
	if (response->headers.full)
		request->status = 503;
	if (request->gone)
		return;
	if (request->internal) {
		capture_begin(request, response);
		capture_end(request, !response->headers.full);
		return;
	}
	if (!response->headers.full)
		http_respond_borrowed(request->http, request->status, text_slice(&response->headers), response->body,
			response->body_count);
	else if (request->held.is_paid)
		respond_paid_without_memory(request);
	else
		respond_no_memory(request->http, request->dialect);
}

void request_send_head(struct request *request, const struct response *response)
{
	assert(!request->head_sent && !response->headers.full);
	request->head_sent = true;
	if (request->gone)
		return;
	if (request->internal)
		capture_begin(request, response);
	else
		http_begin(request->http, request->status, text_slice(&response->headers));
}

void request_send_sized_head(struct request *request, const struct response *response, uint64_t length)
{
	if (request->gone || request->internal) {
		request_send_head(request, response);
		return;
	}
	assert(!request->head_sent && !response->headers.full);
	request->head_sent = true;
	http_begin_sized(request->http, request->status, text_slice(&response->headers), length);
}

void request_end(struct request *request)
{
	if (request->gone)
		return;
	if (request->internal)
		capture_end(request, true);
	else
		http_end(request->http);
}

void request_break(struct request *request)
{
	if (request->gone)
		return;
	if (request->internal)
		capture_end(request, false);
	else
		http_break(request->http);
}

void request_answer(struct request *request, unsigned status, struct slice media_type, struct slice body)
{
	struct response response;

	response_init(&response, request, status, media_type);
	response_set_body(&response, request, body);
	request_send(request, &response);
}

void request_answer_json(struct request *request, const struct text *json)
{
	if (json->full)
		request_refuse_memory(request);
	else
		request_answer(request, 200, MEDIA_JSON, text_slice(json));
}

void request_answer_printed(struct request *request, struct slice media_type, request_printer *print)
{
	for (size_t capacity = PAGE_FIRST_BYTES; capacity <= PAGE_BYTES_MAX; capacity *= 4) {
		struct text text = arena_text(&request->arena, capacity);

		if (text.full)
			break;
		print(request, &text);
		if (!text.full) {
			request_answer(request, 200, media_type, text_slice(&text));
			return;
		}
	}
	request_refuse_memory(request);
}

/* The wildcard does not cover Authorization. Older browsers do not know it, so the names are repeated too. */
void request_answer_preflight(struct request *request, struct slice methods)
{
	struct slice names = request_header(request, SLICE("access-control-request-headers"));
	struct response response;

	response_init(&response, request, 200, MEDIA_JSON);
	response.headers.full |= !arena_text_reserve(&request->arena, &response.headers, names.size + HEADERS_BYTES);
	header_add(&response.headers, SLICE("Access-Control-Allow-Methods: "), methods);
	text_literal(
		&response.headers, "Access-Control-Max-Age: 600\r\nAccess-Control-Allow-Headers: Authorization, *");
	header_add(&response.headers, names.size ? SLICE(", ") : SLICE(""), names);
	request_send(request, &response);
}

void request_refuse(struct request *request, const struct api_error *error)
{
	struct api_error explained = *error;
	struct response response;

	request_explain_error(request, &explained);
	response_init_error(&response, request, &explained);
	request_send(request, &response);
}

bool request_refuse_invalid(struct request *request, struct slice code, struct slice message, struct slice param)
{
	const struct api_error error = api_error_of(400, code, message, param);

	request_refuse(request, &error);
	return false;
}

void request_refuse_overloaded(struct request *request, struct slice code, struct slice message)
{
	const struct api_error error = api_error_overloaded(code, message);

	request_refuse(request, &error);
}

bool request_refuse_memory(struct request *request)
{
	const struct api_error error = api_error_no_memory();

	request_refuse(request, &error);
	return false;
}
