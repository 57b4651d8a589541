/*
 * A store that passes from one process to the next, and copies of a running one. One process has the databases. A
 * retired one keeps its journals, which that process follows (store/recovery.h), and asks it for kept content.
 *
 *   store_flush() -> store_release() -> store_retire() if the successor started, else store_reclaim()
 *
 * The calls are the control thread's and block, unless they say otherwise.
 */
#ifndef STORE_SUCCESSION_H
#define STORE_SUCCESSION_H

#include "store/store.h"

/*
 * Moves what the databases hold in memory into their files, so that the successor opens them quickly. It also starts
 * the threads that store_release() pauses, and fails if it cannot.
 */
[[nodiscard]] int store_flush(struct store *store, char *why, size_t why_bytes);

/*
 * Pauses the store's threads, closes the databases and unlocks data_dir. Shards go on appending; nobody else may use
 * the store. On failure nothing has changed.
 */
int store_release(struct store *store, char *why, size_t why_bytes);

/* Undoes store_release(). On failure the store stays released. Returns -EBUSY if another process has it. */
int store_reclaim(struct store *store, char *why, size_t why_bytes);

/* Resumes the threads without the databases: queries and records get -EIO. `forward` runs on the vault's thread. */
void store_retire(struct store *store, int (*forward)(void *context, struct store_sealed *asked), void *context);
bool store_is_retired(const struct store *store); /* any thread; does not block */

/* Performs an operation that a retired process has forwarded. */
int store_sealed_perform(struct store *store, struct store_sealed *asked);

/* Whether retired processes still run, or have left receipts that are not committed yet. */
bool store_has_predecessors(const struct store *store);

/* Fills `directory`, on the store's file system, with both databases. They hold every receipt appended so far. */
[[nodiscard]] int store_checkpoint(struct store *store, const char *directory, char *why, size_t why_bytes);

#endif
