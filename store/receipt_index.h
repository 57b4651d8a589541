/*
 * The sparse index from a receipt's id to its block: few rows a block, never one a receipt.
 *
 *   't' be32 second, be64 block  ->  u8 version, be16 for each receipt that began in that second: its id's last bits
 *
 * A receipt is written when its request ends, so one second's receipts lie in many blocks: the
 * 16 bits of each id tell which block is worth reading (of 10,000 receipts in a second, one look-up in seven reads a
 * second block in vain).
 */
#ifndef STORE_RECEIPT_INDEX_H
#define STORE_RECEIPT_INDEX_H

#include "core/ulid.h"
#include "store/receipt_block.h"

enum { INDEX_TIME_KEY_BYTES = 13 };

/* A block's receipts, gathered; the rows follow from them. */
struct index_builder {
	uint32_t count;
	uint64_t starts[BLOCK_RECEIPTS_MAX]; /* second << 16 | last bits */
};

void index_builder_clear(struct index_builder *builder);
void index_builder_add(struct index_builder *builder, const struct ulid *request_id);

/* Calls `emit` for each row of the block; slices live until it returns. Orders what was gathered. */
typedef void index_emit(void *context, struct slice key, struct slice value);
void index_builder_rows(struct index_builder *builder, uint64_t block, index_emit *emit, void *context);

/* For look-ups. */
void index_time_key(char key[static INDEX_TIME_KEY_BYTES], const struct ulid *request_id, uint64_t block);
bool index_time_may_hold(struct slice value, const struct ulid *request_id);

#endif
