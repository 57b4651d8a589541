/* The server side of remote.h. Requests arrive on the cluster's thread and are processed on the vault's. */
#include "route/content/cache/remote.h"

#include "route/content/cache/entry.h"
#include "route/content/cache/remote_message.h"
#include "route/cluster/cluster.h"
#include "route/cluster/rpc.h"

#include <errno.h>
#include <stdlib.h>

enum { REPLY_BYTES_MAX = 32 << 20 };

struct served {
	struct store_sealed sealed;
	const struct cache_service *service;
	struct cluster_request *request;
	struct remote_head head;
	struct unpacker items;
	uint64_t now_wall_ns;
	char *reply;
	size_t reply_bytes;
};

static int add_to_reply(struct served *served, struct slice value)
{
	size_t capacity = served->reply_bytes + REMOTE_LENGTH_BYTES + value.size;
	char *grown = realloc(served->reply, capacity);
	struct packer p;

	if (!grown)
		return -ENOMEM;
	p = packer_over(grown + served->reply_bytes, capacity - served->reply_bytes);
	stored_pack_slice(&p, value);
	served->reply = grown;
	served->reply_bytes = (size_t)(p.at - grown);
	return 0;
}

/* A future timestamp from a wrong clock must not block every later change. */
static bool precedes_change(const struct served *served, uint64_t wall_ns)
{
	return wall_ns < served->head.wall_ns || cache_time_is_void(wall_ns, served->now_wall_ns);
}

/* A copy that a purge overtook in transit must not restore its entry. */
static bool takes_change(const struct served *served, const struct vault_row *row, struct slice present)
{
	struct cache_entry entry;

	if (present.data && cache_entry_decode(present, &entry) && !precedes_change(served, entry.stored_ns))
		return false;
	if (row->value.data)
		return precedes_change(served, atomic_load(&served->service->versions->purged_wall_ns));
	return present.data != NULL;
}

static int work_on_item(struct served *served, struct unpacker *items, struct vault *vault, uint64_t now_s)
{
	const struct remote_head *head = &served->head;
	struct cache_key key = {0};
	struct vault_row row = {.name = {SEALED_CACHE, head->workspace, slice_of(&key, sizeof(key))},
		.ttl_s = head->ttl_s,
		.expendable = true,
		.quotas = {head->quotas[VAULT_KEY], head->quotas[VAULT_WORKSPACE]}};
	struct vault_found found = {0};
	int err;

	if (!remote_unpack_item(items, head->verb, &key, &row.value))
		return -EBADMSG;
	err = vault_get(vault, &row.name, now_s, false, &found);
	if (err < 0 && err != -ENOENT && err != -EBADMSG) /* a corrupt entry is a miss, and gets replaced */
		return err;
	err = 0;
	if (head->verb == REMOTE_READ) {
		err = add_to_reply(served, slice_of(found.bytes, found.size));
	} else if (takes_change(served, &row, slice_of(found.bytes, found.size))) {
		err = row.value.data ? vault_put(vault, &row, now_s) : vault_remove(vault, &row.name);
		cache_version_raise(served->service->versions, &key);
	}
	vault_found_fini(&found);
	return err;
}

static int work(struct store_sealed *sealed, struct vault *vault, uint64_t now_s)
{
	struct served *served = container_of(sealed, struct served, sealed);
	struct unpacker items = served->items;
	int err = 0;

	served->reply_bytes = 0;
	while (!err && items.at < items.end && served->reply_bytes < REPLY_BYTES_MAX)
		err = work_on_item(served, &items, vault, now_s);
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
	served->items = unpacker_over(body);
	return remote_unpack_head(&served->items, &served->head);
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
	served->now_wall_ns = shard_wall_ns(thread);
	served->sealed =
		(struct store_sealed){.kind = STORE_SEALED_WORK, .shard = thread, .work = work, .done = on_worked};
	store_sealed_start(service->store, &served->sealed);
}

void cache_service_register(struct cache_service *service)
{
	cluster_serve(service->cluster, CLUSTER_SERVICE_CACHE, serve, service);
}
