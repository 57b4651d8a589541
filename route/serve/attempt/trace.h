/* A call's place in a trace, and the spans of its attempts. Only with `telemetry.otlp_endpoint` has a request one. */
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

/* On the shard, as an attempt of a traced request starts. Without memory the attempt has no span. */
void trace_add_attempt(const struct attempt *attempt);

/* Of a request that has a trace: the attempt's span takes the place of the client's as the provider's parent. */
void trace_set_headers(const struct attempt *attempt, struct upstream_request *upstream);

/* Of a request that has a trace: what the provider calls its model and its response. Either may be empty. */
void trace_note_response(const struct attempt *attempt, struct slice model, struct slice id);

void trace_push_attempts(const struct trace *trace, struct span_queue *queue);

#endif
