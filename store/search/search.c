#include "store/search/search.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
	SEGMENTS_A_SLICE = 32, /* some 0.1 ms each; other queries have their turn between slices */
	RECEIPTS_IN_MEMORY = 512,
};

static_assert(COLUMN_BLOOM < 64, "a column is a bit of search->loaded");

static bool is_loaded(const struct search *search, unsigned number)
{
	return search->loaded >> number & 1;
}

static int load_row(struct search *search, unsigned number)
{
	int rc = search->stored ? segment_get(search->kv, &search->segment, number, &search->rows[number]) : 0;

	if (rc == 0)
		search->loaded |= UINT64_C(1) << number;
	return rc;
}

static int load_column(struct search *search, unsigned number)
{
	int rc;

	if (!search->columns[number])
		search->columns[number] = malloc(sizeof(struct column));
	rc = search->columns[number] ? load_row(search, number) : -ENOMEM;
	if (rc < 0)
		return rc;
	if (search->stored)
		return column_decode(search->rows[number].value, search->segment.rows, search->columns[number]);
	segment_builder_column(search->builder, number, search->columns[number]);
	return 0;
}

const struct column *search_column(struct search *search, unsigned number)
{
	if (!search->error && !is_loaded(search, number))
		search->error = load_column(search, number);
	return search->error ? NULL : search->columns[number];
}

static void release_columns(struct search *search)
{
	for (unsigned number = 0; search->stored && number <= COLUMN_BLOOM; number++)
		if (is_loaded(search, number))
			kv_row_fini(&search->rows[number]);
	search->loaded = 0;
	search->error = 0;
}

/* ---- the filter over a stored segment: these return whether a row is left, and false after an error ---- */

static bool any_match(const struct search *search)
{
	return !search->error && memchr(search->matches, 1, search->segment.rows);
}

static bool keep_between(struct search *search, unsigned number, uint64_t least, uint64_t most)
{
	const struct column *column = search_column(search, number);

	for (uint32_t i = 0, rows = search->segment.rows; column && i < rows; i++)
		search->matches[i] &= column->values[i] - least <= most - least;
	return any_match(search);
}

int search_keep_requests(struct search *search)
{
	keep_between(search, COLUMN_REQUESTS, 1, 1);
	return search->error;
}

static bool keep_dearer(struct search *search, uint64_t least_nusd)
{
	const struct column *own = search_column(search, COLUMN_COST_NUSD);
	const struct column *others = search_column(search, COLUMN_OTHERS_NUSD);

	for (uint32_t i = 0, rows = search->segment.rows; own && others && i < rows; i++)
		search->matches[i] &= own->values[i] + others->values[i] >= least_nusd;
	return any_match(search);
}

static void mark_name(const struct column *column, struct slice name, size_t rows, uint8_t *restrict marks)
{
	uint32_t number = 0;

	while (number <= column->name_count && !slice_equal(column->names[number], name))
		number++;
	for (size_t i = 0; i < rows; i++)
		marks[i] |= (uint32_t)column->values[i] == number;
}

int search_mark_errors(struct search *search, uint8_t marks[static SEGMENT_ROWS_MAX])
{
	const struct column *classes = search_column(search, DIMENSION_STATUS_CLASS);

	if (!classes)
		return search->error;
	memset(marks, 0, search->segment.rows);
	mark_name(classes, SLICE("4xx"), search->segment.rows, marks);
	mark_name(classes, SLICE("5xx"), search->segment.rows, marks);
	return 0;
}

static bool may_hold(struct search *search, unsigned number, struct slice name)
{
	if (!search->error && !is_loaded(search, COLUMN_BLOOM))
		search->error = load_row(search, COLUMN_BLOOM);
	return !search->error && segment_may_hold(search->rows[COLUMN_BLOOM].value, number, name);
}

static bool keep_external_id(struct search *search, struct slice id)
{
	uint64_t hash = segment_hash_id(id);

	return may_hold(search, COLUMN_EXTERNAL_ID, id) && keep_between(search, COLUMN_EXTERNAL_ID, hash, hash);
}

