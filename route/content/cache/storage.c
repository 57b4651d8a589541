#include "route/content/cache/storage.h"

#include "core/clock.h"
#include "core/kconfig.h"
#include "route/content/cache/remote.h"

#include <assert.h>
#include <errno.h>

enum {
	COPIED_ITEMS_MAX = 8, /* a larger batch of embeddings would stall the shard and evict its copies */
	PENDING_WRITES_MAX = 1024,
	READ_BYTES_MAX = 32 << 20,
};

#define READ_DEADLINE_NS (2 * NS_PER_S)

static size_t version_index(const struct cache_key *key)
{
	return cache_key_word(key, KEY_WORD_VERSION) % CACHE_VERSIONS;
}

uint32_t cache_version(const struct cache_versions *versions, const struct cache_key *key)
{
	return atomic_load(&versions->purges) + atomic_load(&versions->of_keys[version_index(key)]);
}

uint32_t cache_version_raise(struct cache_versions *versions, const struct cache_key *key)
{
	return 1 + atomic_fetch_add(&versions->of_keys[version_index(key)], 1);
}

static struct sealed_name name_of(const struct cache_access *access, const struct cache_item *item)
{
	return (struct sealed_name){
		SEALED_CACHE, slice_of_string(access->scope.key->workspace), slice_of(&item->key, sizeof(item->key))};
}

static void post(const struct cache_access *access, struct store_sealed *sealed)
{
	sealed->kind = STORE_SEALED_WORK;
	sealed->shard = access->scope.shard;
	access->scope.hold(access->scope.user);
	store_sealed_start(access->scope.store, sealed);
}

/* ---- reading ---- */

static int read_vault(struct store_sealed *sealed, struct vault *vault, uint64_t now_s)
{
	const struct cache_read *read = container_of(sealed, struct cache_read, sealed);
	size_t bytes = 0;

	for (struct cache_item *item = read->items; item < read->items + read->count && bytes < READ_BYTES_MAX;
		item++) {
		const struct sealed_name name = name_of(read->access, item);
		int err =
			item->value.data || item->found.bytes ? 0 : vault_get(vault, &name, now_s, false, &item->found);

		if (err < 0 && err != -ENOENT)
			return err;
		bytes += item->found.size;
	}
	return 0;
}

static struct slice take_found(const struct stored_scope *scope, struct vault_found *found)
{
	struct slice value = slice_of(found->bytes, found->size);

	if (scope->adopt(scope->user, found->bytes, found->size))
		found->bytes = NULL;
	else
		value = arena_copy(scope->arena, value);
	vault_found_fini(found);
	return value;
}

void cache_read_take(struct cache_read *read)
{
	for (struct cache_item *item = read->items; read->replied && item < read->items + read->count; item++)
		if (item->found.bytes)
			item->value = take_found(&read->access->scope, &item->found);
}

static void free_found(struct cache_read *read)
{
	for (unsigned i = 0; i < read->count; i++)
		if (read->items[i].found.bytes)
			vault_found_fini(&read->items[i].found);
}

void cache_read_end(struct cache_read *read)
{
	read->done = NULL;
	cache_copy_release(read->copy);
	read->copy = NULL;
	if (read->replied)
		free_found(read);
}

bool cache_read_share(struct cache_read *read, struct slice value, char **block)
{
	if (!read->shares || value.size < CACHE_SHARED_BYTES_MIN)
		return false;
	assert(read->count == 1 && !read->copy);
	read->copy = cache_copy_hold(&read->access->storage->in_use, &read->items->key, value, block);
	if (read->copy)
		read->items->value = read->copy->value;
	return read->copy != NULL;
}

static void share_found(struct cache_read *read)
{
	struct vault_found *found = &read->items->found;

	if (cache_read_share(read, slice_of(found->bytes, found->size), &found->bytes))
		vault_found_fini(found);
}

/* Call after the local lookup. True: done() follows. */
static bool ask_cluster(struct cache_read *read)
{
	read->replied = true;
	return CONFIG(CLUSTER) && read->access->scope.cluster && cache_remote_read(read);
}

static void on_read(struct store_sealed *sealed)
{
	struct cache_read *read = container_of(sealed, struct cache_read, sealed);
	const struct stored_scope *scope = &read->access->scope;
	struct cache_storage *storage = read->access->storage;

	timer_disarm(&scope->shard->timers, &read->deadline);
	storage->overdue_reads -= read->overdue;
	metric_add(&storage->failures, sealed->result < 0);
	for (const struct cache_item *item = read->items; item < read->items + read->count; item++)
		if (item->found.bytes && read->count <= COPIED_ITEMS_MAX)
			cache_memory_put(&storage->memory, &item->key, item->version,
				slice_of(item->found.bytes, item->found.size));
	if (read->done && !read->overdue) {
		share_found(read);
		if (!ask_cluster(read))
			read->done(scope->user);
	} else {
		free_found(read);
	}
	scope->release(scope->user);
}

