/* The step that plans a call: from its model, fallbacks and hints to candidates and verdicts
 * (route/routing/deployments/plan.h). */
#include "route/serve/model/intake/intake.h"
#include "route/serve/model/routing/routing.h"

#include "route/serve/model/routing/provider_objects.h"
#include "route/serve/model/routing/prompt_cache.h"
#include "route/serve/model/replay/recall.h"
#include "route/serve/model/routing/capacity.h"
#include "route/serve/model/routing/sample.h"
#include "route/serve/model/billing/prompt_turn.h"
#include "route/serve/model/billing/side_calls.h"
#include "route/serve/attempt/deployment_request.h"
#include "route/serve/request/own_credential.h"
#include "route/routing/deployments/affinity.h"
#include "route/routing/deployments/failover.h"
#include "route/providers/kinds/provider_kind.h"

#include <limits.h>
#include <sys/param.h>

/* ---- providers ---- */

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

/* ---- the caller's own credential ---- */

/*
 * A caller knows where a credential goes only if they chose the model, and no rule or endpoint did. With an option come
 * the `lines` for it, which have NULL data when out of memory.
 */
static const struct deployment_option *find_own_option(
	const struct model_call *call, const struct model_settings *model, struct slice *lines)
{
	const struct deployment_view *view = call->request->snapshot->deployments;
	struct deployment_options options;

	if (!view->takes_own_credentials || !model || call->inputs.replayed || call->base.endpoint ||
		!slice_equal(call->choice.model, call->model_name))
		return NULL;
	options = deployment_common_options(view, deployment_view_slot(view, model));
	for (const struct deployment_option *option = options.first; option < options.end; option++) {
		if (!credential_is_from_caller(option->credential))
			continue;
		*lines = own_credential_read(call->request, option);
		if (lines->size || !lines->data)
			return option;
	}
	for (const struct deployment_option *option = options.first; option < options.end; option++)
		if (credential_is_from_caller(option->credential))
			own_credential_warn_if_ignored(call->request, option);
	return NULL;
}

bool plan_takes_own_credential(struct model_call *call, const struct model_settings *model)
{
	struct slice lines;

	return find_own_option(call, model, &lines) != NULL;
}

/* Plans the one candidate that gets the caller's own credential, if there is any. False: out of memory. */
static bool plan_own(struct model_call *call, struct plan_request *wanted)
{
	const struct model_settings *model = model_index_find(call->request->snapshot->model_index, call->choice.model);
	struct slice lines;
	const struct deployment_option *option = find_own_option(call, model, &lines);

	if (!option || !call_may_use(call, model))
		return true;
	if (!lines.data)
		return false;
	call->payload.own_credential = lines;
	call->choice.named = model;
	wanted->has_own_credential = true;
	plan_option(&call->plan, wanted, option);
	plan_end(&call->plan);
	return true;
}

/* ---- models ---- */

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

/* A model that this key may not use is skipped, and the receipt says so. `model` may be NULL. */
static void add_fallback(struct model_call *call, const struct plan_request *wanted, const struct model_settings *model)
{
	if (!model || (call->choice.automatic && !auto_takes_fallback(call, model)))
		return;
	for (unsigned i = 0; call->choice.is_share && i < call->plan.candidate_count; i++)
		if (call->plan.candidates[i].model == model) /* the two models may be each other's fallback */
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

/* A share's callers keep what they had without it, for when its model has no money, no room or no allowed provider. */
static void add_asked(struct model_call *call, const struct plan_request *wanted)
{
	const struct model_settings *asked = model_index_find(call->request->snapshot->model_index, call->model_name);

	if (!asked || asked == call->choice.named)
		return;
	add_fallback(call, wanted, asked);
	add_declared(call, wanted, &asked->fallback);
}

enum call_step plan_fallbacks(struct model_call *call, const struct plan_request *wanted)
{
	const struct routing_defaults defaults =
		routing_defaults(call->request->settings, call->request->workspace, call->request->key);
	const struct model_settings *model;
	json_ref chain = call->payload.asked.chain;

	if (call->shadow || (call->objects && call->objects->line))
		return CALL_NEXT;
	if (chain != JSON_NONE && json_type(call->payload.json, chain) == JSON_ARRAY)
		return add_chain(call, wanted, chain);
	if (inputs_have(&call->inputs, INPUT_CHAINED))
		return add_recalled_chain(call, wanted);
	if (!defaults.fallback_enabled)
		return CALL_NEXT;
	if (call->choice.is_share)
		add_asked(call, wanted);
	if (!call->choice.automatic)
		add_declared(call, wanted, &call->choice.named->fallback);
	for (unsigned at = 0; call->choice.automatic && (model = auto_model_with_fallbacks(call, &at));)
		add_declared(call, wanted, &model->fallback);
	add_declared(call, wanted, defaults.fallback_chain);
	return CALL_NEXT;
}

static enum call_step add_with_fallbacks(struct model_call *call, const struct plan_request *wanted)
{
	const struct model_settings *model = add_named(call, wanted, call->choice.model, SLICE("model"));

	if (!model)
		return CALL_REFUSE;
	call->choice.named = model;
	return plan_fallbacks(call, wanted);
}

static uint64_t conversation_of(const struct model_call *call)
{
	return sticky_conversation(call->payload.json, payload_messages(&call->payload), call->request->key->id);
}

static bool is_sticky(const struct payload *payload)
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
	if (is_later || is_sticky(payload))
		plan_stay(&call->plan, wanted, sticky_recall(wanted->view->sticky, conversation));
}

