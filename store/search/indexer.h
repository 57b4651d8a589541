/*
 * Makes the segments (segment.h) that are missing: of new receipts, of an older release's store, and of blocks that
 * retention has changed. It works in short steps on the writer's thread, between groups.
 */
#ifndef STORE_SEARCH_INDEXER_H
#define STORE_SEARCH_INDEXER_H

#include "store/kv.h"

enum { RELEASE_KEY_ROW_BYTES = 10 };

struct indexer { /* zeroed: it begins at the first block */
	struct segment_builder *builder;
	uint64_t block;                    /* all up to it are in a segment or in the builder */
	uint64_t receipts;                 /* of the store's count, how many it has dealt with */
	char swept[RELEASE_KEY_ROW_BYTES]; /* the beginning of the last old key that it removed */
	bool all_swept;
};

/* `receipts` counts all that the store ever took. */
bool indexer_is_due(const struct indexer *indexer, uint64_t receipts);

/* -EIO: a write failed. After any other failure searches stay right but slow, and it tries again when next due. */
int indexer_step(struct indexer *indexer, struct kv *kv, uint64_t receipts);

/* Frees its memory. It is needed whenever another has changed blocks or segments. */
void indexer_reset(struct indexer *indexer);

/* Compares each segment with its blocks. *wrong_block is the first block of the first that differs, or 0. */
int indexer_check(struct kv *kv, uint64_t *wrong_block);

#endif
