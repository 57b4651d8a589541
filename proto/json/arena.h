/* Copies documents: to parse those that are in pieces or lack the parser's padding, and to change their members. */
#ifndef PROTO_JSON_ARENA_H
#define PROTO_JSON_ARENA_H

#include "core/arena_text.h"
#include "proto/json/json.h"

enum { JSON_PIECES_MAX = 2 * JSON_EDITS_MAX + 1 }; /* the most that json_edited() returns */

/* These copy the document into the arena and call json_parse(). */
int json_parse_pieces(struct json_parser *parser, struct arena *arena, const struct iovec *pieces, unsigned count);
int json_parse_copy(struct json_parser *parser, struct arena *arena, struct slice document);

/* Returns the edited document as one padded slice, with NULL data if out of memory. */
struct slice json_edited_copy(struct json_edits *edits, struct slice document, struct arena *arena);

/* These append to an object that is open in `copy`, with a comma unless the member is its first. */
static inline void json_copy_key(struct text *copy, const struct json_parser *p, json_ref member)
{
	if (!slice_ends_with(text_slice(copy), SLICE("{")))
		text_char(copy, ',');
	text_append(copy, json_key_raw(p, member), ":");
}

static inline void json_copy_member(struct text *copy, const struct json_parser *p, json_ref member)
{
	json_copy_key(copy, p, member);
	text_add(copy, json_raw(p, member));
}

#endif
