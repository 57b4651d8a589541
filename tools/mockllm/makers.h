/*
 * Makers and servers with OpenAI's chat completions, each under its own prefix such as /deepseek/v1. A row says what
 * one does in its own way, by its own documents. Three options of a plan show that: "status-402" is its error of an
 * empty account, "status-429" that of its rate limit, and "gives-up" its finish reason for a broken answer.
 */
#ifndef TOOLS_MOCKLLM_MAKERS_H
#define TOOLS_MOCKLLM_MAKERS_H

#include "tools/mockllm/rules.h"

struct mock_maker_error {
	unsigned status;
	const char *body; /* ' stands for a quote; NULL: the error is OpenAI's */
};

struct mock_maker {
	const char *prefix;
	const struct mock_rule *rules;
	const char *reasoning;     /* the member that has it; nullptr: reasoning_content */
	const char *off, *off_too; /* paths (select.h) that stop the model's thinking */
	const char *gives_up;
	const char *cached;  /* the member of `usage` that has the cache's reads; nullptr: its details have them */
	const char *written; /* the member of its details that has the cache's writes; nullptr: they cost nothing */
	struct mock_maker_error spent, limited;
	bool ignores_name, ignores_required; /* in `tool_choice` */
	bool has_own_paths;                  /* kinds.h or engines.h reads its prefix */
};

/* Finds the maker that the path begins with, and takes its prefix off. nullptr: there is none. */
const struct mock_maker *mock_maker_take(struct slice *path);

/* These three take a chat of a maker. The first completes its plan and its bill. */
void mock_maker_plan(struct mock_connection *c, const struct json_parser *p);
bool mock_maker_refuses(struct mock_connection *c, struct slice headers); /* true: it has given the planned error */
void mock_maker_usage(struct text *t, const struct mock_request *r, uint32_t completion_tokens);

/* These take any chat. */
const char *mock_reasoning_member(const struct mock_request *r);
const char *mock_finish_reason(const struct mock_request *r, const char *usual);
bool mock_maker_stops_thinking(const struct mock_request *r, const struct json_parser *p);
bool mock_caches_by_marks(const struct mock_request *r); /* Claude behind a proxy, and some of Qwen */

#endif
