/* Sealed rows: see sealed.h. */
#include "store/sealed.h"

#include "core/buffer.h"
#include "core/rand.h"
#include "core/why.h"
#include "store/disk.h"
#include "core/pack.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include <wolfssl/options.h>
#include <wolfssl/wolfcrypt/aes.h>
#include <wolfssl/wolfcrypt/hmac.h>
#include <wolfssl/wolfcrypt/sha256.h>

enum {
	VERSION = 1,
	KEY_BYTES = 32,
	KEY_ID_BYTES = 8,
	NONCE_BYTES = 12,
	TAG_BYTES = 16,
	HEAD_BYTES = 1 + KEY_ID_BYTES + 8,
	WRAP_BYTES = NONCE_BYTES + KEY_BYTES + TAG_BYTES,
	SECRETS_MAX = 3, /* the current one, the previous one, the file's */
	PATH_BYTES = 4096
};

_Static_assert(SEALED_OVERHEAD_BYTES == HEAD_BYTES + WRAP_BYTES + NONCE_BYTES + TAG_BYTES, "as a row is laid out");

struct key {
	uint8_t id[KEY_ID_BYTES], key[KEY_BYTES];
};

struct sealed {
	struct kv *kv;
	struct kv_batch *batch;
	unsigned key_count;
	struct key keys[SECRETS_MAX]; /* new rows are sealed under the first */
};

/* ---- keys --------------------------------------------------------------------------------------------------- */

static int add_key(struct sealed *sealed, const void *secret, size_t size)
{
	static const char info[] = "tollgate sealed rows 1";
	struct key *key = &sealed->keys[sealed->key_count];

	_Static_assert(sizeof(*key) == KEY_ID_BYTES + KEY_BYTES, "one derivation gives both");
	if (wc_HKDF(WC_SHA256, secret, (word32)size, NULL, 0, (const byte *)info, sizeof(info) - 1, (byte *)key,
		    sizeof(*key)) != 0)
		return -EIO;
	sealed->key_count++;
	return 0;
}

static int add_secret(struct sealed *sealed, const char *name, const char *secret, char *why, size_t why_bytes)
{
	if (!secret || !secret[0])
		return 0;
	if (strlen(secret) < SEALED_SECRET_BYTES_MIN)
		return fail_why(-EINVAL, why, why_bytes,
			"%s is too short: it has to be at least %d characters (32 random bytes as Base64)", name,
			SEALED_SECRET_BYTES_MIN);
	return add_key(sealed, secret, strlen(secret));
}

static int make_file(const char *path, const char *data_dir, uint8_t secret[static KEY_BYTES])
{
	int rc;

	rand_system(secret, KEY_BYTES);
	rc = disk_make(path, KEY_BYTES, secret, KEY_BYTES);
	return rc < 0 ? rc : disk_sync_names(data_dir);
}

/* Where there is no other secret the file is made; else it is read if it is there. */
static int add_file(struct sealed *sealed, const char *data_dir, char *why, size_t why_bytes)
{
	uint8_t secret[KEY_BYTES];
	char path[PATH_BYTES];
	uint64_t file_bytes;
	int rc = -ENAMETOOLONG;

	if (snprintf(path, sizeof(path), "%s/kek", data_dir) < (int)sizeof(path))
		rc = disk_read_head(path, secret, sizeof(secret), &file_bytes);
	if (rc == -ENOENT && sealed->key_count)
		return 0;
	if (rc == -ENOENT)
		rc = make_file(path, data_dir, secret);
	if (rc == 0)
		rc = add_key(sealed, secret, sizeof(secret));
	if (rc < 0)
		snprintf(why, why_bytes, "the key file %s/kek cannot be used: %s", data_dir, strerror(-rc));
	explicit_bzero(secret, sizeof(secret));
	return rc;
}

int sealed_open(struct sealed **sealed, struct kv *kv, const char *data_dir, const char *secret, const char *previous,
	char *why, size_t why_bytes)
{
	struct sealed *made = calloc(1, sizeof(*made));
	int rc = -ENOMEM;

	if (made) {
		made->kv = kv;
		made->batch = kv_batch_open();
	}
	if (!made || !made->batch) {
		snprintf(why, why_bytes, "out of memory");
		free(made);
		return rc;
	}
	rc = add_secret(made, "TOLLGATE_KEK", secret, why, why_bytes);
	if (rc == 0 && made->key_count)
		rc = add_secret(made, "TOLLGATE_KEK_PREVIOUS", previous, why, why_bytes);
	if (rc == 0)
		rc = add_file(made, data_dir, why, why_bytes);
	if (rc < 0) {
		sealed_close(made);
		return rc;
	}
	*sealed = made;
	return 0;
}