/* Keeps a conversation on one credential. Self-hosted replicas have their own affinity, which also bounds load. */
static void stay_with_credential(struct model_call *call, const struct plan_request *wanted)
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
			plan_stay_by_hash(plan, wanted, conversation_of(call));
		return;
	}
	plan->conversation = survey->conversation ? survey->conversation : conversation_of(call);
	credential = sticky_recall(view->sticky, plan->conversation);
	if (credential && (survey->conversation ? survey->sticky : is_sticky(payload)))
		plan_stay(plan, wanted, credential);
}

/* Whether stay_with_credential() would choose this option of the named model, which therefore has the prompt cache. */
static bool is_worth_awaiting(const struct plan_request *wanted, const struct deployment_option *option)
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
		conversation = call->body.survey.conversation ? call->body.survey.conversation : conversation_of(call);
	if (call->request->worker->services->cluster || span.end - span.first == 1)
		return plan_hash_prefers(span, option, conversation);
	return sticky_recall(view->sticky, conversation) == option->of->credential->number;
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
static void add_failover(struct model_call *call, const struct plan_request *wanted)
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
		survey->conversation = conversation_of(call);
		survey->sticky = is_sticky(payload);
	}
	if (payload->body.size >= LONG_CONVERSATION_BYTES && payload_is_chat(payload) && !call->shadow)
		survey->is_long = is_sticky(payload);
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

/* The id is random and on the receipt, so a replay makes the same random choices. */
static uint64_t seed_of(const struct ulid *id)
{
	uint64_t seed;

	memcpy(&seed, id->bytes + sizeof(id->bytes) - sizeof(seed), sizeof(seed));
	return seed;
}

static inline struct plan_request plan_request_of(struct model_call *call)
{
	const struct request *request = call->request;
	const struct shard *shard = request->worker->shard;
	struct slice messages = call->body.survey.messages;

	return (struct plan_request){
		.view = request->snapshot->deployments,
		.shard = shard->index,
		.now_ns = shard_now_ns(shard),
		.seed = seed_of(&request->id),
		.facts = &call->inputs,
		.api = call->payload.api,
		.stream = call->payload.stream,
		.tokens = payload_tokens_by_size(&call->payload),
		.residency = request->workspace ? request->workspace->residency : NULL,
		.workspace = request->workspace ? request->workspace->id : NULL,
		.caller = deployment_request_caller(request, call->base.receipt.user),
		.max_wait_ns = capacity_max_wait_ns(call),
		.conversation = slice_of(messages.data, MIN(messages.size, AFFINITY_PROMPT_BYTES)),
		.provider_ranks = call->body.survey.provider_ranks,
		.judge = fitness_judge,
		.context = call,
	};
}

void plan_alone(struct model_call *call, const struct deployment_option *option, struct plan *plan)
{
	struct plan_request wanted = plan_request_of(call);
	struct replay_inputs facts = {0};

	inputs_begin(&facts);
	wanted.facts = &facts;
	wanted.judge = NULL;
	wanted.has_own_credential = call_is_paid_by_caller(call);
	plan_begin(plan);
	plan_option(plan, &wanted, option);
}

