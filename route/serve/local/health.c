/* Health checks for load balancers: whether the process is alive, and whether it accepts calls. */
#include "route/serve/local/pages.h"

#include "route/control/tenancy/replication/replicator.h"
#include "route/metering/limits/cluster.h"

static void page_healthz(struct request *request)
{
	request_answer(request, 200, MEDIA_JSON, SLICE("{\"status\":\"ok\"}\n"));
}

static void page_readyz(struct request *request)
{
	struct services *services = request->worker->services;

	if (atomic_load_explicit(&services->drain_announced, memory_order_relaxed))
		request_answer(request, 503, MEDIA_JSON, SLICE("{\"status\":\"draining\"}\n"));
	else if (atomic_load(&services->shards_starting))
		request_answer(request, 503, MEDIA_JSON, SLICE("{\"status\":\"starting\"}\n"));
	else if (!store_writable(services->store))
		request_answer(request, 503, MEDIA_JSON, SLICE("{\"status\":\"store_not_writable\"}\n"));
	else if (replicator_is_joining(services->tenancy) ||
		 (CONFIG(CLUSTER) && services->cluster && limit_shard_awaits_owner(request->worker->limits)))
		request_answer(request, 503, MEDIA_JSON, SLICE("{\"status\":\"joining\"}\n"));
	else if (replicator_is_stale(services->tenancy, request->settings, request_now_ns(request)))
		request_answer(request, 503, MEDIA_JSON, SLICE("{\"status\":\"cluster_stale\"}\n"));
	else
		request_answer(request, 200, MEDIA_JSON, SLICE("{\"status\":\"ready\"}\n"));
}

const struct route page_health_routes[] = {
	{HTTP_GET, SLICE_INIT("/healthz"), ACCESS_OPEN, .handle = page_healthz},
	{HTTP_GET, SLICE_INIT("/readyz"), ACCESS_OPEN, .handle = page_readyz},
	{0},
};
