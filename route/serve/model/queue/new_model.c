/*
 * A provider may have released a model since the gateway got its list. So a call whose unknown name fits a wildcard
 * waits for the next round of lists, and then goes on under the settings that have the model. Only a provider's list
 * adds a model, so an invented name costs no more than its wait, and a share of a round.
 */
#include "route/serve/model/queue/queue.h"

#include "core/clock.h"

#define POLL_NS (50 * NS_PER_MS)
#define WAIT_MAX_NS (10 * NS_PER_S) /* one provider may take half of it */

/*
 * Whether a rule, an endpoint or `auto` may choose the call's model. Such a call may be served without a model of its
 * name, and so must not be delayed.
 */
static bool may_get_other_model(const struct model_call *call)
{
	const struct routing_features *routing = &call->request->settings->routing.more;

	for (unsigned i = 0; payload_is_chat(&call->payload) && i < routing->rule_count; i++) {
		const struct rule_settings *rule = &routing->rules[i];

		if (rule->use_model && (!rule->model || model_index_means(call->request->snapshot->model_index,
								rule->model, call->model_name)))
			return true;
	}
	return call->base.endpoint || slice_equal(call->model_name, SLICE("auto"));
}

/*
 * A realtime session, a batch and a name in x-fallback-chain do not wait. Their 404 starts a fetch, so a repeat finds
 * the new model.
 */
bool new_model_is_possible(const struct model_call *call)
{
	const struct request *request = call->request;

	return !model_index_find(request->snapshot->model_index, call->model_name) && !call->body.list_wait &&
	       !request->internal && model_index_may_list(request->snapshot->model_index, nullptr, call->model_name) &&
	       !may_get_other_model(call);
}

static bool has_arrived(const struct model_call *call)
{
	return model_index_find(call->request->worker->snapshot->shared->model_index, call->model_name) != NULL;
}

/* The body is parsed again, since other calls have used the view meanwhile. */
enum call_step new_model_go_on(struct model_call *call)
{
	const enum call_step next = has_arrived(call) ? wait_take_settings(call) : CALL_NEXT;

	return next == CALL_NEXT && payload_view(&call->payload) < 0 ? call_refuse_memory(&call->base) : next;
}

static bool is_over(const struct list_wait *wait)
{
	const struct request *request = wait->call->request;
	const struct services *services = request->worker->services;

	return has_arrived(wait->call) || atomic_load(&services->list_rounds.ended_count) >= wait->round_count ||
	       request_now_ns(request) >= wait->deadline_ns || atomic_load(&services->draining);
}

static void on_poll(struct timer *timer)
{
	struct list_wait *wait = container_of(timer, struct list_wait, poll);
	struct call *base = &wait->call->base;
	struct request *request = base->request;

	if (base->step == CALL_GUARD && !is_over(wait)) { /* else the client has left, or the key has ended */
		timer_arm(request_timers(request), timer, request_now_ns(request) + POLL_NS);
		return;
	}
	call_wake(base, CALL_GUARD);
	request_release(request);
}

enum call_step new_model_wait(struct model_call *call)
{
	struct request *request = call->request;
	struct list_wait *wait;

	if (call->payload.upload) { /* A form can wait only once it is whole. */
		request->http->watched = false;
		call->payload.form = NULL;
		call->payload.upload = NULL;
		return CALL_RECEIVE;
	}
	wait = call->body.list_wait = arena_alloc(&request->arena, sizeof(*wait));
	if (!wait)
		return call_refuse_memory(&call->base);
	*wait = (struct list_wait){.call = call,
		.round_count = list_rounds_want(&request->worker->services->list_rounds),
		.deadline_ns = request_now_ns(request) + WAIT_MAX_NS};
	request_hold(request);
	timer_init(&wait->poll, on_poll);
	timer_arm(request_timers(request), &wait->poll, request_now_ns(request) + POLL_NS);
	return CALL_WAIT;
}
