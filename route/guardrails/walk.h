/*
 * The walk over the texts of a request, an answer or an event, in any of the clients' dialects. It shows every string
 * to an editor, but for those that are known to be no text, so a field that is new to the gateway is covered too.
 */
#ifndef ROUTE_GUARDRAILS_WALK_H
#define ROUTE_GUARDRAILS_WALK_H

#include "route/guardrails/guard.h"

enum text_trait {
	TEXT_PROSE = 1,    /* part of the conversation */
	TEXT_JSON = 2,     /* has to stay JSON */
	TEXT_OF_TOOL = 4,  /* the arguments of the tool that was named last */
	TEXT_REPEATED = 8, /* whole in a stream, whose deltas may say it too */
};

struct piece {
	struct slice bytes;
	unsigned traits;
	void **state; /* the editor's own for a text that comes in pieces, NULL at first. NULL: the text is whole */
	bool last;    /* nothing may stay held back */
};

struct editor {
	struct guard *guard;
	struct slice (*edit)(
		struct editor *editor, const struct piece *piece);     /* piece->bytes, or what replaces them */
	void (*tool_called)(struct editor *editor, struct slice name); /* may be NULL */
	bool skips_echo;                                               /* what an answer repeats of its request */
	bool drops_logprobs;                                           /* they spell the text a second time */
};

struct place {
	const struct place *up; /* NULL: the root */
	json_ref value;
	struct slice key; /* an element has its array's */
	bool element;
};

struct walk {
	struct editor *editor;
	const struct json_parser *json;
	struct text *out; /* empty at first */
	size_t copied_bytes;
	/* Of a stream: completes the piece. False: it is no text. */
	bool (*locate)(struct walk *walk, const struct place *place, struct piece *piece);
};

void walk_member(struct walk *walk, json_ref member); /* of the root; for an editor that changes nothing */
struct slice walk_all(struct walk *walk);             /* the document itself, or its padded edition in `out` */

static inline struct slice edit_document(struct editor *editor, const struct json_parser *json)
{
	return walk_all(&(struct walk){.editor = editor, .json = json, .out = &(struct text){0}});
}

/* Where a reader of JSON text is. */
struct json_position {
	int depth;
	bool in_string, escaped;
	char previous;
};

void json_position_advance(struct json_position *position, struct slice bytes);

#endif
