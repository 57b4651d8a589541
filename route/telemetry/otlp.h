/* The bodies of OTLP export requests, with the names of OpenTelemetry's GenAI conventions. Pure. */
#ifndef ROUTE_TELEMETRY_OTLP_H
#define ROUTE_TELEMETRY_OTLP_H

#include "route/telemetry/model_series.h"
#include "route/telemetry/span.h"

enum { OTLP_METRICS_BYTES_MAX = 12 << 20 }; /* all series, with the longest names */

struct otlp_resource {
	struct slice service, node, instance;
};

/* A request has one resource and one scope, and between otlp_begin() and otlp_end() either spans or metrics. */
struct otlp_request {
	struct text body;
	size_t resource, scope;
};

void otlp_begin(struct otlp_request *request, const struct otlp_resource *resource);
void otlp_add_span(struct otlp_request *request, const struct span *span);
void otlp_add_metrics(
	struct otlp_request *request, const struct model_series *series, uint64_t start_wall_ns, uint64_t wall_ns);
void otlp_end(struct otlp_request *request);

#endif
