/* The step that plans a call: from its model, fallbacks and hints to candidates and verdicts
 * (route/routing/deployments/plan.h). */
#include "route/serve/model/routing/routing.h"

#include "route/providers/kinds/provider_kind.h"
#include "route/routing/deployments/affinity.h"
#include "route/serve/attempt/deployment_request.h"
#include "route/serve/model/billing/side_calls.h"
#include "route/serve/model/intake/intake.h"
#include "route/serve/model/replay/recall.h"
#include "route/serve/model/routing/capacity.h"
#include "route/serve/model/routing/provider_objects.h"
#include "route/serve/model/routing/sample.h"
#include "route/serve/request/allowed.h"
#include "route/serve/request/own_credential.h"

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

/* ---- the plan ---- */

/* The id is random and on the receipt, so a replay makes the same random choices. */
static uint64_t seed_of(const struct ulid *id)
{
	uint64_t seed;

	memcpy(&seed, id->bytes + sizeof(id->bytes) - sizeof(seed), sizeof(seed));
	return seed;
}

static enum receipt_verdict judge(void *context, struct candidate *candidate)
{
	const struct model_call *call = context;

	if (!request_allows_deployment(call->request, candidate->model, candidate->deployment))
		return VERDICT_NOT_ALLOWED;
	return fitness_judge(context, candidate);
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
		.doubts_catalog = call->payload.doubts_catalog,
		.tokens = payload_tokens_by_size(&call->payload),
		.residency = request->workspace ? request->workspace->residency : NULL,
		.workspace = request->workspace ? request->workspace->id : NULL,
		.caller = deployment_request_caller(request, call->base.receipt.user),
		.max_wait_ns = capacity_max_wait_ns(call),
		.conversation = slice_of(messages.data, MIN(messages.size, AFFINITY_PROMPT_BYTES)),
		.provider_ranks = call->body.survey.provider_ranks,
		.judge = judge,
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
		wanted.awaits = stay_is_worth_awaiting;
	next = call->choice.automatic ? auto_plan(call, &wanted) : plan_named(call, &wanted);
	if (next != CALL_NEXT)
		return next;
	if (call->plan.candidate_count)
		stay_with_credential(call, &wanted);
	if (call_has_failover(call))
		plan_failover(call, &wanted);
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

/*
 * Clients also use such a message as a prefill, so it counts as history only where no candidate can continue it.
 * Likewise, a tool's screenshot is left out only where none can see it. It stays in the history, so a refusal would
 * end the conversation. And the catalog may choose among candidates, but a provider may take more than it knows.
 */
enum call_step plan_candidates(struct model_call *call)
{
	struct payload *payload = &call->payload;
	enum call_step next;

	payload->ends_in_history = payload->without_media = payload->doubts_catalog = false;
	next = plan_as_asked(call);
	if (call->plan.candidate_count || !(call->plan.verdicts_given & 1u << VERDICT_NO_CAPABILITY) ||
		call->plan.again_ns || call->plan.verdicts_given & 1u << VERDICT_LIMITED)
		return next;
	payload->ends_in_history = may_end_in_history(payload);
	payload->without_media = payload->chat && payload_is_chat(payload) && fitness_media_of_tools(call);
	payload->doubts_catalog =
		payload->api == API_COMPLETIONS || (payload->chat && payload->chat->needs & CHAT_OWN_TOOLS);
	if (!payload->ends_in_history && !payload->without_media && !payload->doubts_catalog)
		return next;
	plan_begin(&call->plan);
	return plan_as_asked(call);
}

/* ---- the step ---- */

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
		return plan_estimate_count(call);
	return capacity_or_refusal(call, call_note_refusal(call, plan_refuse_empty(call)));
}

enum call_step step_plan(struct call *base)
{
	return call_offload(base, call_work_bytes(model_call_of(base)), plan_survey, make_plan);
}
