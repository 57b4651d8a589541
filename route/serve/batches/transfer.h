/* One request to the files or batches of a provider, under one credential. It is never retried elsewhere. */
#ifndef ROUTE_SERVE_BATCHES_TRANSFER_H
#define ROUTE_SERVE_BATCHES_TRANSFER_H

#include "route/content/provider_objects/provider_object.h"
#include "route/serve/batches/credentials.h"
#include "route/serve/upstream/upstream.h"

enum { TRANSFER_WINDOW_BYTES = 64 * 1024 };

struct transfer {
	struct request *request; /* held while the transfer runs */
	const struct deployment_option *option;
	struct slice anthropic_version, anthropic_beta;
	void (*done)(struct transfer *transfer);
	void (*data)(struct transfer *transfer, struct slice piece); /* of a 2xx response; NULL: it is collected */
	void (*room)(struct transfer *transfer);                     /* transfer_is_behind() may be false again */
	/* Out. */
	bool running;
	unsigned status;        /* of a complete response; 0: there is none, and `cause` says why */
	uint32_t retry_after_s; /* as a 429 or a 503 has asked; 0: it has not */
	char cause[UPSTREAM_CAUSE_BYTES];
	struct text body; /* padded */
	/* Its own. */
	bool chunked;
	struct upstream_call upstream;
	struct http_upload upload;
};

struct transfer_ask {
	const char *method;
	enum provider_object_kind kind;
	struct slice id;     /* empty: the collection */
	struct slice suffix; /* of the path, or its query */
	struct slice content_type, body;
	size_t streamed_bytes; /* the length of a body that transfer_write() gives, or UPSTREAM_CHUNKED; 0: none */
};

/* done() follows in a later turn, unless the transfer is cancelled. */
void transfer_start(struct transfer *transfer, const struct transfer_ask *ask);
void transfer_cancel(struct transfer *transfer); /* does nothing unless it runs; the caller holds the request */

/* For a streamed body of a running transfer. False: out of memory. */
bool transfer_write(struct transfer *transfer, struct slice bytes);
bool transfer_end_body(struct transfer *transfer);
bool transfer_is_behind(struct transfer *transfer); /* sends what was written; true: wait for room() */

static inline bool transfer_succeeded(const struct transfer *transfer)
{
	return transfer->status / 100 == 2;
}

/* Parses a successful response. False: it is none, or no JSON object. */
bool transfer_parse(const struct transfer *transfer);

struct api_error transfer_error(struct transfer *transfer); /* for the client, when it has not brought what it should */

static inline struct slice transfer_credential(const struct transfer *transfer)
{
	return slice_of_string(transfer->option->of->credential->name);
}

#endif
