/* The steps that take a call in: its head and its body. */
#include "route/serve/call/shared.h"

#include "core/clock.h"
#include "core/log.h"
#include "route/control/access/client_address.h"
#include "route/serve/call/revocation.h"
#include "route/serve/request/held.h"

#include <assert.h>
#include <sys/param.h>

static void log_shedding(const struct worker *worker, bool shedding)
{
	if (worker->log)
		log_event(worker->log, shedding ? LOG_WARN : LOG_INFO,
			shedding ? "a worker thread is overloaded and refuses some requests"
				 : "a worker thread is no longer overloaded",
			LOG_INT("shard", worker->shard->index));
}

static __attribute__((noinline)) void add_postponed(const struct request *request, struct overload_arrival *arrival)
{
	const struct fair_waiter *oldest = fair_oldest(&request->worker->pace.fair, request_time_owner(request));

	arrival->overtakes = !oldest;
	if (oldest)
		arrival->queue_ns = MAX(arrival->queue_ns, arrival->now_ns - oldest->since_ns);
}

bool call_finds_capacity(struct call *call)
{
	const struct request *request = call->request;
	const struct http_head *head = &request->http->head;
	uint64_t body_bytes = head->has_length ? head->content_length : 0;
	uint64_t now_ns = clock_monotonic_ns(), queue_ns = ring_queue_ns(request->worker->shard->ring, now_ns);
	struct overload_arrival arrival = {.now_ns = now_ns,
		.queue_ns = MAX(queue_ns, now_ns - request_now_ns(request)),
		.offloaded = head->chunked || call->body.coding || body_bytes > BODY_UNCOUNTED_BYTES
				     ? call->shard->offloaded
				     : 0,
		.key_id = request->key->id,
		.held = request->http->on_hold,
		.crowded = body_bytes > BODY_UNCOUNTED_BYTES && body_share_is_crowded(call),
		.body_bytes = MIN(body_bytes, request->http->body_max_bytes)};
	struct overload *overload = &call->shard->overload;
	bool was_shedding = overload->shedding;
	bool admitted;

	if (pace_is_behind(&request->worker->pace))
		add_postponed(request, &arrival);
	admitted = overload_admits(overload, &arrival, request->settings->http.overload_delay_ns);
	if (overload->shedding != was_shedding)
		log_shedding(request->worker, overload->shedding);
	return admitted;
}

/* Both names have one length, so one quick walk rules them out for most calls. */
static bool may_have_tags(const struct http_head *head)
{
	static_assert(sizeof("x-gateway-tags") == sizeof("x-litellm-tags"), "one comparison finds both");
	for (unsigned i = 0; i < head->header_count; i++) {
		struct slice name = head->headers[i].name;

		if (name.size == strlen("x-gateway-tags") && (name.data[0] | 0x20) == 'x')
			return true;
	}
	return false;
}

/* False: out of memory. */
static __attribute__((noinline)) bool copy_tags(struct call *call)
{
	struct request *request = call->request;
	struct slice own = request_header(request, SLICE("x-gateway-tags"));
	struct slice litellm = request_header(request, SLICE("x-litellm-tags"));

	if (own.size)
		call->tags_header = arena_copy(&request->arena, own);
	if (own.size && !call->tags_header.data)
		return false;
	return !litellm.size || tags_add_litellm_header(&request->arena, &call->tags_header, litellm);
}

/* The agent keeps one byte more than a record does, by which the record finds the end of a character. */
static void copy_client(struct call *call)
{
	struct slice address = client_address_bytes(call->request->client);
	struct slice agent = request_header(call->request, SLICE("user-agent"));
	size_t size = 0;

	if (address.size)
		call->receipt.address = slice_of(memcpy(call->address, address.data, address.size), address.size);
	for (; size < MIN(agent.size, sizeof(call->agent)) && agent.data[size] != '/' && agent.data[size] != ' ';
		size++)
		call->agent[size] = agent.data[size];
	if (size)
		call->receipt.agent = slice_of(call->agent, size);
}

enum call_step step_authenticate(struct call *call)
{
	struct request *request = call->request;

	copy_client(call);
	if (may_have_tags(&request->http->head) && !copy_tags(call))
		return call_refuse_memory(call);
	if (!request_authenticate(request, &call->error)) {
		call->receipt.user = request->identifying.disabled_user;
		return CALL_REFUSE;
	}
	if (call->kind->accept_head && call->kind->accept_head(call) == CALL_REFUSE)
		return CALL_REFUSE;
	if (call_name_run(call) == CALL_REFUSE)
		return CALL_REFUSE;
	if (!request_hold_first_bytes(request))
		return call_refuse_memory(call);
	request->http->metered = request->http->trusted = true;
	/* A refusal now would close the connection, and the client's next handshake costs more than its body does. */
	request->http->dropping = !request->internal && !call_finds_capacity(call);
	if (request->http->dropping)
		holding_unreserve(&request->held);
	revocation_watch(call);
	return CALL_NEXT;
}

enum call_step step_received(struct call *call)
{
	struct services *services = call->request->worker->services;

	call->body.arriving_since_ns = 0;
	if (atomic_load_explicit(&services->draining, memory_order_relaxed))
		return call_refuse(call, api_error_draining());
	if (!store_writable(services->store))
		return call_refuse(call,
			api_error_overloaded(SLICE("store_not_writable"),
				SLICE("The gateway cannot store receipts in 'data_dir' at the moment. Try again in a moment.")));
	if (!call->request->http->dropping)
		return CALL_NEXT;
	metric_add(&call->shard->metrics.overload_refusals, 1);
	return call_refuse(
		call, api_error_overloaded(SLICE("gateway_overloaded"),
			      SLICE("The gateway gets more requests than it can serve. Try again in a moment.")));
}
