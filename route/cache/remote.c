/* See remote.h. */
#include "route/cache/remote.h"

#include "core/clock.h"
#include "route/cache/entry.h"
#include "route/cluster/cluster.h"
#include "route/kept/peers.h"
#include "route/kept/wire.h"

#include <errno.h>
#include <stdlib.h>

enum wanted { READ, OUTDATE, WANTED_KINDS };
enum { FIELDS_BYTES = 1 + 8 + 10, LENGTH_BYTES = 10, REPLY_BYTES_MAX = 32 << 20 };

/* ---- asking ---- */

struct asking {
	struct peers_call peers;
	struct kept_scope scope;
	struct cache_storage *storage;
	struct cache_read *read;
	char bytes[];
};

static bool is_missing(const struct cache_item *item)
{
	return !item->value.data && !item->found.bytes;
}

static bool is_complete(const struct cache_read *read)
{
	for (unsigned i = 0; i < read->count; i++)
		if (is_missing(&read->items[i]))
			return false;
	return true;
}

static bool on_reply(struct peers_call *peers, struct cluster_call *reply)
{
	struct asking *asking = container_of(peers, struct asking, peers);
	struct cache_read *read = asking->read;
	struct slice bytes;
	struct unpacker u;

	metric_add(&asking->storage->failures, reply->result < 0);
	if (!read || !read->done || reply->result < 0 || reply->reply_bytes <= read->count)
		return false;
	bytes = peers_take_reply(peers, reply, reply->reply_bytes);
	if (!bytes.data)
		return false;
	u = (struct unpacker){bytes.data, bytes.data + bytes.size, false};
	for (struct cache_item *item = read->items; item < read->items + read->count; item++) {
		struct slice value = kept_unpack_slice(&u);

		if (is_missing(item))
			item->value = value;
	}
	return is_complete(read);
}

static void on_done(struct peers_call *peers)
{
	struct cache_read *read = container_of(peers, struct asking, peers)->read;

	if (read && read->done)
		read->done(peers->scope->user);
}

static bool ask(const struct cache_access *access, const struct cache_item *items, unsigned count,
	struct cache_read *read, uint64_t wall_ns)
{
	struct slice workspace = slice_of_string(access->scope.key->workspace);
	size_t bytes = FIELDS_BYTES + workspace.size + count * sizeof(items->key);
	struct asking *asking = arena_alloc(access->scope.arena, sizeof(*asking) + bytes);
	struct packer p;

	if (!asking)
		return false;
	p = (struct packer){asking->bytes, asking->bytes + bytes, false};
	pack_u8(&p, read ? READ : OUTDATE);
	pack_u64(&p, wall_ns);
	kept_pack_slice(&p, workspace);
	for (unsigned i = 0; i < count; i++)
		pack_bytes(&p, &items[i].key, sizeof(items[i].key));
	asking->scope = access->scope;
	asking->storage = access->storage;
	asking->read = read;
	asking->peers = (struct peers_call){.scope = &asking->scope,
		.service = CLUSTER_SERVICE_CACHE,
		.reach = PEERS_REGION,
		.head = slice_of(asking->bytes, (size_t)(p.at - asking->bytes)),
		.timeout_ns = access->peer_wait_ms * NS_PER_MS,
		.replied = on_reply,
		.done = on_done};
	return peers_call_start(&asking->peers) > 0;
}

bool cache_remote_read(struct cache_read *read)
{
	return !is_complete(read) && ask(read->access, read->items, read->count, read, 0);
}

/* Entries are compared by their own times, so of two that are bought at once, one stays. */
void cache_remote_outdate(const struct cache_access *access, const struct cache_item *items, unsigned count)
{
	struct cache_entry entry;
	bool replaced = count && items->value.data && cache_entry_decode(items->value, &entry);

	ask(access, items, count, NULL, replaced ? entry.stored_ns : shard_wall_ns(access->scope.shard));
}

/* ---- serving ---- */

struct served {
	struct store_sealed sealed;
	const struct cache_service *service;
	struct cluster_request *request;
	uint8_t wanted;
	uint64_t wall_ns;
	struct slice workspace, keys;
	char *reply;
	size_t reply_bytes;
};

static int add_to_reply(struct served *served, struct slice value)
{
	size_t capacity = served->reply_bytes + LENGTH_BYTES + value.size;
	char *grown = realloc(served->reply, capacity);
	struct packer p;

	if (!grown)
		return -ENOMEM;
	p = (struct packer){grown + served->reply_bytes, grown + capacity, false};
	kept_pack_slice(&p, value);
	served->reply = grown;
	served->reply_bytes = (size_t)(p.at - grown);
	return 0;
}

static int outdate(const struct served *served, struct vault *vault, const struct sealed_name *name, struct slice value)
{
	struct cache_entry entry;
	struct cache_key key;
	int err;

	if (!value.data || (cache_entry_decode(value, &entry) && entry.stored_ns >= served->wall_ns))
		return 0;
	err = vault_remove(vault, name);
	memcpy(&key, name->id.data, sizeof(key));
	cache_version_raise(served->service->versions, &key);
	return err;
}

/* On the keeper's thread. */
static int work(struct store_sealed *sealed, struct vault *vault, uint64_t now_s)
{
	struct served *served = container_of(sealed, struct served, sealed);
	const size_t key_bytes = sizeof(struct cache_key);
	int err = 0;

	served->reply_bytes = 0;
	for (size_t at = 0; !err && at < served->keys.size && served->reply_bytes < REPLY_BYTES_MAX; at += key_bytes) {
		const struct sealed_name name = {
			SEALED_CACHE, served->workspace, slice_of(served->keys.data + at, key_bytes)};
		struct vault_found found = {0};
		struct slice value;

		err = vault_get(vault, &name, now_s, false, &found);
		value = slice_of(found.bytes, found.size);
		if (!err || err == -ENOENT)
			err = served->wanted == READ ? add_to_reply(served, value)
						     : outdate(served, vault, &name, value);
		vault_found_fini(&found);
	}
	return err;
}

static void on_worked(struct store_sealed *sealed)
{
	struct served *served = container_of(sealed, struct served, sealed);

	cluster_reply(served->request, sealed->shard, sealed->result, served->reply, served->reply_bytes);
	free(served);
}

static bool read_request(struct served *served, struct slice body)
{
	struct unpacker u = {body.data, body.data + body.size, false};

	served->wanted = unpack_u8(&u);
	served->wall_ns = unpack_u64(&u);
	served->workspace = kept_unpack_slice(&u);
	served->keys = slice_of(u.at, (size_t)(u.end - u.at));
	return !u.bad && served->wanted < WANTED_KINDS && served->keys.size % sizeof(struct cache_key) == 0;
}

static void serve(void *context, struct cluster_request *request)
{
	const struct cache_service *service = context;
	struct shard *thread = cluster_thread(service->cluster);
	struct served *served = calloc(1, sizeof(*served));

	if (!served || !read_request(served, request->body)) {
		cluster_reply(request, thread, served ? -EBADMSG : -ENOMEM, NULL, 0);
		free(served);
		return;
	}
	served->service = service;
	served->request = request;
	served->sealed =
		(struct store_sealed){.kind = STORE_SEALED_WORK, .shard = thread, .work = work, .done = on_worked};
	store_sealed_start(service->store, &served->sealed);
}

void cache_service_register(struct cache_service *service)
{
	cluster_serve(service->cluster, CLUSTER_SERVICE_CACHE, serve, service);
}
