#include "store/export/feed.h"

#include "core/json_write.h"
#include "core/pack.h"
#include "store/store_internal.h"

#include <assert.h>
#include <errno.h>

static void print_line(const struct receipt *receipt, struct feed_position at, struct hash hash, struct text *lines)
{
	receipt_print(receipt, lines);
	lines->size -= strlen("}");
	json_put_object(lines, "chain");
	json_put_u64(lines, "block", at.block);
	json_put_u64(lines, "index", at.index);
	text_literal(lines, ",\"sha256\":\"");
	text_hex(lines, hash.bytes, sizeof(hash.bytes));
	text_literal(lines, "\"}}\n");
}

/* Leaves batch->end at the first receipt that has no room, or at the next block. */
static int add_block(struct feed_batch *batch, const struct block_view *view)
{
	struct feed_position *at = &batch->end;
	struct receipt receipt;

	if (view->gap_first)
		batch->expired_ns = view->committed_ns;
	for (; at->index < view->count; at->index++) {
		struct slice record = block_view_record(view, at->index);
		size_t before = batch->lines.size;

		if (!record.size) {
			batch->expired_ns = view->committed_ns;
			continue;
		}
		if (receipt_decode(record, &receipt) < 0)
			return -EIO;
		if (!batch->oldest_ns)
			batch->oldest_ns = view->committed_ns;
		if (before <= batch->bytes_max && batch->print)
			batch->more = !batch->print(batch->context, &receipt, &batch->lines);
		else if (before <= batch->bytes_max)
			print_line(&receipt, *at, block_view_hash(view, at->index), &batch->lines);
		assert(!batch->lines.full);
		if (batch->more || (batch->count && batch->lines.size > batch->bytes_max)) {
			batch->lines.size = before;
			batch->more = true;
			return 0;
		}
		batch->count += batch->lines.size > before;
	}
	*at = (struct feed_position){.block = at->block + 1};
	return 0;
}

static int add_row(struct feed_batch *batch, struct slice key, struct slice value)
{
	uint64_t block = unpack_be64(&(struct unpacker){key.data, key.data + key.size, false});
	struct block_view view;

	if (block != batch->end.block)
		batch->end = (struct feed_position){.block = block};
	return block_view_open(&view, value) < 0 ? -EIO : add_block(batch, &view);
}

int feed_read(const struct store *store, struct feed_position from, struct feed_batch *batch)
{
	struct kv_walk *walk = kv_walk_open(store->kv, KV_RECEIPTS);
	char key[8];
	int rc = 0;

	if (!walk)
		return -EAGAIN;
	*batch = (struct feed_batch){.print = batch->print,
		.context = batch->context,
		.lines = text_over(batch->lines.data, batch->lines.capacity),
		.bytes_max = batch->bytes_max,
		.start = from,
		.end = from};
	block_key(key, from.block);
	kv_walk_seek(walk, slice_of(key, sizeof(key)));
	for (; rc == 0 && !batch->more && kv_walk_valid(walk); kv_walk_next(walk))
		rc = add_row(batch, kv_walk_key(walk), kv_walk_value(walk));
	return kv_walk_finish(walk, rc);
}
