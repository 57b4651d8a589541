/*
 * Holds a batch to its caller's present rules. Its file may have been checked long ago and for another key, and its
 * results may be asked for by yet another. See call.h.
 */
#include "route/serve/batches/intake.h"

#include "core/pack.h"
#include "route/content/guardrails/personal.h"
#include "route/serve/request/allowed.h"
#include "route/serve/call/guard.h"
#include "route/serve/call/guard_policy.h"
#include "route/serve/model/billing/side_calls.h"

#include <errno.h>

/* ---- the body of a creation ---- */

static void search_body(struct call *base)
{
	struct json_parser *json = call_parser(base);

	if (guard_parse(&base->guard->guard, json, object_call_of(base)->body))
		base->guard->content = personal_hide(&base->guard->guard, json);
}

static enum call_step take_body(struct call *base)
{
	object_call_of(base)->body = base->guard->content;
	return CALL_NEXT;
}

static enum call_step ask_hooks(struct call *base)
{
	return guard_ask_hooks(base, take_body);
}

static enum call_step guard_body(struct call *base)
{
	return guard_search(base, object_call_of(base)->body.size, search_body, ask_hooks);
}

/* A creation has three members at least, and create_read() accepts only known values in the other two. */
static bool has_text(const struct json_parser *json)
{
	return json_count(json, 0) > 3 ||
	       !slice_equal(chat_member_text(json, 0, SLICE("completion_window")), SLICE("24h"));
}

enum call_step check_creation_body(struct call *base)
{
	struct object_call *call = object_call_of(base);
	struct json_parser *json = base->request->worker->json;
	int err;

	call->body = arena_copy_padded(&base->request->arena, base->request->http->body);
	if (!call->body.data)
		return call_refuse_memory(base);
	if (!call_has_guardrails(base))
		return CALL_NEXT;
	err = json_try_parse(json, call->body);
	if (err == -ENOMEM)
		return call_refuse_memory(base);
	if (err || !json_is(json, 0, JSON_OBJECT)) /* create_read() refuses it */
		return CALL_NEXT;
	return has_text(json) ? guard_start(base, guard_walk_document, guard_body) : CALL_NEXT;
}

/* ---- its file ---- */

static bool is_left_at(const struct request *request, const struct model_settings *model, unsigned provider)
{
	for (unsigned i = 0; i < model->deployment_count; i++)
		if (model->deployments[i].provider == provider &&
			!request_allows_deployment(request, model, &model->deployments[i]))
			return false;
	return true;
}

static bool may_use_model(const struct object_call *call, const struct model_settings *model)
{
	const struct request *request = call->base.request;

	return model && credentials_may_use(request, call->transfer.option->provider) &&
	       lists_allow_model(request->snapshot->model_index, &request->settings->routing.more, request->workspace,
		       request->key, model) &&
	       is_left_at(request, model, call->transfer.option->deployment->provider);
}

static enum call_step refuse_model(struct object_call *call, struct slice message)
{
	return call_fail(&call->base, api_error_of(403, SLICE("model_not_allowed"), message, SLICE("input_file_id")));
}

/* An earlier release checked them for the uploader's key, and did not record them. */
static enum call_step check_side_models(struct object_call *call)
{
	const struct request *request = call->base.request;
	const struct file_checks *checks = &call->record.checks;
	struct unpacker names = unpacker_over(checks->side_models);

	if (!api_traits[call->record.api].side_calls ||
		lists_allow_every_model(request->settings, request->workspace, request->key))
		return CALL_NEXT;
	if (!checks->recorded && !slice_equal(call->record.key_id, slice_of_string(request->key->id)))
		return object_refuse_file(
			call, SLICE("This virtual key may use only some models, and it is not known which "
				    "ones the tools of this file reach. Upload it again."));
	while (unpack_has_more(&names))
		if (!side_lists_allow(request, call->transfer.option->deployment, unpack_string(&names)))
			return refuse_model(call,
				SLICE("A fallback or tool in this file reaches a model that this key may not use."));
	return CALL_NEXT;
}

static enum call_step check_guardrails(struct object_call *call)
{
	const struct guard_policy policy = call_guard_policy(&call->base);
	struct slice demands = demands_encode(&policy, &call->base.request->arena);

	if (!demands.data)
		return object_fail_memory(call);
	if (line_has_checked_result(&policy, call->record.api))
		return call_fail(&call->base, line_result_unchecked);
	if (!demands_cover(call->record.checks.demands, demands))
		return object_refuse_file(call, SLICE("This virtual key has stricter guardrails than the file has "
						      "passed. Upload it again with this key."));
	return CALL_NEXT;
}

static enum call_step check_credential(struct object_call *call, const struct model_settings *model)
{
	const struct deployment_option *option = call->transfer.option;
	const struct request *request = call->base.request;
	struct api_error error = named_objects_shared;

	if (named_objects_judge_at(&call->base, &call->named, option->provider, option->credential) == CALL_REFUSE)
		return CALL_REFUSE;
	error.param = SLICE("input_file_id");
	if (call->record.checks.names_unowned &&
		request_shares_credential(request, option->provider, option->credential))
		return call_fail(&call->base, error);
	if (credentials_are_disabled(request, option, model))
		return call_fail(&call->base,
			api_error_overloaded(SLICE("no_deployment"),
				SLICE("The deployment that stores this file is disabled. Upload it again, or try later.")));
	return CALL_NEXT;
}

enum call_step check_models(struct object_call *call)
{
	const struct model_index *index = call->base.request->snapshot->model_index;

	for (unsigned i = 0; i < call->record.model_count; i++)
		if (!may_use_model(call, model_index_find(index, call->record.models[i].id)))
			return refuse_model(call, SLICE("This virtual key may not use the model of this file."));
	return check_side_models(call);
}

enum call_step check_input_file(struct object_call *call, const struct model_settings *model)
{
	enum call_step next = check_models(call);

	if (next == CALL_NEXT)
		next = check_guardrails(call);
	return next == CALL_NEXT ? check_credential(call, model) : next;
}

/* ---- its results ---- */

enum call_step check_download(struct object_call *call)
{
	const struct guard_policy policy = call_guard_policy(&call->base);
	enum api api;

	if (call->kind != OBJECT_ANTHROPIC_BATCH && !slice_equal(call->found.purpose, SLICE("batch_output")))
		return CALL_NEXT;
	if (!envelope_find_api(call->found.lines, &api)) /* also in a row of an earlier release */
		api = API_MESSAGES;
	if (!line_has_checked_result(&policy, api))
		return CALL_NEXT;
	return call_fail(
		&call->base, api_error_of(403, SLICE("guardrail_unsupported"),
				     SLICE("This virtual key's guardrails check responses, which they cannot do for "
					   "the results of a batch. Use another key."),
				     SLICE_NONE));
}
