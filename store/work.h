/* Work of a higher module that reads the database, or takes long, and so runs on the reader's thread. */
#ifndef STORE_WORK_H
#define STORE_WORK_H

#include "store/kv.h"
#include "store/store.h"

struct store_work { /* its owner's memory, which the store uses until `done` runs on `shard` */
	struct shard *shard;
	void (*run)(struct store_work *work, struct kv *kv);
	void (*done)(struct store_work *work);
	bool needs_counters; /* the counters' rows first get all receipts that were appended */
	/* The store's own. */
	struct letter letter;
	struct store *store;
};

void store_work_start(struct store *store, struct store_work *work);

#endif
