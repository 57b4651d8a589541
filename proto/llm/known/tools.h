/*
 * The tools that a request offers, in any dialect of the gateway's clients: where they stand, and who runs each type.
 * Budgets, guardrails and model lists all read them through this walk, so that no place hides a tool from one of them.
 */
#ifndef PROTO_LLM_KNOWN_TOOLS_H
#define PROTO_LLM_KNOWN_TOOLS_H

#include "proto/json/json.h"

enum tool_runner {
	TOOL_CALLER,     /* its results come with a later request */
	TOOL_CALLER_SET, /* likewise, and the provider writes a family of definitions in its place */
	TOOL_PROVIDER,   /* the provider runs it and may add anything to the prompt; also any unknown type */
	TOOL_ADVISOR,    /* the provider asks another model */
	/* These occur only in the table: that member of the tool says whether the caller runs it. */
	TOOL_BY_EXECUTION,
	TOOL_BY_ENVIRONMENT,
};

struct known_tool {
	struct slice type;
	enum tool_runner runner;
};

extern const struct known_tool known_tools[]; /* ends with a row of zeros */

/* Whether it is one of Google's own, which its member's name says whatever it contains. */
bool tool_is_member(const struct json_parser *json, json_ref tool);

/* Its `type`, or the name of its member in Gemini's API. NULL data: it is a function without one. */
struct slice tool_type_of(const struct json_parser *json, json_ref tool);

/* A type that differs from a row by its date alone counts as that row. */
enum tool_runner tool_runner_of(const struct json_parser *json, json_ref tool);

struct tool_walk {
	const struct json_parser *json;
	void (*visit)(void *context, const struct json_parser *json, json_ref tool);
	void *context;
	void (*visit_namespace)(void *context, const struct json_parser *json, json_ref group); /* may be NULL */
};

/* Visits the tools of `tools` and of all parts that offer some. A namespace stands for the tools in it. */
void tools_walk(const struct tool_walk *walk);

#endif
