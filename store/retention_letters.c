/* Steps of retention between who knows the workspaces and the writer's thread, in its turns between groups. */
#include "store/retention.h"

#include <errno.h>

#include "store/store_internal.h"

DEFINE_REPLY(on_back, struct store_retention, letter)

static void on_step(struct letter *letter)
{
	struct store_retention *asked = container_of(letter, struct store_retention, letter);
	struct store *store = asked->store;
	struct shard *shard = &store->writer.shard;
	uint64_t blanked = retention_blanked(store->retention);

	assert_on_shard(shard);
	if (!writer_writable(&store->writer) || commit_pending(store->commit))
		asked->result = -EAGAIN;
	else
		asked->result = retention_step(store->retention, asked->rules, asked->now_ns);
	if (asked->result == -EIO)
		writer_failed(&store->writer);
	asked->blanked = retention_blanked(store->retention) - blanked;
	if (asked->blanked)
		writer_index_anew(&store->writer);
	atomic_store_explicit(&store->expired, retention_blanked(store->retention), memory_order_relaxed);
	shard_send(asked->shard, letter, on_back, shard);
}

void store_retention_start(struct store *store, struct store_retention *retention)
{
	retention->store = store;
	shard_send(&store->writer.shard, &retention->letter, on_step, retention->shard);
}
