/*
 * POST /admin/drain does what SIGTERM does: the control thread sees services->drain_announced and does the rest. POST
 * /admin/cluster/leave also announces to the other nodes that this one will not return.
 */
#include "route/admin/api/admin.h"
#include "route/cluster/lifecycle.h"
#include "route/serve/request/authenticate.h"

enum { VERB_DRAIN, VERB_LEAVE };

struct drain {
	struct request *request; /* held */
	struct tenancy_ask audit;
};

/* The drain proceeds even if the store cannot write the audit record. */
static void on_audited(struct tenancy_ask *audit)
{
	struct request *request = container_of(audit, struct drain, audit)->request;

	if (CONFIG(CLUSTER) && request->route->verb == VERB_LEAVE)
		cluster_leave(request->worker->services->cluster);
	atomic_store(&request->worker->services->drain_announced, true);
	if (!request->gone)
		request_answer(request, 200, MEDIA_JSON,
			audit->status == 200 ? SLICE("{\"status\":\"draining\",\"audited\":true}\n")
					     : SLICE("{\"status\":\"draining\",\"audited\":false}\n"));
	request_release(request);
}

/* A drain or a sweep cannot be undone, so a body that asks for something else is not ignored. */
bool admin_has_options(struct slice body)
{
	for (size_t i = 0; i < body.size; i++)
		if (!strchr("{} \t\r\n", body.data[i]))
			return true;
	return false;
}

static void admin_drain(struct request *request)
{
	struct services *services = request->worker->services;
	struct drain *drain = arena_alloc(&request->arena, sizeof(*drain));

	if (admin_has_options(request->http->body)) {
		request_refuse_invalid(request, SLICE("invalid_value"),
			SLICE("A drain has no options. Send no body, or {}."), SLICE_NONE);
		return;
	}
	if (!drain) {
		request_refuse_memory(request);
		return;
	}
	*drain = (struct drain){.request = request,
		.audit = {.shard = request->worker->shard,
			.done = on_audited,
			.verb = TENANCY_NOTE,
			.note = {.kind = "gateway",
				.verb = request->route->verb == VERB_LEAVE ? "leave" : "drain",
				.object = services->node}}};
	request_actor(request, &drain->audit.actor);
	request_hold(request);
	tenancy_ask_start(services->tenancy, &drain->audit);
}

static void admin_leave(struct request *request)
{
	if (request->worker->services->cluster)
		admin_drain(request);
	else
		request_refuse_invalid(request, SLICE("invalid_value"),
			SLICE("This gateway is not in a cluster (cluster.enabled)."), SLICE_NONE);
}

const struct route admin_drain_routes[] = {
	{ADMIN_ROUTE(HTTP_POST, "/admin/drain", ACTION_OPERATE, admin_drain)},
	{ADMIN_ROUTE(HTTP_POST, "/admin/cluster/leave", ACTION_OPERATE, admin_leave), .verb = VERB_LEAVE},
	{0},
};
