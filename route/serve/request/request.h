/*
 * The client's side of one HTTP request: its id, its arena, who calls, and the configuration that it runs under. Pages,
 * the admin API and model calls all begin here; respond.h ends a request.
 *
 * A request lives while anybody holds it: the HTTP server until the answer is out, and each message to another thread
 * until its reply was handled. So a reply may find it `gone`, and must not read `http`, what points into it, or
 * `client` then.
 */
#ifndef ROUTE_SERVE_REQUEST_REQUEST_H
#define ROUTE_SERVE_REQUEST_REQUEST_H

#include "core/arena_text.h"
#include "core/log.h"
#include "proto/http/server.h"
#include "route/providers/dialects/dialect.h"
#include "route/content/stored/stored_content.h"
#include "route/oidc/person.h"
#include "route/serve/request/handler_type.h"
#include "route/serve/request/worker.h"
#include "route/control/snapshot/shard_snapshot.h"

enum { REQUEST_ID_BYTES = 4 + ULID_TEXT_BYTES /* req_... */ };
enum { REQUEST_ARENA_BYTES_MAX = 160 * 1024 * 1024 }; /* of a further arena; a request's own has call_memory_bytes */

struct limit_answer;
struct request;

/* For a handler that follows its client from the head to the last byte, as a model call does. */
struct request_events {
	void (*body)(struct request *request, struct slice piece); /* a watched body grew (proto/http/server.h) */
	void (*drained)(struct request *request);                  /* after request_write() returned false */
	void (*broken)(struct request *request, unsigned status);  /* the client left, or the server refused the body */
	void (*done)(struct request *request);                     /* counts and logs it; `http` goes afterwards */
	void (*freed)(struct request *request);
};

/* For the headers X-Gateway-Source and x-gateway-unanswered. Without `unanswered`, the response lacks the second. */
struct answer_source {
	struct slice name, unanswered;
};

struct request {
	struct worker *worker;
	struct http_request *http;             /* NULL once the server is done with it */
	struct shard_snapshot *shard_snapshot; /* a reference, which keeps the next two */
	const struct snapshot *snapshot;
	const struct settings *settings;
	struct arena arena;
	struct holding held;                 /* held.h */
	struct request_offload *offload;     /* NULL: no large work or memory so far */
	struct request_postponed *postponed; /* NULL: it does not wait for its turn; see postpone.h */
	unsigned holds;
	bool offloaded; /* another thread has it: see offload.h */
	bool internal;  /* `http` is not the server's */
	struct ulid id;
	char id_text[REQUEST_ID_BYTES];
	uint64_t received_ns, received_wall_ns;
	/* Where it goes. */
	const struct route *route;
	struct slice argument;               /* what stands for the route's `*` */
	struct slice deployment;             /* the model in a path of Azure's, escaped; NULL data: none */
	const struct dialect *dialect;       /* the client's */
	const struct request_events *events; /* NULL: it is a page */
	struct {
		void *state;
		enum handler_type type;
	} handler; /* only for request_handler() and request_set_handler() */
	bool on_admin_listener;
	struct trace *trace; /* NULL: none has begun */
	/* Who calls. */
	const struct sockaddr_storage *client; /* the peer, or whom a trusted proxy names */
	struct slice client_certificate;       /* tls/identity.h; NULL data: none was asked for */
	struct caller caller;                  /* whom the credential names, before any check */
	const struct person *person;           /* whom a token names; many may share a key. NULL: no token */
	enum token_fault token_fault;
	const struct key_settings *key;
	const struct workspace_settings *workspace; /* the key's; NULL: unknown */
	const struct limit_subject *subject;        /* the key's limits */
	const struct limit_answer *admission;       /* by route/serve/call/admission.c; NULL: it was not asked */
	bool master_key;                            /* the caller sent the master key */
	struct {
		const struct admin_token_settings *token; /* NULL: the master key */
		const struct bounds *bounds;              /* NULL: the token has none */
		const struct answer_source *source;       /* NULL: the response does not say who answered */
		const char *etag;                         /* of the stored object in the response; NULL: none */
		struct slice warning;                     /* for X-Gateway-Warning; NULL data: none */
		struct history_request *history;          /* route/serve/local/history.c; NULL: it has asked no table */
	} admin; /* of an admin route; `source` and `history` also of a holder's query */
	struct {
		const char *personal_key_id; /* which stands in for the person's token; NULL: none */
		struct slice disabled_user;  /* whom the request was refused for; NULL data: nobody */
		bool waits, has_waited;      /* see request_identify() */
		bool body_came_early;        /* it was complete while the request waited */
		bool from_allowed_page;      /* a web page of another origin has sent it, and may read the response */
	} identifying;
	/* Its answer. */
	unsigned status;
	struct slice cause; /* the code of its error, for the log; NULL data: none */
	bool head_sent;
	bool gone; /* nothing more can be sent to the client */
};

