#include "store/search/indexer.h"

#include <errno.h>
#include <limits.h>
#include <sys/param.h>

#include "store/search/segment.h"

enum { WORK_A_STEP = 1024 }; /* in receipts or rows: about a millisecond, while groups wait */

enum fill_end { FILL_PAUSED, FILL_COMPLETE, FILL_NO_MORE_BLOCKS };

struct rows {
	struct kv *kv;
	struct kv_batch *batch;
	unsigned count; /* rows that were put into the batch, or that differ */
};

bool indexer_is_due(const struct indexer *indexer, uint64_t receipts)
{
	return receipts - indexer->receipts >= SEGMENT_ROWS;
}

void indexer_reset(struct indexer *indexer)
{
	segment_builder_close(indexer->builder);
	*indexer = (struct indexer){0};
}

/* Moves past the segments that exist. *last is the last block before the next one. */
static int find_hole(struct indexer *indexer, struct kv *kv, uint64_t *last)
{
	struct kv_walk *walk = kv_walk_open(kv, KV_INDEX);
	bool begun = indexer->builder->segment.first_block;
	struct segment next;
	int rc;

	if (!walk)
		return -EIO;
	segment_seek(walk, indexer->block + 1);
	for (; (rc = segment_at(walk, &next)) > 0 && !begun && next.first_block <= indexer->block + 1;
		kv_walk_next(walk))
		indexer->block = next.last_block;
	*last = rc > 0 ? next.first_block - 1 : UINT64_MAX;
	kv_walk_close(walk);
	return rc;
}

/* Adds the blocks after *block, up to `last`. Returns an enum fill_end or -errno. */
static int fill(struct segment_builder *builder, struct kv_walk *walk, uint64_t *block, uint64_t last, int work_left)
{
	if (!builder->segment.first_block)
		builder->segment.first_block = *block + 1;
	for (block_seek(walk, *block + 1); kv_walk_valid(walk); kv_walk_next(walk)) {
		uint64_t at = block_of_key(kv_walk_key(walk));
		int work = at <= last ? segment_builder_add(builder, walk, NULL) : 0;

		if (work < 0)
			return work;
		builder->segment.last_block = *block = at <= last ? at : last;
		if (at >= last || segment_builder_is_full(builder))
			return FILL_COMPLETE;
		work_left -= work;
		if (work_left <= 0)
			return FILL_PAUSED;
	}
	return kv_walk_error(walk) < 0 ? -EIO : FILL_NO_MORE_BLOCKS;
}

static int fill_from(struct segment_builder *builder, struct kv *kv, uint64_t *block, uint64_t last, int work)
{
	struct kv_walk *walk = kv_walk_open(kv, KV_RECEIPTS);
	int rc;

	if (!walk)
		return -EIO;
	rc = fill(builder, walk, block, last, work);
	kv_walk_close(walk);
	return rc;
}

static void put_row(void *context, struct slice key, struct slice value)
{
	struct rows *rows = context;

	kv_batch_put(rows->kv, rows->batch, KV_INDEX, key, value);
	rows->count++;
}

/* The keys that nothing reads any more, in order: 0.1.0's lists by key, and segments of all older versions. */
static const struct old_keys {
	char kind;
	char end[2]; /* the prefix of the first key after them */
} old_keys[] = {{'k', {'l'}}, {'r', {'r', SEGMENT_VERSION}}, {'s', {'s', SEGMENT_VERSION}}};

/* Resumes at the last key removed, so that no step walks over the deletions of earlier steps. */
static void sweep_keys(struct indexer *indexer, struct rows *rows, struct kv_walk *walk, const struct old_keys *old)
{
	struct slice last = slice_of(indexer->swept, sizeof(indexer->swept));

	if (last.data[0] > old->kind)
		return;
	kv_walk_seek(walk, last.data[0] == old->kind ? last : slice_of(&old->kind, 1));
	for (; kv_walk_valid(walk) && rows->count < WORK_A_STEP; kv_walk_next(walk), rows->count++) {
		struct slice key = kv_walk_key(walk);

		if (slice_compare(key, slice_of(old->end, sizeof(old->end))) >= 0)
			break;
		memcpy(indexer->swept, key.data, MIN(key.size, sizeof(indexer->swept)));
		kv_batch_delete(rows->kv, rows->batch, KV_INDEX, key);
	}
}

