/* The store's own parts, for its files alone. */
#ifndef STORE_STORE_INTERNAL_H
#define STORE_STORE_INTERNAL_H

#include "core/shard_pause.h"
#include "store/vault/vault_thread.h"
#include "store/writer.h"

/* Holders' queries that the reader has at a time. Further ones end with -EBUSY. */
enum { STORE_WAITING_OF_USER_MAX = 16, STORE_WAITING_OF_KEY_MAX = 256 };

/* The reader's own. The lists are of store_query. */
struct search_queue {
	unsigned running_count;
	struct list running, waiting;
};

struct store {
	struct writer writer;
	struct shard reader;
	struct search_queue lists, sums, clients; /* apart, so that a page does not wait for long sums */
	struct search_queue of_bound_admins;      /* their queries of spend, and their followers */
	struct list held_back;                    /* holders' queries whose key has another in `clients` */
	struct disk_lock *lock;
	struct kv *kv;
	struct damage damage; /* that the start met */
	struct commit *commit;
	struct sealed *sealed;
	struct retention *retention;
	_Atomic uint64_t expired; /* receipts; for store_counts() */
	struct vault_thread keeper;
	char *data_dir;
	uint64_t started_wall_ns;
	struct journals journals;
	struct {
		struct shard_pause writer, reader, keeper;
	} paused;
	struct recents *recents;
	struct reservations *reservations;
	uint64_t replayed;
	bool writer_made, reader_made;
};

/* Of the reader and the keeper: it carries wake-ups alone. */
static inline struct ring_options store_service_ring(const struct store_options *options)
{
	return (struct ring_options){
		.entry_count = 64, .buffer_count = 2, .buffer_bytes = 256, .without = options->ring_without};
}

#endif