/* Both give the caller the first hold, and NULL when out of memory. An internal request has no client. */
struct request *request_open(struct worker *worker, struct shard_snapshot *snapshot, struct http_request *http);
struct request *request_open_internal(const struct request *on_behalf_of, struct slice body);
/* For work that the gateway does by itself. It has no `http`, no route and no key yet. */
struct request *request_open_background(struct worker *worker, struct shard_snapshot *snapshot);

bool request_set_person(struct request *request, const struct person *person); /* copies it; false: out of memory */

static inline void request_hold(struct request *request)
{
	request->holds++;
}

void request_release(struct request *request); /* may free it */

/* Attaches the state of the code that serves the request. That code owns the memory. */
static inline void request_set_handler(struct request *request, enum handler_type type, void *state)
{
	request->handler.state = state;
	request->handler.type = type;
}

/* Returns that state, and stops the program unless it has this type. Every kind of call is also a HANDLER_CALL. */
static inline void *request_handler(const struct request *request, enum handler_type type)
{
	assert(type == HANDLER_CALL ? request->handler.type >= HANDLER_CALL : request->handler.type == type);
	return request->handler.state;
}

/* Whose time its work takes: its workspace's, and within that its key's or its person's. */
struct fair_owner request_time_owner(const struct request *request);

/* Events from the HTTP server. request_done() releases the first hold. */
void request_client_left(struct request *request);
void request_refused_by_server(struct request *request, unsigned status);
void request_done(struct request *request);

/* Writes the line of the access log, with `more_count` further fields. */
enum { REQUEST_LOG_FIELDS_MAX = 10 };
void request_log(const struct request *request, const struct log_field *more, unsigned more_count);

static inline bool request_is_logged(const struct request *request)
{
	return request->worker->log && request->settings->log.access;
}

struct stored_scope request_stored_scope(struct request *request);
struct stored_content *request_new_stored(struct request *request); /* in the arena; NULL: out of memory */

void request_id_print(const struct ulid *id, char text[static REQUEST_ID_BYTES]);
bool request_id_parse(struct slice text, struct ulid *id);

static inline struct slice request_id(const struct request *request)
{
	return slice_of(request->id_text, REQUEST_ID_BYTES);
}

/* `name` is in lower case. NULL data: there is no such header. */
static inline struct slice request_header(const struct request *request, struct slice name)
{
	return http_header(&request->http->head, name);
}

static inline uint64_t request_now_ns(const struct request *request)
{
	return shard_now_ns(request->worker->shard);
}

static inline struct timers *request_timers(const struct request *request)
{
	return &request->worker->shard->timers;
}

/* Whether the prompts, or the responses, of the request's key are stored. */
static inline bool request_stores(const struct request *request, enum stored_part part)
{
	const struct key_settings *key = request->key;

	return request->workspace &&
	       storing_applies(&key->storing, key->team_rules ? &key->team_rules->storing : nullptr,
		       &request->workspace->storing, part);
}

#endif
