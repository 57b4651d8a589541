/* Answers count_tokens where the provider has no such call, with the estimate that limits use, marked as estimated. */
#include "route/serve/model/routing/routing.h"

static enum call_step write_estimate(struct call *base)
{
	struct model_call *call = model_call_of(base);
	enum { BODY_BYTES = 256 };
	struct text body = arena_text(&call->request->arena, BODY_BYTES);

	if (payload_view(&call->payload) < 0)
		return call_refuse_memory(base);
	text_string(&body, call->payload.api == API_INPUT_TOKENS ? "{\"object\":\"response.input_tokens\"," : "{");
	text_string(&body, call->payload.api == API_GEMINI_COUNT ? "\"totalTokens\":" : "\"input_tokens\":");
	text_append(&body, payload_prompt_tokens(&call->payload), ",\"x-llm-gateway\":{\"request_id\":\"");
	text_append(&body, request_id(call->request), "\",\"estimated\":true}}");
	if (body.full)
		return call_refuse_memory(base);
	response_init(&base->response, call->request, 200, MEDIA_JSON);
	response_set_body(&base->response, call->request, text_slice(&body));
	return CALL_NEXT;
}

static enum call_step send_estimate(struct call *base)
{
	base->outcome = OUTCOME_ESTIMATED;
	return CALL_RECEIPT;
}

enum call_step plan_estimate_count(struct model_call *call)
{
	if (call->inputs.replayed)
		return send_estimate(&call->base);
	return call_offload(&call->base, call->payload.body.size, write_estimate, send_estimate);
}
