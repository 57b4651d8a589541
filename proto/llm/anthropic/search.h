/* Claude's own web search in a response that is translated for a client of OpenAI's APIs. */
#ifndef PROTO_LLM_ANTHROPIC_SEARCH_H
#define PROTO_LLM_ANTHROPIC_SEARCH_H

#include "proto/llm/chat/search.h"

/* All return 0, -ENOMEM or -E2BIG. */

/* Adds a block of the type web_search_tool_result, with the query of its call among the response's `content`. */
int anthropic_add_search(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref result);
/* Adds a text block of a response that has searched. `joined` is as for chat_join_text(). */
int anthropic_add_cited_text(const struct json_parser *p, struct chat *chat, struct chat_answer *answer,
	struct text *joined, json_ref block);

/* Reads an event of a stream whose request may search, before anthropic_read_event() does. */
int anthropic_read_search_event(const struct chat_telling *t, struct slice type);

/* Claude pauses a long search, for its own clients to go on. To others the answer is cut short. */
static inline bool anthropic_has_paused(const struct json_parser *p, json_ref holder)
{
	return slice_equal(chat_member_text(p, holder, SLICE("stop_reason")), SLICE("pause_turn"));
}

#endif
