#include "route/content/cache/reindex.h"

#include "route/content/cache/entry.h"
#include "core/pack.h"

#include <stdlib.h>

struct reindexed {
	struct reindexed *next;
	struct cache_reindex *reindex;
	struct semantic_job job;
	char bytes[]; /* the entry without its response; the job points into it */
};

/* Stores a provider's vector, which cost money. A built-in one is recomputed, as the table or lexicon may change. */
struct slice cache_indexing_encode(const struct question *question, const struct ulid *request_id, struct arena *arena)
{
	enum { VARINT_BYTES = 10 };
	size_t dimensions = question->embedder_id ? question->vector.dimensions : 0;
	size_t capacity = SEMANTIC_KEY_BYTES + sizeof(*request_id) + VARINT_BYTES + dimensions;
	char *bytes = arena_alloc(arena, capacity);
	struct packer p;

	if (!bytes)
		return SLICE_NONE;
	p = packer_over(bytes, capacity);
	pack_bytes(&p, question->context, SEMANTIC_KEY_BYTES);
	pack_bytes(&p, request_id, sizeof(*request_id));
	pack_varint(&p, question->embedder_id);
	pack_bytes(&p, question->vector.values, dimensions);
	return packed(&p);
}

/* ---- the vault's thread ---- */

static bool decode_indexing(struct slice indexing, struct semantic_job *job)
{
	struct unpacker u = unpacker_over(indexing);
	const void *context = unpack_bytes(&u, SEMANTIC_KEY_BYTES);
	const void *request_id = unpack_bytes(&u, sizeof(struct ulid));
	struct cache_key key;

	job->question.embedder_id = unpack_varint(&u);
	if (u.bad || !cache_key_derive(context, job->question.text, &key))
		return false;
	memcpy(job->question.context, context, SEMANTIC_KEY_BYTES);
	memcpy(job->match.answer.key, key.bytes, SEMANTIC_KEY_BYTES);
	memcpy(&job->match.answer.request_id, request_id, sizeof(struct ulid));
	if (job->question.embedder_id)
		job->question.vector = vector_over((const int8_t *)u.at, (uint32_t)(u.end - u.at));
	return true;
}

static bool prepare_job(const struct cache_reindex *reindex, struct slice head, struct semantic_job *job)
{
	struct cache_entry entry;

	if (!cache_entry_decode(head, &entry))
		return false;
	*job = (struct semantic_job){.semantic = reindex->semantic,
		.workspace = entry.workspace,
		.question = {.text = entry.question, .key_id = entry.key_id, .model = entry.model},
		.entries_max = reindex->entries_max,
		.bytes_max = reindex->bytes_max,
		.match.answer.expires_ns = reindex->began_ns + (entry.expires_ns - reindex->began_wall_ns)};
	return decode_indexing(entry.indexing, job);
}

/* When out of memory, skips the entry, which then gives only exact hits. */
static void add_to_batch(struct cache_reindex *reindex, struct slice head)
{
	struct reindexed *item = malloc(sizeof(*item) + head.size);

	if (!item)
		return;
	memcpy(item->bytes, head.data, head.size);
	if (!prepare_job(reindex, slice_of(item->bytes, head.size), &item->job)) {
		free(item);
		return;
	}
	item->reindex = reindex;
	item->next = reindex->batch;
	reindex->batch = item;
}

/* Always returns false, so the sweep keeps every entry. This process's own entries are already indexed. */
static bool collect(const struct vault_sweep *sweep, struct slice value)
{
	struct cache_reindex *reindex = container_of(sweep, struct cache_reindex, sweep);
	struct cache_entry entry;

	if (cache_entry_decode(value, &entry) && entry.indexing.size && entry.stored_ns < reindex->began_wall_ns &&
		entry.expires_ns > reindex->began_wall_ns)
		add_to_batch(reindex, slice_of(value.data, value.size - entry.answer.size));
	return false;
}

void cache_reindex_fini(struct cache_reindex *reindex)
{
	for (struct reindexed *next; reindex->batch; reindex->batch = next) {
		next = reindex->batch->next;
		free(reindex->batch);
	}
}

static int read_batch(struct store_sealed *sealed, struct vault *vault, uint64_t now_s)
{
	struct cache_reindex *reindex = container_of(sealed, struct cache_reindex, sealed);

	cache_reindex_fini(reindex);
	if (reindex->swept)
		return 0;
	reindex->swept = vault_sweep(vault, &reindex->sweep, now_s) <= 0;
	return 1; /* the last batch has to be freed too */
}

/* ---- the shard ---- */

static void on_added(struct offload_job *job)
{
	struct cache_reindex *reindex = container_of(job, struct reindexed, job.offload)->reindex;

	if (--reindex->pending == 0)
		store_sealed_start(reindex->store, &reindex->sealed);
}

static void on_batch(struct store_sealed *sealed)
{
	struct cache_reindex *reindex = container_of(sealed, struct cache_reindex, sealed);

	if (sealed->result <= 0)
		return;
	for (struct reindexed *item = reindex->batch; item; item = item->next, reindex->pending++)
		semantic_start(&item->job, SEMANTIC_ADD, sealed->shard, on_added);
	if (!reindex->pending)
		store_sealed_start(reindex->store, sealed);
}

void cache_reindex_start(struct cache_reindex *reindex, struct shard *shard)
{
	reindex->began_ns = shard_now_ns(shard);
	reindex->began_wall_ns = shard_wall_ns(shard);
	reindex->sweep = (struct vault_sweep){.purpose = SEALED_CACHE, .matches = collect};
	reindex->sealed =
		(struct store_sealed){.kind = STORE_SEALED_WORK, .shard = shard, .work = read_batch, .done = on_batch};
	store_sealed_start(reindex->store, &reindex->sealed);
}
