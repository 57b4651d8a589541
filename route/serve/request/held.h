/*
 * Every byte that is held for a caller counts against its workspace (core/held_bytes.h). A request's body, its arena
 * and its unsent response count in request->held by themselves, until the request is freed. Other memory has to name
 * that holding where it is taken, or has a holding of its own if it outlives the request.
 *
 * A refusal looks like a lack of memory to the code that asked. request_explain_error() makes it a 429.
 */
#ifndef ROUTE_SERVE_REQUEST_HELD_H
#define ROUTE_SERVE_REQUEST_HELD_H

#include "route/serve/request/request.h"

/* A shard's first requests hold so much uncounted, so that ordinary calls write to nothing that shards share. */
enum { REQUEST_ALLOWANCE_BYTES = 192 * 1024, REQUESTS_WITH_ALLOWANCE = 128 };

struct held_owner request_find_owner(const struct holding *held); /* for request->held */
struct held_owner workspace_held_owner(const struct services *services, const char *workspace);

bool request_hold_in_crowd(struct request *request); /* for the next function */

/* Call once the key is known. False: the workspace has no room even for a small request. */
static inline bool request_hold_first_bytes(struct request *request)
{
	return metric_get(&request->worker->metrics.in_flight) <= REQUESTS_WITH_ALLOWANCE ||
	       request_hold_in_crowd(request);
}

/* Holds what a parser may need for so large a document, until request_count_parser() knows. False: there is no room. */
bool request_reserve_parser(struct request *request, size_t document_bytes);
void request_count_parser(struct request *request, const struct json_parser *parser); /* NULL: it has none */

struct api_error held_error(enum held_refusal refusal);

/* Replaces an error for lack of memory, if the cause was the caller's share. */
void request_explain_error(const struct request *request, struct api_error *error);

void held_metrics_print(const struct services *services, const struct snapshot *snapshot, struct text *text);

#endif