void sealed_close(struct sealed *sealed)
{
	kv_batch_close(sealed->batch);
	explicit_bzero(sealed->keys, sizeof(sealed->keys));
	free(sealed);
}

static const struct key *find_key(const struct sealed *sealed, const char *id)
{
	for (unsigned i = 0; i < sealed->key_count; i++)
		if (memcmp(sealed->keys[i].id, id, KEY_ID_BYTES) == 0)
			return &sealed->keys[i];
	return NULL;
}

/* ---- rows --------------------------------------------------------------------------------------------------- */

void sealed_hash(struct slice text, char hash[static SEALED_HASH_BYTES])
{
	uint8_t whole[WC_SHA256_DIGEST_SIZE];

	wc_Sha256Hash((const byte *)text.data, (word32)text.size, whole);
	memcpy(hash, whole, SEALED_HASH_BYTES);
}

void sealed_key(const struct sealed_name *name, char row[static SEALED_KEY_BYTES])
{
	row[0] = 'd';
	row[1] = (char)name->purpose;
	sealed_hash(name->owner, row + 2);
	sealed_hash(name->id, row + 2 + SEALED_HASH_BYTES);
}

/* What both layers authenticate: the row's head and its key in the database. */
struct binding {
	char bytes[HEAD_BYTES + SEALED_KEY_BYTES];
};

static struct binding bind(const char *head, const char *row)
{
	struct binding binding;

	memcpy(binding.bytes, head, HEAD_BYTES);
	memcpy(binding.bytes + HEAD_BYTES, row, SEALED_KEY_BYTES);
	return binding;
}

uint64_t sealed_expiry_s(struct slice value)
{
	struct unpacker u = {value.data + 1 + KEY_ID_BYTES, value.data + value.size, false};

	return value.size < HEAD_BYTES ? 0 : unpack_u64(&u);
}

/* `to`: nonce, text, tag. The nonce is random: a key seals one text, or its secret at most 2^32. */
static int seal(const uint8_t key[static KEY_BYTES], const struct binding *binding, struct slice text, char *to)
{
	Aes aes;
	int rc;

	rand_system(to, NONCE_BYTES);
	if (wc_AesInit(&aes, NULL, INVALID_DEVID) != 0)
		return -ENOMEM;
	rc = wc_AesGcmSetKey(&aes, key, KEY_BYTES);
	if (rc == 0)
		rc = wc_AesGcmEncrypt(&aes, (byte *)to + NONCE_BYTES, (const byte *)text.data, (word32)text.size,
			(const byte *)to, NONCE_BYTES, (byte *)to + NONCE_BYTES + text.size, TAG_BYTES,
			(const byte *)binding->bytes, sizeof(binding->bytes));
	wc_AesFree(&aes);
	return rc == 0 ? 0 : -EIO;
}

static int unseal(const uint8_t key[static KEY_BYTES], const struct binding *binding, struct slice from, char *text)
{
	size_t size = from.size - NONCE_BYTES - TAG_BYTES;
	Aes aes;
	int rc;

	if (wc_AesInit(&aes, NULL, INVALID_DEVID) != 0)
		return -ENOMEM;
	rc = wc_AesGcmSetKey(&aes, key, KEY_BYTES);
	if (rc == 0)
		rc = wc_AesGcmDecrypt(&aes, (byte *)text, (const byte *)from.data + NONCE_BYTES, (word32)size,
			(const byte *)from.data, NONCE_BYTES, (const byte *)from.data + NONCE_BYTES + size, TAG_BYTES,
			(const byte *)binding->bytes, sizeof(binding->bytes));
	wc_AesFree(&aes);
	return rc == 0 ? 0 : -EBADMSG;
}

/* ---- writing ------------------------------------------------------------------------------------------------ */

static int seal_row(const struct sealed *sealed, const char *row, struct slice value, uint64_t expires_s, char *bytes,
	size_t capacity)
{
	struct packer head = packer_over(bytes, capacity);
	uint8_t own[KEY_BYTES];
	struct binding binding;
	int rc;

	pack_u8(&head, VERSION);
	pack_bytes(&head, sealed->keys[0].id, KEY_ID_BYTES);
	pack_u64(&head, expires_s);
	binding = bind(bytes, row);
	rand_system(own, sizeof(own));
	rc = seal(sealed->keys[0].key, &binding, slice_of(own, sizeof(own)), bytes + HEAD_BYTES);
	if (rc == 0)
		rc = seal(own, &binding, value, bytes + HEAD_BYTES + WRAP_BYTES);
	explicit_bzero(own, sizeof(own));
	return rc;
}

