/*
 * What a call's body may take of its shard. Its bytes count for the shard, the workspace and the client's address from
 * their arrival until they are parsed, and a large body is parsed on another thread.
 */
#ifndef ROUTE_CALL_BODY_H
#define ROUTE_CALL_BODY_H

#include "core/slice.h"
#include "route/call/steps.h"

struct call_body {
	uint64_t counted_bytes, address_id;
	bool parsing;
	const char *parsed; /* the document that `large` is for */
	struct large_json *large;
	void *block; /* the server's, taken over so that it outlives the client */
	size_t block_bytes;
};

/* So many bytes of the body are there. CALL_NEXT, or CALL_REFUSE. */
enum call_step body_count(struct call *call, size_t bytes);
void body_uncount(struct call *call);

/* CALL_NEXT: the payload is small, or parsed ahead. CALL_WAIT: the current step will be woken. CALL_REFUSE. */
enum call_step body_parse_ahead(struct call *call);

void body_free(struct call *call);

#endif
