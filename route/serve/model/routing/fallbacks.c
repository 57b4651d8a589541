/* The models that a plan takes: the named one, the request's chain or the configured fallbacks, and an endpoint's
 * failover. */
#include "route/serve/model/routing/routing.h"

#include "route/routing/deployments/failover.h"
#include "route/serve/model/intake/intake.h"
#include "route/serve/model/replay/recall.h"
#include "route/serve/model/routing/provider_objects.h"

#include <sys/param.h>

/* A model that the request names must exist and be allowed. Returns NULL, with the error set, otherwise. */
static const struct model_settings *add_named(
	struct model_call *call, const struct plan_request *wanted, struct slice name, struct slice param)
{
	const struct model_settings *model = model_index_find(call->request->snapshot->model_index, name);

	if (!model) {
		plan_refuse_unknown(call, name, param);
		return NULL;
	}
	if (!call_may_use(call, model)) {
		call->base.error = api_error_of(403, SLICE("model_not_allowed"),
			SLICE("This virtual key may not use this model. GET /v1/models lists those it may."), param);
		return NULL;
	}
	if (!call->choice.automatic || auto_takes_fallback(call, model))
		plan_model(&call->plan, wanted, model);
	return model;
}

static enum call_step add_chain(struct model_call *call, const struct plan_request *wanted, json_ref chain)
{
	const struct json_parser *json = call->payload.json;

	inputs_mark(&call->inputs, INPUT_CHAINED);
	for (json_ref m = json_first(json, chain); m != JSON_NONE; m = json_next(json, m)) {
		const struct model_settings *model =
			model_index_find(call->request->snapshot->model_index, json_string(json, m));
		uint64_t name = model ? input_name(slice_of_string(model->id)) : 0;

		INPUTS_NOTE(&call->inputs, INPUT_CHAIN, &name);
		if (!add_named(call, wanted, json_string(json, m), SLICE("x-fallback-chain")))
			return CALL_REFUSE;
	}
	return CALL_NEXT;
}

static enum call_step add_recalled_chain(struct model_call *call, const struct plan_request *wanted)
{
	uint64_t name;

	for (size_t at = 0; INPUTS_NEXT(&call->inputs, INPUT_CHAIN, &name, &at);) {
		const struct model_settings *model = recall_model(call->request->settings, name);

		if (!add_named(call, wanted, slice_of_string(model ? model->id : ""), SLICE("x-fallback-chain")))
			return CALL_REFUSE;
	}
	return CALL_NEXT;
}

bool plan_has_model(const struct plan *plan, const struct model_settings *model)
{
	for (unsigned i = 0; i < plan->candidate_count; i++)
		if (plan->candidates[i].model == model)
			return true;
	return false;
}

/* A model that this key may not use is skipped, and the receipt says so. `model` may be NULL. */
static void add_fallback(struct model_call *call, const struct plan_request *wanted, const struct model_settings *model)
{
	if (!model || (call->choice.automatic && !auto_takes_fallback(call, model)))
		return;
	if (call->choice.is_share && plan_has_model(&call->plan, model)) /* the two may be each other's fallback */
		return;
	if (call_may_use(call, model))
		plan_model(&call->plan, wanted, model);
	else
		plan_verdict(&call->plan, model, VERDICT_NOT_ALLOWED);
}

static void add_declared(struct model_call *call, const struct plan_request *wanted, const struct strings *names)
{
	for (unsigned i = 0; i < names->count; i++)
		add_fallback(call, wanted,
			model_index_find(call->request->snapshot->model_index, slice_of_string(names->list[i])));
}

/*
 * A share's callers keep the model that they asked for, even if they take no fallbacks. It follows the share's
 * candidates, and keeps at least half of the plan. Returns it, or NULL.
 */
static const struct model_settings *add_asked(struct model_call *call, const struct plan_request *wanted)
{
	const struct model_settings *asked = model_index_find(call->request->snapshot->model_index, call->model_name);
	struct plan *plan = &call->plan;

	if (!asked || asked == call->choice.named || !call_may_use(call, asked))
		return NULL;
	if (plan->candidate_count > PLAN_CANDIDATES_MAX / 2)
		plan->candidate_count = PLAN_CANDIDATES_MAX / 2;
	if (!plan_has_model(plan, asked))
		plan_model(plan, wanted, asked);
	return asked;
}

