#include "proto/pii/stream.h"

#include <errno.h>

enum { LONG_HOLD_BYTES = 2 * PATTERN_WIDTH_BYTES_MAX };

/* Puts the context in the place of what the last search has decided. It is never longer than that. */
static void drop_decided(struct pii_stream *stream)
{
	struct text *window = &stream->window;
	const size_t held_bytes = window->size - stream->decided;

	memmove(window->data + stream->context_bytes, window->data + stream->decided, held_bytes);
	memcpy(window->data, stream->context, stream->context_bytes);
	window->size = stream->context_bytes + held_bytes;
	stream->decided = stream->context_bytes;
}

/* Each search reads the held bytes again. A long value has to grow by an eighth first, which keeps the time linear. */
static bool is_search_due(const struct pii_stream *stream)
{
	return stream->held_bytes < LONG_HOLD_BYTES ||
	       stream->window.size - stream->decided >= stream->held_bytes + stream->held_bytes / 8;
}

int pii_stream_add(struct pii_stream *stream, struct arena *arena, struct pii_scanner *scanner,
	const struct pii_rules *rules, struct slice piece, bool last, struct pii_release *release)
{
	struct text *window = &stream->window;
	int err;

	if (stream->decided > stream->context_bytes)
		drop_decided(stream);
	if (!arena_text_reserve(arena, window, piece.size + 1))
		return -ENOMEM;
	text_add(window, piece);
	*release =
		(struct pii_release){.bytes = window->data, .from = stream->decided, .found.decided = stream->decided};
	if (!last && !is_search_due(stream))
		return 0;
	err = pii_find(scanner, rules,
		(struct pii_text){
			text_slice(window), stream->decided, !last, stream->tail, stream->table, stream->private_key},
		&release->found);
	if (err)
		return err;
	stream->decided = release->found.decided;
	stream->tail = release->found.tail;
	stream->table = release->found.table;
	stream->private_key = release->found.private_key;
	stream->context_bytes = release->found.context.size;
	if (stream->context_bytes)
		memcpy(stream->context, release->found.context.data, stream->context_bytes);
	stream->held_bytes = window->size - stream->decided;
	return 0;
}
