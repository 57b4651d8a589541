#include "route/admin/what_if/comparison.h"

#include "route/admin/what_if/rows.h"

#include <math.h>

enum {
	OCTAVE_BUCKETS = 64, /* so a percentile is within 1 % */
	LATENCY_BUCKETS = 64 * OCTAVE_BUCKETS + 1,
	DIFFERENCE_BYTES = 4096,
	MODEL_BYTES = 512,
	FRAME_BYTES = 4096,
};

enum side { PAST, WHAT_IF, SIDES };
static const char *const side_names[SIDES] = {"past", "what_if"};

struct sums {
	uint64_t served, failed, over_budget, rate_limited, refused_otherwise;
	int64_t spend_nusd;
	uint64_t latency_us, latencies[LATENCY_BUCKETS]; /* served calls only */
};

struct group {
	uint64_t receipts, different;
	struct sums sides[SIDES];
};

struct model_sums {
	uint64_t requests[SIDES];
	int64_t spend_nusd[SIDES];
};

struct comparison {
	struct group replayed, repriced;
	uint64_t assumed, without_history;
	struct trie models;
	unsigned differences_max;
	struct text differences;
	char memory[];
};

struct comparison *comparison_open(unsigned differences_max)
{
	size_t bytes = (size_t)differences_max * DIFFERENCE_BYTES;
	struct comparison *comparison = calloc(1, sizeof(*comparison) + bytes);

	if (comparison) {
		comparison->differences_max = differences_max;
		comparison->differences = text_over(comparison->memory, bytes);
	}
	return comparison;
}

void comparison_close(struct comparison *comparison)
{
	if (comparison)
		trie_fini(&comparison->models);
	free(comparison);
}

/* Once a call has reached its plan, only its endpoint's budget can give it a 422. */
static void add_to_sums(struct sums *sums, const struct receipt *receipt, const struct outcome *outcome)
{
	sums->spend_nusd = add_nusd(sums->spend_nusd, outcome->cost_nusd);
	if (outcome->status == 200) {
		sums->served++;
		sums->latency_us += outcome->latency_ns / NS_PER_US;
		sums->latencies[lround(log2((double)outcome->latency_ns + 1) * OCTAVE_BUCKETS)]++;
	} else if (outcome->admitted || outcome->status == STATUS_CLIENT_GONE) {
		sums->failed++;
	} else if (outcome->status == 402 || (outcome->status == 422 && receipt->facts.size)) {
		sums->over_budget++;
	} else if (outcome->status == 429) {
		sums->rate_limited++;
	} else {
		sums->refused_otherwise++;
	}
}

static bool add_to_model(struct comparison *comparison, enum side side, const struct outcome *outcome)
{
	struct model_sums *sums;

	if (!outcome->model.data || (outcome->status != 200 && !outcome->cost_nusd))
		return true;
	sums = row_of(&comparison->models, outcome->model, sizeof(*sums));
	if (!sums)
		return false;
	sums->requests[side]++;
	sums->spend_nusd[side] = add_nusd(sums->spend_nusd[side], outcome->cost_nusd);
	return true;
}

static void print_outcome(struct text *json, const struct outcome *outcome)
{
	text_char(json, '{');
	json_put_u64(json, "status", outcome->status);
	json_put_text_or_null(json, "model", outcome->model);
	json_put_text_or_null(json, "provider", outcome->provider);
	json_put_text_or_null(json, "credential", outcome->credential);
	json_put_usd(json, "cost_usd", outcome->cost_nusd);
	text_milli(json_put(json, "latency_ms"), outcome->latency_ns / NS_PER_US);
	text_char(json, '}');
}

static void print_difference(struct text *json, const struct receipt *receipt, const struct replay_result *result)
{
	char id[REQUEST_ID_BYTES];

	request_id_print(&receipt->request_id, id);
	json_put_object(json, NULL);
	json_put_text(json, "request_id", slice_of(id, sizeof(id)));
	json_put_time(json, "timestamp", receipt->wall_ns);
	json_put_text(json, "key_id", receipt->key_id);
	json_put_text_or_null(json, "requested_model", receipt->requested_model);
	json_put_bool(json, "replayed", result->replayed);
	print_outcome(json_put(json, side_names[PAST]), &result->past);
	print_outcome(json_put(json, side_names[WHAT_IF]), &result->what_if);
	text_char(json, '}');
}

static uint64_t different_count(const struct comparison *comparison)
{
	return comparison->replayed.different + comparison->repriced.different;
}

