/*
 * Texts that grow in a shard's large blocks, for what outlives no arena: the messages of a connection that stays open.
 * A zeroed text is empty and owns no memory. BUFFER_PADDING_BYTES may be read behind its capacity.
 */
#ifndef CORE_LARGE_TEXT_H
#define CORE_LARGE_TEXT_H

#include "core/large.h"
#include "core/text.h"

/*
 * Both may move the text, which counts in `holding` unless that is NULL. False: out of memory or beyond the owner's
 * share, and the text is unchanged.
 */
[[nodiscard]] bool large_text_reserve(
	struct large_pool *pool, struct holding *holding, struct text *text, size_t more_bytes);
[[nodiscard]] bool large_text_add(
	struct large_pool *pool, struct holding *holding, struct text *text, struct slice bytes);

void large_text_free(struct large_pool *pool, struct holding *holding, struct text *text); /* leaves it zeroed */

#endif
