/* A web search that the provider runs for a translated request, in the neutral form of chat.h. */
#ifndef PROTO_LLM_CHAT_SEARCH_H
#define PROTO_LLM_CHAT_SEARCH_H

#include "proto/llm/chat/chat.h"

/* Where a provider's response reports one search. */
struct chat_search_report {
	struct slice id;
	json_ref queries;   /* a string, or a list of them that become one query */
	json_ref sources;   /* a list. One without a URL, such as a weather service, is skipped. */
	struct slice input; /* JSON of an object with the query, in place of `queries`; NULL data: none */
	bool failed;
};

/* When the tools and the choice among them are read, for a request that must not be served without its search. */
void chat_need_search(struct chat *chat, struct slice param);
/* A list of domains as struct chat_search_tool has it. */
struct slice chat_search_domains(const struct json_parser *p, json_ref object, struct slice key);

struct chat_citation chat_search_source(const struct json_parser *p, json_ref source); /* of any provider */

/*
 * The first adds a part of the kind CHAT_TOOL_RESULT, and the second emits CHAT_EVENT_SEARCH, unless the client's API
 * has only citations. For Messages, `arguments` and `text` are the JSON of the call's input and of the result's
 * content. For Responses, `text` is the item's members from its status on. 0; -ENOMEM, -E2BIG.
 */
int chat_add_search(
	const struct json_parser *p, struct chat *chat, struct chat_answer *answer, struct chat_search_report report);
int chat_tell_search(const struct chat_telling *t, struct chat_search_report report);

/*
 * OpenAI's APIs have one text, and cite ranges of it. This adds a text to the answer's last part, if that is a text
 * too. `joined` begins zeroed. 0; -ENOMEM, -E2BIG.
 */
int chat_join_text(struct chat *chat, struct chat_answer *answer, struct text *joined, struct slice text);

/* Gives the citation the range of these bytes of the text. A range that is not within the text is ignored. */
void chat_cite_range(struct chat_citation *citation, struct slice text, size_t begin, size_t end);

/* What a stream's reader keeps to place citations. */
struct chat_search_reading {
	struct text said;               /* the text that the client's ranges count in */
	size_t block_at;                /* in `said`: where the open block began */
	struct chat_citation *held;     /* of the open block, which Claude sends before its text */
	struct claude_search *searches; /* of proto/llm/anthropic/search.c */
};

[[nodiscard]] bool chat_open_search_reading(struct chat_reader *reader); /* if it is not open. False: memory is out. */
int chat_note_said(struct chat_reader *reader, struct slice text);       /* 0; -ENOMEM */

#endif
