/* The bodies of OTLP export requests and responses, with the names of OpenTelemetry's conventions 1.41. Pure. */
#ifndef ROUTE_OUTPUTS_TELEMETRY_OTLP_H
#define ROUTE_OUTPUTS_TELEMETRY_OTLP_H

#include "route/settings/settings.h"
#include "route/outputs/telemetry/model_series.h"
#include "route/outputs/telemetry/span.h"

enum { OTLP_METRICS_BYTES_MAX = 12 << 20 }; /* all series, with the longest names */

/* Writes the resource, which all requests share. The operator's attributes replace the gateway's of the same name. */
void otlp_write_resource(
	struct text *out, const struct telemetry_settings *settings, struct slice node, struct slice instance);

/* A request has one resource and one scope, and between otlp_begin() and otlp_end() either spans or metrics. */
struct otlp_request {
	struct text body;
	size_t resource, scope;
};

void otlp_begin(struct otlp_request *request, struct slice resource);
void otlp_add_span(struct otlp_request *request, const struct span *span);
void otlp_add_metrics(
	struct otlp_request *request, const struct model_series *series, uint64_t start_wall_ns, uint64_t wall_ns);
void otlp_end(struct otlp_request *request);

/* What a 2xx response did not accept. A message without a count is a warning. */
struct otlp_rejection {
	uint64_t count;
	struct slice message;
};
struct otlp_rejection otlp_read_response(struct slice body);

#endif
