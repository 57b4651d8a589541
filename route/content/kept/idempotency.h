/*
 * Idempotency-Key: the same key with the same request gets the first answer for a day, in place of another call. The
 * key is claimed before anything is bought, holds the answer once there is one, and is free again when the request
 * ends without one.
 *
 *   row: state (1), when the process that wrote it began (8), SHA-256 of path and body (32), the answer's body
 *
 * A claim that another process left behind is nobody's, unless that process is retired and may still run. To tell
 * which, a claim has in place of the body when the oldest retired process began (8).
 *
 * In a cluster a claim is tentative at first. Its node then asks the others of its region, and confirms it only if none
 * has a row. Of two claims at least one sees the other: the higher node withdraws, and the lower one asks again. One
 * owner by hash could not decide this: for a day after the members change, any of them may have the key. An answer is
 * copied to a second node, since a dead one is not asked.
 */
#ifndef ROUTE_CONTENT_KEPT_IDEMPOTENCY_H
#define ROUTE_CONTENT_KEPT_IDEMPOTENCY_H

#include "proto/http/server.h"
#include "route/content/kept/kept.h"
#include "route/content/kept/recording.h"

enum { IDEMPOTENCY_HEAD_BYTES = 1 + 8 + 32 };

struct idempotency { /* zeroed but for kept.scope */
	struct kept kept;
	struct recording sent; /* a stream that is cut here is not kept, and its key is free again */
	struct slice row;      /* with the answer; NULL data: none is to be kept */
	kept_done *done;
	char head[IDEMPOTENCY_HEAD_BYTES + 8];
	struct slice rival; /* another request's row */
	unsigned rounds;    /* of asking the other nodes */
	struct timer pause; /* between them */
	bool claimed;       /* the row is this request's claim */
	bool closed;
};

/* The first answer to the same request. */
struct replay {
	struct slice body; /* NULL data: there is none */
	bool streamed;
};

/* On any thread, before the claim. `started_ns` is when this process began. */
void idempotency_hash(struct idempotency *idempotency, const struct http_request *request, uint64_t started_ns);

enum kept_progress idempotency_claim(
	struct idempotency *idempotency, struct slice key, kept_done *done, struct api_error *refusal);

/* After done(). READY: the key is this request's, or *replay is its answer. */
enum kept_progress idempotency_judge(
	const struct idempotency *idempotency, struct replay *replay, struct api_error *refusal);

/* On any thread. The answer is what was recorded, followed by these pieces. */
void idempotency_write_row(struct idempotency *idempotency, const struct iovec *pieces, unsigned count, bool streamed);

/* False: there is no row, and done() does not follow. */
bool idempotency_keep(struct idempotency *idempotency, kept_done *done);

/* Of a row. The times are when this process and the oldest retired one began. */
bool idempotency_is_abandoned(struct slice row, uint64_t own_ns, uint64_t oldest_ns);
bool idempotency_is_tentative(struct slice row);

/* The request is over: a key without an answer is freed, as soon as the store has replied to what is under way. */
void idempotency_close(struct idempotency *idempotency);

#endif
