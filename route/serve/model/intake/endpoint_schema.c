/* Checks a call's input and the model's output against an endpoint's schemas. A 422 says where they do not match. */
#include "route/serve/model/intake/intake.h"

#include <errno.h>

enum { WHERE_BYTES = 160, WHAT_BYTES = 160, MESSAGE_BYTES = 640 };
enum { QUICK_OUTPUTS_MAX = 4 }; /* more quick checks would add up to a long one */

struct violation {
	char where_memory[WHERE_BYTES], what_memory[WHAT_BYTES];
	struct text where, what;
};

static void violation_init(struct violation *violation)
{
	violation->where = text_over(violation->where_memory, sizeof(violation->where_memory));
	violation->what = text_over(violation->what_memory, sizeof(violation->what_memory));
}

static struct api_error error_of(
	struct model_call *call, const struct violation *violation, struct slice kind, struct slice subject)
{
	struct text message = arena_text(&call->request->arena, MESSAGE_BYTES);

	text_add(&message, subject);
	if (violation->where.size)
		text_append(&message, ", at ", text_slice(&violation->where));
	text_append(&message, ": ", text_slice(&violation->what), ".");
	return (struct api_error){.status = 422,
		.type = SLICE("schema_violation"),
		.code = SLICE("schema_violation"),
		.message = text_or(&message, subject),
		.kind = kind};
}

static enum json_verdict check(const struct json_schema *schema, const struct json_parser *json, json_ref value,
	bool quickly, struct violation *violation)
{
	violation_init(violation);
	if (quickly)
		return json_schema_check_quickly(schema, json, value, &violation->where, &violation->what);
	return json_schema_check(schema, json, value, &violation->where, &violation->what) ? JSON_MATCHES
											   : JSON_DIFFERS;
}

enum call_step endpoint_run_check(struct call *base, size_t bytes, call_step_function *quickly,
	call_step_function *work, call_step_function *then)
{
	enum call_step next = bytes < OFFLOAD_BYTES ? quickly(base) : CALL_WAIT;

	if (next == CALL_WAIT)
		return call_do_costly(base, work, then);
	return next == CALL_NEXT && then ? then(base) : next;
}

bool endpoint_refused_input(const struct model_call *call)
{
	return slice_equal(call->base.error.code, SLICE("schema_violation"));
}

enum call_step endpoint_check_input(struct model_call *call, json_ref input, bool quickly)
{
	const struct json_schema *schema = call->base.endpoint->input_schema;
	struct violation violation;
	enum json_verdict verdict;
	struct text param;

	if (!schema || input == JSON_NONE)
		return CALL_NEXT;
	verdict = check(schema, call->payload.json, input, quickly, &violation);
	if (verdict != JSON_DIFFERS)
		return verdict == JSON_MATCHES ? CALL_NEXT : CALL_WAIT;
	param = arena_text(&call->request->arena, strlen("input") + WHERE_BYTES);
	text_append(&param, "input", text_slice(&violation.where));
	call->base.error =
		error_of(call, &violation, SLICE("input"), SLICE("The input does not match this endpoint's schema"));
	call->base.error.param = text_or(&param, SLICE_NONE);
	return CALL_REFUSE;
}

/* Copies each choice's text, padded, and skips tool calls and refusals. Returns the count, or -ENOMEM. */
static int copy_outputs(struct model_call *call, struct slice outputs[static CHAT_CHOICES_MAX])
{
	struct json_parser *json = call->payload.json;
	struct arena *arena = &call->request->arena;
	json_ref choices;
	int count = 0;

	if (json_parse_pieces(json, arena, call->base.response.body, call->base.response.body_count))
		return -ENOMEM;
	choices = json_member(json, 0, SLICE("choices"));
	for (json_ref c = chat_first(json, choices); c != JSON_NONE && count < CHAT_CHOICES_MAX;
		c = json_next(json, c)) {
		struct slice content = chat_member_text(json, json_member(json, c, SLICE("message")), SLICE("content"));

		if (!content.data)
			continue;
		outputs[count] = arena_copy_padded(arena, content);
		if (!outputs[count++].data)
			return -ENOMEM;
	}
	return count;
}

static enum json_verdict check_output(
	struct model_call *call, struct slice output, bool quickly, struct violation *violation)
{
	if (json_try_parse(call->payload.json, output) == 0)
		return check(call->base.endpoint->output_schema, call->payload.json, 0, quickly, violation);
	violation_init(violation);
	text_literal(&violation->what, "it is not JSON");
	return JSON_DIFFERS;
}

static enum call_step check_outputs(struct call *base, bool quickly)
{
	struct model_call *call = model_call_of(base);
	struct slice outputs[CHAT_CHOICES_MAX];
	enum json_verdict verdict = JSON_MATCHES;
	struct violation violation;
	int count = copy_outputs(call, outputs);

	if (count < 0)
		return call_fail(base, api_error_no_memory());
	if (quickly && count > QUICK_OUTPUTS_MAX)
		return CALL_WAIT;
	for (int i = 0; i < count && verdict == JSON_MATCHES; i++)
		verdict = check_output(call, outputs[i], quickly, &violation);
	if (verdict != JSON_DIFFERS)
		return verdict == JSON_MATCHES ? CALL_NEXT : CALL_WAIT;
	return call_fail(base, error_of(call, &violation, SLICE("output"),
				       SLICE("The model's response does not match this endpoint's schema")));
}

static enum call_step check_outputs_quickly(struct call *base)
{
	return check_outputs(base, true);
}

static enum call_step check_outputs_fully(struct call *base)
{
	return check_outputs(base, false);
}

/* A stream has reached the client by now, and is not checked. */
enum call_step step_check_output(struct call *base)
{
	if (!base->endpoint || !base->endpoint->output_schema || model_call_of(base)->payload.stream)
		return CALL_NEXT;
	return endpoint_run_check(base, iovec_bytes(base->response.body, base->response.body_count),
		check_outputs_quickly, check_outputs_fully, NULL);
}

/* The schema is sent where a provider of the model takes one; `auto` then chooses among those that do. */
bool endpoint_sends_schema(const struct model_call *call)
{
	const struct settings *settings = call->request->settings;
	const struct model_settings *model = model_index_find(
		call->request->snapshot->model_index, slice_of_string(call->base.endpoint->settings->model));

	if (!call->base.endpoint->output_schema || !model)
		return call->base.endpoint->output_schema;
	for (unsigned i = 0; i < model->deployment_count; i++) {
		const struct provider_settings *provider = &settings->providers[model->deployments[i].provider];
		const struct dialect *dialect =
			dialect_of_call(provider, model, &model->deployments[i], call->payload.api);

		if (dialect && (dialect_has(dialect, model, dialect_translates(call->request->dialect, dialect)) &
				       CHAT_JSON_SCHEMA))
			return true;
	}
	return false;
}