bool comparison_add(struct comparison *comparison, const struct receipt *receipt, const struct replay_result *result)
{
	struct group *group = result->replayed ? &comparison->replayed : &comparison->repriced;
	bool differs = outcome_differs(&result->past, &result->what_if);

	if (differs && different_count(comparison) < comparison->differences_max)
		print_difference(&comparison->differences, receipt, result);
	group->receipts++;
	group->different += differs;
	comparison->assumed += result->assumed;
	comparison->without_history += result->without_history;
	add_to_sums(&group->sides[PAST], receipt, &result->past);
	add_to_sums(&group->sides[WHAT_IF], receipt, &result->what_if);
	return add_to_model(comparison, PAST, &result->past) && add_to_model(comparison, WHAT_IF, &result->what_if);
}

static uint64_t percentile_us(const struct sums *sums, unsigned percent)
{
	uint64_t count = sums->latencies[0];
	unsigned bucket = 0;

	while (count * 100 < sums->served * percent)
		count += sums->latencies[++bucket];
	return (uint64_t)(exp2((double)bucket / OCTAVE_BUCKETS) / NS_PER_US);
}

static void print_latency(struct text *json, const struct sums *sums)
{
	if (!json_put_known(json, "latency_ms", sums->served))
		return;
	text_char(json, '{');
	text_milli(json_put(json, "mean"), sums->latency_us / sums->served);
	text_milli(json_put(json, "p50"), percentile_us(sums, 50));
	text_milli(json_put(json, "p95"), percentile_us(sums, 95));
	text_milli(json_put(json, "p99"), percentile_us(sums, 99));
	text_char(json, '}');
}

static void print_sums(struct text *json, const struct sums *sums)
{
	text_char(json, '{');
	json_put_u64(json, "served", sums->served);
	json_put_u64(json, "refused", sums->over_budget + sums->rate_limited + sums->refused_otherwise);
	json_put_u64(json, "failed", sums->failed);
	json_put_usd(json, "spend_usd", sums->spend_nusd);
	json_put_object(json, "refusals");
	json_put_u64(json, "budget", sums->over_budget);
	json_put_u64(json, "rate_limit", sums->rate_limited);
	json_put_u64(json, "other", sums->refused_otherwise);
	text_char(json, '}');
	print_latency(json, sums);
	text_char(json, '}');
}

static void print_group(struct text *json, const struct group *group)
{
	text_char(json, '{');
	json_put_u64(json, "receipts", group->receipts);
	json_put_u64(json, "different", group->different);
	for (enum side side = 0; side < SIDES; side++)
		print_sums(json_put(json, side_names[side]), &group->sides[side]);
	text_char(json, '}');
}

static void print_models(struct text *json, const struct trie *models)
{
	text_char(json, '[');
	for (const struct trie_entry *at = NULL; row_next(models, &at);) {
		const struct model_sums *sums = at->value;

		json_put_object(json, NULL);
		json_put_text(json, "model", at->name);
		for (enum side side = 0; side < SIDES; side++) {
			json_put_object(json, side_names[side]);
			json_put_u64(json, "requests", sums->requests[side]);
			json_put_usd(json, "spend_usd", sums->spend_nusd[side]);
			text_char(json, '}');
		}
		text_char(json, '}');
	}
	text_char(json, ']');
}

bool comparison_print(
	const struct comparison *comparison, struct coverage coverage, struct slice ignored, struct text *json)
{
	size_t bytes =
		FRAME_BYTES + ignored.size + comparison->models.count * MODEL_BYTES + comparison->differences.size;

	*json = text_over(malloc(bytes), bytes);
	if (!json->data)
		return false;
	coverage.receipts = comparison->replayed.receipts + comparison->repriced.receipts;
	text_literal(json, "{\"object\":\"what_if\"");
	coverage_print(json, &coverage);
	print_group(json_put(json, "replayed"), &comparison->replayed);
	print_group(json_put(json, "repriced"), &comparison->repriced);
	json_put_u64(json, "assumed", comparison->assumed);
	json_put_u64(json, "without_history", comparison->without_history);
	json_put_array(json, "ignored");
	text_append(json, ignored, "]");
	print_models(json_put(json, "models"), &comparison->models);
	json_put_array(json, "differences");
	text_append(json, text_slice(&comparison->differences), "]");
	json_put_bool(json, "has_more", different_count(comparison) > comparison->differences_max);
	text_literal(json, "}\n");
	return !json->full && !comparison->differences.full;
}
