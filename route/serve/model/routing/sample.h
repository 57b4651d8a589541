/*
 * What a call notes so that route/admin/recommendations/ can find simple and repeated requests while no feature that
 * reads them is on. Every call hashes a few bytes. Scoring a request and hashing all of it cost too much for that, so
 * they are rationed by time: only such calls are samples.
 */
#ifndef ROUTE_SERVE_MODEL_ROUTING_SAMPLE_H
#define ROUTE_SERVE_MODEL_ROUTING_SAMPLE_H

#include "route/serve/model/state/call.h"

/* Only a request of at most so many tokens by size, and with no tools, images or schema, counts as simple. */
enum { SAMPLE_SIMPLE_TOKENS_MAX = 4096, SAMPLE_SHAPES_NOT_SIMPLE = SHAPE_TOOLS | SHAPE_IMAGES | SHAPE_SCHEMA };

/* The call has been planned, and has a candidate. The view holds the payload. */
void sample_call(struct model_call *call);

/* Whether the call is a sample that named its model, matched no rule, and is simple. */
static inline bool call_is_simple_sample(const struct model_call *call)
{
	return call->choice.simple_sample;
}

#endif
