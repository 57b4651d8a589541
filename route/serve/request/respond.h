/*
 * Answers and refusals to a request's client. None of these sends anything to a client that is gone, and none frees the
 * request. A body is not copied: it lies in the request's arena, or is static.
 */
#ifndef ROUTE_SERVE_REQUEST_RESPOND_H
#define ROUTE_SERVE_REQUEST_RESPOND_H

#include "route/serve/request/request.h"

#define MEDIA_JSON SLICE("application/json")
#define MEDIA_EVENTS SLICE("text/event-stream; charset=utf-8")

void request_answer(struct request *request, unsigned status, struct slice media_type, struct slice body);

/* 200 with that JSON; 503 (out of memory) when the text is full. */
void request_answer_json(struct request *request, const struct text *json);

/* Prints into ever larger memory until it fits, and answers 200; 503 when it never does. */
typedef void request_printer(const struct request *request, struct text *text);
void request_answer_printed(struct request *request, struct slice media_type, request_printer *print);

/* In the client's dialect. The error's texts are copied. A result is always false, for a failed check to return. */
void request_refuse(struct request *request, const struct api_error *error);
bool request_refuse_invalid(
	struct request *request, struct slice code, struct slice message, struct slice param);    /* 400 */
void request_refuse_overloaded(struct request *request, struct slice code, struct slice message); /* 503 */
bool request_refuse_memory(struct request *request); /* works without memory */

/* For a handler that adds headers of its own, or that prepares its answer before it may send it. */
struct response {
	struct text headers; /* if full, headers or body ran out of memory, and request_send() answers 503 */
	const struct iovec *body;
	unsigned body_count;
};

/* These set request->status, and begin the headers with those that every answer has. */
void response_init(struct response *response, struct request *request, unsigned status, struct slice media_type);
void response_init_error(struct response *response, struct request *request, const struct api_error *error);
void response_set_body(struct response *response, struct request *request, struct slice body);
void request_send(struct request *request, const struct response *response);

/* The origin is never named, since a browser sends neither cookies nor a certificate where it is `*`. */
static inline void response_allow_page(const struct request *request, struct text *headers)
{
	if (request->identifying.from_allowed_page)
		text_literal(headers,
			"Access-Control-Allow-Origin: *\r\nAccess-Control-Expose-Headers: *\r\nVary: Origin\r\n");
}

void request_answer_preflight(struct request *request, struct slice methods);

/* An answer that is written in pieces, which are copied. */
void request_send_head(struct request *request, const struct response *response);
void request_send_sized_head(struct request *request, const struct response *response, uint64_t length);
void request_end(struct request *request);
void request_break(struct request *request); /* the framing says that this is not all */

/* False: the client reads slowly; write no more than needed until events->drained(). */
static inline bool request_write(struct request *request, struct slice bytes)
{
	return request->gone || !bytes.size || http_write(request->http, bytes);
}

/* The same for bytes that may wait for http.stream_hold_ms. */
static inline bool request_write_unhurried(struct request *request, struct slice bytes)
{
	return request->gone || !bytes.size || http_write_unhurried(request->http, bytes);
}

/* The same for bytes that stay unchanged in the request's arena. Many of them are not copied. */
static inline bool request_write_lasting(struct request *request, struct slice bytes)
{
	enum { COPIED_BYTES_MAX = 64 * 1024 };

	if (bytes.size <= COPIED_BYTES_MAX)
		return request_write(request, bytes);
	return request->gone || http_write_borrowed(request->http, bytes);
}

/* `name` ends with ": ". */
static inline void header_add(struct text *headers, struct slice name, struct slice value)
{
	text_append(headers, name, value, "\r\n");
}

static inline void header_add_number(struct text *headers, struct slice name, uint64_t value)
{
	text_append(headers, name, value, "\r\n");
}

/* For who has no memory for a request. */
void respond_no_memory(struct http_request *http, const struct dialect *dialect);

/* A 413 that names http.max_body_bytes. `subject` begins its sentence. */
static inline struct api_error request_error_too_large(struct request *request, const char *subject)
{
	return api_error_of(413, SLICE("body_too_large"),
		arena_format(&request->arena, SLICE("The request is larger than http.max_body_bytes."),
			"%s is larger than the %llu bytes of http.max_body_bytes. Send less.", subject,
			(unsigned long long)request->settings->http.max_body_bytes),
		SLICE_NONE);
}

#endif
