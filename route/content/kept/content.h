/*
 * Prompts and answers, kept where a workspace says so (`retention.store_prompts`, `store_responses`): sealed, apart
 * from the receipt, under its id and for as long. Nothing waits for them, and what finds no room is counted.
 *
 *   row: u8 version, u8 flags, u32 bytes of the request, the request, the answer
 *
 * A streamed answer is kept as the text of its first choice. What is longer than CONTENT_BYTES_MAX is cut, and says so.
 */
#ifndef ROUTE_CONTENT_KEPT_CONTENT_H
#define ROUTE_CONTENT_KEPT_CONTENT_H

#include "core/metrics.h"
#include "route/content/kept/kept.h"

enum {
	CONTENT_BYTES_MAX = 1 << 20, /* of a request, of an answer, and of the events of a stream */
	CONTENT_WAITING_MAX = 64,    /* of a shard: each is memory until the store has it */
};

struct content {
	struct slice request, answer; /* NULL data: not kept */
	bool request_cut, answer_cut, streamed;
};

struct content_shard {
	unsigned waiting; /* for the store */
	metric lost;
};

/* The content is copied. */
void content_keep(struct content_shard *shard, const struct kept_scope *scope, struct slice request_id,
	const struct content *content);

/* The slices point into the row. -EBADMSG: it is no such row. */
int content_read(struct slice row, struct content *content);

#endif
