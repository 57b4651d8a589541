/* From blocks of receipts to columns in memory: see segment.h. */
#include "store/search/segment.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "core/clock.h"
#include "store/charges.h"

enum {
	NAMES_BYTES = 1 << 20, /* clients choose tags, so a segment also ends by size */
	BLOCK_WORK = 2,        /* reaching a block takes about as long as reading two receipts */
};

static_assert(BLOCK_RECEIPTS_MAX <= 1 << PLACE_INDEX_BITS, "a place names any receipt");

struct segment_builder *segment_builder_open(void)
{
	struct segment_builder *builder = malloc(sizeof(*builder)); /* most of `values` is never touched */

	if (!builder)
		return NULL;
	memset(builder->names, 0, sizeof(builder->names));
	segment_builder_clear(builder);
	return builder;
}

void segment_builder_close(struct segment_builder *builder)
{
	if (builder)
		segment_builder_clear(builder);
	free(builder);
}

void segment_builder_clear(struct segment_builder *builder)
{
	builder->segment = (struct segment){.oldest_ns = UINT64_MAX, .tag_columns = 1};
	for (unsigned column = 0; column < NAMED_COLUMNS; column++)
		names_clear(&builder->names[column]);
}

bool segment_builder_is_full(const struct segment_builder *builder)
{
	size_t bytes = 0;

	for (unsigned column = 0; column < DIMENSION_TAG + builder->segment.tag_columns; column++)
		bytes += builder->names[column].size;
	return builder->segment.rows >= SEGMENT_ROWS || bytes >= NAMES_BYTES;
}

struct adding {
	struct segment_builder *builder;
	struct receipt_filter filter; /* without the least cost, which is that of a whole request */
	bool has_filter;
	uint64_t place;
	int64_t whole_nusd;
};

static int add_row(void *context, const struct receipt *receipt, bool is_last)
{
	const struct adding *adding = context;
	struct segment_builder *builder = adding->builder;
	struct segment *segment = &builder->segment;
	const struct savings savings = receipt_savings(receipt);
	char memory[DIMENSION_VALUE_BYTES];
	const uint32_t row = segment->rows;

	if (adding->has_filter && !filter_matches(&adding->filter, receipt))
		return 0;
	if (row == SEGMENT_ROWS_MAX)
		return -EBADMSG;
	segment->rows++;
	for (; segment->tag_columns < receipt->tag_count; segment->tag_columns++)
		memset(builder->values[DIMENSION_TAG + segment->tag_columns], 0, row * sizeof(uint64_t));
	for (unsigned column = 0; column < DIMENSION_TAG + segment->tag_columns; column++) {
		int number = names_add(&builder->names[column], dimension_value(receipt, column, memory));

		if (number < 0)
			return number;
		builder->values[column][row] = (uint64_t)number;
	}
	builder->values[COLUMN_WALL_NS][row] = receipt->wall_ns;
	builder->values[COLUMN_PLACE][row] = adding->place;
	builder->values[COLUMN_REQUESTS][row] = is_last;
	builder->values[COLUMN_UNPRICED_CALLS][row] = receipt->cost_incomplete ? charges_unpriced_count(receipt) : 0;
	builder->values[COLUMN_OTHERS_NUSD][row] = (uint64_t)adding->whole_nusd - (uint64_t)receipt_total_nusd(receipt);
	builder->values[COLUMN_EXTERNAL_ID][row] = segment_hash_id(receipt->external_id);
	builder->values[COLUMN_UPSTREAM_MODEL][row] = segment_hash_upstream(receipt->upstream_model);
	builder->values[COLUMN_LATENCY_MS][row] = receipt->latency_ns / NS_PER_MS;
	builder->values[COLUMN_FIRST_TOKEN][row] = receipt->ttft_ns ? receipt->ttft_ns / NS_PER_MS + 1 : 0;
	builder->values[COLUMN_CACHED_TOKENS][row] = receipt->cached_tokens;
	builder->values[COLUMN_CACHE_WRITE_TOKENS][row] = receipt->cache_write_tokens;
	builder->values[COLUMN_MISS_NUSD][row] = (uint64_t)receipt->miss_nusd;
	builder->values[COLUMN_PROMPT_TOKENS][row] = receipt->prompt_tokens;
	builder->values[COLUMN_COMPLETION_TOKENS][row] = receipt->completion_tokens;
	builder->values[COLUMN_COST_NUSD][row] = (uint64_t)receipt_total_nusd(receipt);
	for (unsigned part = 0; part < SAVINGS_PARTS; part++)
		builder->values[COLUMN_SAVINGS_NUSD + part][row] = (uint64_t)savings.nusd[part];
	segment->oldest_ns = MIN(segment->oldest_ns, receipt->wall_ns);
	segment->newest_ns = MAX(segment->newest_ns, receipt->wall_ns);
	return 0;
}

int segment_builder_add(
	struct segment_builder *builder, const struct kv_walk *walk, const struct receipt_filter *filter)
{
	uint64_t block = block_of_key(kv_walk_key(walk));
	struct block_view view;
	struct receipt receipt;
	struct adding adding = {.builder = builder, .has_filter = filter};
	int rc = block_view_open(&view, kv_walk_value(walk));

	if (rc < 0)
		return -EBADMSG;
	if (filter)
		adding.filter = *filter;
	adding.filter.min_cost_nusd = 0;
	builder->segment.committed_ns = MAX(builder->segment.committed_ns, view.committed_ns);
	for (uint32_t i = 0; rc == 0 && i < view.count; i++) {
		if (!block_read_receipt(&view, i, &receipt))
			continue;
		adding.place = block << PLACE_INDEX_BITS | i;
		adding.whole_nusd = receipt_total_nusd(&receipt);
		if (!filter || (uint64_t)adding.whole_nusd >= filter->min_cost_nusd)
			rc = charges_each(&receipt, add_row, &adding);
	}
	return rc < 0 ? rc : BLOCK_WORK + (int)view.count;
}

void segment_builder_column(const struct segment_builder *builder, unsigned number, struct column *column)
{
	column->name_count = number < NAMED_COLUMNS ? builder->names[number].count : 0;
	column->names[0] = SLICE_NONE;
	for (uint32_t i = 1; i <= column->name_count; i++)
		column->names[i] = names_at(&builder->names[number], i);
	memcpy(column->values, builder->values[number], builder->segment.rows * sizeof(uint64_t));
}
