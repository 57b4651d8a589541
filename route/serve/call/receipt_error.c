/*
 * Why a call failed, as its receipt reports it. A receipt holds no prompt and no answer, so words that may quote either
 * are kept only for a key that stores both. A provider's words are never here, but with the stored content.
 */

#include "route/serve/call/shared.h"

enum { CODE_BYTES_MAX = 64 };

/* The gateway's own errors that may quote content, and what stands for their messages. */
static const struct {
	struct slice code, message;
} quoting[] = {
	{SLICE_INIT("guardrail_blocked"), SLICE_INIT("A guardrail blocked this call.")},
	{SLICE_INIT("schema_violation"), SLICE_INIT("The input or the output does not match its schema.")},
};

/* Under guardrails, stored content is masked, and these words would not be. */
static bool may_quote_content(const struct call *call)
{
	return request_stores(call->request, STORED_PROMPTS) && request_stores(call->request, STORED_RESPONSES) &&
	       !call_has_guardrails(call);
}

/* A provider's code may be any text, and a receipt's is a name to filter and sum by. */
static bool is_name(struct slice code)
{
	return code.size > 0 && code.size <= CODE_BYTES_MAX && slice_is_alnum_or(code, "_-.");
}

static struct slice code_of(const struct api_error *error)
{
	if (is_name(error->code))
		return error->code;
	return error->type.data ? error->type : api_error_type(error->status);
}

static struct slice message_of(struct call *call)
{
	const struct api_error *error = &call->error;
	bool may_quote = may_quote_content(call);

	if (error->failure.data)
		return error->own_message;
	for (size_t i = 0; !may_quote && i < countof(quoting); i++)
		if (slice_equal(error->code, quoting[i].code))
			return quoting[i].message;
	return error->message;
}

/* The call has no error of its own: its client left, or the HTTP server refused its body. */
static struct receipt_error abandoned(const struct request *request)
{
	if (request->status == STATUS_CLIENT_GONE)
		return (struct receipt_error){.code = SLICE("client_closed_request"),
			.message = SLICE("The client closed the connection before the response was complete.")};
	return (struct receipt_error){.code = request->cause.data ? request->cause : api_error_type(request->status),
		.message = SLICE("The request's body was too large, too slow or malformed.")};
}

struct receipt_error receipt_error_of(struct call *call)
{
	const struct api_error *error = &call->error;

	if (call->outcome != OUTCOME_REFUSED && call->outcome != OUTCOME_FAILED)
		return abandoned(call->request);
	return (struct receipt_error){.code = code_of(error),
		.kind = error->kind.data ? error->kind : error->failure,
		.message = message_of(call),
		.scope = slice_of_string(error->scope),
		.param = error->param,
		.rule = error->rule,
		.provider = error->provider_names ? *error->provider_names : (struct error_names){}};
}
