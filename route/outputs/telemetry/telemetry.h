/* What a gateway records about itself beyond the shards' own counters, for /metrics and for the OTLP exporter. */
#ifndef ROUTE_OUTPUTS_TELEMETRY_TELEMETRY_H
#define ROUTE_OUTPUTS_TELEMETRY_TELEMETRY_H

#include "route/outputs/telemetry/model_series.h"
#include "route/outputs/telemetry/process.h"
#include "route/outputs/telemetry/span.h"

struct telemetry {
	struct slice node;
	unsigned shard_count;
	struct model_series *series;
	struct span_queue *spans; /* one for each shard */
	/* The control thread writes these. */
	struct live_feed *live;
	struct process_metrics process;
	metric started_wall_ns, reloads, reloads_failed, reload_succeeded, loaded_wall_ns;
	/* The exporter writes these. */
	metric spans_exported, spans_undelivered, exports_failed;
};

struct telemetry *telemetry_open(struct slice node, unsigned shard_count); /* NULL: out of memory */
void telemetry_close(struct telemetry *telemetry);                         /* accepts NULL */

void telemetry_count_reload(struct telemetry *telemetry, bool succeeded);
void telemetry_print(const struct telemetry *telemetry, struct text *prometheus); /* any thread */

#endif
