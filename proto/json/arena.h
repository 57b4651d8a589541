/* Documents that have to be copied before they can be parsed: they lie in pieces, or lack the parser's padding. */
#ifndef PROTO_JSON_ARENA_H
#define PROTO_JSON_ARENA_H

#include "core/arena_text.h"
#include "proto/json/json.h"

enum { JSON_PIECES_MAX = 2 * JSON_EDITS_MAX + 1 }; /* that json_edited() gives */

/* As json_parse(), of a copy in the arena. */
int json_parse_pieces(struct json_parser *parser, struct arena *arena, const struct iovec *pieces, unsigned count);
int json_parse_copy(struct json_parser *parser, struct arena *arena, struct slice document);

/* The edited document in one padded piece. NULL data: memory is out. */
struct slice json_edited_copy(struct json_edits *edits, struct slice document, struct arena *arena);

#endif