static bool is_of_share(const struct model_call *call, const struct candidate *candidate)
{
	if (call->choice.named)
		return candidate->model == call->choice.named;
	return candidate->model != model_index_find(call->request->snapshot->model_index, call->model_name);
}

void plan_leave_share(struct model_call *call, const struct candidate *failed, bool is_final)
{
	const struct plan *plan = &call->plan;
	unsigned next = (unsigned)(failed - plan->candidates);

	while (next < plan->candidate_count && is_of_share(call, &plan->candidates[next]))
		next++;
	call->choice.leaves_share = is_of_share(call, failed) && next < plan->candidate_count;
	if (!call->choice.leaves_share)
		return;
	call->attempts.excused_count = MIN(call->attempts.excused_count + 1, call->attempts.count);
	if (is_final)
		call->attempts.next_candidate = MAX(call->attempts.next_candidate, next);
}

enum call_step plan_fallbacks(struct model_call *call, const struct plan_request *wanted)
{
	const struct routing_defaults defaults =
		routing_defaults(call->request->settings, call->request->workspace, call->request->key);
	const struct model_settings *model, *asked;
	json_ref chain = call->payload.asked.chain;

	if (call->shadow || (call->objects && call->objects->line))
		return CALL_NEXT;
	asked = call->choice.is_share ? add_asked(call, wanted) : NULL;
	if (chain != JSON_NONE && json_type(call->payload.json, chain) == JSON_ARRAY)
		return add_chain(call, wanted, chain);
	if (inputs_have(&call->inputs, INPUT_CHAINED))
		return add_recalled_chain(call, wanted);
	if (!defaults.fallback_enabled)
		return CALL_NEXT;
	if (asked)
		add_declared(call, wanted, &asked->fallback);
	if (!call->choice.automatic)
		add_declared(call, wanted, &call->choice.named->fallback);
	for (unsigned at = 0; call->choice.automatic && (model = auto_model_with_fallbacks(call, &at));)
		add_declared(call, wanted, &model->fallback);
	add_declared(call, wanted, defaults.fallback_chain);
	return CALL_NEXT;
}

enum call_step plan_named(struct model_call *call, const struct plan_request *wanted)
{
	const struct model_settings *model = add_named(call, wanted, call->choice.model, SLICE("model"));

	if (!model)
		return CALL_REFUSE;
	call->choice.named = model;
	if (call->choice.is_share && slice_equal(call->model_name, SLICE("auto")))
		return auto_plan(call, wanted); /* which the caller asked for */
	return plan_fallbacks(call, wanted);
}

static bool is_planned(const struct plan *plan, const char *entry)
{
	for (unsigned i = 0; i < plan->candidate_count; i++)
		if (failover_names(entry, plan->candidates[i].option))
			return true;
	return false;
}

static bool repeats_an_entry(const struct strings *entries, unsigned place)
{
	for (unsigned earlier = place; earlier-- > 0;)
		if (strcmp(entries->list[earlier], entries->list[place]) == 0)
			return true;
	return false;
}

/* Adds what an endpoint's failover names beyond the deployments of its model and that model's fallbacks. */
void plan_failover(struct model_call *call, const struct plan_request *wanted)
{
	const struct strings *entries = &call->base.endpoint->settings->failover;
	const struct model_settings *model = model_index_find(call->request->snapshot->model_index, call->choice.model);

	for (unsigned i = 0; i < entries->count; i++) {
		const struct deployment_option *option = failover_find(wanted->view, entries->list[i], model);

		if (!option || is_planned(&call->plan, entries->list[i]) || repeats_an_entry(entries, i))
			continue;
		if (call_may_use(call, option->model))
			plan_option(&call->plan, wanted, option);
		else
			plan_verdict(&call->plan, option->model, VERDICT_NOT_ALLOWED);
	}
	endpoint_order_failover(call);
}