/* Until the overdue reply arrives, the shard's other calls skip the vault. */
static void on_overdue(struct timer *timer)
{
	struct cache_read *read = container_of(timer, struct cache_read, deadline);

	read->overdue = true;
	read->access->storage->overdue_reads++;
	metric_add(&read->access->storage->failures, 1);
	if (read->done)
		read->done(read->access->scope.user);
}

static bool read_memory(struct cache_read *read)
{
	const struct cache_access *access = read->access;
	bool complete = true;

	for (struct cache_item *item = read->items; item < read->items + read->count; item++) {
		item->version = cache_version(access->versions, &item->key);
		if (read->count <= COPIED_ITEMS_MAX)
			item->value = cache_memory_get(
				&access->storage->memory, &item->key, item->version, access->memory_bytes);
		if (item->value.data && !cache_read_share(read, item->value, NULL))
			item->value = arena_copy(access->scope.arena, item->value);
		complete &= item->value.data != NULL;
	}
	return complete;
}

/* Check `unwritten` before the store, since a write leaves that count only after the vault has it. */
static bool vault_may_have(const struct cache_read *read)
{
	const struct cache_access *access = read->access;

	if (read->count > COPIED_ITEMS_MAX)
		return true;
	for (const struct cache_item *item = read->items; item < read->items + read->count; item++)
		if (!item->value.data && (atomic_load(&access->versions->unwritten[version_index(&item->key)]) ||
						 !store_lacks_cached(access->scope.store, name_of(access, item).id)))
			return true;
	return false;
}

bool cache_read_start(struct cache_read *read)
{
	struct shard *shard = read->access->scope.shard;

	read->replied = read->overdue = false;
	read->copy = NULL;
	if (read_memory(read) || read->access->storage->overdue_reads)
		return true;
	if (!vault_may_have(read))
		return !ask_cluster(read);
	timer_init(&read->deadline, on_overdue);
	timer_arm(&shard->timers, &read->deadline, shard_now_ns(shard) + READ_DEADLINE_NS);
	read->sealed = (struct store_sealed){.work = read_vault, .done = on_read};
	post(read->access, &read->sealed);
	return false;
}

/* ---- writing ---- */

struct write {
	struct cache_access access;
	const struct cache_item *items;
	unsigned count;
	struct store_sealed sealed;
};

/* If an entry cannot be replaced, it is removed, since the caller asked for a newer one. */
static int write_vault(struct store_sealed *sealed, struct vault *vault, uint64_t now_s)
{
	const struct write *write = container_of(sealed, struct write, sealed);
	struct vault_row row = sealed->row;
	int result = 0;

	for (unsigned i = 0; i < write->count && result != -EIO; i++) {
		int err;

		row.name = name_of(&write->access, &write->items[i]);
		row.value = write->items[i].value;
		err = row.value.data ? vault_put(vault, &row, now_s) : 0;
		if ((err < 0 || !row.value.data) && vault_remove(vault, &row.name) == -EIO)
			err = -EIO;
		if (err < 0)
			result = err;
	}
	return result;
}

static void count_unwritten(const struct write *write, int writes)
{
	for (const struct cache_item *item = write->items; item < write->items + write->count; item++)
		atomic_fetch_add(&write->access.versions->unwritten[version_index(&item->key)], (unsigned)writes);
}

static void on_written(struct store_sealed *sealed)
{
	const struct write *write = container_of(sealed, struct write, sealed);
	const struct cache_access *access = &write->access;

	count_unwritten(write, -1);
	access->storage->pending_writes--;
	metric_add(&access->storage->failures, sealed->result < 0);
	access->scope.release(access->scope.user);
}

void cache_write(
	const struct cache_access *access, const struct cache_item *items, unsigned count, const struct vault_row *row)
{
	struct cache_storage *storage = access->storage;
	struct write *write = arena_alloc(access->scope.arena, sizeof(*write));
	uint32_t purges = atomic_load(&access->versions->purges); /* A later purge then invalidates the copy. */

	if (!write || storage->pending_writes == PENDING_WRITES_MAX) {
		metric_add(&storage->failures, 1);
		return;
	}
	*write = (struct write){*access, items, count, {.row = *row, .work = write_vault, .done = on_written}};
	count_unwritten(write, 1);
	storage->pending_writes++;
	post(access, &write->sealed);
	if (CONFIG(CLUSTER) && access->scope.cluster)
		cache_remote_write(access, items, count, row);
	for (const struct cache_item *item = items; item < items + count; item++) {
		uint32_t version = cache_version_raise(access->versions, &item->key);

		if (item->value.data && count <= COPIED_ITEMS_MAX)
			cache_memory_put(&storage->memory, &item->key, purges + version, item->value);
	}
}
