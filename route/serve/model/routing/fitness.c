/* Whether a candidate can serve a request, and through which of its provider's APIs. */
#include "route/serve/model/routing/routing.h"

#include "proto/llm/bedrock/invoke.h"
#include "proto/llm/gemini/client.h"
#include "route/providers/kinds/provider_kind.h"
#include "route/serve/model/replay/recall.h"
#include "route/serve/model/routing/capacity.h"
#include "route/serve/model/routing/provider_objects.h"
#include "route/serve/request/own_credential.h"

/* A replay has no body. So where Converse cannot serve the request either, it is told of that as of a skip. */
static bool fits_invoke(struct model_call *call, const struct candidate *candidate)
{
	enum { BEYOND_CONVERSE = CHAT_OWN_TOOLS | CHAT_OWN_PARTS | CHAT_OWN_OPTIONS | CHAT_FILE_URLS };
	const struct chat *chat = recall_chat(call);
	struct input_skip skip = {plan_attempt_name(candidate), VERDICT_NO_CAPABILITY};

	if (!chat || chat->needs & CHAT_WEB_SEARCH)
		return false;
	if (call->inputs.replayed)
		return !INPUTS_FIND(&call->inputs, INPUT_SKIP, &skip) || skip.verdict != VERDICT_NO_CAPABILITY;
	if (invoke_takes_request(call->payload.json, chat, &candidate->provider->aws.extra_fields))
		return true;
	if (chat->needs & BEYOND_CONVERSE)
		INPUTS_NOTE(&call->inputs, INPUT_SKIP, &skip);
	return false;
}

static void choose_bedrock_api(struct model_call *call, struct candidate *candidate)
{
	const struct payload *payload = &call->payload;
	enum claude_api api = provider_claude_api(candidate->provider, candidate->model, candidate->deployment);
	struct api_problem problem;

	if (candidate->deployment->bedrock.plain_model)
		candidate->second_way = SECOND_WAY_OPEN;
	if (payload->api != API_MESSAGES || api == CLAUDE_API_CONVERSE || !fits_invoke(call, candidate))
		return;
	if (api == CLAUDE_API_INVOKE)
		candidate->second_way = SECOND_WAY_NONE;
	else if (chat_check(payload->chat, dialect_has(candidate->dialect, candidate->model, true), &problem) == 0)
		candidate->second_way = SECOND_WAY_OPEN;
	else
		candidate->second_way = SECOND_WAY_UNFIT;
	candidate->dialect = candidate->dialect->for_messages;
}

void fitness_take_second_way(struct candidate *candidate)
{
	candidate->dialect = candidate->provider->kind->dialect;
	candidate->second_way = SECOND_WAY_TAKEN;
}

/* A model's default effort decides the API as the client's would, though it is added only when the body is written. */
static const struct dialect *dialect_with_defaults(const struct candidate *candidate, const struct chat *chat)
{
	static const char member[] = "\"reasoning_effort\":\"";
	const char *defaults = candidate->model->defaults.chat, *effort = defaults ? strstr(defaults, member) : NULL;
	struct chat completed;

	if (effort && (!chat->effort.data || chat->thinking.implies_effort)) {
		effort += strlen(member);
		completed = *chat;
		completed.effort = slice_of(effort, strcspn(effort, "\""));
		chat = &completed;
	}
	return dialect_of_chat(candidate->provider, candidate->deployment, chat);
}

/* Some of OpenAI's models take certain chats through the Responses API alone, and only that API has a web search. */
static void choose_dialect(struct model_call *call, struct candidate *candidate)
{
	const struct payload *payload = &call->payload;

	if (candidate->dialect->for_messages)
		choose_bedrock_api(call, candidate);
	if (candidate->deployment->traits.responses_api && payload_is_chat(payload) &&
		payload->request->dialect != &dialect_responses && recall_chat(call))
		candidate->dialect = dialect_with_defaults(candidate, payload->chat);
	if (payload->api == API_MESSAGES && candidate->dialect->chat == &chat_openai && recall_chat(call) &&
		payload->chat->needs & CHAT_WEB_SEARCH)
		candidate->dialect =
			dialect_of_call(candidate->provider, candidate->model, candidate->deployment, API_RESPONSES);
}

/* The image would be billed, but could not be returned. */
static bool refuse_images(struct payload *payload)
{
	payload->problem = (struct api_problem){SLICE("unsupported_feature"),
		SLICE("This model responds with images, which the Messages API cannot return. Call it through "
		      "/v1/chat/completions or /v1/responses."),
		SLICE("model")};
	return false;
}

