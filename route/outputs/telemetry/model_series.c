#include "route/outputs/telemetry/model_series.h"

#include "core/clock.h"
#include "route/providers/dialects/dialect.h"
#include "route/providers/kinds/provider_kind.h"
#include "route/settings/settings.h"

#include <stdlib.h>
#include <xxhash.h>

/* More than MODEL_SERIES_MAX: racing shards may each take a slot beyond it, and a search must end at an empty one. */
enum { SLOTS = 1024, OTHER = SLOTS };

/* The bounds of OpenTelemetry's GenAI conventions, plus two longer times each for models that reason for minutes. */
#define MS NS_PER_MS
const uint64_t duration_bounds_ns[SERIES_BUCKETS] = {10 * MS, 20 * MS, 40 * MS, 80 * MS, 160 * MS, 320 * MS, 640 * MS,
	1280 * MS, 2560 * MS, 5120 * MS, 10240 * MS, 20480 * MS, 40960 * MS, 81920 * MS, 163840 * MS, 327680 * MS,
	UINT64_MAX};
const uint64_t first_token_bounds_ns[SERIES_BUCKETS] = {MS, 5 * MS, 10 * MS, 20 * MS, 40 * MS, 60 * MS, 80 * MS,
	100 * MS, 250 * MS, 500 * MS, 750 * MS, 1000 * MS, 2500 * MS, 5000 * MS, 7500 * MS, 10000 * MS, 30000 * MS,
	120000 * MS, UINT64_MAX};
const uint64_t token_bounds[SERIES_BUCKETS] = {
	1, 4, 16, 64, 256, 1024, 4096, 16384, 65536, 262144, 1048576, 4194304, 16777216, 67108864, UINT64_MAX};

/* Names and figures are cleared at their first use, so that unused slots take no memory. */
struct shard_series {
	atomic_bool used[SLOTS + 1];
	struct series_figures figures[SLOTS + 1];
};

struct model_series {
	unsigned shard_count;
	atomic_uint count;
	_Atomic uint64_t hashes[SLOTS]; /* hashes of the names, which only operators choose; 0: free */
	atomic_bool named[SLOTS + 1];   /* readers may look at the slot */
	struct series_name names[SLOTS + 1];
	struct shard_series shards[];
};

static enum api operation_of(enum api api)
{
	return api_traits[api].operation ? api : API_CHAT_COMPLETIONS;
}

const char *series_operation(enum api api)
{
	return api_traits[operation_of(api)].operation;
}

struct model_series *model_series_open(unsigned shard_count)
{
	struct model_series *series = malloc(sizeof(*series) + shard_count * sizeof(series->shards[0]));

	if (!series)
		return NULL;
	memset(series, 0, offsetof(struct model_series, names));
	for (unsigned i = 0; i < shard_count; i++)
		memset(series->shards[i].used, 0, sizeof(series->shards[i].used));
	series->shard_count = shard_count;
	series->names[OTHER] = (struct series_name){"other", "other", "other", "other"};
	return series;
}

void model_series_close(struct model_series *series)
{
	free(series);
}

static size_t name_bytes(const char *name)
{
	return strnlen(name, SERIES_NAME_BYTES - 1);
}

static void name_slot(struct model_series *series, unsigned slot, const struct series_key *key)
{
	struct series_name *name = &series->names[slot];

	*name = (struct series_name){.operation = series_operation(key->api), .provider_kind = key->provider_kind};
	memcpy(name->model, key->model, name_bytes(key->model));
	memcpy(name->provider, key->provider, name_bytes(key->provider));
	atomic_fetch_add(&series->count, 1);
	atomic_store(&series->named[slot], true);
}

