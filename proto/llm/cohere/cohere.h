/* Cohere's dialect (chat, version 2) over the form of a chat: the functions of its row, each in a file of its own. */
#ifndef PROTO_LLM_COHERE_COHERE_H
#define PROTO_LLM_COHERE_COHERE_H

#include "proto/llm/openai/chat.h"

int cohere_write_request(
	struct chat *chat, const struct chat_target *target, struct text *body, struct api_problem *problem);
int cohere_read_answer(const struct json_parser *p, struct chat *chat, struct chat_answer *answer);
int cohere_read_event(struct chat_reader *reader, const struct json_parser *p, struct chat_sink *sink);

/* False for what is no end of an answer but a failure: ERROR, TIMEOUT. */
bool cohere_finish(struct slice finish_reason, enum chat_finish *finish);
struct usage cohere_usage(const struct json_parser *p, json_ref usage);

#endif
