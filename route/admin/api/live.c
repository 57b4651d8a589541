/* GET /admin/live. A shard only copies the events that live_sampler.c wrote, so the cost is independent of traffic. */
#include "route/admin/api/rows.h"

#include "core/clock.h"
#include "route/serve/request/capture.h"
#include "route/serve/request/page_events.h"
#include "route/outputs/telemetry/live_feed.h"
#include "route/outputs/telemetry/telemetry.h"

#define POLL_NS (250 * NS_PER_MS)

struct watcher {
	struct request *request;
	struct live_feed *feed;
	struct timer timer;
	uint64_t last_id;
	bool waits_for_client;
};

static void send_events(struct watcher *watcher)
{
	uint64_t memory[LIVE_EVENT_BYTES / 8];
	struct slice event;

	while (!watcher->waits_for_client && (event = live_feed_next(watcher->feed, &watcher->last_id, memory)).size)
		watcher->waits_for_client = !page_write(watcher->request, event);
}

static bool is_over(const struct watcher *watcher)
{
	const struct request *request = watcher->request;

	return atomic_load(&request->worker->services->draining) || atomic_load(&watcher->feed->ended) ||
	       request->http->head.method == HTTP_HEAD || !admin_caller_stands(request);
}

static void on_timer(struct timer *timer)
{
	struct watcher *watcher = container_of(timer, struct watcher, timer);
	struct request *request = watcher->request;

	if (request->gone)
		return;
	if (is_over(watcher)) {
		request_end(request);
		return;
	}
	send_events(watcher);
	timer_arm(request_timers(request), timer, request_now_ns(request) + POLL_NS);
}

static void on_drained(struct request *request)
{
	struct watcher *watcher = request_handler(request, HANDLER_LIVE_WATCHER);

	watcher->waits_for_client = false;
	if (timer_armed(&watcher->timer))
		send_events(watcher);
}

static void on_freed(struct request *request)
{
	struct watcher *watcher = request_handler(request, HANDLER_LIVE_WATCHER);

	timer_disarm(request_timers(request), &watcher->timer);
	atomic_fetch_sub(&watcher->feed->watchers, 1);
}

/* A member that asks on behalf of its client sends the id as a parameter. */
static struct slice last_id_of(struct request *request)
{
	struct slice rest = request->http->head.query, name, value;

	while (request->internal && request_next_parameter(request, &rest, &name, &value))
		if (slice_equal(name, SLICE("cursor")))
			return value;
	return request_header(request, SLICE("last-event-id"));
}

static void admin_live(struct request *request)
{
	static const struct request_events events = {
		.drained = on_drained, .broken = page_broken, .done = page_done, .freed = on_freed};
	struct watcher *watcher = arena_alloc(&request->arena, sizeof(*watcher));

	if (!watcher || !admin_stream_begin(request, MEDIA_EVENTS)) {
		request_refuse_memory(request);
		return;
	}
	*watcher = (struct watcher){.request = request, .feed = request->worker->services->telemetry->live};
	parameter_u64(last_id_of(request), &watcher->last_id); /* invalid ids are ignored */
	atomic_fetch_add(&watcher->feed->watchers, 1);
	timer_init(&watcher->timer, on_timer);
	request_set_handler(request, HANDLER_LIVE_WATCHER, watcher);
	request->events = &events;
	on_timer(&watcher->timer);
}

const struct route admin_live_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/live", ACTION_VIEW, admin_live)},
	{0},
};
