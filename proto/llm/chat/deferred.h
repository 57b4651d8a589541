/*
 * Tools that a client declares without showing them to the model at first (`defer_loading`), and tools that it declares
 * again as a conversation goes on. Providers that get a translated request know only one list of tools.
 */
#ifndef PROTO_LLM_CHAT_DEFERRED_H
#define PROTO_LLM_CHAT_DEFERRED_H

#include "proto/llm/chat/chat.h"

/*
 * Leaves each tool once, with its last definition, at the place of its first mention. A deferred tool stays only if
 * the conversation refers to it or has called it, or the choice names it. 0; -ENOMEM.
 */
int chat_settle_tools(struct chat *chat);

#endif
