/* After a difference, the writer takes up both events again at their next quotes, where the changed value has ended. */
#include "route/content/cache/compact.h"

#include "core/buffer.h"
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

/* 0: the first event is not whole. It has few lines, so memchr() beats a search for both line feeds. */
static size_t event_bytes(struct slice bytes)
{
	for (struct slice rest = bytes; rest.size;) {
		slice_cut(&rest, '\n');
		if (slice_starts_with(rest, SLICE("\n")))
			return bytes.size - rest.size + 1;
	}
	return 0;
}

bool compact_write(struct compact_writer *writer, struct slice bytes, struct arena *arena)
{
	struct slice before = writer->before.size ? text_slice(&writer->before) : SLICE("");
	const size_t stream_bytes = writer->stream_bytes;

	for (size_t size; (size = event_bytes(bytes));) {
		const struct slice event = slice_of(bytes.data, size);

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

/* Fills [at, end). Its arguments are values, so that they stay in registers. Returns the rest of the edits. */
static struct unpacker read_edits(struct unpacker edits, struct slice before, char *at, const char *end)
{
	while (at < end) {
		const uint64_t copied = unpack_varint(&edits);
		const struct slice added = unpack_string(&edits);
		const uint64_t skipped = unpack_varint(&edits);

		edits.bad |= copied > before.size || skipped > before.size - copied ||
			     copied + added.size > (size_t)(end - at);
		if (edits.bad)
			break;
		at = mempcpy(at, before.data, copied);
		at = added.size ? mempcpy(at, added.data, added.size) : at;
		before = slice_of(before.data + copied + skipped, before.size - copied - skipped);
	}
	return edits;
}

int compact_read(
	struct compact_reader *reader, struct slice form, size_t bytes_max, struct arena *arena, struct slice *event)
{
	struct unpacker edits = unpacker_over(slice_after(form, reader->read_bytes));
	const struct text before = reader->event;
	const char *end;
	uint64_t size;

	if (!unpack_has_more(&edits))
		return 0;
	size = unpack_varint(&edits);
	if (!size || size > bytes_max)
		return -EPROTO;
	reader->event = reader->before;
	reader->before = before;
	reader->event.size = 0;
	if (!arena_text_reserve(arena, &reader->event, size + BUFFER_PADDING_BYTES))
		return -ENOMEM;
	end = memset(reader->event.data + size, 0, BUFFER_PADDING_BYTES);
	edits = read_edits(edits, before.size ? text_slice(&before) : SLICE(""), reader->event.data, end);
	if (edits.bad)
		return -EPROTO;
	reader->event.size = size;
	reader->read_bytes = form.size - unpack_rest(&edits).size;
	*event = text_slice(&reader->event);
	return 1;
}
