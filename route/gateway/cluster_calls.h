/* Opens the rooms by which calls work over a cluster: limits, hints, kept rows, the cache and residency. */
#ifndef ROUTE_GATEWAY_CLUSTER_CALLS_H
#define ROUTE_GATEWAY_CLUSTER_CALLS_H

#include "route/content/cache/remote.h"
#include "route/gateway/gateway.h"
#include "route/content/kept/remote.h"

struct cluster_calls {
	struct kept_service kept;
	struct cache_service cache;
};

/* Before cluster_start(). 0 or -ENOMEM; it has to be closed either way, after all threads. */
int cluster_calls_open(struct cluster_calls *calls, struct gateway *gateway, char *why, size_t why_bytes);
void cluster_calls_close(struct gateway *gateway);

#endif
