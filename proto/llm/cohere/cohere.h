/* Cohere's dialect (chat, version 2) over the form of a chat: what its files share. */
#ifndef PROTO_LLM_COHERE_COHERE_H
#define PROTO_LLM_COHERE_COHERE_H

#include "proto/llm/openai/chat.h"

int cohere_write_request(
	struct chat *chat, const struct chat_target *target, struct text *body, struct api_problem *problem);

#endif
