/* See replica.h. Rows of KV_META: "gossip/" key -> nonce (12), text, tag (16). The tag covers the row's key too. */
#include "store/replica.h"

#include "core/clock.h"
#include "core/why.h"
#include "store/disk.h"
#include "core/pack.h"
#include "store/store_internal.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include <wolfssl/options.h>
#include <wolfssl/wolfcrypt/aes.h>

#define PREFIX SLICE("gossip/")
#define PLAIN_IDENTITY_KEY SLICE("identity") /* store_id and restored_from as u64, and origin as u32 */

enum { KEY_BYTES = 32, NONCE_BYTES = 12, TAG_BYTES = 16, IDENTITY_BYTES = KEY_BYTES + 3 * 8 };

static const struct sealed_name identity_name = {SEALED_CLUSTER, SLICE_INIT("node"), SLICE_INIT("identity")};

struct row {
	struct list link;
	size_t key_bytes, value_bytes; /* A row without a value is a deletion. */
	char bytes[];
};

struct replica {
	struct store *store;
	struct shard *shard;
	struct replica_identity identity;
	uint8_t key[KEY_BYTES];
	Aes aes;
	uint8_t nonce[NONCE_BYTES];  /* counts up from a random start */
	struct list queued, writing; /* The store's writer owns `writing` during a commit. */
	size_t unsynced_bytes;
	int error, result;
	atomic_bool gave_up_id;
	struct letter message;
	void (*done)(void *context, int result);
	void *context;
};

static struct row *queue_row(struct replica *replica, size_t key_bytes, size_t value_bytes)
{
	struct row *row = malloc(sizeof(*row) + key_bytes + value_bytes);

	replica->unsynced_bytes += key_bytes + value_bytes;
	if (!row) {
		replica->error = -ENOMEM;
		return NULL;
	}
	row->key_bytes = key_bytes;
	row->value_bytes = value_bytes;
	list_append(&replica->queued, &row->link);
	return row;
}

static void free_rows(struct replica *replica, struct list *rows)
{
	list_take_each (row, rows, struct row, link) {
		replica->unsynced_bytes -= row->key_bytes + row->value_bytes;
		free(row);
	}
}

/* ---- identity ---- */

static int read_plain_identity(struct kv *kv, struct replica_identity *identity)
{
	struct kv_row row;
	struct unpacker u;
	int rc = kv_get(kv, KV_META, PLAIN_IDENTITY_KEY, &row);

	if (rc < 0)
		return rc == -ENOENT ? 0 : rc;
	u = unpacker_over(row.value);
	identity->store_id = unpack_u64(&u);
	identity->restored_from = unpack_u64(&u);
	identity->origin = (enum replica_origin)unpack_u32(&u);
	kv_row_fini(&row);
	return 0;
}

static int write_plain_identity(struct kv *kv, const struct replica_identity *identity)
{
	char value[2 * 8 + 4];
	struct packer p = PACKER(value);

	pack_u64(&p, identity->store_id);
	pack_u64(&p, identity->restored_from);
	pack_u32(&p, identity->origin);
	return kv_set_meta(kv, PLAIN_IDENTITY_KEY, packed(&p), true);
}

static int read_identity(struct replica *replica)
{
	char *value;
	size_t size;
	int rc = read_plain_identity(replica->store->kv, &replica->identity);

	if (rc == 0)
		rc = sealed_get(replica->store->sealed, &identity_name, 1, &value, &size);
	if (rc == -ENOENT) {
		rand_system(replica->key, KEY_BYTES);
		return 0;
	}
	if (rc < 0)
		return rc;
	if (size >= IDENTITY_BYTES) {
		struct unpacker u = {value + KEY_BYTES, value + size, false};

		memcpy(replica->key, value, KEY_BYTES);
		replica->identity.id = unpack_u64(&u);
		replica->identity.restored_from = unpack_u64(&u);
		replica->identity.boot = unpack_u32(&u);
		replica->identity.origin = (enum replica_origin)unpack_u32(&u);
	}
	sealed_free(value, size);
	return size >= IDENTITY_BYTES ? 0 : -EBADMSG;
}

