/* Replaces the matches in a text, whole or streamed, and keeps JSON valid. Its user chooses each replacement. */
#ifndef ROUTE_CONTENT_GUARDRAILS_PII_EDITOR_H
#define ROUTE_CONTENT_GUARDRAILS_PII_EDITOR_H

#include "route/content/guardrails/thoughts.h"

struct pii_editor {
	struct guard_editor editor;
	struct pii_rules rules;
	/* Returns the replacement for a value. NULL data: keep the value. */
	struct slice (*substitute)(
		struct pii_editor *editor, const struct pii_match *match, struct slice value, unsigned traits);
	struct findings *findings; /* NULL: every text is searched */
	const struct piece *piece; /* the text that is being edited */
	bool of_answer, counts;
	bool follows_survey; /* Each value that needs a number has it already. */
	size_t held_bytes;   /* held back in all streamed texts together */
	struct text scratch, masked;
	struct slice schema;          /* the text that is being hidden, if it is a schema or an object of settings */
	uint8_t *schema_marks;        /* see keywords_unmark_syntax(); NULL until they are needed */
	struct thought_sealer sealer; /* used only for screening */
};

/* Searches the piece by the editor's rules. The result is valid until the next edit. */
struct slice pii_editor_edit(struct guard_editor *editor, const struct piece *piece);

/* Does the same for a whole text whose matches are known. */
struct slice pii_editor_replace(struct pii_editor *editor, const struct piece *piece, struct pii_found found);

#endif
