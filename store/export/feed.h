/* Receipts in the order of their chain, as JSON lines that also say where in the chain each one is. */
#ifndef STORE_EXPORT_FEED_H
#define STORE_EXPORT_FEED_H

#include "core/text.h"
#include "store/store.h"

/* One byte may take six in JSON and two in a row's record, and the field names add more. */
enum { FEED_LINE_BYTES_MAX = 10 * RECEIPT_BYTES_MAX };

struct feed_position { /* the next receipt to read; zeroed for the oldest */
	uint64_t block;
	uint32_t index;
};

/* Appends a receipt's line, or nothing to leave it out. False: the batch ends before this receipt. */
typedef bool feed_printer(void *context, const struct receipt *receipt, struct text *lines);

struct feed_batch {
	feed_printer *print; /* NULL: the receipt's JSON, with the member `chain` */
	void *context;
	struct text lines; /* must have room for bytes_max + FEED_LINE_BYTES_MAX */
	size_t bytes_max;  /* only a batch of a single line may be longer */
	/* Results. */
	struct feed_position start, end;
	uint32_t count;
	uint64_t oldest_ns;  /* when the first receipt was committed; 0 if there is none */
	uint64_t expired_ns; /* no receipt is newer that was skipped because its retention has ended; 0: none was */
	bool more;           /* More receipts follow `end`. */
};

/* Any thread but a shard's may call this. Returns 0, -EAGAIN if the database is not open, or -EIO. */
int feed_read(const struct store *store, struct feed_position from, struct feed_batch *batch);

#endif