/* *id is 0 if there is no file. */
static int read_id_file(const char *data_dir, char path[static PATH_MAX], uint64_t *id)
{
	uint64_t file_bytes;
	int rc;

	*id = 0;
	if (snprintf(path, PATH_MAX, "%s/" REPLICA_ID_FILE, data_dir) >= PATH_MAX)
		return -ENAMETOOLONG;
	rc = disk_read_head(path, id, sizeof(*id), &file_bytes);
	return rc == -ENOENT ? 0 : rc;
}

static int make_id(const char *data_dir, const char *path, uint64_t *id)
{
	int rc;

	do
		rand_system(id, sizeof(*id));
	while (!*id || *id == REPLICA_NAMELESS);
	rc = disk_make(path, sizeof(*id), id, sizeof(*id));
	return rc < 0 ? rc : disk_sync_names(data_dir);
}

/* For a store that has never been a member. Any other id in the file is that of a start which did not get to join. */
static bool note_restore(struct replica_identity *identity, uint64_t filed)
{
	if (filed != REPLICA_NAMELESS && (filed || !identity->store_id))
		return false;
	identity->restored_from = identity->store_id ? identity->store_id : REPLICA_NAMELESS;
	identity->origin = REPLICA_RESTORED;
	return true;
}

/* If the last id was still seeking its origin, it has counted nothing, and the search goes on. */
static void note_restored_member(struct replica_identity *identity)
{
	if (identity->origin == REPLICA_JOINING)
		identity->origin = REPLICA_RESTORED;
	if (identity->origin != REPLICA_SETTLED && identity->origin != REPLICA_RESTORED_MEMBER)
		return;
	identity->restored_from = identity->id;
	identity->origin = REPLICA_RESTORED_MEMBER;
}

static int choose_id(struct replica_identity *identity, struct store *store)
{
	char path[PATH_MAX];
	uint64_t filed;
	int rc = read_id_file(store->data_dir, path, &filed);

	if (rc < 0 || (identity->id && identity->id == filed))
		return rc;
	if (identity->id) {
		note_restored_member(identity);
	} else if (note_restore(identity, filed)) { /* the new file erases the mark, and this start may fail */
		rc = write_plain_identity(store->kv, identity);
	} else if (!identity->restored_from && store_counts(store).receipts) {
		identity->restored_from = identity->store_id ? identity->store_id : REPLICA_NAMELESS;
		identity->origin = REPLICA_JOINING;
	}
	return rc < 0 ? rc : make_id(store->data_dir, path, &identity->id);
}

void replica_name_store(struct store *store)
{
	struct replica_identity identity = {0};
	char key[SEALED_KEY_BYTES], path[PATH_MAX];
	struct kv_row member;
	uint64_t filed;
	int rc;

	sealed_key(&identity_name, key);
	rc = kv_get(store->kv, KV_META, slice_of(key, sizeof(key)), &member);
	if (rc == 0)
		kv_row_fini(&member);
	if (rc != -ENOENT || read_plain_identity(store->kv, &identity) < 0 ||
		read_id_file(store->data_dir, path, &filed) < 0)
		return;
	if (note_restore(&identity, filed) && write_plain_identity(store->kv, &identity) < 0)
		return;
	if (identity.origin == REPLICA_RESTORED)
		identity.origin = REPLICA_RESTORED_ALONE;
	else if (identity.store_id)
		return;
	if (make_id(store->data_dir, path, &identity.store_id) == 0)
		(void)write_plain_identity(store->kv, &identity);
}

