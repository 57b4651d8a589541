/* One request to the files or batches of a provider, under one credential. It is never retried elsewhere. */
#ifndef ROUTE_SERVE_BATCHES_ERRAND_H
#define ROUTE_SERVE_BATCHES_ERRAND_H

#include "proto/http/client.h"
#include "route/content/provider_objects/provider_object.h"
#include "route/providers/dialects/upstream.h"
#include "route/serve/request/request.h"

enum { ERRAND_WINDOW_BYTES = 64 * 1024, OBJECT_ID_BYTES_MAX = 200 };

struct errand {
	struct request *request; /* held while the errand runs */
	const struct deployment_option *option;
	struct slice anthropic_version, anthropic_beta;
	void (*done)(struct errand *errand);
	void (*data)(struct errand *errand, struct slice piece); /* of a 2xx response; NULL: it is collected */
	void (*room)(struct errand *errand);                     /* errand_is_behind() may be false again */
	/* Out. */
	bool running;
	unsigned status;   /* of a complete response; 0: there is none, and `cause` says why */
	const char *cause; /* static */
	struct text body;  /* padded */
	/* Its own. */
	bool chunked;
	struct http_call http;
	struct http_head head;
	struct http_upload upload;
	struct iovec whole;
};

struct errand_ask {
	const char *method;
	enum provider_object_kind kind;
	struct slice id;     /* empty: the collection */
	struct slice suffix; /* of the path, or its query */
	struct slice content_type, body;
	size_t streamed_bytes; /* the length of a body that errand_write() gives, or UPSTREAM_CHUNKED; 0: none */
};

/* False: it has not begun, and `cause` says why. Otherwise done() follows, unless it is cancelled. */
bool errand_start(struct errand *errand, const struct errand_ask *ask);
void errand_cancel(struct errand *errand); /* does nothing unless it runs; the caller holds the request */

/* For a streamed body of a running errand. False: out of memory. */
bool errand_write(struct errand *errand, struct slice bytes);
bool errand_end_body(struct errand *errand);
bool errand_is_behind(struct errand *errand); /* sends what was written; true: wait for room() */

static inline bool errand_succeeded(const struct errand *errand)
{
	return errand->status / 100 == 2;
}

/* Parses a successful response. False: it is none, or no JSON object. */
bool errand_parse(const struct errand *errand);

struct api_error errand_error(struct errand *errand); /* for the client, when it has not brought what it should */

/* The way to "provider/credential" for the request's workspace. NULL: no model is served by it any more. */
const struct deployment_option *errand_find_option(const struct request *request, struct slice credential);

bool errand_may_use(const struct request *request, const struct provider_settings *provider); /* its key */

/* The first way that the request's key may take to that provider, or to any of the dialect if `name` is empty. */
const struct deployment_option *errand_choose_option(
	const struct request *request, const struct dialect *dialect, struct slice name);

static inline struct slice errand_credential(const struct errand *errand)
{
	return slice_of_string(errand->option->of->credential->name);
}

#endif
