#include "route/serve/batches/splitter.h"

#include "core/buffer.h"

/* Doubling copies all that is there, which would hold a shard too long from some size on. */
static bool make_room(struct splitter *s, struct arena *arena, size_t more_bytes)
{
	enum { DOUBLED_BYTES_MAX = 2 << 20, SPARE_BYTES = 1 << 20 /* for what arrives with the item's end */ };
	size_t needed_bytes = s->text.size + more_bytes;
	struct text whole;

	if (needed_bytes <= s->text.capacity || needed_bytes <= DOUBLED_BYTES_MAX || needed_bytes > s->item_bytes_max)
		return arena_text_reserve(arena, &s->text, more_bytes);
	whole = arena_text(arena, s->item_bytes_max + SPARE_BYTES);
	if (whole.full)
		return false;
	text_add(&whole, text_slice(&s->text));
	s->text = whole;
	return true;
}

bool splitter_add(struct splitter *s, struct arena *arena, struct slice bytes)
{
	if (s->lent) {
		if (!arena_text_reserve(arena, &s->waiting, bytes.size + 1))
			return false;
		text_add(&s->waiting, bytes);
		return true;
	}
	if (s->taken) {
		memmove(s->text.data, s->text.data + s->taken, s->text.size - s->taken);
		s->text.size -= s->taken;
		s->scanned -= s->taken;
		s->taken = 0;
	}
	if (!make_room(s, arena, bytes.size + BUFFER_PADDING_BYTES))
		return false;
	text_add(&s->text, bytes);
	memset(s->text.data + s->text.size, 0, BUFFER_PADDING_BYTES);
	return true;
}

bool splitter_take_back(struct splitter *s, struct arena *arena)
{
	struct slice waiting = text_slice(&s->waiting);

	s->lent = false;
	s->waiting.size = 0;
	return !waiting.size || splitter_add(s, arena, waiting);
}

enum split splitter_next_line(struct splitter *s, bool ended, struct slice *line)
{
	size_t left = s->text.size - s->scanned;
	const char *end = left ? memchr(s->text.data + s->scanned, '\n', left) : NULL;

	*line = splitter_rest(s);
	s->scanned = end ? (size_t)(end - s->text.data) + 1 : s->text.size;
	if (!end && !(ended && line->size))
		return ended ? SPLIT_END : SPLIT_MORE;
	if (end)
		line->size = (size_t)(end - line->data);
	if (slice_ends_with(*line, SLICE("\r")))
		line->size--;
	s->taken = s->scanned;
	return SPLIT_ITEM;
}

/* True: the byte closes the item. */
static bool scan_item(struct splitter *s, char c)
{
	if (s->in_string) {
		s->in_string = s->escaped || c != '"';
		s->escaped = !s->escaped && c == '\\';
		return false;
	}
	s->in_string = c == '"';
	s->depth += c == '{' || c == '[';
	s->depth -= c == '}' || c == ']';
	return !s->depth;
}

/* False: the byte cannot stand there. */
static bool scan_frame(struct splitter *s, char c)
{
	bool after_item = s->after_item;

	if (!s->in_string && (c == ' ' || c == '\t' || c == '\n' || c == '\r'))
		return true;
	s->in_string ^= c == '"';
	if (*s->expected)
		return c == *s->expected++;
	if (s->closed)
		return false;
	s->after_item = false;
	if (!after_item) {
		s->depth = 1;
		return c == '{';
	}
	s->closed = c == ']';
	s->expected = s->closed ? "}" : "";
	return s->closed || c == ',';
}

/* Most of an item is plain text in strings. The padding ends the search. False: no byte is left. */
static bool skip_plain_text(struct splitter *s)
{
	if (s->depth && s->in_string && !s->escaped)
		s->scanned += strcspn(s->text.data + s->scanned, "\"\\");
	return s->scanned < s->text.size;
}

enum split splitter_next_request(struct splitter *s, bool ended, struct slice *request)
{
	if (!s->expected)
		s->expected = "{\"requests\":[";
	while (skip_plain_text(s)) {
		char c = s->text.data[s->scanned++];

		if (!s->depth) {
			if (!scan_frame(s, c))
				return SPLIT_BAD;
			s->taken = s->scanned - s->depth;
		} else if (scan_item(s, c)) {
			*request = slice_of(s->text.data + s->taken, s->scanned - s->taken);
			s->taken = s->scanned;
			s->after_item = true;
			return SPLIT_ITEM;
		}
	}
	if (!ended)
		return SPLIT_MORE;
	return s->closed && !*s->expected ? SPLIT_END : SPLIT_BAD;
}