static int queue_identity(struct replica *replica)
{
	struct row *row = queue_row(replica, SEALED_KEY_BYTES, IDENTITY_BYTES + SEALED_OVERHEAD_BYTES);
	char plain[IDENTITY_BYTES], *sealed;
	struct packer p = PACKER(plain);
	int rc;

	if (!row)
		return -ENOMEM;
	pack_bytes(&p, replica->key, KEY_BYTES);
	pack_u64(&p, replica->identity.id);
	pack_u64(&p, replica->identity.restored_from);
	pack_u32(&p, replica->identity.boot);
	pack_u32(&p, replica->identity.origin);
	sealed_key(&identity_name, row->bytes);
	rc = sealed_seal(replica->store->sealed, row->bytes, slice_of(plain, sizeof(plain)), 0, &sealed);
	explicit_bzero(plain, sizeof(plain));
	if (rc < 0)
		return rc;
	memcpy(row->bytes + row->key_bytes, sealed, row->value_bytes);
	free(sealed);
	return 0;
}

static int identify(struct replica *replica, char *why, size_t why_bytes)
{
	struct replica_identity *identity = &replica->identity;
	uint32_t now_s = (uint32_t)(clock_wall_ns() / NS_PER_S);
	int rc = read_identity(replica);

	if (rc < 0)
		return fail_why(rc, why, why_bytes, "the cluster's records cannot be opened: %s",
			rc == -EBADMSG ? "they are sealed under another key (name it in TOLLGATE_KEK_PREVIOUS)"
				       : strerror(-rc));
	rc = choose_id(identity, replica->store);
	if (rc < 0)
		return fail_why(rc, why, why_bytes, "%s/" REPLICA_ID_FILE " cannot be used: %s",
			replica->store->data_dir, strerror(-rc));
	/* Using the clock keeps `boot` rising even after a disk was rolled back to a snapshot. */
	identity->boot = now_s > identity->boot ? now_s : identity->boot + 1;
	if (wc_AesGcmSetKey(&replica->aes, replica->key, KEY_BYTES) != 0)
		return -ENOMEM;
	return queue_identity(replica);
}

int replica_open(struct replica **replica, struct store *store, struct shard *shard, char *why, size_t why_bytes)
{
	struct replica *made = calloc(1, sizeof(*made));
	int rc;

	snprintf(why, why_bytes, "out of memory");
	if (!made)
		return -ENOMEM;
	made->store = store;
	made->shard = shard;
	list_init(&made->queued);
	list_init(&made->writing);
	rand_system(made->nonce, sizeof(made->nonce));
	rc = wc_AesInit(&made->aes, NULL, INVALID_DEVID) == 0 ? identify(made, why, why_bytes) : -ENOMEM;
	if (rc < 0)
		replica_close(made);
	else
		*replica = made;
	return rc;
}

void replica_close(struct replica *replica)
{
	if (!replica)
		return;
	free_rows(replica, &replica->queued);
	free_rows(replica, &replica->writing);
	wc_AesFree(&replica->aes);
	explicit_bzero(replica, sizeof(*replica));
	free(replica);
}

const struct replica_identity *replica_identity(const struct replica *replica)
{
	return &replica->identity;
}

void replica_settle_origin(struct replica *replica, uint64_t restored_from)
{
	int rc;

	replica->identity.restored_from = restored_from;
	replica->identity.origin = REPLICA_SETTLED;
	rc = queue_identity(replica);
	if (rc < 0)
		replica->error = rc;
}

int replica_give_up_id(struct replica *replica)
{
	char path[PATH_MAX];
	uint64_t filed;
	int rc = read_id_file(replica->store->data_dir, path, &filed);

	if (rc == 0 && filed)
		rc = disk_remove(path);
	if (rc == 0)
		rc = disk_sync_names(replica->store->data_dir);
	replica->gave_up_id = rc == 0;
	return rc;
}

bool replica_gave_up_id(const struct replica *replica)
{
	return replica->gave_up_id;
}

/* ---- rows ---- */

static int unseal(struct replica *replica, struct slice key, struct slice value, char **text, size_t *size)
{
	const byte *nonce = (const byte *)value.data;

	if (value.size < NONCE_BYTES + TAG_BYTES)
		return -EBADMSG;
	*size = value.size - NONCE_BYTES - TAG_BYTES;
	*text = malloc(*size + 1);
	if (!*text)
		return -ENOMEM;
	if (wc_AesGcmDecrypt(&replica->aes, (byte *)*text, nonce + NONCE_BYTES, (word32)*size, nonce, NONCE_BYTES,
		    nonce + NONCE_BYTES + *size, TAG_BYTES, (const byte *)key.data, (word32)key.size) != 0)
		return -EBADMSG;
	return 0;
}

