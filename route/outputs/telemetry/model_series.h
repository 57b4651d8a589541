/*
 * Calls, time, tokens and cost by model, provider and operation. A series begins when it is announced, or with its
 * first call, and outlives reloads. Once there are MODEL_SERIES_MAX, further ones count together as "other". Shards
 * share the table of names, without a lock, and each has figures of its own. Any thread may read.
 */
#ifndef ROUTE_OUTPUTS_TELEMETRY_MODEL_SERIES_H
#define ROUTE_OUTPUTS_TELEMETRY_MODEL_SERIES_H

#include "core/metrics.h"
#include "core/text.h"
#include "proto/llm/chat/usage.h"
#include "store/api.h"

enum { MODEL_SERIES_MAX = 500, SERIES_NAME_BYTES = 256, SERIES_BUCKETS = 20 };

enum series_outcome { SERIES_OK, SERIES_ERROR, SERIES_GONE, SERIES_OUTCOMES };

/* Inclusive upper bounds of the buckets; the last one is UINT64_MAX. */
extern const uint64_t duration_bounds_ns[SERIES_BUCKETS], first_token_bounds_ns[SERIES_BUCKETS],
	token_bounds[SERIES_BUCKETS];

struct series_histogram {
	metric sum, buckets[SERIES_BUCKETS];
};

struct series_figures {
	struct series_histogram duration_ns[SERIES_OUTCOMES], first_token_ns, prompt_tokens, completion_tokens;
	metric cached_tokens, reasoning_tokens, cost_nusd;
};

struct series_name {
	const char *operation, *provider_kind; /* static */
	char model[SERIES_NAME_BYTES], provider[SERIES_NAME_BYTES];
};

struct series_key {
	const char *model, *provider, *provider_kind; /* the kind as telemetry names it */
	enum api api;
};

struct model_series;
struct settings;

struct model_series *model_series_open(unsigned shard_count); /* NULL: out of memory */
void model_series_close(struct model_series *series);

/* Begins the configured models' series at 0, since Prometheus does not count the value with which a series appears. */
void model_series_announce(struct model_series *series, const struct settings *settings);

/* Call on the shard with that index. */
struct series_figures *model_series_find(struct model_series *series, unsigned shard, const struct series_key *key);
void series_count_usage(struct series_figures *figures, const struct usage *usage, int64_t cost_nusd);

static inline void series_record(struct series_histogram *histogram, const uint64_t *bounds, uint64_t value)
{
	size_t bucket = 0;

	while (value > bounds[bucket])
		bucket++;
	metric_add(&histogram->buckets[bucket], 1);
	metric_add(&histogram->sum, value);
}

/* Walks the series, from *position 0 until NULL, and adds up each one's figures over the shards. */
const struct series_name *model_series_next(
	const struct model_series *series, unsigned *position, struct series_figures *sum);

/* The same for only these bytes of the figures. It leaves the rest of `sum` as it is. */
struct series_part {
	size_t from, to;
};
const struct series_name *model_series_next_part(
	const struct model_series *series, unsigned *position, struct series_part part, struct series_figures *sum);

uint64_t series_count(const struct series_histogram *histogram);

void model_series_print(const struct model_series *series, struct text *prometheus);

/* Returns OpenTelemetry's `gen_ai.operation.name` for the API, where the conventions have one. */
const char *series_operation(enum api api);

#endif
