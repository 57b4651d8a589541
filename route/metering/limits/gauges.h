/* The budgets of workspaces and teams as Prometheus gauges, read from their accounts when the metrics are asked for. */
#ifndef ROUTE_METERING_LIMITS_GAUGES_H
#define ROUTE_METERING_LIMITS_GAUGES_H

#include "core/text.h"
#include "route/metering/limits/table.h"

void limit_gauges_print(const struct limit_table *table, uint32_t moment, struct text *text); /* any thread */

#endif
