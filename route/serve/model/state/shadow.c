#include "route/serve/model/state/shadow.h"

enum { SHADOWS_AT_ONCE = 8 /* background shadows per shard */ };

void shadow_defer(struct shadow *shadow, timer_expired *function)
{
	const struct request *request = shadow->call->request;

	timer_init(&shadow->timer, function);
	timer_arm(request_timers(request), &shadow->timer, request_now_ns(request));
}

static void start(struct timer *timer)
{
	struct model_call *call = container_of(timer, struct shadow, timer)->call;

	call->payload.body = call->request->http->body;
	call->payload.complete_ns = request_now_ns(call->request);
	call_start(&call->base, CALL_READ);
}

struct model_call *shadow_start(
	struct request *original, const struct shadow_kind *kind, enum api api, const char *model, struct slice body)
{
	static const struct request_events events = {.freed = model_call_free};
	struct request *request = request_open_internal(original, body);
	struct shadow *shadow;
	struct text reason;
	struct model_call *call;

	if (!request)
		return NULL;
	shadow = arena_alloc(&request->arena, sizeof(*shadow));
	reason = arena_text(&request->arena, kind->reason.size + REQUEST_ID_BYTES);
	call = shadow && !reason.full ? model_call_make(request, api) : NULL;
	if (!call) {
		request_release(request);
		return NULL;
	}
	request->events = &events;
	request_hold(original);
	*shadow = (struct shadow){.kind = kind, .original = original, .call = call};
	text_append(&reason, kind->reason, request_id(original));
	call->base.receipt.reason = text_slice(&reason);
	call->model_name = slice_of_string(model);
	call->shadow = shadow;
	call->base.own_tag = kind->name;
	call->shard->shadow_count += kind->background;
	shadow_defer(shadow, start);
	return call;
}

void shadow_attribute(struct model_call *shadow, const struct model_call *original)
{
	shadow->base.user = original->base.user;
	shadow->base.receipt.user = original->base.receipt.user;
	shadow->base.receipt.run = original->base.receipt.run;
	shadow->base.receipt.external_id = original->base.receipt.external_id;
	shadow->base.tags_header = original->base.tags_header;
}

bool shadow_has_room(const struct model_call *original)
{
	return original->shard->shadow_count < SHADOWS_AT_ONCE &&
	       original->payload.body.size <= SHADOW_BODY_BYTES_MAX &&
	       !atomic_load_explicit(&original->request->worker->services->draining, memory_order_relaxed);
}
