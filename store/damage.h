/*
 * What a start does about damage in data_dir. Damage that may have cost an acknowledged change stops the start, unless
 * the operator accepts the loss. Whatever the start goes on with raises the alarm of store_damage().
 *
 * Functions that take `why` return 0, -EBADMSG for damage that stops the start, or another -errno.
 */
#ifndef STORE_DAMAGE_H
#define STORE_DAMAGE_H

#include "store/kv.h"

/* While data_dir has this folder, `tollgate restore` has not finished there. */
#define UNFINISHED_RESTORE "unfinished-restore"

struct damage {
	bool accept_loss;
	bool beyond_accepting; /* accepting the loss would not help */
	char noted[768];       /* the first damage that the start went on with; empty: none */
};

void damage_note(struct damage *damage, const char *what);

/* `what` was lost: -EBADMSG, or 0 if the operator accepts that. A NULL `damage` accepts nothing. */
int damage_lose(struct damage *damage, const char *what);

/* Adds the way to recover to the damage that `why` describes. */
void damage_advise(const struct damage *damage, char *why, size_t why_bytes);

bool damage_restore_unfinished(const char *data_dir);
int damage_check_restore(const char *data_dir, char *why, size_t why_bytes); /* 0 or -EINPROGRESS */

/* Opens data_dir/db, and reads all rows but receipts and their indexes. `*kv` may be set on failure too. */
int damage_open_database(struct damage *damage, struct kv **kv, const char *data_dir, char *why, size_t why_bytes);

/*
 * The file `kek` has no checksum, so the database keeps its hash. With `has_secret` the operator has a key of their
 * own, and may have removed the file. Checking comes before sealed_open(), remembering after it.
 */
int damage_check_kek(
	struct damage *damage, struct kv *kv, const char *data_dir, bool has_secret, char *why, size_t why_bytes);
int damage_remember_kek(struct kv *kv, const char *data_dir, char *why, size_t why_bytes);

/*
 * Checking comes before the journals are opened. Remembering comes after the file is opened, with no `hash`, and again
 * when no process can change it any more. If remembering fails, the next start only checks less.
 */
int damage_check_reservations(struct damage *damage, struct kv *kv, const char *data_dir, char *why, size_t why_bytes);
void damage_remember_reservations(struct kv *kv, const uint64_t *hash);

#endif