static unsigned find_slot(struct model_series *series, const struct series_key *key)
{
	uint64_t seed = XXH3_64bits(key->provider, name_bytes(key->provider)) + operation_of(key->api);
	uint64_t hash = (XXH3_64bits(key->model, name_bytes(key->model)) * 31 + seed) | UINT64_C(1) << 63;

	for (unsigned slot = hash % SLOTS;; slot = (slot + 1) % SLOTS) {
		uint64_t held = atomic_load(&series->hashes[slot]);

		if (!held && atomic_load(&series->count) >= MODEL_SERIES_MAX)
			return OTHER;
		if (!held && atomic_compare_exchange_strong(&series->hashes[slot], &held, hash)) {
			name_slot(series, slot, key);
			return slot;
		}
		if (held == hash)
			return slot;
	}
}

/* Half of the table is left to the series that calls begin. A model without capabilities is taken to be for chats. */
static void announce(
	struct model_series *series, const struct model_settings *model, const struct provider_settings *at)
{
	for (enum api api = 0; api < API_COUNT && atomic_load(&series->count) < MODEL_SERIES_MAX / 2; api++)
		if (api_traits[api].operation && !api_traits[api].counts &&
			(model->capabilities.count ? dialect_model_lists(model, api_traits[api].capability)
						   : api == API_CHAT_COMPLETIONS))
			find_slot(series, &(struct series_key){model->id, at->name, provider_telemetry_name(at), api});
}

void model_series_announce(struct model_series *series, const struct settings *settings)
{
	for (unsigned m = 0; m < settings->model_count; m++) {
		const struct model_settings *model = &settings->models[m];

		for (unsigned i = 0; i < model->deployment_count && !model->from_wildcard; i++)
			announce(series, model, &settings->providers[model->deployments[i].provider]);
	}
}

struct series_figures *model_series_find(struct model_series *series, unsigned shard, const struct series_key *key)
{
	unsigned slot = find_slot(series, key);
	struct shard_series *own = &series->shards[shard];

	if (!atomic_load(&own->used[slot])) {
		memset(&own->figures[slot], 0, sizeof(own->figures[slot]));
		atomic_store(&own->used[slot], true);
		if (slot == OTHER)
			atomic_store(&series->named[OTHER], true);
	}
	return &own->figures[slot];
}

void series_count_usage(struct series_figures *figures, const struct usage *usage, int64_t cost_nusd)
{
	if (usage->prompt_tokens)
		series_record(&figures->prompt_tokens, token_bounds, usage->prompt_tokens);
	if (usage->completion_tokens)
		series_record(&figures->completion_tokens, token_bounds, usage->completion_tokens);
	metric_add(&figures->cached_tokens, usage->cached_tokens);
	metric_add(&figures->reasoning_tokens, usage->reasoning_tokens);
	metric_add(&figures->cost_nusd, (uint64_t)cost_nusd);
}

/* The figures are nothing but counters. */
static void add_figures(struct series_figures *sum, const struct series_figures *one, struct series_part part)
{
	for (size_t at = part.from; at < part.to; at += sizeof(metric))
		metric_add((void *)((char *)sum + at), metric_get((const void *)((const char *)one + at)));
}

const struct series_name *model_series_next(
	const struct model_series *series, unsigned *position, struct series_figures *sum)
{
	return model_series_next_part(series, position, (struct series_part){0, sizeof(*sum)}, sum);
}

const struct series_name *model_series_next_part(
	const struct model_series *series, unsigned *position, struct series_part part, struct series_figures *sum)
{
	while (*position <= OTHER) {
		unsigned slot = (*position)++;

		if (!atomic_load(&series->named[slot]))
			continue;
		memset((char *)sum + part.from, 0, part.to - part.from);
		for (unsigned shard = 0; shard < series->shard_count; shard++)
			if (atomic_load(&series->shards[shard].used[slot]))
				add_figures(sum, &series->shards[shard].figures[slot], part);
		return &series->names[slot];
	}
	return NULL;
}

uint64_t series_count(const struct series_histogram *histogram)
{
	uint64_t count = 0;

	for (unsigned i = 0; i < SERIES_BUCKETS; i++)
		count += metric_get(&histogram->buckets[i]);
	return count;
}
