/*
 * Sends spans and metrics to an OTLP/HTTP receiver, one request at a time, from the courier's thread. A slow or absent
 * receiver loses spans, but never delays a call. All functions but exporter_flush() are for the control thread.
 */
#ifndef ROUTE_OUTPUTS_TELEMETRY_EXPORTER_H
#define ROUTE_OUTPUTS_TELEMETRY_EXPORTER_H

#include "route/outputs/notify/courier.h"
#include "route/settings/settings.h"
#include "route/outputs/telemetry/telemetry.h"

struct exporter;
struct export_target; /* a copy of the settings, and the CAs that they name */

struct exporter *exporter_open(struct telemetry *telemetry, struct courier *courier); /* NULL: out of memory */
void exporter_close(struct exporter *exporter); /* after the courier has stopped; accepts NULL */

struct export_target *export_target_make(
	struct exporter *exporter, const struct telemetry_settings *settings, char *why, size_t why_bytes);
void export_target_free(struct export_target *target);

/* Takes ownership of the target. Do not call after courier_drain(). */
void exporter_configure(struct exporter *exporter, struct export_target *target);

/* The courier polls this once the shards have drained. True when everything is sent, or after two seconds. */
bool exporter_flush(struct exporter *exporter);

#endif
