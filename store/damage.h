/*
 * Handles damage in data_dir at startup. Damage that may have lost an acknowledged change stops the start, unless the
 * operator accepts the loss. Any damage that the start continues with raises the alarm of store_damage(). Functions
 * that take `why` return 0, -EBADMSG for damage that stops the start, or another -errno.
 */
#ifndef STORE_DAMAGE_H
#define STORE_DAMAGE_H

#include "store/kv.h"

/* While data_dir has this folder, `tollgate restore` has not finished there. */
#define UNFINISHED_RESTORE "unfinished-restore"

struct damage {
	bool accept_loss;
	bool beyond_accepting; /* accepting the loss would not help */
	char noted[768];       /* the first damage that the start continued with, or empty */
};

void damage_note(struct damage *damage, const char *what);

/* Reports that `what` was lost. Returns 0 if the operator accepts that, else -EBADMSG, also for a NULL `damage`. */
int damage_lose(struct damage *damage, const char *what);

/* Appends advice on recovery to the description of the damage in `why`. */
void damage_advise(const struct damage *damage, char *why, size_t why_bytes);

bool damage_restore_unfinished(const char *data_dir);
int damage_check_restore(const char *data_dir, char *why, size_t why_bytes); /* 0 or -EINPROGRESS */

/* Opens data_dir/db, and reads all rows but receipts and their indexes. `*kv` may be set on failure too. */
int damage_open_database(struct damage *damage, struct kv **kv, const char *data_dir, char *why, size_t why_bytes);

/*
 * The file `kek` has no checksum, so the database keeps its hash. With `has_secret` the operator has a key of their
 * own, and may have removed the file. Check before sealed_open(), and remember after it.
 */
int damage_check_kek(
	struct damage *damage, struct kv *kv, const char *data_dir, bool has_secret, char *why, size_t why_bytes);
int damage_remember_kek(struct kv *kv, const char *data_dir, char *why, size_t why_bytes);

/*
 * Check before the journals are opened. Remember each file after it is opened, with no `hash`, and again when no
 * process can change it any more. If remembering fails, the next start only checks less.
 */
int damage_check_reservations(struct damage *damage, struct kv *kv, const char *data_dir, char *why, size_t why_bytes);
void damage_remember_reservations(struct kv *kv, unsigned number, const uint64_t *hash);

#endif
