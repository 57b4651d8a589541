/* Receipts in the order of their chain, as JSON lines that also say where in the chain each one is. */
#ifndef STORE_EXPORT_FEED_H
#define STORE_EXPORT_FEED_H

#include "core/text.h"
#include "store/store.h"

/* A byte may take six as JSON, and the names come on top. */
enum { FEED_LINE_BYTES_MAX = 8 * RECEIPT_BYTES_MAX };

struct feed_position { /* of the next receipt; zeroed: the oldest */
	uint64_t block;
	uint32_t index;
};

struct feed_batch {
	struct text lines; /* it has room for bytes_max + FEED_LINE_BYTES_MAX */
	size_t bytes_max;  /* only a single line may be longer */
	/* Out. */
	struct feed_position end;
	uint32_t count;
	uint64_t oldest_ns; /* when the first one was committed; 0: there is none */
	bool more;          /* lies behind `end` */
	bool expired;       /* receipts were skipped because their retention has ended */
};

/* Any thread but a shard's. 0, -EAGAIN: the database is not open, or -EIO. */
int feed_read(const struct store *store, struct feed_position from, struct feed_batch *batch);

#endif
