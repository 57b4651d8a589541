/*
 * The compact form of a stream. An event mostly repeats the one before, so only its differences are stored. It comes
 * back byte for byte, one event at a time, so a reader never holds more than two events beside the entry. Pure.
 *
 *   event   its size, then edits until it has that size
 *   edit    how many bytes to copy from the event before; a sized string to add; how many of its bytes to skip then
 *
 * All numbers are varints. Stored entries depend on this form.
 */
#ifndef ROUTE_CONTENT_CACHE_COMPACT_H
#define ROUTE_CONTENT_CACHE_COMPACT_H

#include "core/arena_text.h"

/* Starts zeroed. The form only grows, and keeps its earlier copies, so another thread may read what is written. */
struct compact_writer {
	struct text form;
	size_t stream_bytes; /* of the events that the form has */
	struct text before;
};

/* Adds the whole events at the start of `bytes`, and counts them in stream_bytes. False: out of memory. */
bool compact_write(struct compact_writer *writer, struct slice bytes, struct arena *arena);

struct compact_reader {    /* Starts zeroed. */
	size_t read_bytes; /* of the compact form */
	struct text event, before;
};

/*
 * Sets *event to the next event with its blank line, padded and valid until the next call. It may have at most
 * `bytes_max`. Returns 1, 0 at the end, -EPROTO or -ENOMEM.
 */
int compact_read(
	struct compact_reader *reader, struct slice form, size_t bytes_max, struct arena *arena, struct slice *event);

#endif
