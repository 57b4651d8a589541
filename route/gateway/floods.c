#include "route/gateway/floods.h"

#include "route/serve/call/shared.h"

#include <xxhash.h>

#include <sys/param.h>

#define RETRY_AFTER_NS NS_PER_S
#define HOLD_MAX_NS (5 * NS_PER_S)

enum {
	HELD_MAX = 2048,
	HELD_ONE_IN = 4,                    /* of the connections that are allowed, so that held ones lock nobody out */
	RELEASED_BYTES_A_TICK = 512 * 1024, /* the shard's delay shows their work only afterwards */
};

static bool awaits_body(const struct call *call)
{
	return !call->request->gone && call->step == CALL_RECEIVE;
}

/* False: it has to wait longer. */
static bool release(struct call *call, uint64_t *released_bytes)
{
	const struct request *request = call->request;
	struct http_request *http = request->http;
	struct http_sender *sender = http_sender_of(http);

	http->dropping = !call_finds_capacity(call);
	if (http->dropping && request_now_ns(request) < request->received_ns + HOLD_MAX_NS)
		return false;
	if (sender)
		sender->wary_until_ns = request_now_ns(request) + RETRY_AFTER_NS;
	*released_bytes += http->head.content_length;
	http->on_hold = false;
	http_resume_body(http);
	return true;
}

static void release_oldest(struct timer *timer)
{
	struct floods *floods = container_of(timer, struct floods, timer);
	uint64_t released_bytes = 0;

	for (; floods->held_count; floods->held_count--) {
		struct call *call = container_of(floods->held.next, struct call, body.hold_link);
		struct request *request = call->request;

		if (released_bytes >= RELEASED_BYTES_A_TICK || (awaits_body(call) && !release(call, &released_bytes))) {
			/* The overload is not over, however few of the new calls are refused. */
			call_shard_of(request->worker)->overload.contrary_periods = 0;
			timer_arm(request_timers(request), timer, request_now_ns(request) + 1);
			return;
		}
		list_take_first(&floods->held);
		request_release(request);
	}
}

static bool has_room(const struct floods *floods, const struct request *request)
{
	return floods->held_count < (uint32_t)HELD_MAX >> request->worker->shard->memory_shift &&
	       floods->held_count * HELD_ONE_IN * request->worker->services->shard_count <
		       MIN(request->settings->http.max_connections, request->settings->http.max_connections_per_ip);
}

static void hold(struct floods *floods, struct call *call)
{
	request_hold(call->request);
	list_append(&floods->held, &call->body.hold_link);
	if (floods->held_count++ == 0)
		timer_arm(request_timers(call->request), &floods->timer, request_now_ns(call->request) + 1);
	floods->holds++;
	call->request->http->on_hold = true;
	http_pause_body(call->request->http);
}

/* A body that passes on as it comes would start its call with its first piece. */
static bool can_be_held(const struct request *request)
{
	const struct http_request *http = request->http;

	return http->head.has_length && http->head.content_length > BODY_UNCOUNTED_BYTES && !http->watched &&
	       !http->proxied && awaits_body(request_handler(request, HANDLER_CALL));
}

void floods_watch(struct floods *floods, struct request *request)
{
	const struct overload *overload = &call_shard_of(request->worker)->overload;
	struct http_sender *sender = http_sender_of(request->http);
	uint32_t caller = (uint32_t)XXH3_64bits(request->key->id, strlen(request->key->id));
	bool is_early = sender && request_now_ns(request) < sender->wary_until_ns;

	if (!sender)
		return;
	sender->shared |= sender->caller && sender->caller != caller;
	sender->caller = caller;
	if (!overload->shedding || overload->was_modest || sender->shared || !can_be_held(request))
		return;
	if (is_early || request->http->dropping)
		sender->wary_until_ns = request_now_ns(request) + RETRY_AFTER_NS;
	if (is_early && request->http->dropping && has_room(floods, request))
		hold(floods, request_handler(request, HANDLER_CALL));
}

void floods_init(struct floods *floods)
{
	list_init(&floods->held);
	timer_init(&floods->timer, release_oldest);
}
