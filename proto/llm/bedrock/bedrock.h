/* AWS Bedrock's dialect (Converse) over the form of a chat: what its files share. */
#ifndef PROTO_LLM_BEDROCK_BEDROCK_H
#define PROTO_LLM_BEDROCK_BEDROCK_H

#include "proto/llm/chat/chat.h"

int bedrock_write_request(
	struct chat *chat, const struct chat_target *target, struct text *body, struct api_problem *problem);
/* `"messages"` and `"system"`. 0; -EINVAL with *problem. */
int bedrock_write_messages(struct chat *chat, struct text *t, struct api_problem *problem);
/* `,{"cachePoint":...}`, where the part or tool before it asks for one. */
void bedrock_write_cache_point(struct slice cache_control, struct text *t);

#endif