static bool keep_equal(struct search *search, enum dimension dimension, struct slice name)
{
	unsigned end = dimension + (dimension == DIMENSION_TAG && name.size ? search->segment.tag_columns : 1);
	uint8_t marks[SEGMENT_ROWS_MAX] = {0};

	for (unsigned number = dimension; number < end; number++)
		if (may_hold(search, number, name) && search_column(search, number))
			mark_name(search->columns[number], name, search->segment.rows, marks);
	for (size_t i = 0; i < SEGMENT_ROWS_MAX; i++)
		search->matches[i] &= marks[i];
	return any_match(search);
}

/* The Bloom filter knows only whole values, so it cannot rule a part out. */
static bool keep_by_part(struct search *search, enum dimension dimension)
{
	const struct column *column = search_column(search, dimension);
	uint8_t has[SEGMENT_ROWS_MAX + 1];

	for (uint32_t i = 0; column && i <= column->name_count; i++)
		has[i] = filter_selects(&search->filter, dimension, column->names[i]);
	for (uint32_t i = 0, rows = search->segment.rows; column && i < rows; i++)
		search->matches[i] &= column->values[i] <= column->name_count && has[column->values[i]];
	return any_match(search);
}

static bool keep_within(struct search *search, const struct bounds *bounds)
{
	uint8_t before[SEGMENT_ROWS_MAX], kept[SEGMENT_ROWS_MAX] = {0};

	memcpy(before, search->matches, sizeof(before));
	for (unsigned i = 0; i < bounds->count && !search->error; i++) {
		memcpy(search->matches, before, sizeof(before));
		if ((bounds->of_teams && !keep_equal(search, DIMENSION_TEAM, bounds->ids[i])) ||
			!keep_equal(search, DIMENSION_WORKSPACE, bounds->workspaces[i]))
			continue;
		for (size_t row = 0; row < SEGMENT_ROWS_MAX; row++)
			kept[row] |= search->matches[row];
	}
	memcpy(search->matches, kept, sizeof(kept));
	return any_match(search);
}

static bool apply_filter(struct search *search)
{
	const struct receipt_filter *filter = &search->filter;
	uint64_t last_ns = filter->until_ns - 1; /* 0, which means no end, wraps to the greatest time */
	bool left = !filter->external_id.data || keep_external_id(search, filter->external_id); /* it leaves least */

	if (left && filter->bounds)
		left = keep_within(search, filter->bounds);
	for (enum dimension d = 0; left && d < FILTER_DIMENSIONS; d++)
		if (filter->equals[d].data)
			left = dimension_has_parts(d) || filter_other_values(filter, d).size
				       ? keep_by_part(search, d)
				       : keep_equal(search, d, filter->equals[d]);
	if (left && filter->min_latency_ms)
		left = keep_between(search, COLUMN_LATENCY_MS, filter->min_latency_ms, UINT64_MAX);
	if (left && filter->min_cost_nusd)
		left = keep_dearer(search, filter->min_cost_nusd);
	if (left && (search->segment.oldest_ns < filter->since_ns || search->segment.newest_ns > last_ns))
		left = keep_between(search, COLUMN_WALL_NS, filter->since_ns, last_ns);
	return left;
}

/* ---- the walk ---- */

static bool overlaps(const struct segment *segment, const struct receipt_filter *filter)
{
	uint64_t last_ns = filter->until_ns - 1;

	return segment->rows && filter->since_ns <= last_ns && segment->newest_ns >= filter->since_ns &&
	       segment->oldest_ns <= last_ns;
}

static int visit(struct search *search, const struct collector *collector, const struct segment *segment, bool stored)
{
	int rc = 0;

	search->segment = *segment;
	search->stored = stored;
	if (overlaps(segment, &search->filter)) {
		memset(search->matches, 1, sizeof(search->matches));
		rc = !stored || apply_filter(search) ? collector->take(search) : search->error;
		release_columns(search);
	}
	if (rc == 0)
		search->block = segment->committed_ns < search->filter.since_ns ? 0 : segment->first_block - 1;
	return rc;
}

