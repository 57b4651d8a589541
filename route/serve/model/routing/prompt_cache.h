/*
 * What `prompt_cache: auto` does in a model call: it tells which conversation the call belongs to, and keeps that
 * conversation where its prompt is cached. proto/llm/fit/cache_auto.c changes the request.
 */
#ifndef ROUTE_SERVE_MODEL_ROUTING_PROMPT_CACHE_H
#define ROUTE_SERVE_MODEL_ROUTING_PROMPT_CACHE_H

#include "route/serve/model/state/queries.h"

static inline bool prompt_cache_applies(const struct request *request, enum prompt_cache of_model)
{
	return prompt_cache_is_on(request->key ? request->key->prompt_cache : PROMPT_CACHE_UNSET,
		request->workspace ? request->workspace->prompt_cache : PROMPT_CACHE_UNSET, of_model);
}

/* Whether the setting is on for some model, which is all that is known before one is chosen. */
static inline bool prompt_cache_may_apply(const struct request *request)
{
	bool at_some_model = request->snapshot->deployments->has_prompt_cache_model;

	return prompt_cache_applies(request, at_some_model ? PROMPT_CACHE_AUTO : PROMPT_CACHE_UNSET);
}

/* Sets call->prompt_cache for a chat. The view holds the payload. */
void prompt_cache_survey(struct model_call *call, bool may_be_automatic);

/* The call's conversation; 0 if the setting is off at this model. */
static inline uint64_t prompt_cache_conversation(const struct model_call *call, const struct model_settings *model)
{
	uint64_t conversation = call->prompt_cache.conversation;

	return conversation && prompt_cache_applies(call->request, model->prompt_cache) ? conversation : 0;
}

/* For a later turn: the value of attempt_options.conversation. */
uint64_t prompt_cache_for_attempt(const struct model_call *call, const struct model_settings *model);

/* The bytes that `auto` leaves out, to score and rank a later turn as the first. */
static inline uint64_t prompt_cache_unranked_bytes(const struct model_call *call)
{
	return call->prompt_cache.keeps_model ? call->prompt_cache.later_bytes : 0;
}

/* For `auto`: the input_name() of the model that served the conversation last, or 0. */
uint64_t prompt_cache_recall_model(const struct model_call *call);
void prompt_cache_remember_model(const struct model_call *call, const struct model_settings *model);

#endif
