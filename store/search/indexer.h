/*
 * Builds the missing segments (segment.h): for new receipts, for an older release's store, and for blocks that
 * retention has changed. The indexer works in short steps on the writer's thread, between groups.
 */
#ifndef STORE_SEARCH_INDEXER_H
#define STORE_SEARCH_INDEXER_H

#include "store/kv.h"

enum { RELEASE_KEY_ROW_BYTES = 10 };

struct indexer { /* A zeroed indexer begins at the first block. */
	struct segment_builder *builder;
	uint64_t block;                    /* all blocks up to this one are in a segment or the builder */
	uint64_t receipts;                 /* how many of the store's receipts it has handled */
	char swept[RELEASE_KEY_ROW_BYTES]; /* a prefix of the last old key that it removed */
	bool all_swept;
};

/* `receipts` is the number of receipts that the store has ever accepted. */
bool indexer_is_due(const struct indexer *indexer, uint64_t receipts);

/* Returns -EIO if a write failed. After other failures searches stay correct but slow, and a later step retries. */
int indexer_step(struct indexer *indexer, struct kv *kv, uint64_t receipts);

/* Frees the indexer's memory. Call it whenever other code has changed blocks or segments. */
void indexer_reset(struct indexer *indexer);

/* Compares each segment with its blocks. *wrong_block is the first block of the first that differs, or 0. */
int indexer_check(struct kv *kv, uint64_t *wrong_block);

#endif
