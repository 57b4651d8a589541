/*
 * Repairs the tool calls of a whole answer that passes in its own dialect, by the rules of judge.h. Everything else in
 * the document stays as it is.
 */
#ifndef PROTO_LLM_REPAIR_PASSTHROUGH_H
#define PROTO_LLM_REPAIR_PASSTHROUGH_H

#include "proto/llm/chat/chat.h"

/*
 * The view holds the answer, and afterwards the repaired one, which lies in the arena.
 * 0: it needed nothing; 1: it was repaired; -ENOMEM, -E2BIG.
 */
int repair_passthrough_calls(struct json_parser *json, enum api api, struct arena *arena, struct call_ids ids);

#endif
