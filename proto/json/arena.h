/* Parses documents that must be copied first, because they are in pieces or lack the parser's padding. */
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

#endif
