/*
 * A segment holds, column by column, what searches read of the receipts in a run of blocks. It follows from those
 * blocks alone and never changes, so any segment may be missing: a search then reads the blocks. Rows of KV_INDEX:
 *
 *   'r' version last_block                         ->  the other members of struct segment
 *   's' version last_block first_block rows column ->  varint count and each name (varint size, bytes), then u64 base,
 *                                                      u8 width, and for each row its value less the base
 *
 * A receipt has a row for each of its parts (store/charges.h), and a block has at most BLOCK_RECEIPTS_MAX rows.
 * A dimension's values are numbers of its names. COLUMN_BLOOM is a Bloom filter over all names and external
 * ids instead. Receipts only ever leave a block, so a column's key decides its content.
 */
#ifndef STORE_SEARCH_SEGMENT_H
#define STORE_SEARCH_SEGMENT_H

#include "store/savings.h"
#include "store/search/blocks.h"
#include "store/search/filter.h"
#include "store/search/names.h"

enum {
	SEGMENT_VERSION = 9, /* the indexer removes the rows of older ones */
	SEGMENT_ROWS = 8192, /* a search reads up to this many of the newest receipts in full */
	SEGMENT_ROWS_MAX = SEGMENT_ROWS + BLOCK_RECEIPTS_MAX,
	PLACE_INDEX_BITS = 16, /* a receipt's place is block << 16 | its index in the block */
};

/* The dimensions come first, with a column for each position of a tag. */
enum {
	NAMED_COLUMNS = DIMENSION_TAG + RECEIPT_TAGS_MAX,
	COLUMN_WALL_NS = NAMED_COLUMNS,
	COLUMN_PLACE,
	COLUMN_EXTERNAL_ID,    /* segment_hash_id(), so that a long id is not stored twice */
	COLUMN_UPSTREAM_MODEL, /* segment_hash_upstream(), which only has to tell one model's names apart */
	COLUMN_LATENCY_MS,
	COLUMN_FIRST_TOKEN, /* its milliseconds plus one; 0: there was none */
	COLUMN_CACHED_TOKENS,
	COLUMN_CACHE_WRITE_TOKENS,
	COLUMN_MISS_NUSD,
	COLUMN_OTHERS_NUSD, /* what the other attempts of its request have cost */
	COLUMN_PROMPT_TOKENS,
	COLUMN_REQUESTS, /* 1 for a request's last attempt, else 0 */
	COLUMN_UNPRICED_CALLS,
	COLUMN_COMPLETION_TOKENS,
	COLUMN_COST_NUSD,
	COLUMN_SAVINGS_NUSD, /* one for each part */
	COLUMN_BLOOM = COLUMN_SAVINGS_NUSD + SAVINGS_PARTS,
};

struct segment {
	uint64_t first_block, last_block;
	uint64_t oldest_ns, newest_ns;
	uint64_t committed_ns;      /* no receipt of this or an earlier segment is newer */
	uint32_t rows, tag_columns; /* at least one of each */
};

struct column {
	uint32_t name_count;
	struct slice names[SEGMENT_ROWS_MAX + 1];
	uint64_t values[SEGMENT_ROWS_MAX];
};

uint16_t segment_hash_upstream(struct slice upstream_model);

/* These seek in KV_INDEX: to the first segment that ends at or after `block`, or the last that ends at or before it. */
void segment_seek(struct kv_walk *walk, uint64_t block);
void segment_seek_back(struct kv_walk *walk, uint64_t block);
int segment_at(const struct kv_walk *walk, struct segment *segment); /* 1, 0 if there is none, -EIO or -EBADMSG */

int segment_get(struct kv *kv, const struct segment *segment, unsigned column, struct kv_row *row); /* as kv_get() */
int column_decode(struct slice value, uint32_t rows, struct column *column); /* names point into `value`; -EBADMSG */
bool segment_may_hold(struct slice bloom, unsigned column, struct slice name);
uint64_t segment_hash_id(struct slice external_id); /* 0 if it is empty */

/* Adds to `batch` the removal of the segments that have one of these blocks. */
int segments_remove(struct kv *kv, struct kv_batch *batch, uint64_t first_block, uint64_t last_block);

struct segment_builder {
	struct segment segment; /* the caller sets its first and last block */
	struct names names[NAMED_COLUMNS];
	uint64_t values[COLUMN_BLOOM][SEGMENT_ROWS_MAX];
};

struct segment_builder *segment_builder_open(void);          /* NULL if out of memory */
void segment_builder_close(struct segment_builder *builder); /* accepts NULL */
void segment_builder_clear(struct segment_builder *builder);
bool segment_builder_is_full(const struct segment_builder *builder);

/* Adds the receipts of the walk's block that match `filter` (NULL: all). Returns the work in receipts, or -errno. */
int segment_builder_add(
	struct segment_builder *builder, const struct kv_walk *walk, const struct receipt_filter *filter);
void segment_builder_column(const struct segment_builder *builder, unsigned number, struct column *column);

typedef void segment_emit(void *context, struct slice key, struct slice value);
int segment_encode(const struct segment_builder *builder, segment_emit *emit, void *context); /* 0, -ENOMEM */

#endif
