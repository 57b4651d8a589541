#include "store/search/blocks.h"

#include <endian.h>

void block_key(char key[static 8], uint64_t block)
{
	block = htobe64(block);
	memcpy(key, &block, sizeof(block));
}

uint64_t block_of_key(struct slice key)
{
	uint64_t block = 0;

	if (key.size >= sizeof(block))
		memcpy(&block, key.data + key.size - sizeof(block), sizeof(block));
	return be64toh(block);
}

int block_get(struct kv *kv, uint64_t block, struct kv_row *row)
{
	char key[8];

	block_key(key, block);
	return kv_get(kv, KV_RECEIPTS, slice_of(key, sizeof(key)), row);
}

void block_seek(struct kv_walk *walk, uint64_t block)
{
	char key[8];

	block_key(key, block);
	kv_walk_seek(walk, slice_of(key, sizeof(key)));
}

void block_seek_back(struct kv_walk *walk, uint64_t block)
{
	char key[8];

	block_key(key, block);
	kv_walk_seek_back(walk, slice_of(key, sizeof(key)));
}

bool block_read_receipt(const struct block_view *view, uint32_t index, struct receipt *receipt)
{
	struct slice record = index < view->count ? block_view_record(view, index) : SLICE_NONE;

	return record.size && receipt_decode(record, receipt) == 0;
}
