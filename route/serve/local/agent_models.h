/* The models that a coding agent is told of, and which of them it should take first. */
#ifndef ROUTE_SERVE_LOCAL_AGENT_MODELS_H
#define ROUTE_SERVE_LOCAL_AGENT_MODELS_H

#include "route/serve/local/pages.h"

bool agent_is_offered(const struct request *request, const struct model_settings *model);

/* Higher is better: the newest Opus is first, and then the newest Sonnet and GPT. 0: any other model. */
unsigned agent_rank_of(const struct model_settings *model);

#endif
