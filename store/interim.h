/*
 * Interim receipts: what a shard's running calls get if their process dies. They lie in a mapped file beside the
 * shard's journal, so writing one takes no system call. Whoever takes over that journal appends those whose request has
 * no receipt in the database. So each is booked once, wherever either process dies. One with a status is the final
 * receipt of a call that found the journal full, and is booked as it is.
 *
 *   file:  chunks of 512 bytes; the first has magic, version, the machine's boot, and how many chunks were ever used
 *   chunk: u32 next chunk, u32 the record's size (0 but in its first chunk), u64 its checksum, 496 bytes of it
 */
#ifndef STORE_INTERIM_H
#define STORE_INTERIM_H

#include "store/receipt.h"

struct interims;
struct journal;
struct kv;
struct shard;
struct store;

/* An empty table. What the file held is lost. 0 or -errno. */
int interims_open(struct interims **interims, const char *path, size_t bytes);
void interims_close(struct interims *interims); /* NULL: nothing */

/* The shard's side. A receipt takes the place of the `earlier` one, if not 0. Returns its place, or 0 if none is free.
 */
uint32_t interims_put(struct interims *interims, const struct receipt *receipt, uint32_t earlier);
void interims_drop(struct interims *interims, uint32_t place);

/* What an ended process has left. After a power cut, a file may lack its latest changes. */
enum interims_left { INTERIMS_NONE, INTERIMS_OF_EARLIER_BOOT, INTERIMS_WHOLE };
enum interims_left interims_left_at(const char *path);

/* An interrupted call of an agent's run. A run's counts do not come from receipts, so they have to be told. */
struct interrupted_call {
	struct interrupted_call *next;
	int64_t nusd;
	struct slice key_id, user, run; /* in `names` */
	char names[];
};

/*
 * For the file and the journal of a process that has ended, once that journal is committed: appends the receipts that
 * the database lacks, as far as they fit. Returns how many, or -errno. Repeat it after each commit, until that is 0.
 * Those of runs are added to `of_runs` unless that is NULL, and the caller frees each.
 */
int interims_book(const char *path, struct kv *kv, struct journal *journal, struct interrupted_call **of_runs);

/* store.c */
struct interims *store_interims(const struct store *store, const struct shard *shard); /* NULL: durability relaxed */
enum interims_left store_interims_left(const struct store *store);                     /* that its start has booked */
const struct interrupted_call *store_interrupted_runs(const struct store *store);      /* likewise */

#endif
