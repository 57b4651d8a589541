/* GET /admin/retention: the time that this node erases by. POST /admin/retention/sweep: audit, then erase now. */
#include "route/admin/api/admin.h"

#include "core/clock.h"
#include "route/serve/request/authenticate.h"
#include "route/settings/text.h"

#include <stdlib.h>

struct sweep {
	struct request *request; /* held */
	struct tenancy_ask ask;
	bool confirms;
};

static void on_answer(struct tenancy_ask *ask)
{
	struct sweep *sweep = container_of(ask, struct sweep, ask);
	struct request *request = sweep->request;

	free(ask->replication.unconfirmed);
	if (ask->verb == TENANCY_NOTE && ask->status == 200) {
		ask->verb = sweep->confirms ? TENANCY_CONFIRM_AND_SWEEP : TENANCY_SWEEP;
		tenancy_ask_start(request->worker->services->tenancy, ask);
		return;
	}
	if (!request->gone && ask->answer)
		request_answer(request, 200, MEDIA_JSON,
			arena_copy(&request->arena, slice_of(ask->answer, ask->answer_bytes)));
	else if (!request->gone)
		page_refuse_ask(request, ask);
	free(ask->answer);
	request_release(request);
}

/* The operator must name the date, so that a script cannot confirm a wrong clock. False after rejecting. */
static bool read_confirmation(struct request *request, bool *confirms)
{
	struct slice rest = request->http->head.query, name, value;
	uint64_t wall_ns;

	while (request_next_parameter(request, &rest, &name, &value)) {
		if (!slice_equal(name, SLICE("confirm_date")) || !read_time(value, &wall_ns))
			return request_refuse_invalid(request, SLICE("invalid_query"),
				SLICE("The only parameter is confirm_date: today's date in UTC, such as 2026-01-31."),
				name);
		if (wall_ns / NS_PER_DAY != request->received_wall_ns / NS_PER_DAY)
			return request_refuse_invalid(request, SLICE("invalid_value"),
				SLICE("The gateway's clock has a different date (UTC), so nothing was erased. Check "
				      "that clock."),
				name);
		*confirms = true;
	}
	return true;
}

static void admin_sweep(struct request *request)
{
	struct services *services = request->worker->services;
	struct sweep *sweep = page_alloc(request, sizeof(*sweep));

	if (!sweep)
		return;
	if (admin_has_options(request->http->body)) {
		request_refuse_invalid(request, SLICE("invalid_value"),
			SLICE("A sweep takes confirm_date in the query. Send no body, or {}."), SLICE_NONE);
		return;
	}
	if (!read_confirmation(request, &sweep->confirms))
		return;
	sweep->request = request;
	sweep->ask = (struct tenancy_ask){.shard = request->worker->shard,
		.done = on_answer,
		.verb = TENANCY_NOTE,
		.note = {.kind = "retention",
			.verb = "sweep",
			.object = services->node,
			.after = sweep->confirms ? SLICE("{\"clock_confirmed\":true}") : SLICE_NONE}};
	request_actor(request, &sweep->ask.actor);
	request_hold(request);
	tenancy_ask_start(services->tenancy, &sweep->ask);
}

const struct route admin_retention_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/retention", ACTION_VIEW, admin_tenancy), .verb = TENANCY_RETENTION},
	{ADMIN_ROUTE(HTTP_POST, "/admin/retention/sweep", ACTION_OPERATE, admin_sweep)},
	{0},
};
