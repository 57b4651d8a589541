/*
 * One HTTP request to a provider or to a project's backend. It runs on one shard.
 *
 *   idle -> upstream_start() -> waiting for an address or a token -> sent -> on_end(), on_failed() or a cancel -> idle
 *
 * A 401 may lead from "sent" back to "waiting", once. The owner embeds the struct and starts it zeroed. It keeps the
 * struct, the snapshot and all that the request points to until the call is idle, and may then start it again.
 */
#ifndef ROUTE_SERVE_UPSTREAM_UPSTREAM_H
#define ROUTE_SERVE_UPSTREAM_UPSTREAM_H

#include "proto/http/proxy.h"
#include "route/control/snapshot/backend_address.h"
#include "route/providers/dialects/upstream.h"
#include "route/serve/upstream/token.h"

enum { UPSTREAM_CAUSE_BYTES = HTTP_PROXY_FAILURE_BYTES, UPSTREAM_RESPONSE_HEAD_BYTES_MAX = 65536 };

struct upstream_failure {
	enum upstream_problem problem; /* why nothing was sent; UPSTREAM_READY: see `http` */
	enum http_failure http;
	enum receipt_cause connection;
	const char *cause; /* as in "its name has no address"; it holds no secret, and lasts only for on_failed() */
};

/* As struct http_call_handler. No callback comes from inside a function of this header. */
struct upstream_call;
struct upstream_handler {
	void (*on_head)(struct upstream_call *call); /* may be NULL */
	void (*on_data)(struct upstream_call *call, struct slice data);
	void (*on_room)(struct upstream_call *call);
	void (*on_end)(struct upstream_call *call);
	void (*on_failed)(struct upstream_call *call, const struct upstream_failure *failure);
};

/* What follows a 401 for a credential that renews itself. */
enum upstream_on_401 {
	UPSTREAM_REPEAT, /* a renewal and, unless there is an upload, one more try that the owner does not see */
	UPSTREAM_RENEW,  /* only the renewal: the owner gets the response, and decides by `has_newer_token` */
	UPSTREAM_REPORT, /* nothing: the owner gets the response */
};

/* For whom a request goes to a backend with `per_caller`. */
struct upstream_caller {
	struct slice lines;                           /* whole header lines */
	const struct credential_settings *credential; /* its slot has the caller's token; NULL: the backend's applies */
	void (*renew)(void *owner);                   /* starts a renewal of that token, if one is due */
	void *owner;
};

struct upstream_options {
	const struct upstream_handler *handler;
	struct shard_snapshot *snapshot;
	struct arena *arena;
	const struct backend *backend;        /* of the snapshot; NULL: the request goes to a provider */
	const struct upstream_caller *caller; /* NULL: nobody */
	struct upstream_request provider;     /* that provider, its credential, and what its dialect writes */
	unsigned provider_index;
	struct slice key_header;  /* a backend may get provider.credential: its key goes here; NULL data: as a bearer */
	struct slice method;      /* NULL data: `lines` are the whole head */
	struct slice path, query; /* a backend's path is below its URL; NULL data in `path`: out of memory */
	struct slice lines;       /* further header lines; NULL data: out of memory */
	struct slice body;
	const struct iovec *pieces; /* in place of `body`, unless piece_count is 0 */
	unsigned piece_count;
	struct http_upload *upload;
	struct http_timeouts timeouts;
	uint64_t wait_max_ns;       /* for an address and a token; with a caller's token, TOKEN_WAIT_NS */
	uint64_t body_bytes_max;    /* of the response */
	uint32_t head_bytes_max;    /* likewise; 0: UPSTREAM_RESPONSE_HEAD_BYTES_MAX */
	bool has_whole_path;        /* `path` replaces that of the backend's URL */
	bool upgrade, closes, once; /* as in struct http_call */
	bool paused;                /* as after upstream_pause() */
	enum upstream_on_401 on_401;
};

struct upstream_call {
	struct upstream_options options;
	struct http_call http;
	struct http_head head; /* of the response */
	bool has_newer_token;  /* the response is a 401, and starting again may send another token */
	/* Private. */
	struct backend_address address;
	struct upstream_token token;
	enum upstream_problem problem;
	struct text request_head;
	struct iovec body;
	struct timer timer; /* armed while the call waits, or until it reports a problem */
	uint64_t wait_until_ns;
};

void upstream_start(struct upstream_call *call, const struct upstream_options *options);
void upstream_cancel(struct upstream_call *call);             /* accepts an idle call */
void upstream_pause(struct upstream_call *call, bool paused); /* the response's body */
void upstream_push(struct upstream_call *call);               /* more was given to the upload */

static inline bool upstream_is_waiting(const struct upstream_call *call)
{
	return timer_armed(&call->timer);
}

static inline bool upstream_is_running(const struct upstream_call *call)
{
	return call->http.active || upstream_is_waiting(call);
}

/* Appends why a call failed: what TLS or the outbound proxy found, or else the name of the failure. */
void upstream_describe_failure(struct text *cause, const struct http_call *http, enum http_failure failure, int error);

enum receipt_cause upstream_connection_cause(int error); /* of a negative errno */

/* Whether the gateway is out of descriptors or local ports, which says nothing about the upstream's health. */
bool upstream_lacks_socket(enum http_failure failure, int error);

#endif
