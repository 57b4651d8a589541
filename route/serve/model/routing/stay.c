/* Keeps the turns of a conversation on one credential, which has its prompt cache. */
#include "route/serve/model/routing/routing.h"

#include "route/serve/model/routing/prompt_cache.h"

uint64_t stay_conversation_of(const struct model_call *call)
{
	return sticky_conversation(call->payload.json, payload_messages(&call->payload), call->request->key->id);
}

bool stay_is_needed(const struct payload *payload)
{
	return sticky_is_needed(payload->json, payload_messages(payload));
}

/* Whether some planned model has several options, even if only one of them can serve now. */
static bool has_choice_of_credential(const struct plan *plan, const struct plan_request *wanted)
{
	for (const struct candidate *c = plan->candidates; c < plan->candidates + plan->candidate_count; c++) {
		unsigned model = deployment_view_slot(wanted->view, c->model);
		struct deployment_options common = deployment_common_options(wanted->view, model),
					  own = deployment_connection_options(wanted->view, model, wanted->workspace);

		if (c > plan->candidates && c->model == c[-1].model)
			continue;
		if ((common.end - common.first) + (own.end - own.first) > 1 && !c->option->filled_first)
			return true;
	}
	return false;
}

/* Under `prompt_cache`, every later turn stays, however short it is. */
static void stay_for_prompt_cache(struct model_call *call, const struct plan_request *wanted, uint64_t conversation)
{
	const struct payload *payload = &call->payload;
	bool is_later = call->prompt_cache.later_bytes > 0;

	if (call->request->worker->services->cluster) {
		if (is_later || sticky_is_foreseen(payload->json, payload_messages(payload)))
			plan_stay_by_hash(&call->plan, wanted, conversation);
		return;
	}
	call->plan.conversation = conversation;
	if (is_later || stay_is_needed(payload))
		plan_stay(&call->plan, wanted, sticky_recall(wanted->view->sticky, conversation));
}

/* Keeps a conversation on one credential. Self-hosted replicas have their own affinity, which also bounds load. */
void stay_with_credential(struct model_call *call, const struct plan_request *wanted)
{
	const struct deployment_view *view = wanted->view;
	const struct payload *payload = &call->payload;
	struct plan *plan = &call->plan;
	const struct survey *survey = &call->body.survey;
	uint32_t credential;

	if (!has_choice_of_credential(plan, wanted) || !payload_is_chat(payload) || call->shadow)
		return;
	if (call->inputs.replayed) {
		plan_stay(plan, wanted, 0); /* as it was noted */
		return;
	}
	if (prompt_cache_conversation(call, plan->candidates[0].model)) {
		stay_for_prompt_cache(call, wanted, call->prompt_cache.conversation);
		return;
	}
	if (call->request->worker->services->cluster) {
		if (survey->conversation)
			plan_stay_by_hash(plan, wanted, survey->conversation);
		else if (sticky_is_foreseen(payload->json, payload_messages(payload)))
			plan_stay_by_hash(plan, wanted, stay_conversation_of(call));
		return;
	}
	plan->conversation = survey->conversation ? survey->conversation : stay_conversation_of(call);
	credential = sticky_recall(view->sticky, plan->conversation);
	if (credential && (survey->conversation ? survey->sticky : stay_is_needed(payload)))
		plan_stay(plan, wanted, credential);
}

/* Whether stay_with_credential() would choose this option of the named model, which therefore has the prompt cache. */
bool stay_is_worth_awaiting(const struct plan_request *wanted, const struct deployment_option *option)
{
	const struct model_call *call = wanted->context;
	const struct deployment_view *view = wanted->view;
	uint64_t conversation = prompt_cache_conversation(call, option->model);
	struct deployment_options span;
	unsigned model;

	if (option->model != model_index_find(call->request->snapshot->model_index, call->choice.model) ||
		option->filled_first || option->provider->total_ns < 4 * PLAN_PATIENCE_NS)
		return false;
	model = deployment_view_slot(view, option->model);
	span = deployment_connection_options(view, model, wanted->workspace);
	if (span.first == span.end)
		span = deployment_common_options(view, model);
	if (option < span.first || option >= span.end)
		return false;
	if (!conversation)
		conversation =
			call->body.survey.conversation ? call->body.survey.conversation : stay_conversation_of(call);
	if (call->request->worker->services->cluster || span.end - span.first == 1)
		return plan_hash_prefers(span, option, conversation);
	return sticky_recall(view->sticky, conversation) == option->of->credential->number;
}
