#include "store/search/timings.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "core/array.h"
#include "core/json_write.h"
#include "store/search/groups.h"

enum {
	DOUBLINGS_IN_ALL_MAX = 8 * STORE_GROUPS_MAX, /* 64 MiB */
	BUCKETS = TIMING_DOUBLINGS * TIMING_STEPS,
	BUCKET_JSON_BYTES = 24,
	ROW_BYTES = 16 * DIMENSION_VALUE_BYTES + TIMINGS * BUCKETS * BUCKET_JSON_BYTES,
};

const char *const timing_names[TIMINGS] = {"latency_ms", "ttft_ms"};

static unsigned bucket_of(uint64_t ms)
{
	unsigned shift;

	if (ms < TIMING_STEPS)
		return (unsigned)ms;
	shift = 63u - (unsigned)__builtin_clzll(ms) - TIMING_STEP_BITS;
	return MIN(shift * TIMING_STEPS + (unsigned)(ms >> shift), BUCKETS - 1u);
}

static uint64_t middle_ms(unsigned bucket)
{
	if (bucket < TIMING_STEPS)
		return bucket;
	return ((uint64_t)(2 * (TIMING_STEPS + bucket % TIMING_STEPS) + 1) << (bucket / TIMING_STEPS - 1)) / 2;
}

int timings_reserve(struct timings *timings, uint32_t group_count)
{
	if (group_count > STORE_GROUPS_MAX)
		return -E2BIG;
	if (!ARRAY_RESERVE(timings->rows, timings->row_capacity, (size_t)group_count + 1))
		return -ENOMEM;
	while (timings->row_count <= group_count)
		timings->rows[timings->row_count++] = (struct timing_row){0};
	return 0;
}

int timings_add(struct timings *timings, struct timing_row *row, enum timing timing, uint64_t ms, uint32_t count)
{
	unsigned bucket = bucket_of(ms);
	uint32_t *number = &row->doublings[timing][bucket / TIMING_STEPS];

	if (!*number) {
		if (timings->bucket_count == DOUBLINGS_IN_ALL_MAX)
			return -E2BIG;
		if (!ARRAY_RESERVE(timings->buckets, timings->bucket_capacity, timings->bucket_count + 1))
			return -ENOMEM;
		memset(timings->buckets[timings->bucket_count], 0, sizeof(*timings->buckets));
		*number = (uint32_t)++timings->bucket_count;
	}
	timings->buckets[*number - 1][bucket % TIMING_STEPS] += count;
	return 0;
}

void timings_clear(struct timings *timings)
{
	free(timings->rows);
	free(timings->buckets);
	*timings = (struct timings){0};
}

/* ---- the response ---- */

static void print_buckets(const uint32_t counts[static BUCKETS], struct text *json)
{
	json_put_array(json, "buckets");
	for (unsigned bucket = 0; bucket < BUCKETS; bucket++) {
		if (!counts[bucket])
			continue;
		json_put_array(json, NULL);
		json_put_u64(json, NULL, middle_ms(bucket));
		json_put_u64(json, NULL, counts[bucket]);
		text_char(json, ']');
	}
	text_char(json, ']');
}

/* A percentile is the least time that so many percent of the times do not exceed. */
static void print_timing(const uint32_t counts[static BUCKETS], bool with_buckets, struct text *json)
{
	static const struct {
		const char *name;
		unsigned percent;
	} percentiles[] = {{"p50", 50}, {"p95", 95}, {"p99", 99}};
	uint64_t count = 0, seen = 0;
	unsigned end = 0;

	for (unsigned bucket = 0; bucket < BUCKETS; bucket++)
		count += counts[bucket];
	if (!count) {
		text_literal(json, "null");
		return;
	}
	text_char(json, '{');
	json_put_u64(json, "count", count);
	for (size_t i = 0; i < countof(percentiles); i++) {
		while (100 * seen < count * percentiles[i].percent)
			seen += counts[end++];
		json_put_u64(json, percentiles[i].name, middle_ms(end - 1));
	}
	if (with_buckets)
		print_buckets(counts, json);
	text_char(json, '}');
}

static void print_figures(
	const struct timings *timings, const struct timing_row *row, bool with_buckets, struct text *json)
{
	json_put_u64(json, "requests", row->requests);
	json_put_u64(json, "errors", row->errors);
	for (enum timing timing = 0; timing < TIMINGS; timing++) {
		uint32_t counts[BUCKETS] = {0};

		for (size_t i = 0; i < TIMING_DOUBLINGS; i++)
			if (row->doublings[timing][i])
				memcpy(&counts[i * TIMING_STEPS], timings->buckets[row->doublings[timing][i] - 1],
					sizeof(*timings->buckets));
		print_timing(counts, with_buckets, json_put(json, timing_names[timing]));
	}
	text_char(json, '}');
}

struct ranked {
	const struct timing_row *row;
	struct slice name;
};

static int busiest_first(const void *left, const void *right)
{
	const struct ranked *a = left, *b = right;

	if (a->row->requests != b->row->requests)
		return a->row->requests < b->row->requests ? 1 : -1;
	return slice_compare(a->name, b->name);
}

static int print_ranked(
	const struct timings *timings, const struct ranked *ranked, uint32_t count, struct store_query *query)
{
	LOCAL_TEXT(json, ROW_BYTES);
	int rc;

	groups_print_head(query, &json);
	for (rc = page_add(query, text_slice(&json)); rc == 0 && query->count < MIN(count, query->limit);
		query->count++) {
		json.size = 0;
		groups_print_names(query, ranked[query->count].name, &json);
		print_figures(timings, ranked[query->count].row, query->with_buckets, &json);
		rc = page_add(query, text_slice(&json));
	}
	json.size = 0;
	text_literal(&json, "],\"total\":{");
	print_figures(timings, timings->rows, query->with_buckets, &json);
	json_put_bool(&json, "has_more", count > query->limit);
	text_char(&json, '}');
	return rc < 0 ? rc : page_add(query, text_slice(&json));
}

int timings_print(const struct timings *timings, const struct names *names, struct store_query *query)
{
	struct ranked *ranked = calloc((size_t)names->count + 1, sizeof(*ranked));
	int rc;

	if (!ranked)
		return -ENOMEM;
	for (uint32_t i = 0; i < names->count; i++)
		ranked[i] = (struct ranked){&timings->rows[i + 1], names_at(names, i + 1)};
	qsort(ranked, names->count, sizeof(*ranked), busiest_first);
	rc = print_ranked(timings, ranked, names->count, query);
	free(ranked);
	return rc;
}
