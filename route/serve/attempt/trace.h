/* A call's place in a trace, and its attempts' spans. Requests are traced only with `telemetry.otlp_endpoint`. */
#ifndef ROUTE_SERVE_ATTEMPT_TRACE_H
#define ROUTE_SERVE_ATTEMPT_TRACE_H

#include "route/serve/attempt/attempt.h"
#include "route/providers/dialects/upstream.h"
#include "route/outputs/telemetry/telemetry.h"

struct trace {
	struct trace_context context; /* of the call's span */
	uint64_t parent_id;           /* the client's span; 0: the trace begins here */
	struct traced_attempt *attempts;
};

static inline bool request_is_traced(const struct request *request)
{
	return request->settings->telemetry.otlp_endpoint;
}

void trace_init(struct trace *trace, const struct request *request);

/* Call on the shard when an attempt of a traced request starts. If out of memory, the attempt gets no span. */
void trace_add_attempt(const struct attempt *attempt);

/* Makes the attempt's span, not the client's, the parent that the provider sees. The request must have a trace. */
void trace_set_headers(const struct attempt *attempt, struct upstream_request *upstream);

/* Records the provider's model name and response id; either may be empty. The request must have a trace. */
void trace_note_response(const struct attempt *attempt, struct slice model, struct slice id);

void trace_push_attempts(const struct trace *trace, struct span_queue *queue);

#endif