static enum call_step plan_as_asked(struct model_call *call)
{
	struct plan_request wanted = plan_request_of(call);
	enum call_step next;

	if (wanted.view->takes_own_credentials && !plan_own(call, &wanted))
		return call_refuse_memory(&call->base);
	if (wanted.has_own_credential)
		return CALL_NEXT;
	if (call->body.survey.is_long)
		wanted.awaits = is_worth_awaiting;
	next = call->choice.automatic ? auto_plan(call, &wanted) : add_with_fallbacks(call, &wanted);
	if (next != CALL_NEXT)
		return next;
	if (call->plan.candidate_count)
		stay_with_credential(call, &wanted);
	if (call_has_failover(call))
		add_failover(call, &wanted);
	if (wanted.awaits && call->plan.candidate_count == 1 && call->plan.candidates[0].ready_ns)
		plan_skip_awaited(&call->plan, &wanted);
	plan_end(&call->plan);
	if (call->plan.candidate_count > 1 && call->plan.candidates[0].last_resort) /* none is in better health */
		stay_with_credential(call, &wanted);
	return CALL_NEXT;
}

/* In OpenAI's APIs a last message of the assistant is history, which agents send after a stream has broken. */
static bool may_end_in_history(const struct payload *payload)
{
	return (payload->api == API_RESPONSES || payload->api == API_CHAT_COMPLETIONS) && payload->chat &&
	       payload->chat->needs & CHAT_PREFILL && !payload->chat->prefix;
}

/* Clients also use such a message as a prefill, so it counts as history only where no candidate can continue it. */
enum call_step plan_candidates(struct model_call *call)
{
	enum call_step next;

	call->payload.ends_in_history = false;
	next = plan_as_asked(call);
	if (call->plan.candidate_count || !(call->plan.verdicts_given & 1u << VERDICT_NO_CAPABILITY) ||
		call->plan.again_ns || call->plan.verdicts_given & 1u << VERDICT_LIMITED ||
		!may_end_in_history(&call->payload))
		return next;
	call->payload.ends_in_history = true;
	plan_begin(&call->plan);
	return plan_as_asked(call);
}

/* ---- the step ---- */

/* Answers count_tokens where the provider has no such call, with the estimate that limits use, marked as estimated. */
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
	return call_offload(&call->base, call->payload.body.size, write_estimate, send_estimate);
}

/* An upload is streamed only to a sole candidate, since a second one would need the whole recording again. */
static enum call_step pass_or_gather(struct model_call *call)
{
	if (call->plan.candidate_count == 1) {
		call->request->http->passing = true;
		return CALL_NEXT;
	}
	call->request->http->watched = false;
	call->payload.form = NULL;
	call->payload.upload = NULL;
	return CALL_RECEIVE;
}

static enum call_step make_plan(struct call *base)
{
	struct model_call *call = model_call_of(base);
	const struct plan *plan = &call->plan;

	if (objects_need_lookup(call))
		return objects_look_up(call);
	recall_note_request(call);
	if (plan_candidates(call) == CALL_REFUSE)
		return call_note_refusal(call, CALL_REFUSE);
	for (unsigned i = 0; i < plan->verdict_count; i++)
		base->receipt.candidates[i] = plan->verdicts[i];
	base->receipt.candidate_count = plan->verdict_count;
	/* No input holds a name from a request, so a replay leaves these refusals as they were. */
	if (!call->inputs.replayed && (side_check_models(call) == CALL_REFUSE || thread_check(call) == CALL_REFUSE))
		return CALL_REFUSE;
	if (plan->verdict_count)
		capacity_note_plan(call);
	if (plan->candidate_count > 0) {
		if (!call_is_paid_by_caller(call)) /* a sample's shadow would be the gateway's to pay */
			sample_call(call);
		return call->payload.upload ? pass_or_gather(call) : CALL_NEXT;
	}
	if (api_traits[call->payload.api].counts && plan->verdict_count &&
		plan->verdicts[0].verdict == VERDICT_NO_CAPABILITY)
		return call->inputs.replayed ? send_estimate(base) : plan_estimate_count(call);
	return capacity_or_refusal(call, call_note_refusal(call, plan_refuse_empty(call)));
}

enum call_step step_plan(struct call *base)
{
	return call_offload(base, call_work_bytes(model_call_of(base)), plan_survey, make_plan);
}
