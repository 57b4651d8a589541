/* The model lists that restrict a key also apply to the models that its provider calls. */
#include "route/serve/model/billing/side_calls.h"

#include "proto/llm/known/side_calls.h"
#include "route/serve/model/state/queries.h"

bool side_names(const struct candidate *candidate, struct slice name, const struct model_settings *model)
{
	for (unsigned i = 0; i < model->deployment_count; i++)
		if (model->deployments[i].provider == candidate->deployment->provider &&
			slice_equal(name, slice_of_string(model->deployments[i].upstream_model)))
			return true;
	return false;
}

/* Lists name configured models, so they allow no other name, and no choice that is left to the provider. */
static bool may_use_name(const struct model_call *call, const struct candidate *candidate, struct slice name)
{
	const struct settings *settings = call->request->settings;

	for (unsigned i = 0; i < settings->model_count; i++)
		if (side_names(candidate, name, &settings->models[i]) && call_may_use(call, &settings->models[i]))
			return true;
	return false;
}

enum { SIDE_MODELS_MAX = 16 };

/* Holds each name once. The names point into the view, so they are valid only during planning. */
struct side_models {
	unsigned count;
	struct side_model {
		struct slice name, field;
	} list[SIDE_MODELS_MAX];
};

/* With too many names, the last entry's name is cleared, so that no list allows it. */
static void list_model(void *context, const struct side_call *side)
{
	struct side_models *models = context;

	if (side->kind == SIDE_COMPACTION || side->kind == SIDE_AGENTS)
		return;
	for (unsigned i = 0; i < models->count; i++)
		if (slice_equal(models->list[i].name, side->model))
			return;
	if (models->count < SIDE_MODELS_MAX)
		models->list[models->count++] = (struct side_model){side->model, side->field};
	else
		models->list[SIDE_MODELS_MAX - 1] = (struct side_model){.field = side->field};
}

enum call_step side_survey_models(struct model_call *call)
{
	struct request *request = call->request;
	struct side_models models; /* its list is not cleared, since most calls have no entry */
	const struct side_walk walk = {call->payload.json, list_model, &models};

	if (lists_allow_every_model(request->settings, request->workspace, request->key) ||
		!side_is_possible(&call->payload))
		return CALL_NEXT;
	models.count = 0;
	side_calls_of_members(&walk);
	side_calls_of_tools(&walk);
	if (!models.count)
		return CALL_NEXT;
	call->body.survey.side_models = arena_alloc(&request->arena, sizeof(models));
	if (!call->body.survey.side_models)
		return call_refuse_memory(&call->base);
	*call->body.survey.side_models = models;
	return CALL_NEXT;
}

static bool all_candidates_may_use(const struct model_call *call, struct slice name)
{
	const struct plan *plan = &call->plan;

	for (unsigned i = 0; i < plan->candidate_count; i++)
		if (side_reaches(call, &plan->candidates[i]) && !may_use_name(call, &plan->candidates[i], name))
			return false;
	return true;
}

enum call_step side_check_models(struct model_call *call)
{
	const struct side_models *models = call->body.survey.side_models;

	for (unsigned i = 0; models && i < models->count; i++)
		if (!all_candidates_may_use(call, models->list[i].name))
			return call_refuse(&call->base,
				api_error_of(403, SLICE("model_not_allowed"),
					SLICE("A fallback, a tool or 'svg' reaches a model that this API key may "
					      "not use. "
					      "Name one that GET /v1/models lists, by its provider's name."),
					models->list[i].field));
	return CALL_NEXT;
}
