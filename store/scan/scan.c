#include "store/scan/scan.h"

#include "store/commit.h"
#include "store/search/blocks.h"
#include "store/store_internal.h"

#include <errno.h>
#include <stdlib.h>

enum { BATCH_BLOCKS = 256, BATCH_BYTES = 2 * BLOCK_BYTES_MAX };

struct batch {
	unsigned count;
	uint64_t numbers[BATCH_BLOCKS];
	struct block_view blocks[BATCH_BLOCKS];
	char bytes[BATCH_BYTES];
};

/* Finds the first block that was committed at `wall_ns` or later. */
static int find_block(struct kv_walk *walk, uint64_t wall_ns, uint64_t *block)
{
	uint64_t low = 0, high;

	block_seek_back(walk, UINT64_MAX);
	high = kv_walk_valid(walk) ? block_of_key(kv_walk_key(walk)) + 1 : 0;
	while (low < high) {
		uint64_t middle = low + (high - low) / 2;
		struct block_view view;

		block_seek(walk, middle);
		if (!kv_walk_valid(walk))
			return -EIO;
		if (block_view_open(&view, kv_walk_value(walk)) < 0)
			return -EBADMSG;
		if (view.committed_ns < wall_ns)
			low = middle + 1;
		else
			high = middle;
	}
	*block = low;
	return kv_walk_error(walk);
}

int scan_open(struct scan *scan, const struct store *store, uint64_t since_ns, uint64_t until_ns)
{
	struct kv_walk *walk = kv_walk_open(store->kv, KV_RECEIPTS);
	int err;

	if (!walk)
		return -EIO;
	scan->store = store;
	err = find_block(walk, since_ns, &scan->first_block);
	if (!err)
		err = find_block(walk, until_ns, &scan->end_block);
	kv_walk_close(walk);
	return err;
}

/* Copies blocks into `batch`, and removes them from one end of `rest`. */
static int copy_blocks(struct kv_walk *walk, struct scan *rest, bool backwards, struct batch *batch)
{
	size_t size = 0;

	(backwards ? block_seek_back : block_seek)(walk, backwards ? rest->end_block - 1 : rest->first_block);
	while (kv_walk_valid(walk) && batch->count < BATCH_BLOCKS && size + BLOCK_BYTES_MAX <= BATCH_BYTES) {
		struct slice value = kv_walk_value(walk);
		uint64_t number = block_of_key(kv_walk_key(walk));

		if (number < rest->first_block || number >= rest->end_block)
			break;
		if (value.size > BLOCK_BYTES_MAX)
			return -EBADMSG;
		value.data = memcpy(batch->bytes + size, value.data, value.size);
		size += value.size;
		if (block_view_open(&batch->blocks[batch->count], value) < 0)
			return -EBADMSG;
		batch->numbers[batch->count++] = number;
		if (backwards)
			rest->end_block = number;
		else
			rest->first_block = number + 1;
		(backwards ? kv_walk_previous : kv_walk_next)(walk);
	}
	return kv_walk_error(walk);
}

static int read_batch(struct scan *rest, bool backwards, struct batch *batch)
{
	struct kv_walk *walk = kv_walk_open_uncached(rest->store->kv, KV_RECEIPTS);
	int err;

	batch->count = 0;
	if (!walk)
		return -EIO;
	err = copy_blocks(walk, rest, backwards, batch);
	kv_walk_close(walk);
	return err;
}

static int visit_block(
	const struct block_view *block, uint64_t number, bool backwards, scan_visit_record *visit, void *context)
{
	int result = 0;

	for (uint32_t i = 0; i < block->count && !result; i++) {
		struct slice record = block_view_record(block, backwards ? block->count - 1 - i : i);

		if (record.size)
			result = visit(context, number, record);
	}
	return result;
}

int scan_records(const struct scan *scan, bool backwards, scan_visit_record *visit, void *context)
{
	struct batch *batch = malloc(sizeof(*batch));
	struct scan rest = *scan;
	int result;

	if (!batch)
		return -ENOMEM;
	do {
		result = read_batch(&rest, backwards, batch);
		for (unsigned i = 0; i < batch->count && !result; i++)
			result = visit_block(&batch->blocks[i], batch->numbers[i], backwards, visit, context);
	} while (!result && batch->count);
	free(batch);
	return result;
}

struct decoding {
	scan_visit *visit;
	void *context;
	struct receipt receipt;
};

static int decode(void *context, uint64_t block, struct slice record)
{
	struct decoding *decoding = context;

	if (receipt_decode(record, &decoding->receipt) < 0)
		return -EBADMSG;
	return decoding->visit(decoding->context, block, record, &decoding->receipt);
}

int scan_run(const struct scan *scan, bool backwards, scan_visit *visit, void *context)
{
	struct decoding decoding = {.visit = visit, .context = context};

	return scan_records(scan, backwards, decode, &decoding);
}

/* ---- running totals: not through store->commit, which a failed upgrade replaces ---- */

static int add_row(const struct store *store, struct slice key, struct counter *sum)
{
	struct counter counter;
	int err = commit_read_counter(store->kv, key, &counter);

	if (!err)
		counter_add(sum, &counter);
	return err == -ENOENT ? 0 : err;
}

int scan_total(const struct store *store, struct scan_counter name, struct counter *sum)
{
	char key[COUNTER_KEY_BYTES_MAX];

	*sum = (struct counter){0};
	return add_row(store, slice_of(key, counters_key(key, name.dimension, name.first, name.second)), sum);
}

int scan_days(
	const struct store *store, struct scan_counter name, uint32_t first_day, uint32_t end_day, struct counter *sum)
{
	char total[COUNTER_KEY_BYTES_MAX], key[COUNTER_KEY_BYTES_MAX];
	size_t size = counters_key(total, name.dimension, name.first, name.second);
	int err = 0;

	*sum = (struct counter){0};
	for (uint32_t day = first_day; size && day < end_day && !err; day++)
		err = add_row(store,
			slice_of(key, counters_day_key(key, name.dimension, day, slice_of(total + 2, size - 2))), sum);
	return err;
}
