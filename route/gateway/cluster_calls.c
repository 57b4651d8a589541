#include "route/gateway/cluster_calls.h"

#include "route/cluster/lone_waits.h"
#include "route/outputs/cluster_hints/cluster_hints.h"
#include "route/metering/cluster_limits/quota.h"
#include "route/serve/mcp/shard.h"
#include "route/serve/residency/residency.h"

#include <errno.h>
#include <stdio.h>

int cluster_calls_open(struct cluster_calls *calls, struct gateway *gateway, char *why, size_t why_bytes)
{
	struct services *services = &gateway->services;
	struct cluster *cluster = services->cluster;

	calls->kept = (struct stored_service){
		.cluster = cluster, .store = services->store, .started_wall_ns = services->started_wall_ns};
	calls->objects = (struct object_service){cluster, services->store, &services->has_objects};
	calls->cache = (struct cache_service){cluster, services->store, services->cache_versions};
	calls->runs = (struct run_service){cluster, services->runs};
	run_service_register(&calls->runs);
	stored_service_register(&calls->kept);
	object_service_register(&calls->objects, &calls->kept);
	cache_service_register(&calls->cache);
	if (CONFIG(MCP_GATEWAY))
		mcp_serve_cluster(services);
	services->lone_waits = lone_waits_open(cluster);
	services->quota = quota_open(cluster, gateway->limits, services->store, services->shard_count);
	services->cluster_hints = cluster_hints_open(cluster, gateway->deployments, services->lockout);
	services->residency = residency_open(services, gateway->sockets ? &gateway->sockets->client_relay : NULL);
	if (services->lone_waits && services->quota && services->cluster_hints && services->residency)
		return 0;
	snprintf(why, why_bytes, "out of memory");
	return -ENOMEM;
}

void cluster_calls_close(struct gateway *gateway)
{
	lone_waits_close(gateway->services.lone_waits);
	quota_close(gateway->services.quota);
	cluster_hints_close(gateway->services.cluster_hints);
	residency_close(gateway->services.residency);
}