static bool refuse_token(struct payload *payload)
{
	payload->problem = (struct api_problem){SLICE("unsupported_feature"),
		SLICE("The deployment that made this 'continuationToken' does not serve this request. Send the request "
		      "that got the token, or begin again without it."),
		SLICE("continuationToken")};
	return false;
}

/* Results of tools have parts of their own. */
static bool has_url(const struct chat_parts *parts)
{
	for (const struct chat_part *part = parts->first; part; part = part->next)
		if (part->url.size || has_url(&part->content))
			return true;
	return false;
}

static bool takes_sources(struct model_call *call, const struct candidate *candidate)
{
	if (!provider_kind_of(candidate->provider, candidate->deployment)->refuses_urls ||
		!payload_is_chat(&call->payload) || !recall_chat(call))
		return true;
	for (const struct chat_message *message = call->payload.chat->messages; message; message = message->next)
		if (has_url(&message->parts))
			return !chat_refuse(&call->payload.problem, SLICE("unsupported_feature"),
				SLICE("This model accepts images and files only as inline data, not by URL."),
				SLICE("messages"));
	return true;
}

static bool searches_unasked(const struct candidate *candidate)
{
	return candidate->deployment->traits.always_searches || candidate->dialect->always_searches;
}

uint32_t fitness_media_of_tools(struct model_call *call)
{
	const struct chat *chat = recall_chat(call);
	uint32_t media = chat ? payload_media_of_tools(&call->payload) : 0;

	/* A replay has no messages, and knows only whether one had an image. */
	return call->inputs.replayed && recall_shape(call) & SHAPE_IMAGES ? media & CHAT_FILES : media;
}

/* The chat is read only where a candidate may lack something: a foreign dialect, or a model that lists what it can do.
 */
static bool can_serve(struct model_call *call, const struct candidate *candidate)
{
	struct payload *payload = &call->payload;
	bool translated = payload_must_translate(payload, candidate);
	uint32_t has, unasked = payload->api == API_MESSAGES ? 0 : CHAT_WEB_SEARCH;

	if (payload->token_mark.data && !gemini_mark_names(payload->token_mark, plan_attempt_name(candidate)))
		return refuse_token(payload);
	if (!payload_is_chat(payload) ||
		(!translated && candidate->model->capabilities.count == 0 && !(candidate->dialect->lacks & ~unasked)))
		return true;
	if (!recall_chat(call))
		return !translated; /* the provider will say what is wrong with it */
	has = dialect_has(candidate->dialect, candidate->model, translated);
	if (translated && candidate->deployment->traits.makes_images) {
		if (payload->api == API_MESSAGES)
			return refuse_images(payload);
		has |= CHAT_IMAGE_OUTPUT;
	}
	if (candidate->provider->drop_logprobs && payload->api == API_CHAT_COMPLETIONS &&
		(translated || candidate->dialect->lacks & CHAT_LOGPROBS))
		has |= CHAT_LOGPROBS;
	if (!translated || searches_unasked(candidate))
		has |= unasked;
	if (payload->ends_in_history)
		has |= CHAT_PREFILL;
	if (payload->doubts_catalog && candidate->model->has_catalog_capabilities && !translated &&
		!payload->chat->tools) /* the catalog knows only of functions */
		has |= CHAT_TOOLS | CHAT_FORCED_TOOLS;
	if (payload->without_media)
		has |= fitness_media_of_tools(call);
	return chat_check(payload->chat, has, &payload->problem) == 0;
}

/* The candidate could serve. The planner judges its state next, unless other calls wait for it. */
static enum receipt_verdict judge_room(struct model_call *call, const struct candidate *candidate)
{
	struct survey *survey = &call->body.survey;

	if (credential_is_from_caller(candidate->credential) && !call_is_paid_by_caller(call))
		return VERDICT_CHOSEN; /* the planner passes it over */
	if (survey->fit_count < FIT_OPTIONS_MAX)
		call->fit_options[survey->fit_count++] = candidate->option;
	return call_busy_queue(call) && capacity_plan_is_taken(call, candidate) ? VERDICT_LIMITED : VERDICT_CHOSEN;
}

enum receipt_verdict fitness_judge(void *context, struct candidate *candidate)
{
	struct model_call *call = context;
	struct slice reference = call->body.survey.reference;

	choose_dialect(call, candidate);
	if (!can_serve(call, candidate) || !takes_sources(call, candidate) ||
		(call->objects && !objects_allow(call, candidate)))
		return VERDICT_NO_CAPABILITY;
	if (!reference.data || !request_shares_credential(call->request, candidate->provider, candidate->credential))
		return judge_room(call, candidate);
	call->plan.refused_reference = reference;
	return VERDICT_NOT_ALLOWED;
}
