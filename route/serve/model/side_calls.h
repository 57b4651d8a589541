/*
 * What a provider may do for a request besides answering it, and what the key has to allow for that: the side calls of
 * proto/llm/known/side_calls.h, tools that the provider runs, and a thread that it keeps. Translation carries none of
 * them to a provider, so only untranslated candidates count.
 */
#ifndef ROUTE_SERVE_MODEL_SIDE_CALLS_H
#define ROUTE_SERVE_MODEL_SIDE_CALLS_H

#include "route/serve/model/call.h"

static inline bool side_reaches(const struct model_call *call, const struct candidate *candidate)
{
	return !dialect_translates(call->request->dialect, candidate->dialect);
}

static inline bool side_is_possible(const struct payload *payload)
{
	return api_traits[payload->api].side_calls;
}

/* side_cost.c. What a limit of so many tokens adds to call->body.side.nusd. call->body.side.growing is set. */
int64_t side_extra_nusd(const struct model_call *call, uint64_t limit_tokens);

/* The view holds the payload for all that follow. All but the first need the call's plan. */

/* side_models.c. Sets call->body.survey.side_models, and may be offloaded. CALL_NEXT, or CALL_REFUSE without memory. */
enum call_step side_survey_models(struct model_call *call);
/* CALL_NEXT, or CALL_REFUSE if the key may not use one of those models. */
enum call_step side_check_models(struct model_call *call);
/* Whether the provider of `candidate` is given `name` for a call of `model`. */
bool side_names(const struct candidate *candidate, struct slice name, const struct model_settings *model);

/* side_cost.c. Sets call->body.side, after call->body.prompt. */
void side_bound(struct model_call *call);
extern const struct api_error side_provider_tool; /* in a replay it stands for any of its refusals */

/* side_thread.c. */
bool thread_is_asked(const struct model_call *call);
enum call_step thread_check(struct model_call *call); /* CALL_NEXT, or CALL_REFUSE */
extern const struct api_error thread_under_budget;

#endif
