#include "route/content/cache/purge.h"

#include "core/kconfig.h"
#include "route/content/cache/entry.h"
#include "route/settings/model_index.h"

static bool matches_call(
	const struct cache_filter *filter, struct slice key_id, struct slice model, struct slice question)
{
	return (!filter->key_id.data || slice_equal(filter->key_id, key_id)) &&
	       (!filter->model.data || model_entry_covers_id(filter->model_index, filter->model.data, model)) &&
	       (!filter->prefix.data || slice_starts_with(question, filter->prefix));
}

static bool matches(const struct vault_sweep *sweep, struct slice value)
{
	const struct cache_filter *filter = sweep->context;
	struct cache_entry entry;

	if (!cache_entry_decode(value, &entry))
		return true;
	return (!filter->workspace.data || slice_equal(filter->workspace, entry.workspace)) &&
	       matches_call(filter, entry.key_id, entry.model, entry.question);
}

static bool matches_question(const struct semantic_filter *filter, const struct question *question)
{
	const struct cache_purge *purge = container_of(filter, struct cache_purge, questions.filter);

	return matches_call(&purge->filter, question->key_id, question->model, question->text);
}

static void on_questions_purged(struct semantic_purge *questions)
{
	struct cache_purge *purge = container_of(questions, struct cache_purge, questions);

	purge->done(purge, purge->sealed.result);
}

static int sweep_some(struct store_sealed *sealed, struct vault *vault, uint64_t now_s)
{
	return vault_sweep(vault, &container_of(sealed, struct cache_purge, sealed)->sweep, now_s);
}

static void on_swept(struct store_sealed *sealed)
{
	struct cache_purge *purge = container_of(sealed, struct cache_purge, sealed);

	if (sealed->result > 0) {
		store_sealed_start(purge->store, sealed);
		return;
	}
	atomic_fetch_add(&purge->versions->purges, 1);
	if (!CONFIG(SEMANTIC_CACHE)) {
		purge->done(purge, sealed->result);
		return;
	}
	purge->questions = (struct semantic_purge){.semantic = purge->semantic,
		.workspace = purge->filter.workspace,
		.filter.matches = matches_question,
		.done = on_questions_purged};
	semantic_purge_start(&purge->questions, sealed->shard);
}

void cache_purge_start(struct cache_purge *purge, struct shard *shard)
{
	atomic_store(&purge->versions->purged_wall_ns, shard_wall_ns(shard));
	purge->sweep = (struct vault_sweep){.purpose = SEALED_CACHE, .matches = matches, .context = &purge->filter};
	purge->sealed =
		(struct store_sealed){.kind = STORE_SEALED_WORK, .shard = shard, .work = sweep_some, .done = on_swept};
	store_sealed_start(purge->store, &purge->sealed);
}
