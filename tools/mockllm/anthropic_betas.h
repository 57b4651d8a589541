/* The members of Anthropic's Messages that reach stored state or another model. */
#ifndef TOOLS_MOCKLLM_ANTHROPIC_BETAS_H
#define TOOLS_MOCKLLM_ANTHROPIC_BETAS_H

#include "tools/mockllm/mock.h"

/* Call after the prompt was counted, since a thread adds its history. Returns false if the request was refused. */
bool mock_messages_check_betas(struct mock_connection *c, const struct json_parser *p);

/* Whether one of the request's betas has `part` in its name. The shard's view holds the request. */
bool mock_messages_has_beta(const struct mock_connection *c, const char *part);

#endif
