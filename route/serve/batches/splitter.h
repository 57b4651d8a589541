/*
 * Cuts bytes that arrive in pieces into a batch's items: the lines of JSONL, or the objects of {"requests":[...]}. It
 * holds only what was not taken yet. An item is padded, is not validated, and lives until the next splitter_add().
 * Pure.
 */
#ifndef ROUTE_SERVE_BATCHES_SPLITTER_H
#define ROUTE_SERVE_BATCHES_SPLITTER_H

#include "core/arena_text.h"

struct splitter { /* zeroed: empty */
	struct text text;
	size_t taken, scanned; /* offsets in `text` */
	size_t item_bytes_max; /* the owner may set it, so that a very long item gets all its room at once */
	bool lent;
	struct text waiting; /* what has come while it is lent */
	/* Of a list. */
	const char *expected; /* what must come next, apart from white space; NULL: the list has not begun */
	unsigned depth;
	bool in_string, escaped, after_item, closed;
};

enum split { SPLIT_ITEM, SPLIT_MORE, SPLIT_END, SPLIT_BAD };

bool splitter_add(struct splitter *s, struct arena *arena, struct slice bytes); /* false: out of memory */

/* Until it is taken back, the last item stays where it is, and nothing but splitter_add() may be called. */
static inline void splitter_lend(struct splitter *s)
{
	s->lent = true;
}

bool splitter_take_back(struct splitter *s, struct arena *arena); /* may be repeated; false: out of memory */

static inline struct slice splitter_rest(const struct splitter *s)
{
	return s->text.data ? slice_after(text_slice(&s->text), s->taken) : SLICE("");
}

static inline void splitter_drop(struct splitter *s)
{
	s->taken = s->scanned = s->text.size;
}

/* `ended`: no more bytes will come. A line comes without its end, and may be empty. */
enum split splitter_next_line(struct splitter *s, bool ended, struct slice *line);
enum split splitter_next_request(struct splitter *s, bool ended, struct slice *request);

#endif
