/*
 * Sends spans and metrics to an OTLP/HTTP receiver, one request at a time, from the courier's thread. A receiver that
 * is slow or absent costs spans, and never holds up a call. All but exporter_flush() are for the control thread.
 */
#ifndef ROUTE_OUTPUTS_TELEMETRY_EXPORTER_H
#define ROUTE_OUTPUTS_TELEMETRY_EXPORTER_H

#include "route/outputs/notify/courier.h"
#include "route/settings/settings.h"
#include "route/outputs/telemetry/telemetry.h"

struct exporter;
struct export_target; /* a copy of the settings, and the issuers that they name */

struct exporter *exporter_open(struct telemetry *telemetry, struct courier *courier); /* NULL: memory is out */
void exporter_close(struct exporter *exporter); /* after the courier has stopped; accepts NULL */

struct export_target *export_target_make(
	struct exporter *exporter, const struct telemetry_settings *settings, char *why, size_t why_bytes);
void export_target_free(struct export_target *target);

/* Takes the target over. Not after courier_drain(). */
void exporter_configure(struct exporter *exporter, struct export_target *target);

/* The courier's, once the shards have drained, again and again: true when all is sent, or two seconds are over. */
bool exporter_flush(struct exporter *exporter);

#endif
