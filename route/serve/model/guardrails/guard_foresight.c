/*
 * Foresees that a call will be refused for its model or its budget, before a guardrail service is paid to check it.
 * Such a call goes on unchecked to the step that refuses it, so its error, its receipt and its alerts are the usual
 * ones.
 */
#include "route/serve/model/guardrails/guard.h"

#include "route/metering/money/hourly.h"
#include "route/serve/model/billing/billing.h"
#include "route/serve/model/routing/routing.h"

#include <sys/param.h>

enum { CHARACTERS_PER_TOKEN = 32 }; /* Eight times the usual, since a provider may leave much of a prompt out. */

struct foresight {
	struct model_call *call;
	const struct limit_subject *subject;
	uint64_t tokens;
	int64_t run_unspent_nusd;
};

static const struct model_settings *find_usable(const struct model_call *call, struct slice name)
{
	const struct model_settings *model = model_index_find(call->request->snapshot->model_index, name);

	return model && call_may_use(call, model) ? model : NULL;
}

static bool may_get_other_model(const struct model_call *call)
{
	const struct routing_features *routing = &call->request->settings->routing.more;

	for (unsigned i = 0; payload_is_chat(&call->payload) && i < routing->rule_count; i++)
		if (routing->rules[i].use_model)
			return true;
	return call->base.endpoint || slice_equal(call->model_name, SLICE("auto"));
}

/* The cache, a count, the caller's own credential and a model that the request falls back to may each cost nothing. */
static bool may_be_free(const struct model_call *call)
{
	const struct request *request = call->request;

	return request->settings->cache.enabled || request->key->cache.given ||
	       (request->workspace && request->workspace->cache.given) || api_traits[call->payload.api].counts ||
	       request->snapshot->deployments->takes_own_credentials || call->payload.asked.chain != JSON_NONE;
}

/* The run is only read here. The step of the limits opens it for the call. */
static int64_t unspent_in_run_nusd(struct call *call)
{
	int64_t nusd;

	if (!call->receipt.run.data || call->request->key->runs.budget_nusd < 0 || !call_open_run(call))
		return INT64_MAX;
	nusd = call_run_room(call).unspent_nusd;
	call->run = NULL;
	return nusd;
}

static int64_t unspent_for_model_nusd(const struct foresight *sight, const struct model_settings *model)
{
	struct call *call = &sight->call->base;
	const struct limit_subject *subject = call_subject_for_model(call, sight->subject, model);
	struct budget_room room;

	if (!subject)
		return INT64_MAX;
	room = budget_room_of(
		subject->budgets, subject->budget_count + (model->hosted && subject->has_balance), call_moment(call));
	return MIN(room.unspent_nusd, sight->run_unspent_nusd);
}

static bool may_afford(const struct foresight *sight, const struct model_settings *model)
{
	const struct request *request = sight->call->request;
	const struct usage least = {.prompt_tokens = sight->tokens};

	for (unsigned i = 0; i < request->settings->provider_count; i++)
		if (hourly_applies(&request->settings->providers[i], model))
			return true;
	if (!model->price.known || limit_allowance_of(sight->subject, model))
		return true;
	for (unsigned i = 0; i < model->deployment_count; i++) {
		const struct price_settings *price = deployment_price(model, &model->deployments[i]);

		if (price_cost(price_at(price, request->received_wall_ns), &least, 0).total_nusd <=
			unspent_for_model_nusd(sight, model))
			return true;
	}
	return false;
}

static bool may_afford_any(const struct foresight *sight, const struct strings *names)
{
	for (unsigned i = 0; i < names->count; i++) {
		const struct model_settings *model = find_usable(sight->call, slice_of_string(names->list[i]));

		if (model && may_afford(sight, model))
			return true;
	}
	return false;
}

static bool lacks_money(struct model_call *call, const struct model_settings *model, size_t characters)
{
	const struct request *request = call->request;
	struct foresight sight = {
		.call = call, .subject = limits_subject(&call->base), .tokens = characters / CHARACTERS_PER_TOKEN + 1};

	if (!sight.subject)
		return false;
	sight.run_unspent_nusd = unspent_in_run_nusd(&call->base);
	return !may_afford(&sight, model) && !may_afford_any(&sight, &model->fallback) &&
	       !may_afford_any(
		       &sight, routing_defaults(request->settings, request->workspace, request->key).fallback_chain);
}

bool guard_foresees_refusal(struct call *base, size_t characters)
{
	struct model_call *call = model_call_of(base);
	const struct model_settings *model;

	if (base->kind != call->shard->kind || call->shadow || may_get_other_model(call))
		return false;
	model = find_usable(call, call->model_name);
	return !model || (!may_be_free(call) && lacks_money(call, model, characters));
}

enum call_step guard_refuse_unchecked(struct call *base)
{
	return call_refuse(base,
		api_error_overloaded(SLICE("guardrail_unavailable"),
			SLICE("This call was not checked, since its budget was used up when it came. Try again.")));
}
