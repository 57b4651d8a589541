#include "route/content/cache/recorder.h"

#include "core/search.h"
#include "route/content/cache/playback.h"

#define BLANK_LINE SLICE("\n\n")

static void hold(struct cache_recorder *recorder, struct slice bytes, struct arena *arena)
{
	if (arena_text_reserve(arena, &recorder->unfinished, bytes.size))
		text_add(&recorder->unfinished, bytes);
	else
		recorder->cut = true;
}

/* Returns what follows the last whole event. */
static struct slice add_events(struct cache_recorder *recorder, struct slice bytes, struct arena *arena)
{
	const size_t stream_bytes = recorder->writer.stream_bytes;
	size_t added_bytes;

	recorder->cut |= !compact_write(&recorder->writer, bytes, arena);
	added_bytes = recorder->writer.stream_bytes - stream_bytes;
	recorder->marks |= playback_marks(slice_of(bytes.data, added_bytes));
	return slice_after(bytes, added_bytes);
}

/* Returns what follows the event that was unfinished. */
static struct slice finish_event(struct cache_recorder *recorder, struct slice bytes, struct arena *arena)
{
	struct text *event = &recorder->unfinished;
	const char *end = search_word(bytes, BLANK_LINE);
	size_t size = end ? (size_t)(end - bytes.data) + BLANK_LINE.size : bytes.size;

	if (event->data[event->size - 1] == '\n' && slice_starts_with(bytes, SLICE("\n")))
		size = 1;
	hold(recorder, slice_of(bytes.data, size), arena);
	if (slice_ends_with(text_slice(event), BLANK_LINE)) {
		add_events(recorder, text_slice(event), arena);
		event->size = 0;
	}
	return slice_after(bytes, size);
}

void cache_recorder_add(struct cache_recorder *recorder, struct slice bytes, size_t bytes_max, struct arena *arena)
{
	recorder->cut |= recorder->writer.stream_bytes + recorder->unfinished.size + bytes.size > bytes_max;
	if (!recorder->cut && recorder->unfinished.size)
		bytes = finish_event(recorder, bytes, arena);
	if (!recorder->cut)
		bytes = add_events(recorder, bytes, arena);
	if (!recorder->cut && bytes.size)
		hold(recorder, bytes, arena);
}
