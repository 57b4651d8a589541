/* What is done with personal data: hidden in a request, screened in an answer, and put back for the client. */
#ifndef ROUTE_CONTENT_GUARDRAILS_PERSONAL_H
#define ROUTE_CONTENT_GUARDRAILS_PERSONAL_H

#include "route/content/guardrails/thoughts.h"

struct pii_editor {
	struct editor editor;
	struct pii_rules rules;
	/* What stands in the place of a value. NULL data: it stays. */
	struct slice (*substitute)(
		struct pii_editor *editor, const struct pii_match *match, struct slice value, unsigned traits);
	bool of_answer, counts;
	size_t held_bytes; /* of all its texts that come in pieces */
	struct text scratch;
	struct thought_sealer sealer; /* of the screen */
};

/* Checks the deny patterns too. Returns the request's document, or its padded edition. */
struct slice personal_hide(struct guard *guard, const struct json_parser *request);

/* After that, for a copy of a part of the request. Nothing is counted. */
struct slice personal_hide_copy(struct guard *guard, const struct json_parser *copy);

void personal_screen_init(struct pii_editor *editor, struct guard *guard); /* checks the called tools too */
void personal_restore_init(struct pii_editor *editor, struct guard *guard);

/* For a provider's error, whatever the guard has refused: redacted with pii_responses. NULL data: memory is out. */
struct slice personal_screen_error(struct guard *guard, struct slice text, unsigned traits);

/* False: the restorer would neither change these bytes nor learn from them, so they need not be parsed. */
bool personal_concerns_restorer(const struct pii_editor *restorer, struct slice json);

static inline bool guard_restores(const struct guard *guard)
{
	return guard->policy.action == GUARD_MASK && guard->placeholders.count;
}

#endif
