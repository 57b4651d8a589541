/* The steps that take a call in: its head and its body. */
#include "route/serve/call/shared.h"

#include "route/serve/call/revocation.h"

enum call_step step_authenticate(struct call *call)
{
	struct request *request = call->request;
	struct slice tags = request_header(request, SLICE("x-gateway-tags"));

	if (tags.size)
		call->tags_header = arena_copy(&request->arena, tags);
	if (tags.size && !call->tags_header.data)
		return call_refuse_memory(call);
	if (!request_authenticate(request, &call->error))
		return CALL_REFUSE;
	if (call->kind->accept_head && call->kind->accept_head(call) == CALL_REFUSE)
		return CALL_REFUSE;
	request->http->metered = true;
	revocation_watch(call);
	return CALL_NEXT;
}

enum call_step step_received(struct call *call)
{
	struct services *services = call->request->worker->services;

	if (atomic_load_explicit(&services->draining, memory_order_relaxed))
		return call_refuse(
			call, api_error_overloaded(SLICE("draining"),
				      SLICE("This gateway is shutting down. Try again; another will respond.")));
	if (!store_writable(services->store))
		return call_refuse(call,
			api_error_overloaded(SLICE("store_not_writable"),
				SLICE("The gateway cannot store receipts at the moment. Try again in a moment.")));
	return CALL_NEXT;
}
