/* The health of an upstream that is no deployment. It is found by its name, and kept until the gateway ends. */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_NAMED_HEALTH_H
#define ROUTE_ROUTING_DEPLOYMENTS_NAMED_HEALTH_H

#include "core/slice.h"
#include "route/routing/health/health.h"

struct deployments;

struct named_health {
	struct health health;
	struct latency_ewma *latencies; /* by the shard's index */
	char name[];
};

/* Finds or creates it, under a lock: not for a shard. NULL: out of memory. */
struct named_health *named_health_of(struct deployments *deployments, struct slice name);

#endif
