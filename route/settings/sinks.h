/* The settings of receipt sinks. Each has one target: a URL, a ClickHouse server, or brokers. */
#ifndef ROUTE_SETTINGS_SINKS_H
#define ROUTE_SETTINGS_SINKS_H

#include "route/settings/load.h"

enum { SINKS_MAX = 8, SINK_NAME_BYTES = 65, SINK_TEXT_BYTES_MAX = 4096, SINK_TABLE_BYTES_MAX = 128 };
enum { SINK_BEHIND_S = 10 }; /* a table answers no queries while a live node is further behind */

struct sink_settings {
	char *name;
	char *url, *authorization, *ca;
	char *clickhouse, *table, *region;
	bool audit, queries;
	struct strings brokers;
	char *topic;
	unsigned option_count;
	struct named_value *options;
	uint32_t batch_bytes;
	uint64_t interval_ns, timeout_ns;
};

extern const struct schema sink_schema;

void settings_check_sinks(struct settings_load *load);
const struct sink_settings *settings_query_sink(const struct settings *settings); /* NULL: none answers queries */

#endif
