/*
 * Shows a request or a response to a hook and applies the hook's reply. One walk with `editor` collects the texts and
 * tool calls. If the reply replaces some, a second walk over the same content substitutes them.
 */
#ifndef ROUTE_CONTENT_GUARDRAILS_HOOK_TEXTS_H
#define ROUTE_CONTENT_GUARDRAILS_HOOK_TEXTS_H

#include "route/content/guardrails/walk.h"

struct hook_texts {
	struct guard_editor editor;
	enum hook_moment when;
	struct hook_text *first, *latest, *next_to_replace;
	struct slice tool; /* the name of the latest tool */
};

enum hook_verdict { HOOK_ALLOWS, HOOK_DENIES /* the guard refuses */, HOOK_REPLACES, HOOK_FAILS };

void hook_texts_init(struct hook_texts *texts, struct guard *guard, enum hook_moment when);
void hook_texts_print(const struct hook_texts *texts, struct text *json); /* members `texts` and `tool_calls` */

/* `json` must not be the guard's own parser. */
enum hook_verdict hook_texts_judge(struct hook_texts *texts, struct json_parser *json, struct slice padded_reply);

#endif
