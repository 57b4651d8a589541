/*
 * Texts allocated in an arena. If allocation fails, a text starts out full, so its writer checks once at the end, and a
 * slice has NULL data. "Padded" means that BUFFER_PADDING_BYTES of zeros follow, for the JSON parser.
 */
#ifndef CORE_ARENA_TEXT_H
#define CORE_ARENA_TEXT_H

#include "core/arena.h"
#include "core/text.h"

#include <sys/uio.h>

static inline struct text arena_text(struct arena *arena, size_t capacity)
{
	char *memory = arena_alloc(arena, capacity);

	return (struct text){.data = memory, .capacity = memory ? capacity : 0, .full = !memory};
}

/* Returns the text, or `fallback` if some of it did not fit. */
static inline struct slice text_or(const struct text *text, struct slice fallback)
{
	return text->full ? fallback : text_slice(text);
}

static inline struct iovec iovec_of(struct slice bytes)
{
	return (struct iovec){(void *)(uintptr_t)bytes.data, bytes.size};
}

size_t iovec_bytes(const struct iovec *pieces, unsigned count);
void text_add_pieces(struct text *text, const struct iovec *pieces, unsigned count);

/* Makes room for `more_bytes` by doubling, which may move the text. False if out of memory; the text is unchanged. */
[[nodiscard]] bool arena_text_reserve(struct arena *arena, struct text *text, size_t more_bytes);

[[nodiscard]] struct slice arena_join_padded(struct arena *arena, const struct iovec *pieces, unsigned count);
[[nodiscard]] struct slice arena_copy_padded(struct arena *arena, struct slice bytes);
struct slice text_padded(struct text *text); /* ends a text whose capacity includes the padding */

/* As printf, so not for the path of a served request. Returns `fallback` if memory is out. */
struct slice arena_format(struct arena *arena, struct slice fallback, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* Returns `string` as a JSON string, with its quotes. */
struct slice arena_quote(struct arena *arena, struct slice string);

#endif
