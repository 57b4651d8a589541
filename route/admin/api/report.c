#include "route/admin/api/report.h"

#include "core/clock.h"

#include <errno.h>
#include <stdlib.h>

enum { REPORTS_MAX = 4 };
#define WATCH_NS (100 * NS_PER_MS)

static void watch(struct timer *timer)
{
	struct report *report = container_of(timer, struct report, timer);

	report->cancelled = report->request->gone || report->services->draining;
	timer_arm(request_timers(report->request), timer, request_now_ns(report->request) + WATCH_NS);
}

static void answer(struct report *report)
{
	struct request *request = report->request;

	if (report->err == -ECANCELED)
		request_refuse_overloaded(request, SLICE("draining"), SLICE("The gateway is shutting down."));
	else if (report->err == -ENOMEM)
		request_refuse_memory(request);
	else if (report->err)
		page_refuse_store(request);
	else if (report->refusal.status)
		request_refuse(request, &report->refusal);
	else if (report->done)
		report->done(report);
	else
		request_answer(request, 200, MEDIA_JSON, arena_copy(&request->arena, text_slice(&report->json)));
}

static void on_reply(struct letter *message)
{
	struct report *report = container_of(message, struct report, message);

	assert_on_shard(report->request->worker->shard);
	timer_disarm(request_timers(report->request), &report->timer);
	report->services->admin.report_count--;
	if (!report->request->gone)
		answer(report);
	free(report->json.data);
	request_release(report->request);
}

static void reply(struct report *report)
{
	tenant_tables_fini(&report->stored);
	shard_send(report->request->worker->shard, &report->message, on_reply, report->services->tenancy_thread);
}

static void join(struct letter *message)
{
	struct report *report = container_of(message, struct report, message);

	assert_on_shard(report->services->tenancy_thread);
	pthread_join(report->thread, NULL);
	reply(report);
}

static void *run(void *context)
{
	struct report *report = context;

	report->err = report->work(report);
	shard_send(report->services->tenancy_thread, &report->message, join, NULL);
	return NULL;
}

static void spawn(struct letter *message)
{
	struct report *report = container_of(message, struct report, message);

	assert_on_shard(report->services->tenancy_thread);
	tenancy_share_tables(report->services->tenancy, &report->stored);
	if (pthread_create(&report->thread, NULL, run, report) == 0)
		return;
	report->err = -ENOMEM;
	reply(report);
}

/* The query passed through the store's writer, so all finished calls are committed. The scan reports any error. */
static void on_committed(struct store_query *barrier)
{
	struct report *report = container_of(barrier, struct report, barrier);

	store_query_fini(barrier);
	shard_send(report->services->tenancy_thread, &report->message, spawn, report->request->worker->shard);
}

void report_start(struct report *report)
{
	struct request *request = report->request;
	struct services *services = request->worker->services;

	if (services->admin.report_count++ >= REPORTS_MAX) {
		services->admin.report_count--;
		request_refuse_overloaded(
			request, SLICE("busy"), SLICE("Four reports are under way. Try again in a moment."));
		return;
	}
	report->services = services;
	report->coverage = (struct coverage){.node = services->node,
		.whole = !request->settings->cluster.enabled,
		.until_ns = request->received_wall_ns};
	timer_init(&report->timer, watch);
	watch(&report->timer);
	request_hold(request);
	report->barrier = (struct store_query){
		.shard = request->worker->shard, .done = on_committed, .kind = STORE_QUERY_FOLLOW, .limit = 1};
	store_query_start(services->store, &report->barrier);
}
