/*
 * Idempotency-Key: the same key with the same request gets the first response for a day, without another call. The
 * key is claimed before any provider call, holds the response once there is one, and is free again when the request
 * ends without one.
 *
 *   row: state (1), when the process that wrote it began (8), SHA-256 of path and body (32), the response's body
 *
 * A claim that another process left behind is void, unless that process is retired and may still run. To decide
 * which, a claim holds, instead of the body, the oldest retired process's start time (8).
 *
 * In a cluster a claim is tentative at first. Its node then asks the others of its region, and confirms it only if none
 * has a row. Of two claims at least one sees the other: the higher node withdraws, and the lower one asks again. One
 * owner by hash could not decide this: for a day after the members change, any of them may have the key. A response is
 * copied to a second node, since a dead one is not asked.
 */
#ifndef ROUTE_CONTENT_STORED_IDEMPOTENCY_H
#define ROUTE_CONTENT_STORED_IDEMPOTENCY_H

#include "proto/http/server.h"
#include "route/content/stored/stored_content.h"
#include "route/content/stored/recording.h"

enum { IDEMPOTENCY_HEAD_BYTES = 1 + 8 + 32, IDEMPOTENCY_KEY_BYTES_MAX = 255 };

struct idempotency { /* Set kept.scope and zero the rest. */
	struct stored_content stored;
	struct recording sent; /* A stream that overflows this is not stored, and its key is freed. */
	struct slice row;      /* the row with the response; NULL data: nothing to store */
	stored_done *done;
	char head[IDEMPOTENCY_HEAD_BYTES + 8];
	struct slice rival; /* another request's row */
	unsigned rounds;    /* times that the other nodes were asked again */
	struct timer pause; /* between two rounds */
	bool claimed;       /* The stored row is this request's claim. */
	bool closed;
};

/* The first response to the same request. */
struct replay {
	struct slice body; /* NULL data: there is none */
	bool streamed;
};

/* On any thread, before the claim. `started_ns` is when this process began. */
void idempotency_hash(struct idempotency *idempotency, const struct http_request *request, uint64_t started_ns);

enum stored_progress idempotency_claim(
	struct idempotency *idempotency, struct slice key, stored_done *done, struct api_error *refusal);

/* After done(). STORED_READY: this request holds the key, or *replay is the response to send. */
enum stored_progress idempotency_judge(
	const struct idempotency *idempotency, struct replay *replay, struct api_error *refusal);

/* On any thread. The response is what was recorded, followed by these pieces. */
void idempotency_write_row(struct idempotency *idempotency, const struct iovec *pieces, unsigned count, bool streamed);

/* False: there is no row, and done() does not follow. */
bool idempotency_keep(struct idempotency *idempotency, stored_done *done);

/* The times are when this process and the oldest retired one began. */
bool idempotency_is_abandoned(struct slice row, uint64_t own_ns, uint64_t oldest_ns);
bool idempotency_is_tentative(struct slice row);

/* Call when the request ends. Frees a key that has no response, once the store has finished any pending operation. */
void idempotency_close(struct idempotency *idempotency);

#endif
