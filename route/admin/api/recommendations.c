/* /admin/recommendations. A recommendation is recomputed before a decision, so none is applied on stale evidence. */
#include "route/admin/api/report.h"

#include "core/clock.h"
#include "route/admin/recommendations/recommendations.h"
#include "route/serve/request/authenticate.h"
#include "route/serve/request/page_events.h"

#include <stdlib.h>

#define RETRY_NS (10 * NS_PER_MS)

struct job {
	struct report report;
	enum recommendation_status status; /* the filter of a list, or the status to set */
	struct slice id;                   /* NULL data for a list */
	struct timer retry;
	struct recommendation found;
	struct tenancy_ask change;
	struct admin_ask *note;
	char record[RECOMMENDATION_BYTES_MAX], json[RECOMMENDATION_BYTES_MAX];
};

static void take_found(struct job *job, const struct recommendation *found)
{
	if (!found)
		job->report.refusal = api_error_of(404, SLICE("recommendation_not_found"),
			SLICE("No recommendation has this id now. GET /admin/recommendations lists them."), SLICE_NONE);
	else if (found->status != RECOMMENDATION_OPEN)
		job->report.refusal = api_error_of(409, SLICE("already_decided"),
			SLICE("This recommendation was already applied or dismissed."), SLICE_NONE);
	else
		job->found = *found;
}

static int work(struct report *report)
{
	struct job *job = container_of(report, struct job, report);
	struct review review = {.traffic.snapshot = report->request->snapshot,
		.coverage = report->coverage,
		.wanted = job->id,
		.store = report->services->store,
		.cancelled = &report->cancelled};
	int err = review_run(&review);

	if (!err && job->id.data)
		take_found(job, trie_get(&review.all, job->id));
	else if (!err)
		err = review_print(&review, job->status, &report->json);
	review_fini(&review);
	return err;
}

static void store_decision(struct job *job)
{
	struct recommendation *found = &job->found;
	struct text json = text_over(job->json, sizeof(job->json));
	struct tenancy_note note = {.kind = "recommendation",
		.verb = job->status == RECOMMENDATION_APPLIED ? "apply" : "dismiss",
		.object = slice_of_string(found->id),
		.record = {RECORDS_RECOMMENDATIONS, .id = slice_of_string(found->id)}};

	found->status = job->status;
	found->decided_ns = shard_wall_ns(job->report.request->worker->shard);
	recommendation_print(found, false, &json);
	note.after = text_slice(&json);
	note.record.value = slice_of(job->record, recommendation_encode(found, job->record));
	admin_ask_note(job->note, &note, text_slice(&json));
}

static void on_changed(struct tenancy_ask *change)
{
	struct job *job = container_of(change, struct job, change);
	struct request *request = job->report.request;

	if (change->status == 200)
		store_decision(job);
	else if (!request->gone)
		admin_refuse_ask(request, change);
	free(change->answer);
	request_release(request);
}

static void decide(struct report *report)
{
	struct job *job = container_of(report, struct job, report);
	struct request *request = report->request;

	job->note = admin_ask_make(request);
	job->change = (struct tenancy_ask){.shard = request->worker->shard,
		.done = on_changed,
		.verb = TENANCY_UPDATE,
		.kind = job->found.target,
		.id = recommendation_word(&job->found, 0),
		.query = SLICE(""),
		.body = arena_copy_padded(&request->arena, slice_of_string(job->found.patch))};
	if (!job->note || !job->change.body.data) {
		request_refuse_memory(request);
	} else if (job->status == RECOMMENDATION_APPLIED && job->change.body.size) {
		request_actor(request, &job->change.actor);
		request_hold(request);
		tenancy_ask_start(report->services->tenancy, &job->change);
	} else {
		store_decision(job);
	}
}

static void end_turn(struct request *request)
{
	request->worker->services->deciding = false;
}

/* Decisions run one at a time, so each sees the previous one. A request is held until its decision is stored. */
static void take_turn(struct timer *retry)
{
	static const struct request_events events = {.broken = page_broken, .done = page_done, .freed = end_turn};
	struct job *job = container_of(retry, struct job, retry);
	struct request *request = job->report.request;

	if (request->gone) {
		request_release(request);
	} else if (atomic_exchange(&request->worker->services->deciding, true)) {
		timer_arm(request_timers(request), retry, request_now_ns(request) + RETRY_NS);
	} else {
		request->events = &events;
		report_start(&job->report);
		request_release(request);
	}
}

static void start(struct request *request, enum recommendation_status status, struct slice id)
{
	struct job *job = arena_zalloc(&request->arena, sizeof(*job));

	if (!job) {
		request_refuse_memory(request);
		return;
	}
	job->report = (struct report){request, work, .done = id.data ? decide : NULL};
	job->status = status;
	job->id = id;
	if (!id.data) {
		report_start(&job->report);
		return;
	}
	request_hold(request);
	timer_init(&job->retry, take_turn);
	take_turn(&job->retry);
}

static void admin_list(struct request *request)
{
	struct slice rest = request->http->head.query, name, value;
	enum recommendation_status status = RECOMMENDATION_STATUSES;

	while (request_next_parameter(request, &rest, &name, &value)) {
		status = 0;
		while (status < RECOMMENDATION_STATUSES &&
			!slice_equal(value, slice_of_string(recommendation_statuses[status])))
			status++;
		if (status == RECOMMENDATION_STATUSES || !slice_equal(name, SLICE("status"))) {
			request_refuse_invalid(request, SLICE("invalid_value"),
				SLICE("The only filter is status: open, applied or dismissed."), name);
			return;
		}
	}
	start(request, status, SLICE_NONE);
}

static void admin_decide(struct request *request)
{
	struct slice id = arena_copy(&request->arena, request->argument);

	if (id.data)
		start(request, request->route->verb, id);
	else
		request_refuse_memory(request);
}

/* Whoever may change the routing may also change keys, teams and workspaces. */
const struct route admin_recommendations_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/recommendations", ACTION_VIEW_SPEND, admin_list)},
	{ADMIN_ROUTE(HTTP_POST, "/admin/recommendations/*/apply", ACTION_CHANGE_ROUTING, admin_decide),
		.verb = RECOMMENDATION_APPLIED},
	{ADMIN_ROUTE(HTTP_POST, "/admin/recommendations/*/dismiss", ACTION_CHANGE_ROUTING, admin_decide),
		.verb = RECOMMENDATION_DISMISSED},
	{0},
};
