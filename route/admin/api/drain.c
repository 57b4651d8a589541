/*
 * POST /admin/drain does what SIGTERM does: the control thread sees services->drain_announced and does the rest. POST
 * /admin/cluster/leave also announces to the other nodes that this one will not return. It is refused while the
 * node has a batch under way, which no other node would book, or the only copy of a payment.
 */
#include "route/admin/api/admin.h"
#include "route/cluster/lifecycle.h"
#include "route/serve/request/authenticate.h"
#include "store/records.h"

enum { VERB_DRAIN, VERB_LEAVE };

struct drain {
	struct request *request; /* held */
	struct tenancy_ask audit;
	struct records_work count;
	unsigned batch_count;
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

static bool count_batch(void *context, struct slice, struct slice)
{
	((struct drain *)context)->batch_count++;
	return true;
}

static int count_batches(struct records_work *work)
{
	return records_read(
		work->store, RECORDS_JOBS, SLICE(""), false, count_batch, container_of(work, struct drain, count));
}

/* If the store fails, the node drains, and jobs_drain() keeps it from leaving with a batch. */
static void on_counted(struct records_work *work)
{
	struct drain *drain = container_of(work, struct drain, count);
	struct request *request = drain->request;
	struct api_error error;

	if (!drain->batch_count) {
		tenancy_ask_start(request->worker->services->tenancy, &drain->audit);
		return;
	}
	error = api_error_of(409, SLICE("batch_not_booked"),
		arena_format(&request->arena, SLICE("This node has batches under way."),
			"This node has %u batch%s under way, which no other node can book. Take it out of the load "
			"balancer, wait for its batches or cancel them, and try again.",
			drain->batch_count, drain->batch_count == 1 ? "" : "es"),
		SLICE_NONE);
	if (!request->gone)
		request_refuse(request, &error);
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
	if (CONFIG(CLUSTER) && request->route->verb == VERB_LEAVE && cluster_has_only_copy(services->cluster)) {
		page_refuse(request, 409, SLICE("payment_not_copied"),
			SLICE("No other node has this node's last payment. Try again when it reaches a member."),
			SLICE_NONE);
		return;
	}
	if (!drain) {
		request_refuse_memory(request);
		return;
	}
	*drain = (struct drain){.request = request,
		.count = {.shard = request->worker->shard, .work = count_batches, .done = on_counted},
		.audit = {.shard = request->worker->shard,
			.done = on_audited,
			.verb = TENANCY_NOTE,
			.note = {.kind = "gateway",
				.verb = request->route->verb == VERB_LEAVE ? "leave" : "drain",
				.object = services->node}}};
	request_actor(request, &drain->audit.actor);
	request_hold(request);
	if (request->route->verb == VERB_LEAVE)
		records_work_start(services->store, &drain->count);
	else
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
