/* What a model call checks of its request's head, and the step that reads its body. */
#include "route/serve/model/guard.h"
#include "route/serve/model/internal.h"

#include "route/serve/attempt/upload.h"

enum call_step model_accept_head(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct request *request = call->request;
	bool form = api_traits[call->payload.api].form;

	if (request->route->subject == API_ENDPOINT && endpoint_find_for_call(call) == CALL_REFUSE)
		return CALL_REFUSE;
	if (!request_check_media_type(request, form, &base->error))
		return CALL_REFUSE;
	request->http->watched =
		form && upload_is_possible(request) && !call_names_users(base) && !call_has_guardrails(base);
	return CALL_NEXT;
}

enum call_step step_model_received(struct call *base)
{
	struct model_call *call = model_call_of(base);

	call->payload.complete_ns = request_now_ns(call->request);
	if (!call->payload.upload)
		call->payload.body = call->request->http->body;
	return step_received(base);
}

/* The view of the payload stays for the first attempt. */
static void finish_work(void *user)
{
	struct model_call *call = user;

	call_finish_work(&call->base);
	if (call->base.step > CALL_ATTEMPT)
		payload_close_parser(&call->payload);
}

bool model_offload(struct call *base)
{
	return payload_offload(&model_call_of(base)->payload, call_run_work, finish_work, base);
}

static bool read_form(struct model_call *call)
{
	struct payload *payload = &call->payload;

	if (payload->upload)
		return form_write_document(payload->form, call->request, &call->base.error);
	payload->form = form_read(call->request, payload->body, &call->base.error);
	return payload->form != NULL;
}

enum call_step call_read(struct call *base)
{
	struct model_call *call = model_call_of(base);

	if (api_traits[call->payload.api].form && !read_form(call))
		return CALL_REFUSE;
	if (!payload_read(&call->payload, &base->error))
		return CALL_REFUSE;
	if (!call->shadow) /* a shadow calls another model than its body names */
		call->model_name = arena_copy(&call->request->arena, call->payload.asked.model);
	if (!call->model_name.data)
		return call_refuse_memory(base);
	return base->endpoint ? endpoint_bound_tokens(call) : CALL_NEXT;
}

static enum call_step uncount(struct call *base)
{
	body_uncount(base);
	return CALL_NEXT;
}

enum call_step step_read(struct call *base)
{
	return call_offload(base, model_call_of(base)->payload.body.size, call_read, uncount);
}
