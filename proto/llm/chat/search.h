/* A web search that the provider runs for a client of Messages, in the neutral form of chat.h. */
#ifndef PROTO_LLM_CHAT_SEARCH_H
#define PROTO_LLM_CHAT_SEARCH_H

#include "proto/llm/chat/chat.h"

/* Where a provider's response reports one search. */
struct chat_search_report {
	struct slice id;
	json_ref queries; /* a string, or a list of them that become one query */
	json_ref sources; /* a list. One without a URL, such as a weather service, is skipped. */
	bool failed;
};

struct chat_citation chat_search_source(const struct json_parser *p, json_ref source); /* OpenAI's or Google's */

/*
 * The first adds a part of the kind CHAT_TOOL_RESULT, if chat->from_messages. Its `arguments` and `text` are the JSON
 * of the call's input and of the result's content in Messages. The second emits CHAT_EVENT_SEARCH. 0; -ENOMEM, -E2BIG.
 */
int chat_add_search(
	const struct json_parser *p, struct chat *chat, struct chat_answer *answer, struct chat_search_report report);
int chat_tell_search(const struct chat_telling *t, struct chat_search_report report);

#endif
