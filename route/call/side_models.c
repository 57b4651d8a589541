/* The lists of models that bound a key also hold for the models that its provider calls. */
#include "route/call/side_calls.h"

#include "proto/known/side_calls.h"
#include "route/call/internal.h"

bool side_names(const struct candidate *candidate, struct slice name, const struct model_settings *model)
{
	for (unsigned i = 0; i < model->deployment_count; i++)
		if (model->deployments[i].provider == candidate->deployment->provider &&
			slice_equal(name, slice_of_string(model->deployments[i].upstream_model)))
			return true;
	return false;
}

/* Lists speak of configured models, so they allow no other name, and no choice that is left to the provider. */
static bool may_use_name(const struct call *call, const struct candidate *candidate, struct slice name)
{
	const struct settings *settings = call->request->settings;

	for (unsigned i = 0; i < settings->model_count; i++)
		if (side_names(candidate, name, &settings->models[i]) && call_may_use(call, &settings->models[i]))
			return true;
	return false;
}

struct check {
	const struct call *call;
	struct slice refused_field;
};

static void check_model(void *context, const struct side_call *side)
{
	struct check *check = context;
	const struct plan *plan = &check->call->plan;

	if (side->kind == SIDE_COMPACTION || side->kind == SIDE_AGENTS)
		return;
	for (unsigned i = 0; i < plan->candidate_count && !check->refused_field.data; i++)
		if (side_reaches(check->call, &plan->candidates[i]) &&
			!may_use_name(check->call, &plan->candidates[i], side->model))
			check->refused_field = side->field;
}

enum call_step side_check_models(struct call *call)
{
	const struct request *request = call->request;
	struct check check = {.call = call};
	const struct side_walk walk = {call->payload.json, check_model, &check};

	if (lists_allow_every_model(request->settings, request->workspace, request->key) ||
		!payload_wants_text(&call->payload))
		return CALL_NEXT;
	side_calls_of_members(&walk);
	side_calls_of_tools(&walk);
	if (!check.refused_field.data)
		return CALL_NEXT;
	return call_refuse(call, api_error_of(403, SLICE("model_not_allowed"),
					 SLICE("A fallback or a tool reaches a model that this API key may not use. "
					       "Name one that GET /v1/models lists, by its provider's name."),
					 check.refused_field));
}
