#include "core/large_text.h"

#include "core/buffer.h"

#include <sys/param.h>

/* A socket needs short texts all the time, and must not close because its workspace's new requests are refused. */
static enum held_purpose purpose_of(const struct holding *holding, size_t bytes)
{
	enum { SHORT_BYTES = 256 * 1024 };

	return bytes <= SHORT_BYTES || (holding && holding->is_paid) ? HELD_BEGUN : HELD_ARRIVING;
}

bool large_text_reserve(struct large_pool *pool, struct holding *holding, struct text *text, size_t more_bytes)
{
	struct text grown;
	size_t bytes;

	if (text->data && more_bytes <= text->capacity - text->size)
		return true;
	/* The C library serves what is below the least size. */
	bytes = MAX(MAX(text->size + more_bytes, 2 * text->capacity) + BUFFER_PADDING_BYTES, LARGE_LEAST_BYTES);
	grown = text_over(large_take_held(pool, &bytes, holding, purpose_of(holding, bytes)), 0);
	if (!grown.data)
		return false;
	grown.capacity = bytes - BUFFER_PADDING_BYTES;
	text_add(&grown, text_slice(text));
	large_text_free(pool, holding, text);
	*text = grown;
	return true;
}

bool large_text_add(struct large_pool *pool, struct holding *holding, struct text *text, struct slice bytes)
{
	if (!large_text_reserve(pool, holding, text, bytes.size))
		return false;
	text_add(text, bytes);
	return true;
}

void large_text_free(struct large_pool *pool, struct holding *holding, struct text *text)
{
	large_give_held(pool, text->data, text->capacity + BUFFER_PADDING_BYTES, holding);
	*text = (struct text){0};
}
