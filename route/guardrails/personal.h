/* What is done with personal data: hidden in a request, screened in an answer, and put back for the client. */
#ifndef ROUTE_GUARDRAILS_PERSONAL_H
#define ROUTE_GUARDRAILS_PERSONAL_H

#include "route/guardrails/walk.h"

struct pii_editor {
	struct editor editor;
	struct pii_rules rules;
	/* What stands in the place of a value. NULL data: it stays. */
	struct slice (*substitute)(
		struct pii_editor *editor, const struct pii_match *match, struct slice value, unsigned traits);
	bool of_answer, counts;
	struct text scratch;
};

/* Checks the deny patterns too. Returns the request's document, or its padded edition. */
struct slice personal_hide(struct guard *guard, const struct json_parser *request);

/* After that, for a copy of a part of the request. Nothing is counted. */
struct slice personal_hide_copy(struct guard *guard, const struct json_parser *copy);

void personal_screen_init(struct pii_editor *editor, struct guard *guard); /* checks the called tools too */
void personal_restore_init(struct pii_editor *editor, struct guard *guard);

static inline bool guard_restores(const struct guard *guard)
{
	return guard->policy.action == GUARD_MASK && guard->placeholders.count;
}

#endif
