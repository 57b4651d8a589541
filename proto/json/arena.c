#include "proto/json/arena.h"

#include <errno.h>

int json_parse_pieces(struct json_parser *parser, struct arena *arena, const struct iovec *pieces, unsigned count)
{
	struct slice document = arena_join_padded(arena, pieces, count);

	return document.data ? json_try_parse(parser, document) : -ENOMEM;
}

int json_parse_copy(struct json_parser *parser, struct arena *arena, struct slice document)
{
	const struct iovec piece = iovec_of(document);

	return json_parse_pieces(parser, arena, &piece, 1);
}

struct slice json_edited_copy(struct json_edits *edits, struct slice document, struct arena *arena)
{
	struct iovec pieces[JSON_PIECES_MAX];
	size_t size;
	unsigned count = json_edited(edits, document, pieces, &size);

	return arena_join_padded(arena, pieces, count);
}
