/*
 * GET /metrics: every room's metrics, and those of the floors below. They show all tenants' names and spend. So without
 * telemetry.metrics_token or metrics_public, every request needs an admin key: one from loopback may be a proxy's.
 */
#ifndef ROUTE_GATEWAY_METRICS_H
#define ROUTE_GATEWAY_METRICS_H

#include "route/serve/request/route.h"
#include "tls/worker.h"

/* What a shard's server, client, ring and TLS count; copied once a second, since only their thread may read them. */
struct gateway_metrics {
	metric accepted, bad_requests, refused_connections, overload_holds, bytes_in, bytes_out;
	metric upstream_connects, upstream_reused, upstream_retried;
	struct histogram upstream_connect_ns; /* the client writes this one itself */
	metric ring_enters, ring_completions, ring_starved;
	metric tls_full[TLS_SIDE_COUNT], tls_resumed[TLS_SIDE_COUNT], tls_failed[TLS_SIDE_COUNT][TLS_CAUSE_COUNT];
	metric tls_delayed;
};

extern const struct route *const metrics_routes[];

/* The route of a request that has matched the one in metrics_routes: that one, or its twin that checks an admin key. */
const struct route *metrics_choose_route(const struct request *request);

#endif
