/*
 * The memory of a large body while it arrives: see room.h. What its head has reserved is only a promise of the client,
 * so once a call waits, the body keeps no more than its bytes so far need, and reserves the rest as it comes.
 *
 * A body that then lacks room waits apart from its team, like one at its head. So half-read bodies never wait for each
 * other: once a team has only those, one of them is its only holding, which may grow.
 */
#include "route/serve/request/room.h"

#include "core/clock.h"

#include <sys/param.h>

#define TICK_NS NS_PER_S         /* without progress for so long, a body loses its reservation */
#define STALL_NS (10 * NS_PER_S) /* and for so long, its extra time */

struct body_watch {
	struct room_wait room;
	struct timer tick;
	size_t whole_bytes; /* the most that it reserves */
	size_t arrived_bytes, progress_bytes;
	uint64_t begun_ns, progress_ns;
	request_resume *when_whole; /* NULL: it is still arriving */
	bool waits;
};

/* The gathered body is among the bytes that the request has. */
static size_t needed_bytes(const struct body_watch *watch)
{
	return MIN(watch->whole_bytes, watch->room.request->held.bytes + (ROOM_BODY_COPIES - 1) * watch->arrived_bytes);
}

static void note_progress(struct body_watch *watch)
{
	watch->progress_bytes = watch->arrived_bytes;
	watch->progress_ns = request_now_ns(watch->room.request);
}

void body_watch_end(struct request *request)
{
	struct body_watch *watch = request->http->body_watch;

	timer_disarm(request_timers(request), &watch->tick);
	request->http->body_watch = NULL;
	request->held.is_waiting = false;
}

/* ---- giving way ---- */

static void give_way(struct body_watch *watch)
{
	struct request *request = watch->room.request;
	uint64_t now_ns = request_now_ns(request), still_ns = now_ns - watch->progress_ns;

	request->held.reserved_bytes = still_ns < TICK_NS ? MIN(request->held.reserved_bytes, needed_bytes(watch)) : 0;
	holding_recount(&request->held);
	if (still_ns > STALL_NS && now_ns - watch->begun_ns > request->settings->http.body_timeout_ns &&
		request->http->patient && room_is_in_the_way(request))
		http_end_patience(request->http);
}

static void on_tick(struct timer *timer)
{
	struct body_watch *watch = container_of(timer, struct body_watch, tick);
	struct request *request = watch->room.request;

	timer_arm(request_timers(request), timer, request_now_ns(request) + TICK_NS);
	if (watch->waits || request->http->dropping) /* the delay is not the client's */
		note_progress(watch);
	else if (!request->offloaded && room_is_awaited(request))
		give_way(watch);
}

/* ---- waiting ---- */

static bool is_needed(const struct room_wait *room)
{
	const struct request *request = room->request;

	return request->http && request->http->body_watch && !request->http->gone && !http_answered(request->http);
}

static void read_on(struct room_wait *room, bool found)
{
	struct body_watch *watch = container_of(room, struct body_watch, room);
	struct request *request = room->request;

	watch->waits = false;
	note_progress(watch);
	if (!found) {
		request->held.refusal = HELD_PER_WORKSPACE;
		body_watch_end(request);
		http_refuse_body(request->http);
	} else if (watch->when_whole) {
		body_watch_end(request);
		watch->when_whole(request);
	} else {
		http_resume_body(request->http);
	}
}

static void reserve_or_wait(struct body_watch *watch)
{
	struct request *request = watch->room.request;

	request->held.refusal = HELD_NOT_REFUSED; /* of a larger block, which the server has done without */
	watch->room.bytes = needed_bytes(watch);
	if (holding_reserve(&request->held, watch->room.bytes, watch->room.purpose))
		return;
	watch->waits = request->held.is_waiting = true;
	watch->room.deadline_ns = room_deadline_ns(request);
	holding_follow_owner(&request->held);
	http_pause_body(request->http);
	room_wait_start(&watch->room);
}

void body_watch_take(struct request *request, struct slice piece)
{
	struct body_watch *watch = request->http->body_watch;
	const struct http_request *http = request->http;

	watch->arrived_bytes = http->body.size;
	if (watch->arrived_bytes >= watch->progress_bytes + ROOM_PROGRESS_BYTES)
		note_progress(watch);
	if (watch->waits) /* its handler sees these bytes with the next ones */
		return;
	request->events->body(request, piece);
	if (http->passing || http_answered(http))
		body_watch_end(request);
	else if (!request->offloaded && !http->dropping)
		reserve_or_wait(watch);
}

bool body_watch_delays(struct request *request, request_resume *when_whole)
{
	struct body_watch *watch = request->http->body_watch;

	watch->when_whole = when_whole;
	if (!watch->waits)
		body_watch_end(request);
	return watch->waits;
}

void body_watch_begin(struct request *request, size_t whole_bytes)
{
	struct body_watch *watch = arena_alloc(&request->arena, sizeof(*watch));

	if (!watch) /* the body then keeps its reservation, and is refused beyond its share */
		return;
	*watch = (struct body_watch){
		.room = {.request = request, .purpose = HELD_BEGUN, .is_needed = is_needed, .end = read_on},
		.whole_bytes = whole_bytes,
		.begun_ns = request_now_ns(request),
		.progress_ns = request_now_ns(request)};
	timer_init(&watch->tick, on_tick);
	timer_arm(request_timers(request), &watch->tick, watch->begun_ns + TICK_NS);
	request->http->body_watch = watch;
}
