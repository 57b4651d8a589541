#include "core/arena_text.h"

#include "core/buffer.h"

#include <stdarg.h>
#include <stdio.h>
#include <sys/param.h>

enum { FIRST_BYTES = 4096, ESCAPE_BYTES_MAX = 6 /* \u001f */ };
enum { CLASS_BYTES_MAX = LARGE_LEAST_BYTES << (LARGE_CLASSES - 1) };

size_t iovec_bytes(const struct iovec *pieces, unsigned count)
{
	size_t bytes = 0;

	for (unsigned i = 0; i < count; i++)
		bytes += pieces[i].iov_len;
	return bytes;
}

void text_add_pieces(struct text *text, const struct iovec *pieces, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		text_add(text, slice_of(pieces[i].iov_base, pieces[i].iov_len));
}

bool arena_text_reserve(struct arena *arena, struct text *text, size_t more_bytes)
{
	size_t capacity = FIRST_BYTES;
	char *memory;

	if (more_bytes <= text->capacity - text->size)
		return true;
	if (more_bytes > arena->max_bytes)
		return false;
	while (capacity < text->size + more_bytes)
		capacity *= 2;
	if (capacity > CLASS_BYTES_MAX) /* Beyond the classes of blocks, a power of two would only waste the bound. */
		capacity = MAX(2 * text->capacity, (text->size + more_bytes) / 16 * 17);
	memory = arena_alloc(arena, capacity);
	if (!memory)
		return false;
	if (text->size)
		memcpy(memory, text->data, text->size);
	text->data = memory;
	text->capacity = capacity;
	return true;
}

struct slice arena_join_padded(struct arena *arena, const struct iovec *pieces, unsigned count)
{
	struct text whole = arena_text(arena, iovec_bytes(pieces, count) + BUFFER_PADDING_BYTES);

	if (whole.full)
		return SLICE_NONE;
	text_add_pieces(&whole, pieces, count);
	memset(whole.data + whole.size, 0, BUFFER_PADDING_BYTES);
	return text_slice(&whole);
}

struct slice text_padded(struct text *text)
{
	static const char padding[BUFFER_PADDING_BYTES];
	struct slice content = text_slice(text);

	text_add(text, slice_of(padding, sizeof(padding)));
	return text->full ? SLICE_NONE : content;
}

struct slice arena_copy_padded(struct arena *arena, struct slice bytes)
{
	const struct iovec piece = iovec_of(bytes);

	return arena_join_padded(arena, &piece, 1);
}

struct slice arena_format(struct arena *arena, struct slice fallback, const char *format, ...)
{
	va_list arguments;
	char *memory;
	int size;

	va_start(arguments, format);
	size = vsnprintf(NULL, 0, format, arguments);
	va_end(arguments);
	memory = size < 0 ? NULL : arena_alloc(arena, (size_t)size + 1);
	if (!memory)
		return fallback;
	va_start(arguments, format);
	vsnprintf(memory, (size_t)size + 1, format, arguments);
	va_end(arguments);
	return slice_of(memory, (size_t)size);
}

struct slice arena_quote(struct arena *arena, struct slice string)
{
	struct text quoted = arena_text(arena, ESCAPE_BYTES_MAX * string.size + 2);

	text_json(&quoted, string);
	return text_or(&quoted, SLICE_NONE);
}
