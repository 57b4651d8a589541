/*
 * The walk over the texts of a request, an answer or an event, in any of the clients' dialects. It shows every string
 * to an editor, but for those that are known to be no text, so a field that is new to the gateway is covered too.
 */
#ifndef ROUTE_CONTENT_GUARDRAILS_WALK_H
#define ROUTE_CONTENT_GUARDRAILS_WALK_H

#include "route/content/guardrails/guard.h"

enum text_trait {
	TEXT_PROSE = 1,    /* part of the conversation */
	TEXT_JSON = 2,     /* has to stay JSON */
	TEXT_OF_TOOL = 4,  /* the arguments of the tool that was named last */
	TEXT_REPEATED = 8, /* whole in a stream, whose deltas may say it too */
	TEXT_IN_JSON = 16, /* with TEXT_JSON: a part of an object or an array */
};

struct piece {
	struct slice bytes;
	unsigned traits;
	void **state; /* the editor's own for a text that comes in pieces, NULL at first. NULL: the text is whole */
	bool last;    /* nothing may stay held back */
};

struct place;
struct walk;

struct editor {
	struct guard *guard;
	struct slice (*edit)(
		struct editor *editor, const struct piece *piece);     /* piece->bytes, or what replaces them */
	void (*tool_called)(struct editor *editor, struct slice name); /* may be NULL */
	/* Sees the members that may belong to a thought. True: it has dealt with this one. May be NULL. */
	bool (*takes)(struct walk *walk, const struct place *place);
	bool of_request; /* names count only at their places in the protocols, and other objects are texts of JSON */
	bool skips_echo; /* what an answer repeats of its request */
	bool drops_logprobs; /* they spell the text a second time */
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

/* For an editor's `takes`. `with` is quoted if the value is a string. `old` lies in the document. */
void walk_replace(struct walk *walk, json_ref value, struct slice with);
void walk_replace_json(struct walk *walk, struct slice old, struct slice json);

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
