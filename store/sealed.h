/*
 * Rows that nobody else may read: the secrets of connections, beside the receipts, and all that lies in the vault
 * (store/vault/vault.h). In either database they are rows of KV_META:
 *
 *   'd' purpose, hash of the owner (16), hash of the id (16)
 *       ->  version, key id (8), expiry (8), the row's own key sealed (12 nonce, 32, 16 tag),
 *           nonce (12), text, tag (16)
 *
 * Each row has a random key of its own, which is sealed under a key that is derived from the operator's: so a new one
 * is brought into use by naming the old one beside it, and re-sealing a row is re-sealing 32 bytes. Both layers are
 * AES-256-GCM; what they authenticate beside their bytes is the row's key in the database, its expiry and the id of the
 * key that it is under, so that no row can be taken for another one, or kept alive, by who can write the database
 * alone.
 *
 * The operator's key is TOLLGATE_KEK; without one a file in data_dir, mode 0600, is made at the first start: that
 * guards copies of the database, not of the whole directory.
 */
#ifndef STORE_SEALED_H
#define STORE_SEALED_H

#include "store/kv.h"

struct sealed;

enum sealed_purpose {
	SEALED_RESPONSE = 'r',
	SEALED_IDEMPOTENCY = 'i',
	SEALED_CONNECTION = 'c',
	SEALED_CLUSTER = 'g',
	SEALED_CONFIGURATION = 'f', /* no row: it stands in the configuration file */
	SEALED_CACHE = 'a',
	SEALED_CONTENT = 'p',
	SEALED_SESSION = 's'
};

/* Whose what: the owner's and the id's text are hashed into the row's key, and do not stand in the database. */
struct sealed_name {
	enum sealed_purpose purpose;
	struct slice owner, id;
};

enum {
	SEALED_HASH_BYTES = 16, /* of an owner and of an id: nobody finds two that collide in 2^64 tries */
	SEALED_KEY_BYTES = 2 + 2 * SEALED_HASH_BYTES,
	SEALED_OVERHEAD_BYTES = 105,
	SEALED_VALUE_BYTES_MAX = 64 << 20,
	SEALED_SECRET_BYTES_MIN = 32, /* of TOLLGATE_KEK: 32 random bytes as hexadecimal have 64, as Base64 44 */
};

/*
 * `secret` is what new rows are sealed under, `previous` what older ones may be under too; NULL: none. With neither the
 * file `data_dir`/kek is read or made; where it is there, it opens older rows in any case. On failure `why` tells.
 */
int sealed_open(struct sealed **sealed, struct kv *kv, const char *data_dir, const char *secret, const char *previous,
	char *why, size_t why_bytes);
void sealed_close(struct sealed *sealed);

/*
 * The thread that writes the database. expires_s: wall seconds; 0: never. 0; -ENOMEM; -E2BIG; -EIO: the database takes
 * no more until kv_reopen(). What a name named before is replaced.
 */
[[nodiscard]] int sealed_put(
	struct sealed *sealed, const struct sealed_name *name, struct slice value, uint64_t expires_s, bool sync);
[[nodiscard]] int sealed_remove(
	struct sealed *sealed, const struct sealed_name *name, bool sync); /* -ENOENT: there is none */
/*
 * Any thread. 0 and *value, malloc'ed; -ENOENT: there is none, or its time is over; -EBADMSG: it was altered, or is
 * under a key that is not known here; -EIO; -ENOMEM.
 */
int sealed_get(struct sealed *sealed, const struct sealed_name *name, uint64_t now_s, char **value, size_t *size);

void sealed_free(char *value, size_t size); /* wipes it first */

/* For a caller with a database of its own; any thread. */
void sealed_hash(struct slice text, char hash[static SEALED_HASH_BYTES]);
void sealed_key(const struct sealed_name *name, char row[static SEALED_KEY_BYTES]);
uint64_t sealed_expiry_s(struct slice value); /* of a sealed value, unchecked */
/* *bytes is malloc'ed, and SEALED_OVERHEAD_BYTES longer than the value. */
int sealed_seal(const struct sealed *sealed, const char row[static SEALED_KEY_BYTES], struct slice value,
	uint64_t expires_s, char **bytes);
/* `text` gets SEALED_OVERHEAD_BYTES fewer bytes than `value`, which has at least those. 0; -EBADMSG; -ENOMEM. */
int sealed_unseal(const struct sealed *sealed, const char row[static SEALED_KEY_BYTES], struct slice value, char *text);
/* As sealed_get(), of the value at `key`, which begins with the row's key. */
int sealed_read(
	const struct sealed *sealed, struct kv *kv, struct slice key, uint64_t now_s, char **value, size_t *size);

#endif
