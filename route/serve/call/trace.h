/* A call's place in a trace. A request has one only if traces are exported. */
#ifndef ROUTE_SERVE_CALL_TRACE_H
#define ROUTE_SERVE_CALL_TRACE_H

#include "route/content/stored/content.h"
#include "route/outputs/telemetry/telemetry.h"
#include "route/serve/request/request.h"

struct trace {
	struct trace_context context; /* of the call's span */
	uint64_t parent_id;           /* the client's span; 0: the trace begins here */
	struct traced_attempt *attempts;
	bool prints_content; /* `stored` is yet to become `messages`: model/conversations/traced_content.c */
	struct content stored;
	struct slice messages[SPAN_MESSAGES];
};

static inline bool request_is_traced(const struct request *request)
{
	return request->settings->telemetry.exports_traces;
}

static inline struct span_queue *request_spans(const struct request *request)
{
	return &request->worker->services->telemetry->spans[request->worker->shard->index];
}

static inline uint64_t trace_new_id(const struct request *request)
{
	return 1 + rand_below(&request->worker->shard->rand, UINT64_MAX);
}

/* report.c */
void trace_init(struct trace *trace, const struct request *request);
/* A collector routes each span by itself, so each says whose it is. Call it first: later texts may find no room. */
void trace_name_caller(struct span *span, const struct request *request, const struct receipt *receipt);

#endif
