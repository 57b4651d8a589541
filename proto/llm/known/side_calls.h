/*
 * Side calls: the model calls that a provider makes by itself while it serves one request. They are its fallbacks, a
 * tool's own model, the author of an SVG image, compactions and subagents. Each costs money, and the first three name a
 * model in the provider's words.
 */
#ifndef PROTO_LLM_KNOWN_SIDE_CALLS_H
#define PROTO_LLM_KNOWN_SIDE_CALLS_H

#include "proto/json/json.h"

enum side_call_kind { SIDE_FALLBACK, SIDE_ADVISOR, SIDE_TOOL, SIDE_AUTHOR, SIDE_COMPACTION, SIDE_AGENTS };

#define SIDE_LIMIT_UNREADABLE UINT32_MAX /* a provider may take "100" for a number, or -1 for no limit */

struct side_call {
	enum side_call_kind kind;
	struct slice field; /* static: the request's member that asks for it */
	struct slice model; /* in the view; NULL data: the provider chooses, or the request's own model serves */
	uint32_t max_tokens, max_uses; /* 0: not given; or SIDE_LIMIT_UNREADABLE */
	uint32_t trigger_tokens;       /* 0: it may happen at any length */
	bool counts_output;            /* the answer's tokens count towards the trigger */
	bool fast;                     /* Anthropic's fast mode */
};

struct side_walk {
	const struct json_parser *json;
	void (*visit)(void *context, const struct side_call *side);
	void *context;
};

void side_calls_of_members(const struct side_walk *walk); /* all but those of tools */
void side_calls_of_tools(const struct side_walk *walk);

#endif
