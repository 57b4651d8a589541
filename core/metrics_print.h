/*
 * Metrics as Prometheus text. A module keeps a struct of metrics on each shard and prints their sums from a table of
 * rows. Any thread may print. Every function appends to `text`, which may come out full.
 */
#ifndef CORE_METRICS_PRINT_H
#define CORE_METRICS_PRINT_H

#include "core/metrics.h"
#include "core/text.h"

#include <stddef.h>

/* A struct that every shard has, at `offset` bytes after each of the `count` bases. */
struct metrics_shards {
	const void *const *bases;
	unsigned count;
	size_t offset;
};

/* Narrows `shards` to the member at `offset` in their struct. */
static inline struct metrics_shards metrics_member(struct metrics_shards shards, size_t offset)
{
	shards.offset += offset;
	return shards;
}

uint64_t metrics_sum(struct metrics_shards shards, size_t offset);

/* The last two hold billionths, as of a second or a dollar, are printed in whole units, and take no label. */
enum metrics_type { METRICS_COUNTER, METRICS_GAUGE, METRICS_HISTOGRAM, METRICS_COUNTER_NS, METRICS_GAUGE_NS };

struct metrics_row {
	const char *name;
	enum metrics_type type;
	const char *help;
	size_t offset; /* locates a metric, or a histogram of nanoseconds that is printed in seconds */
	/* With a label, `offset` locates an array of `label_count` metrics. */
	const char *label;
	const char *(*label_value)(unsigned index);
	unsigned label_count;
};

void metrics_print_rows(struct text *text, struct metrics_shards shards, const struct metrics_row *rows, size_t count);

/* These print the metric families that no row describes. */
void metrics_print_head(struct text *text, const char *name, enum metrics_type type, const char *help);
void metrics_print_one(struct text *text, const char *name, enum metrics_type type, const char *help, uint64_t value);
void metrics_print_labelled(struct text *text, const char *name, const char *label, const char *value, uint64_t number);
void metrics_print_label_value(struct text *text, const char *value); /* with its quotes */
void metrics_print_billionths(struct text *text, uint64_t value);

#endif
