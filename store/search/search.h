/*
 * A search goes from the newest block to the oldest, and hands each segment that has matches to a collector. Where no
 * segment is stored, it makes small ones in memory from the blocks. It runs on the reader's thread, in slices.
 */
#ifndef STORE_SEARCH_SEARCH_H
#define STORE_SEARCH_SEARCH_H

#include "store/search/expired.h"
#include "store/search/page.h"
#include "store/search/segment.h"

struct search {
	struct kv *kv;
	struct store_query *query;
	void *state;                  /* the collector's, zeroed at first */
	struct receipt_filter filter; /* the collector may narrow it */
	uint64_t block;               /* the newest block still to be searched; 0 if none */
	uint64_t floor;               /* the search ends above this block, but a stored segment may reach below */
	struct segment segment;
	uint8_t matches[SEGMENT_ROWS_MAX]; /* 0 or 1 for each of its rows */
	struct expired expired;
	/* Private to search.c. */
	struct segment_builder *builder;
	bool stored;
	uint64_t loaded; /* a bit for each column */
	struct kv_row rows[COLUMN_BLOOM + 1];
	struct column *columns[COLUMN_BLOOM];
	int error;
};

/*
 * Returns a column of the current segment. On NULL, return search->error. Retention may have removed the segment, whose
 * receipts are then visited again, so a collector fetches all its columns before it counts anything.
 */
const struct column *search_column(struct search *search, unsigned number);

/* Sets 1 for each row of the current segment whose status is 400 or above, and 0 for the others. 0, or search->error.
 */
int search_mark_errors(struct search *search, uint8_t marks[static SEGMENT_ROWS_MAX]);

/* Leaves one match for each request, by dropping those of its earlier attempts. 0, or search->error. */
int search_keep_requests(struct search *search);

struct summary;

struct collector {
	size_t state_bytes;
	int (*begin)(struct search *search); /* may be NULL */
	int (*take)(struct search *search);
	int (*print)(struct search *search);
	void (*end)(struct search *search); /* may be NULL */
	/* Adds expired calls that all match; -ENODATA: it cannot place them. NULL: it does without such calls. */
	int (*take_summary)(struct search *search, const struct summary *summary);
};

extern const struct collector list_collector, histogram_collector, breakdown_collector, latency_collector;

/* Returns 0, -errno, or -EAGAIN if it must be called again for the next slice. */
int search_run(struct kv *kv, struct store_query *query, const struct collector *collector);

#endif