int replica_load(
	struct replica *replica, int (*load)(void *context, struct slice key, struct slice value), void *context)
{
	struct kv_walk *walk = kv_walk_open(replica->store->kv, KV_META);
	int rc = 0;

	if (!walk)
		return -EIO;
	for (kv_walk_seek(walk, PREFIX); rc == 0 && kv_walk_valid(walk); kv_walk_next(walk)) {
		struct slice key = kv_walk_key(walk);
		char *text = NULL;
		size_t size = 0;

		if (!slice_starts_with(key, PREFIX))
			break;
		rc = unseal(replica, key, kv_walk_value(walk), &text, &size);
		if (rc == 0)
			rc = load(context, slice_after(key, PREFIX.size), slice_of(text, size));
		sealed_free(text, size);
	}
	return kv_walk_finish(walk, rc);
}

static void seal(struct replica *replica, struct row *row, struct slice text)
{
	byte *nonce = (byte *)row->bytes + row->key_bytes;

	for (unsigned i = 0; i < NONCE_BYTES; i++)
		if (++replica->nonce[i])
			break;
	memcpy(nonce, replica->nonce, NONCE_BYTES);
	if (wc_AesGcmEncrypt(&replica->aes, nonce + NONCE_BYTES, (const byte *)text.data, (word32)text.size, nonce,
		    NONCE_BYTES, nonce + NONCE_BYTES + text.size, TAG_BYTES, (const byte *)row->bytes,
		    (word32)row->key_bytes) != 0)
		replica->error = -EIO;
}

void replica_save(struct replica *replica, struct slice key, struct slice value)
{
	struct row *row =
		queue_row(replica, PREFIX.size + key.size, value.data ? NONCE_BYTES + value.size + TAG_BYTES : 0);

	if (!row)
		return;
	memcpy(row->bytes, PREFIX.data, PREFIX.size);
	memcpy(row->bytes + PREFIX.size, key.data, key.size);
	if (value.data)
		seal(replica, row, value);
}

size_t replica_unsynced_bytes(const struct replica *replica)
{
	return replica->unsynced_bytes;
}

static int write_rows(struct store *store, const struct list *rows)
{
	struct kv_batch *batch = writer_writable(&store->writer) ? kv_batch_open() : NULL;
	int rc;

	if (!batch)
		return -EIO;
	list_for_each (row, rows, const struct row, link) {
		struct slice key = slice_of(row->bytes, row->key_bytes);

		if (row->value_bytes)
			kv_batch_put(store->kv, batch, KV_META, key, slice_of(row->bytes + key.size, row->value_bytes));
		else
			kv_batch_delete(store->kv, batch, KV_META, key);
	}
	rc = writer_write(&store->writer, batch);
	kv_batch_close(batch);
	return rc;
}

static void on_committed(struct letter *message)
{
	struct replica *replica = container_of(message, struct replica, message);

	assert_on_shard(replica->shard);
	message->open = NULL;
	if (replica->result == 0)
		free_rows(replica, &replica->writing);
	replica->done(replica->context, replica->result);
}

static void on_commit(struct letter *message)
{
	struct replica *replica = container_of(message, struct replica, message);

	assert_on_shard(&replica->store->writer.shard);
	if (replica->result == 0 && !list_empty(&replica->writing))
		replica->result = write_rows(replica->store, &replica->writing);
	shard_send(replica->shard, message, on_committed, &replica->store->writer.shard);
}

void replica_commit(struct replica *replica, void (*done)(void *context, int result), void *context)
{
	assert(!replica->message.open);
	list_append_all(&replica->writing, &replica->queued);
	replica->result = replica->error;
	replica->done = done;
	replica->context = context;
	shard_send(&replica->store->writer.shard, &replica->message, on_commit, replica->shard);
}