int sealed_seal(const struct sealed *sealed, const char row[static SEALED_KEY_BYTES], struct slice value,
	uint64_t expires_s, char **bytes)
{
	int rc;

	if (value.size > SEALED_VALUE_BYTES_MAX)
		return -E2BIG;
	*bytes = malloc(value.size + SEALED_OVERHEAD_BYTES);
	if (!*bytes)
		return -ENOMEM;
	rc = seal_row(sealed, row, value, expires_s, *bytes, value.size + SEALED_OVERHEAD_BYTES);
	if (rc < 0)
		free(*bytes);
	return rc;
}

int sealed_put(struct sealed *sealed, const struct sealed_name *name, struct slice value, uint64_t expires_s, bool sync)
{
	char row[SEALED_KEY_BYTES], *bytes;
	int rc;

	sealed_key(name, row);
	rc = sealed_seal(sealed, row, value, expires_s, &bytes);
	if (rc < 0)
		return rc;
	kv_batch_clear(sealed->batch);
	kv_batch_put(sealed->kv, sealed->batch, KV_META, slice_of(row, sizeof(row)),
		slice_of(bytes, value.size + SEALED_OVERHEAD_BYTES));
	free(bytes);
	return kv_write(sealed->kv, sealed->batch, sync);
}

int sealed_remove(struct sealed *sealed, const struct sealed_name *name, bool sync)
{
	char row[SEALED_KEY_BYTES];
	struct kv_row found;
	int rc;

	sealed_key(name, row);
	rc = kv_get(sealed->kv, KV_META, slice_of(row, sizeof(row)), &found);
	if (rc < 0)
		return rc;
	kv_row_fini(&found);
	kv_batch_clear(sealed->batch);
	kv_batch_delete(sealed->kv, sealed->batch, KV_META, slice_of(row, sizeof(row)));
	return kv_write(sealed->kv, sealed->batch, sync);
}

/* ---- reading ------------------------------------------------------------------------------------------------ */

int sealed_unseal(const struct sealed *sealed, const char row[static SEALED_KEY_BYTES], struct slice value, char *text)
{
	const struct key *key = find_key(sealed, value.data + 1);
	struct binding binding = bind(value.data, row);
	uint8_t own[KEY_BYTES];
	int rc = -EBADMSG;

	if (key && value.data[0] == VERSION)
		rc = unseal(key->key, &binding, slice_of(value.data + HEAD_BYTES, WRAP_BYTES), (char *)own);
	if (rc == 0)
		rc = unseal(own, &binding, slice_after(value, HEAD_BYTES + WRAP_BYTES), text);
	explicit_bzero(own, sizeof(own));
	return rc;
}

int sealed_read(
	const struct sealed *sealed, struct kv *kv, struct slice key, uint64_t now_s, char **value, size_t *size)
{
	struct kv_row found;
	uint64_t expires_s;
	int rc;

	*value = NULL;
	rc = kv_get(kv, KV_META, key, &found);
	if (rc < 0)
		return rc;
	expires_s = sealed_expiry_s(found.value);
	rc = found.value.size < SEALED_OVERHEAD_BYTES ? -EBADMSG : expires_s && expires_s <= now_s ? -ENOENT : 0;
	if (rc == 0) {
		*size = found.value.size - SEALED_OVERHEAD_BYTES;
		*value = calloc(1, *size + BUFFER_PADDING_BYTES);
		rc = *value ? sealed_unseal(sealed, key.data, found.value, *value) : -ENOMEM;
	}
	kv_row_fini(&found);
	if (rc < 0) {
		free(*value);
		*value = NULL;
	}
	return rc;
}

int sealed_get(struct sealed *sealed, const struct sealed_name *name, uint64_t now_s, char **value, size_t *size)
{
	char row[SEALED_KEY_BYTES];

	sealed_key(name, row);
	return sealed_read(sealed, sealed->kv, slice_of(row, sizeof(row)), now_s, value, size);
}

void sealed_free(char *value, size_t size)
{
	if (value)
		explicit_bzero(value, size);
	free(value);
}
