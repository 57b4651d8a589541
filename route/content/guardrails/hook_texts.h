/*
 * What a hook is shown of a request or an answer, and what its reply does. One walk with `editor` gathers the texts and
 * tool calls. After a reply that replaces some, a second walk over the same content puts them in.
 */
#ifndef ROUTE_CONTENT_GUARDRAILS_HOOK_TEXTS_H
#define ROUTE_CONTENT_GUARDRAILS_HOOK_TEXTS_H

#include "route/content/guardrails/walk.h"

struct hook_texts {
	struct editor editor;
	enum hook_moment when;
	struct hook_text *first, *latest, *next_to_replace;
	struct slice tool; /* that was named last */
};

enum hook_verdict { HOOK_ALLOWS, HOOK_DENIES /* the guard refuses */, HOOK_REPLACES, HOOK_FAILS };

void hook_texts_init(struct hook_texts *texts, struct guard *guard, enum hook_moment when);
void hook_texts_print(const struct hook_texts *texts, struct text *json); /* the members `texts` and `tool_calls` */

/* `json` is another parser than the guard's own. */
enum hook_verdict hook_texts_judge(struct hook_texts *texts, struct json_parser *json, struct slice padded_reply);

#endif
