#include "core/metrics_print.h"

#include <inttypes.h>

/* Upper bounds of the buckets shown, in microseconds; the histograms themselves are finer. */
static const uint64_t bounds_us[] = {10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10000, 25000, 50000, 100000, 250000,
	500000, 1000000, 2500000, 5000000, 10000000, 30000000, 60000000, 120000000, 300000000, 600000000};

static const char *const type_names[] = {[METRICS_COUNTER] = "counter",
	[METRICS_GAUGE] = "gauge",
	[METRICS_HISTOGRAM] = "histogram",
	[METRICS_COUNTER_NS] = "counter",
	[METRICS_GAUGE_NS] = "gauge"};

uint64_t metrics_sum(struct metrics_shards shards, size_t offset)
{
	uint64_t total = 0;

	for (unsigned i = 0; i < shards.count; i++)
		total += metric_get((const void *)((const char *)shards.bases[i] + shards.offset + offset));
	return total;
}

void metrics_print_head(struct text *text, const char *name, enum metrics_type type, const char *help)
{
	text_format(text, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type_names[type]);
}

void metrics_print_one(struct text *text, const char *name, enum metrics_type type, const char *help, uint64_t value)
{
	metrics_print_head(text, name, type, help);
	text_format(text, "%s ", name);
	(type == METRICS_COUNTER_NS || type == METRICS_GAUGE_NS ? metrics_print_billionths : text_u64)(text, value);
	text_char(text, '\n');
}

/* The text format has these three escapes and no others. */
void metrics_print_label_value(struct text *text, const char *value)
{
	text_char(text, '"');
	for (struct slice rest = slice_of_string(value); rest.size;) {
		char first = rest.data[0];
		size_t bytes = (unsigned char)first < 0x80 ? 1 : text_utf8_bytes(rest.data, rest.size);

		if (first == '"' || first == '\\')
			text_char(text, '\\');
		if (first == '\n')
			text_literal(text, "\\n");
		else
			text_add(text, bytes ? slice_of(rest.data, bytes) : SLICE("\uFFFD"));
		rest = slice_after(rest, bytes ? bytes : 1);
	}
	text_char(text, '"');
}

void metrics_print_labelled(struct text *text, const char *name, const char *label, const char *value, uint64_t number)
{
	text_format(text, "%s{%s=", name, label);
	metrics_print_label_value(text, value);
	text_format(text, "} %" PRIu64 "\n", number);
}

void metrics_print_billionths(struct text *text, uint64_t value)
{
	text_usd(text, (int64_t)(value & INT64_MAX)); /* a sum that wraps looks like a restart, and is never negative */
}

static void print_histogram(struct text *text, struct metrics_shards shards, const char *name, size_t offset)
{
	uint64_t below = 0, count;
	unsigned bucket = 0;

	for (unsigned b = 0; b < countof(bounds_us); b++) {
		/* An internal bucket counts toward the first bound that is at or above its upper end. */
		while (bucket + 1 < HISTOGRAM_BUCKETS && histogram_bucket_floor(bucket + 1) <= bounds_us[b] * 1000)
			below += metrics_sum(
				shards, offset + offsetof(struct histogram, buckets) + bucket++ * sizeof(metric));
		text_format(text, "%s_bucket{le=\"", name);
		metrics_print_billionths(text, bounds_us[b] * 1000);
		text_format(text, "\"} %" PRIu64 "\n", below);
	}
	count = metrics_sum(shards, offset + offsetof(struct histogram, count));
	text_format(text, "%s_bucket{le=\"+Inf\"} %" PRIu64 "\n%s_sum ", name, count, name);
	metrics_print_billionths(text, metrics_sum(shards, offset + offsetof(struct histogram, sum)));
	text_format(text, "\n%s_count %" PRIu64 "\n", name, count);
}

/* Metrics with the same label value are one series, which is printed with the first of them. */
static void print_series(struct text *text, struct metrics_shards shards, const struct metrics_row *row, unsigned index)
{
	const char *value = row->label_value(index);
	uint64_t sum = 0;

	for (unsigned i = 0; i < row->label_count; i++) {
		if (strcmp(row->label_value(i), value) != 0)
			continue;
		if (i < index)
			return;
		sum += metrics_sum(shards, row->offset + i * sizeof(metric));
	}
	metrics_print_labelled(text, row->name, row->label, value, sum);
}

void metrics_print_rows(struct text *text, struct metrics_shards shards, const struct metrics_row *rows, size_t count)
{
	for (const struct metrics_row *row = rows; row < rows + count; row++) {
		if (row->type == METRICS_HISTOGRAM || row->label)
			metrics_print_head(text, row->name, row->type, row->help);
		else
			metrics_print_one(text, row->name, row->type, row->help, metrics_sum(shards, row->offset));
		if (row->type == METRICS_HISTOGRAM)
			print_histogram(text, shards, row->name, row->offset);
		for (unsigned i = 0; i < row->label_count; i++)
			print_series(text, shards, row, i);
	}
}
