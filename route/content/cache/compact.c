/* After a difference, the writer takes up both events again at their next quotes, where the changed value has ended. */
#include "route/content/cache/compact.h"

#include "core/pack.h"
#include "core/search.h"

#include <errno.h>

/* Returns the place of the first quote from `at` on that follows no backslash, or the event's size. */
static size_t next_quote(struct slice event, size_t at)
{
	for (const char *quote; at < event.size && (quote = memchr(event.data + at, '"', event.size - at)); at++) {
		at = (size_t)(quote - event.data);
		if (!at || quote[-1] != '\\')
			return at;
	}
	return event.size;
}

/* Each edit moves on in one of the events: where they differ, they cannot both have a quote. */
static void write_event(struct packer *p, struct slice event, struct slice before)
{
	pack_varint(p, event.size);
	for (size_t at = 0, from = 0; at < event.size && !p->full;) {
		size_t copied = search_difference(slice_after(event, at), slice_after(before, from));
		size_t added = at + copied, skipped = from + copied;

		at = skipped < before.size ? next_quote(event, added) : event.size;
		from = next_quote(before, skipped);
		pack_varint(p, copied);
		pack_string(p, slice_of(event.data + added, at - added));
		pack_varint(p, from - skipped);
	}
}

/* Where the edits would be longer than the event, one edit adds all of it. */
static bool add_event(struct compact_writer *writer, struct slice event, struct slice before, struct arena *arena)
{
	const size_t room_bytes = event.size + 4 * PACK_VARINT_BYTES_MAX;
	struct text *form = &writer->form;
	struct packer p;

	if (!arena_text_reserve(arena, form, room_bytes))
		return false;
	do {
		p = packer_over(form->data + form->size, room_bytes);
		write_event(&p, event, before);
		before = SLICE("");
	} while (p.full);
	form->size += packed_bytes(&p);
	writer->stream_bytes += event.size;
	return true;
}

bool compact_write(struct compact_writer *writer, struct slice bytes, struct arena *arena)
{
	struct slice before = writer->before.size ? text_slice(&writer->before) : SLICE("");
	const size_t stream_bytes = writer->stream_bytes;

	for (const char *end; (end = search_word(bytes, SLICE("\n\n")));) {
		const struct slice event = slice_of(bytes.data, (size_t)(end + 2 - bytes.data));

		if (!add_event(writer, event, before, arena))
			return false;
		before = event;
		bytes = slice_after(bytes, event.size);
	}
	if (writer->stream_bytes == stream_bytes)
		return true;
	if (before.size > writer->before.capacity)
		writer->before = arena_text(arena, 2 * before.size);
	writer->before.size = 0;
	text_add(&writer->before, before);
	return !writer->before.full;
}

static bool read_edits(struct unpacker *edits, struct slice before, size_t size, struct text *event)
{
	struct unpacker old = unpacker_over(before);

	while (event->size < size && !edits->bad && !old.bad && !event->full) {
		text_add(event, unpack_slice(&old, unpack_varint(edits)));
		text_add(event, unpack_string(edits));
		unpack_bytes(&old, unpack_varint(edits));
	}
	return event->size == size && !edits->bad && !old.bad && !event->full;
}

int compact_read(
	struct compact_reader *reader, struct slice form, size_t bytes_max, struct arena *arena, struct slice *event)
{
	struct unpacker edits = unpacker_over(slice_after(form, reader->read_bytes));
	const struct text spare = reader->before;
	uint64_t size;

	if (!unpack_has_more(&edits))
		return 0;
	size = unpack_varint(&edits);
	if (!size || size > bytes_max)
		return -EPROTO;
	reader->before = reader->event;
	reader->event = spare;
	reader->event.size = 0;
	if (!arena_text_reserve(arena, &reader->event, size))
		return -ENOMEM;
	if (!read_edits(&edits, text_slice(&reader->before), size, &reader->event))
		return -EPROTO;
	reader->read_bytes = form.size - unpack_rest(&edits).size;
	*event = text_slice(&reader->event);
	return 1;
}
