/* Opens the modules that calls use in a cluster: limits, runs, hints, kept rows, files, the cache and residency. */
#ifndef ROUTE_GATEWAY_CLUSTER_CALLS_H
#define ROUTE_GATEWAY_CLUSTER_CALLS_H

#include "route/content/cache/remote.h"
#include "route/content/provider_objects/answer.h"
#include "route/gateway/gateway.h"
#include "route/content/stored/remote.h"
#include "route/metering/runs/peers.h"

struct cluster_calls {
	struct stored_service kept;
	struct object_service objects;
	struct cache_service cache;
	struct run_service runs;
};

/* Call before cluster_start(). Returns 0 or -ENOMEM. Either way, close after all threads have stopped. */
int cluster_calls_open(struct cluster_calls *calls, struct gateway *gateway, char *why, size_t why_bytes);
void cluster_calls_close(struct gateway *gateway);

#endif