static int sweep_old_rows(struct indexer *indexer, struct rows *rows)
{
	struct kv_walk *walk = kv_walk_open(rows->kv, KV_INDEX);
	int rc = 0;

	if (!walk)
		return -EIO;
	for (size_t i = 0; rc == 0 && i < countof(old_keys); i++) {
		sweep_keys(indexer, rows, walk, &old_keys[i]);
		rc = kv_walk_error(walk);
	}
	indexer->all_swept = rows->count < WORK_A_STEP;
	kv_walk_close(walk);
	return rc;
}

static int prepare_step(struct indexer *indexer, struct rows *rows, uint64_t receipts)
{
	struct segment_builder *builder = indexer->builder;
	uint64_t last = 0;
	int rc = find_hole(indexer, rows->kv, &last);

	if (rc >= 0)
		rc = fill_from(builder, rows->kv, &indexer->block, last, WORK_A_STEP);
	if (rc == FILL_COMPLETE) {
		rc = builder->segment.rows ? segment_encode(builder, put_row, rows) : 0;
		segment_builder_clear(builder);
	} else if (rc == FILL_NO_MORE_BLOCKS && !indexer->all_swept) {
		rc = sweep_old_rows(indexer, rows);
	} else if (rc == FILL_NO_MORE_BLOCKS) {
		indexer->receipts = receipts - builder->segment.rows;
	}
	return rc;
}

int indexer_step(struct indexer *indexer, struct kv *kv, uint64_t receipts)
{
	struct rows rows = {.kv = kv, .batch = kv_batch_open()};
	bool prepared;
	int rc = 0;

	if (!indexer->builder)
		indexer->builder = segment_builder_open();
	prepared = rows.batch && indexer->builder && prepare_step(indexer, &rows, receipts) >= 0;
	if (prepared && rows.count)
		rc = kv_write(kv, rows.batch, false);
	if (!prepared || rc < 0) {
		indexer_reset(indexer);
		indexer->receipts = receipts;
	}
	if (rows.batch)
		kv_batch_close(rows.batch);
	return rc;
}

/* ---- the check ---- */

static void compare_row(void *context, struct slice key, struct slice value)
{
	struct rows *rows = context;

	rows->count += kv_holds(rows->kv, KV_INDEX, key, value) != 1;
}

static int check_segments(struct kv *kv, struct kv_walk *walk, struct segment_builder *builder, uint64_t *wrong_block)
{
	struct rows different = {.kv = kv};
	struct segment segment;
	int rc;

	for (segment_seek(walk, 0); (rc = segment_at(walk, &segment)) > 0; kv_walk_next(walk)) {
		uint64_t block = segment.first_block - 1;

		segment_builder_clear(builder);
		rc = fill_from(builder, kv, &block, segment.last_block, INT_MAX);
		/* A gap at the segment's end may since have merged into the next gap, along with its later time. */
		builder->segment.committed_ns = MAX(builder->segment.committed_ns, segment.committed_ns);
		if (rc >= 0)
			rc = segment_encode(builder, compare_row, &different);
		if (rc < 0 || different.count)
			break;
	}
	if (rc != -EBADMSG && !different.count)
		return rc;
	*wrong_block = segment.first_block ? segment.first_block : segment.last_block;
	return 0;
}

int indexer_check(struct kv *kv, uint64_t *wrong_block)
{
	struct segment_builder *builder = segment_builder_open();
	struct kv_walk *walk = kv_walk_open(kv, KV_INDEX);
	int rc = builder ? -EIO : -ENOMEM;

	*wrong_block = 0;
	if (builder && walk)
		rc = check_segments(kv, walk, builder, wrong_block);
	if (walk)
		kv_walk_close(walk);
	segment_builder_close(builder);
	return rc;
}
