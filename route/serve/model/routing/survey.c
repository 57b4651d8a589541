/* What a plan needs of its request, found before the plan and off the shard: the providers' ranks, and the payload's
 * facts. */
#include "route/serve/model/routing/routing.h"

#include "route/serve/model/billing/prompt_turn.h"
#include "route/serve/model/billing/side_calls.h"
#include "route/serve/model/replay/recall.h"
#include "route/serve/model/routing/provider_objects.h"

#include <limits.h>

static bool is_list_of_names(const struct json_parser *json, json_ref list)
{
	if (list == JSON_NONE)
		return true;
	if (json_type(json, list) != JSON_ARRAY)
		return false;
	for (json_ref m = json_first(json, list); m != JSON_NONE; m = json_next(json, m))
		if (json_type(json, m) != JSON_STRING)
			return false;
	return true;
}

static enum call_step refuse_hint(struct model_call *call, struct slice param)
{
	return call_refuse(
		&call->base, api_error_of(400, SLICE("invalid_type"),
				     SLICE("This routing hint has to be an array of provider names."), param));
}

/* Returns the index of `name` in a list of strings, or UINT_MAX. */
static unsigned place_in(const struct json_parser *json, json_ref list, const char *name)
{
	unsigned place = 0;

	for (json_ref m = chat_first(json, list); m != JSON_NONE; m = json_next(json, m), place++)
		if (slice_equal(json_string(json, m), slice_of_string(name)))
			return place;
	return UINT_MAX;
}

static uint8_t hinted_rank(struct model_call *call, json_ref exclude, json_ref prefer, const char *name)
{
	const struct json_parser *json = call->payload.json;
	struct input_provider_hint hint = {input_name(slice_of_string(name)), place_in(json, prefer, name)};

	hint.rank = place_in(json, exclude, name) == UINT_MAX ? MIN(hint.rank, PLAN_PROVIDER_UNRANKED)
							      : PLAN_PROVIDER_EXCLUDED;
	if (call->inputs.replayed)
		INPUTS_FIND(&call->inputs, INPUT_PROVIDER_HINT, &hint);
	else if (hint.rank != PLAN_PROVIDER_UNRANKED)
		INPUTS_NOTE(&call->inputs, INPUT_PROVIDER_HINT, &hint);
	call->body.survey.excludes |= hint.rank == PLAN_PROVIDER_EXCLUDED;
	return (uint8_t)hint.rank;
}

/* Ranks preferred providers in their order, then all others, and marks those that hints or settings exclude. */
static enum call_step rank_providers(struct model_call *call)
{
	const struct settings *settings = call->request->settings;
	const struct json_parser *json = call->payload.json;
	json_ref exclude = choice_hint(call, SLICE("exclude_providers"));
	json_ref prefer = choice_hint(call, SLICE("prefer_providers"));
	uint8_t *ranks;

	if (exclude == JSON_NONE && prefer == JSON_NONE && !inputs_have(&call->inputs, INPUT_PROVIDER_HINT) &&
		settings->routing.more.allowed_providers.count == 0 &&
		settings->routing.more.blocked_providers.count == 0 &&
		!key_has_preferences(call->request->workspace, call->request->key))
		return CALL_NEXT;
	if (!is_list_of_names(json, exclude))
		return refuse_hint(call, SLICE("x-routing-hints.exclude_providers"));
	if (!is_list_of_names(json, prefer))
		return refuse_hint(call, SLICE("x-routing-hints.prefer_providers"));
	ranks = arena_alloc(&call->request->arena, settings->provider_count);
	if (!ranks)
		return call_refuse_memory(&call->base);
	for (unsigned i = 0; i < settings->provider_count; i++) {
		const struct provider_settings *provider = &settings->providers[i];

		ranks[i] = hinted_rank(call, exclude, prefer, provider->name);
		if (provider_verdict(&settings->routing.more, call->request->workspace, call->request->key, provider) ==
			VERDICT_NOT_ALLOWED)
			ranks[i] = PLAN_PROVIDER_EXCLUDED;
	}
	call->body.survey.provider_ranks = ranks;
	return CALL_NEXT;
}

static struct slice raw_messages(const struct payload *payload)
{
	json_ref messages = payload_messages(payload);

	return messages == JSON_NONE ? SLICE_NONE : json_raw(payload->json, messages);
}

/* For a large chat, compute here, off the shard, everything that a candidate might need. */
static void survey_payload(struct model_call *call)
{
	enum { LONG_CONVERSATION_BYTES = 32 * 1024 };
	struct payload *payload = &call->payload;
	struct survey *survey = &call->body.survey;

	inputs_begin(&call->inputs); /* again after the cache's choice, or after planning a form that is now buffered */
	if (payload->body.size >= PREFIX_BYTES && stored_allows_conversations(call->request->workspace))
		recall_note_prefix(call);
	if (payload->body.size >= PROMPT_TURN_BYTES_MIN)
		prompt_turn_survey(call);
	*survey = (struct survey){.messages = raw_messages(payload)};
	if (call->request->offloaded && payload_is_chat(payload)) {
		(void)recall_chat(call);
		survey->conversation = stay_conversation_of(call);
		survey->sticky = stay_is_needed(payload);
	}
	if (payload->body.size >= LONG_CONVERSATION_BYTES && payload_is_chat(payload) && !call->shadow)
		survey->is_long = stay_is_needed(payload);
}

enum call_step plan_survey(struct call *base)
{
	struct model_call *call = model_call_of(base);

	plan_begin(&call->plan);
	if (payload_view(&call->payload) < 0)
		return call_refuse_memory(base);
	if (!call->inputs.replayed) {
		survey_payload(call);
		if (objects_survey(call) == CALL_REFUSE || side_survey_models(call) == CALL_REFUSE)
			return CALL_REFUSE;
	}
	return rank_providers(call) == CALL_NEXT ? choice_make(call) : CALL_REFUSE;
}