static int read_blocks(struct search *search, struct kv_walk *walk, uint64_t floor)
{
	struct segment *segment = &search->builder->segment;
	int work = 0;

	for (block_seek_back(walk, search->block); kv_walk_valid(walk); kv_walk_previous(walk)) {
		int rc;

		segment->first_block = block_of_key(kv_walk_key(walk));
		if (segment->first_block <= floor)
			break;
		if (!work)
			segment->last_block = segment->first_block;
		rc = segment_builder_add(search->builder, walk, &search->filter);
		if (rc < 0)
			return rc;
		work += rc;
		if (work >= RECEIPTS_IN_MEMORY)
			return 0;
	}
	segment->first_block = floor + 1;
	if (!work)
		segment->committed_ns = UINT64_MAX; /* not known */
	return kv_walk_error(walk);
}

/* Searches some of the blocks above `floor`. */
static int visit_blocks(struct search *search, const struct collector *collector, uint64_t floor)
{
	struct kv_walk *walk = kv_walk_open(search->kv, KV_RECEIPTS);
	int rc;

	if (!walk)
		return -EIO;
	segment_builder_clear(search->builder);
	rc = read_blocks(search, walk, floor);
	kv_walk_close(walk);
	return rc < 0 ? rc : visit(search, collector, &search->builder->segment, false);
}

/* Invariant: `walk` is at the last segment that ends at search->block or earlier. */
static int visit_next(struct search *search, const struct collector *collector, struct kv_walk *walk)
{
	struct segment segment;
	int rc = segment_at(walk, &segment);

	if (rc < 0)
		return rc;
	if (segment.last_block < search->block)
		return visit_blocks(search, collector, MAX(segment.last_block, search->floor));
	rc = segment.last_block == search->block ? visit(search, collector, &segment, true) : 0;
	kv_walk_previous(walk);
	return rc == -ENOENT ? visit_blocks(search, collector, segment.first_block - 1) : rc;
}

static int run_slice(struct search *search, const struct collector *collector)
{
	struct kv_walk *walk;
	int rc = 0;

	if (search->expired.day < search->expired.end_day)
		return expired_read_summaries(search, collector);
	walk = kv_walk_open(search->kv, KV_INDEX);
	if (!walk)
		return -EIO;
	segment_seek_back(walk, search->block);
	for (unsigned i = 0; rc == 0 && search->block > search->floor && i < SEGMENTS_A_SLICE; i++)
		rc = visit_next(search, search->expired.counts_receipts ? &expired_counter : collector, walk);
	kv_walk_close(walk);
	if (rc == 0)
		rc = search->block > search->floor ? -EAGAIN : expired_end_walk(search);
	return rc < 0 ? rc : collector->print(search);
}

static int open_search(struct kv *kv, struct store_query *query, const struct collector *collector)
{
	struct search *search = query->search = malloc(sizeof(*search));
	int rc;

	if (!search)
		return -ENOMEM;
	*search = (struct search){.kv = kv,
		.query = query,
		.state = calloc(1, collector->state_bytes),
		.filter = query->filter,
		.block = UINT64_MAX,
		.builder = segment_builder_open()};
	if (!search->state || !search->builder)
		return -ENOMEM;
	rc = collector->begin ? collector->begin(search) : 0;
	return rc == 0 && collector->take_summary && !query->of_runs ? expired_begin(search) : rc;
}

static void close_search(struct search *search, const struct collector *collector)
{
	if (search->state && collector->end)
		collector->end(search);
	for (unsigned number = 0; number < COLUMN_BLOOM; number++)
		free(search->columns[number]);
	segment_builder_close(search->builder);
	free(search->state);
	free(search);
}

int search_run(struct kv *kv, struct store_query *query, const struct collector *collector)
{
	int rc = query->slice_count ? 0 : open_search(kv, query, collector);

	if (rc == 0)
		rc = run_slice(query->search, collector);
	if (rc != -EAGAIN && query->search)
		close_search(query->search, collector);
	return rc;
}
