/* The steps that take a call in: its head, its body, and what that asks for. */
#include "route/serve/model/guard.h"
#include "route/serve/model/internal.h"

#include "route/serve/attempt/upload.h"
#include "route/serve/model/user.h"
#include "route/serve/request/authenticate.h"

enum call_step step_authenticate(struct call *call)
{
	struct request *request = call->request;
	struct slice tags = request_header(request, SLICE("x-gateway-tags"));
	bool form = api_traits[call->payload.api].form;

	if (tags.size)
		call->tags_header = arena_copy(&request->arena, tags);
	if (tags.size && !call->tags_header.data)
		return call_refuse_memory(call);
	if (!request_authenticate(request, &call->error))
		return CALL_REFUSE;
	if (request->route->subject == API_ENDPOINT && endpoint_find_for_call(call) == CALL_REFUSE)
		return CALL_REFUSE;
	if (!request_check_media_type(request, form, &call->error))
		return CALL_REFUSE;
	request->http->watched =
		form && upload_is_possible(request) && !call_names_users(call) && !call_has_guardrails(call);
	request->http->metered = true;
	revocation_watch(call);
	return CALL_NEXT;
}

enum call_step step_received(struct call *call)
{
	struct services *services = call->request->worker->services;

	call->payload.complete_ns = request_now_ns(call->request);
	if (!call->payload.upload)
		call->payload.body = call->request->http->body;
	if (atomic_load_explicit(&services->draining, memory_order_relaxed))
		return call_refuse(
			call, api_error_overloaded(SLICE("draining"),
				      SLICE("This gateway is shutting down. Try again; another will answer.")));
	if (!store_writable(services->store))
		return call_refuse(call,
			api_error_overloaded(SLICE("store_not_writable"),
				SLICE("The gateway cannot store receipts at the moment. Try again in a moment.")));
	return CALL_NEXT;
}

static bool read_form(struct call *call)
{
	struct payload *payload = &call->payload;

	if (payload->upload)
		return form_write_document(payload->form, call->request, &call->error);
	payload->form = form_read(call->request, payload->body, &call->error);
	return payload->form != NULL;
}

enum call_step call_read(struct call *call)
{
	if (api_traits[call->payload.api].form && !read_form(call))
		return CALL_REFUSE;
	if (!payload_read(&call->payload, &call->error))
		return CALL_REFUSE;
	if (!call->shadow) /* which asks another model than its body names */
		call->model_name = arena_copy(&call->request->arena, call->payload.asked.model);
	if (!call->model_name.data)
		return call_refuse_memory(call);
	return call->endpoint ? endpoint_bound_tokens(call) : CALL_NEXT;
}

static enum call_step uncount(struct call *call)
{
	body_uncount(call);
	return CALL_NEXT;
}

enum call_step step_read(struct call *call)
{
	return call_offload(call, call->payload.body.size, call_read, uncount);
}
