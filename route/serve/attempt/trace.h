/* The spans of a traced call's attempts. */
#ifndef ROUTE_SERVE_ATTEMPT_TRACE_H
#define ROUTE_SERVE_ATTEMPT_TRACE_H

#include "route/serve/attempt/attempt.h"
#include "route/providers/dialects/upstream.h"
#include "route/serve/call/trace.h"

/* Call on the shard when an attempt of a traced request starts. If out of memory, the attempt gets no span. */
void trace_add_attempt(const struct attempt *attempt);
void trace_remove_attempt(const struct attempt *attempt); /* the latest; the request must have a trace */

/* Makes the attempt's span, not the client's, the parent that the provider sees. The request must have a trace. */
void trace_set_headers(const struct attempt *attempt, struct upstream_request *upstream);

/* Records the provider's model name and response id; either may be empty. The request must have a trace. */
void trace_note_response(const struct attempt *attempt, struct slice model, struct slice id);

/* The request must have a trace for these. `last` is the attempt whose response the client got. */
void trace_note_cost(const struct attempt *attempt, int64_t nusd);
void trace_push_attempts(const struct attempt *last, const struct receipt *receipt);

#endif
