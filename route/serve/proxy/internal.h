/* One call through the HTTP gateway, and what its files offer each other. */
#ifndef ROUTE_SERVE_PROXY_INTERNAL_H
#define ROUTE_SERVE_PROXY_INTERNAL_H

#include "route/serve/upstream/upstream.h"
#include "route/serve/websocket/client.h"

#define PROXY_PREFIX "/api/"

/* A bit for each header of a head, by its index. */
struct header_set {
	uint64_t words[HTTP_HEADERS_MAX / 64];
};

struct proxy_body {
	struct slice whole;        /* unless it streams */
	struct http_upload upload; /* `filling` also gathers a body that does not stream */
	uint64_t received_bytes;
	bool streams;
};

/* One request to one upstream. */
struct proxy_attempt {
	struct upstream_call upstream;
	uint64_t started_ns;
	bool counted, probe; /* health_begin() was called and health_end() was not; and what the first returned */
};

struct proxy_response {
	unsigned status; /* the upstream's; 0: no response is being passed on */
	bool sized;
	uint64_t length, received_bytes;
};

/* It makes attempts until one's response is passed on (response.status). It lies in its request's arena. */
struct proxy_call {
	struct call base;
	const struct http_route_settings *route;
	const struct backend_group *upstreams;
	struct slice path; /* below the project, normalised */
	struct header_set hop_headers;
	bool websocket; /* the request asks for one; after a 101 its frames pass unread */
	struct cost price;
	struct proxy_body body;
	struct proxy_response response;
	uint32_t tried; /* a bit for each upstream */
	unsigned attempt_count;
	struct proxy_attempt attempt; /* the latest */
};

static inline struct proxy_call *proxy_call_of(const struct call *call)
{
	return container_of((struct call *)(uintptr_t)call, struct proxy_call, base);
}

static inline const struct http_head *proxy_request_head(const struct proxy_call *call)
{
	return &call->base.request->http->head;
}

static inline const struct backend *proxy_backend(const struct proxy_call *call)
{
	return call->attempt.upstream.options.backend;
}

/* ---- steps.c ---- */

/* Ends an open call with base.error from outside its steps, also after its response has begun. */
void proxy_stop(struct proxy_call *call);

/* ---- key.c ---- */

void proxy_move_key(struct request *request, const struct project_settings *project);
/* Some SDKs send their key in the query or the body too. A body that streams is not searched. False: out of memory. */
bool proxy_remove_key(struct proxy_call *call, struct slice *query);

/* ---- match.c ---- */

call_step_function proxy_match, proxy_admit_again;

/* ---- body.c ---- */

call_step_function proxy_receive;
enum call_step proxy_refuse_large_body(struct proxy_call *call);
void proxy_body_piece(struct request *request, struct slice piece);
void proxy_body_end(struct request *request);

/* ---- attempts.c ---- */

call_step_function proxy_attempt;
void proxy_cancel_attempt(struct proxy_call *call);

/* ---- headers.c ---- */

/* Finds the headers that Connection names. False: it names too many. */
bool proxy_find_hop_headers(const struct http_head *head, struct header_set *set);

bool proxy_has_unexpected_body(const struct proxy_call *call); /* its request then closes its connection */

/* Both have NULL data or are full when out of memory. */
struct slice proxy_write_request_headers(struct proxy_call *call);
struct text proxy_write_response_headers(const struct proxy_call *call, const struct header_set *hop_headers);

/* ---- response.c ---- */

/* False: base.error says why the attempt's response cannot be passed on. */
bool proxy_response_begin(struct proxy_call *call);
void proxy_response_data(struct proxy_call *call, struct slice data);
void proxy_response_drained(struct request *request);
void proxy_charge(struct proxy_call *call); /* the price, unless the upstream's status is an error */
call_step_function proxy_settle, proxy_answer;

#endif
