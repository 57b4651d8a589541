/*
 * Tracks which cache entries the vault may have, so that a miss waits neither for the vault's thread nor for its disk.
 * Each row counts in one slot, chosen by its key. An empty slot proves that a row is absent; a million rows fill one
 * slot in five. Rows that existed when the database opened are counted a few at a time, so startup does not wait.
 */
#ifndef STORE_VAULT_PRESENCE_H
#define STORE_VAULT_PRESENCE_H

#include "store/sealed.h"

#include <stdatomic.h>

enum { PRESENCE_SLOTS = 4 << 20, PRESENCE_ROWS_A_STEP = 128 };

/* Starts zeroed. Its pages are touched only if a cache is used. */
struct presence {
	atomic_bool complete;
	char next[SEALED_KEY_BYTES]; /* until `complete`, only the rows below this key are counted */
	bool stale;                  /* the counts are those of a database that has closed */
	atomic_uchar counts[PRESENCE_SLOTS];
};

/* For the vault's thread. `key` is the key of a row of any purpose. */
void presence_count(struct presence *presence, const char key[static SEALED_KEY_BYTES], int rows);
void presence_catch_up(struct presence *presence, struct kv *kv);
void presence_forget(struct presence *presence);
bool presence_lacks_key(const struct presence *presence, const char key[static SEALED_KEY_BYTES]);

/* Any thread may call this. `id` is the id in a SEALED_CACHE name. */
bool presence_lacks_id(const struct presence *presence, struct slice id);

#endif
