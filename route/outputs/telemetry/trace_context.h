/* The header `traceparent` of W3C Trace Context. Pure. */
#ifndef ROUTE_OUTPUTS_TELEMETRY_TRACE_CONTEXT_H
#define ROUTE_OUTPUTS_TELEMETRY_TRACE_CONTEXT_H

#include "core/text.h"

enum { TRACEPARENT_BYTES = 55, TRACE_SAMPLED = 1, TRACE_RANDOM = 2 };

/* The ids are opaque bytes, in wire order. An id is never all zeros. */
struct trace_context {
	uint64_t trace_id[2], span_id;
	uint8_t flags;
};

bool trace_context_parse(struct slice header, struct trace_context *context);
void trace_context_print(const struct trace_context *context, struct text *header);

#endif
