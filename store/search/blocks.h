/* The rows of KV_RECEIPTS: each block under its number. */
#ifndef STORE_SEARCH_BLOCKS_H
#define STORE_SEARCH_BLOCKS_H

#include "store/kv.h"
#include "store/receipt.h"
#include "store/receipt_block.h"

void block_key(char key[static 8], uint64_t block);
uint64_t block_of_key(struct slice key);                          /* `key` ends with a block's number */
int block_get(struct kv *kv, uint64_t block, struct kv_row *row); /* as kv_get() */
void block_seek(struct kv_walk *walk, uint64_t block);
void block_seek_back(struct kv_walk *walk, uint64_t block);
bool block_read_receipt(const struct block_view *view, uint32_t index, struct receipt *receipt); /* false if expired */

#endif
