/*
 * Each day's rows are stored in the order of their names, so the days are merged as sorted lists are. One walk serves
 * them all, which makes the sums those of one moment.
 */
#include "store/spend_totals.h"

#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "core/array.h"
#include "core/text.h"
#include "store/spend.h"

enum {
	DAY_BYTES = 4,
	/* A piece of an export needs few rows of each day, so a source reads ahead twice as far each time. */
	AHEAD_ROWS_FIRST = 8,
	AHEAD_ROWS_MAX = 128,
};

/* The stored rows under one prefix. */
struct source {
	char prefix[2 + DAY_BYTES];
	size_t prefix_bytes;
	struct spend_rows ahead;
	size_t ahead_max, next;
	struct slice name; /* of the next row; NULL data: none is left */
};

struct merge {
	struct kv_walk *walk;
	const struct store_query *query;
	bool names_have_days;
	struct source **heap; /* the source with the first name is on top */
	size_t count, capacity;
};

int spend_rows_append(struct spend_rows *rows, struct slice name, const struct counter *counter)
{
	if (rows->count == SPEND_NAMES_MAX)
		return -E2BIG;
	if (!ARRAY_RESERVE(rows->list, rows->capacity, rows->count + 1) ||
		!ARRAY_RESERVE(rows->names, rows->names_capacity, rows->names_size + name.size))
		return -ENOMEM;
	rows->list[rows->count++] = (struct spend_row){rows->names_size, name.size, *counter};
	if (name.size)
		memcpy(rows->names + rows->names_size, name.data, name.size);
	rows->names_size += name.size;
	return 0;
}

void spend_rows_fini(struct spend_rows *rows)
{
	free(rows->list);
	free(rows->names);
}

/* ---- one source ---- */

/* Returns the day with which `name` begins, or -1 unless that is one of the query's. */
static int64_t day_of(const struct store_query *query, struct slice name)
{
	uint32_t day;

	if (name.size < DAY_BYTES)
		return -1;
	memcpy(&day, name.data, DAY_BYTES);
	day = be32toh(day);
	return day >= query->from_day && day <= query->to_day ? (int64_t)day : -1;
}

static void point_at(struct source *source, size_t next)
{
	source->next = next;
	source->name =
		next < source->ahead.count ? spend_row_name(&source->ahead, &source->ahead.list[next]) : SLICE_NONE;
}

/* Reads the rows from the name `first` on, or from the name behind it. */
static int read_ahead(const struct merge *merge, struct source *source, struct slice first, bool is_behind)
{
	const struct slice prefix = slice_of(source->prefix, source->prefix_bytes);
	LOCAL_TEXT(start, 2 * COUNTER_KEY_BYTES_MAX);
	int rc = 0;

	text_append(&start, prefix, first, slice_of("", is_behind));
	source->ahead.count = source->ahead.names_size = 0;
	source->ahead_max = MIN(MAX(2 * source->ahead_max, (size_t)AHEAD_ROWS_FIRST), (size_t)AHEAD_ROWS_MAX);
	for (kv_walk_seek(merge->walk, text_slice(&start));
		rc == 0 && source->ahead.count < source->ahead_max && kv_walk_valid(merge->walk);
		kv_walk_next(merge->walk)) {
		const struct slice key = kv_walk_key(merge->walk), name = slice_after(key, prefix.size);
		struct counter counter;

		if (!slice_starts_with(key, prefix) || (merge->names_have_days && day_of(merge->query, name) < 0))
			break;
		rc = name.size > COUNTER_KEY_BYTES_MAX ? -EIO : counters_read_row(kv_walk_value(merge->walk), &counter);
		if (rc == 0)
			rc = spend_rows_append(&source->ahead, name, &counter);
	}
	point_at(source, 0);
	return rc < 0 ? rc : kv_walk_error(merge->walk);
}

static int advance(const struct merge *merge, struct source *source)
{
	if (source->next + 1 == source->ahead_max)
		return read_ahead(merge, source, source->name, true);
	point_at(source, source->next + 1);
	return 0;
}

static void close_source(struct source *source)
{
	spend_rows_fini(&source->ahead);
	free(source);
}

/* ---- which sources ---- */

static int add_source(struct merge *merge, struct slice prefix, struct slice first, bool is_behind)
{
	struct source *source =
		ARRAY_RESERVE(merge->heap, merge->capacity, merge->count + 1) ? calloc(1, sizeof(*source)) : NULL;
	int rc;

	if (!source)
		return -ENOMEM;
	memcpy(source->prefix, prefix.data, prefix.size);
	source->prefix_bytes = prefix.size;
	rc = read_ahead(merge, source, first, is_behind);
	if (source->name.data)
		merge->heap[merge->count++] = source;
	else
		close_source(source);
	return rc;
}

static int add_days(struct merge *merge, struct slice after)
{
	const struct store_query *query = merge->query;
	char key[COUNTER_KEY_BYTES_MAX];
	int rc = 0;

	for (int64_t day = query->from_day; rc == 0 && day <= query->to_day; day++) {
		const struct slice prefix =
			slice_of(key, counters_day_key(key, query->dimension, (uint32_t)day, SLICE("")));

		kv_walk_seek(merge->walk, prefix);
		if (!kv_walk_valid(merge->walk) || !slice_starts_with(kv_walk_key(merge->walk), slice_of(key, 2)) ||
			(day = day_of(query, slice_after(kv_walk_key(merge->walk), 2))) < 0)
			return kv_walk_error(merge->walk);
		memcpy(key, kv_walk_key(merge->walk).data, prefix.size);
		rc = add_source(merge, prefix, after.data ? after : SLICE(""), after.data);
	}
	return rc;
}

static int add_sources(struct merge *merge, struct slice after)
{
	const struct store_query *query = merge->query;
	const bool daily = query->spend_export && query->spend_export->daily;
	const char named[] = {(char)(query->dimension | (daily ? COUNTER_OF_DAY : 0)), 0};
	const char rest[] = {(char)query->dimension, 1}; /* the names that found no room, as one empty name */
	const uint32_t from_day = htobe32(query->from_day);
	struct slice first = SLICE("");
	int rc = 0;

	if (daily || query->dimension == COUNTER_DAY) {
		merge->names_have_days = true;
		first = slice_of(&from_day, DAY_BYTES);
	} else if (query->from_day || query->to_day != UINT32_MAX || counter_has_days_alone(query->dimension)) {
		return add_days(merge, after);
	} else if (!after.data) {
		rc = add_source(merge, slice_of(rest, 2), first, false);
	}
	return rc < 0 ? rc : add_source(merge, slice_of(named, 2), after.data ? after : first, after.data);
}

/* ---- merging ---- */

static void sift_down(struct merge *merge, size_t at)
{
	struct source **heap = merge->heap, *sinking = heap[at];

	for (size_t child; (child = 2 * at + 1) < merge->count; at = child) {
		child += child + 1 < merge->count && slice_compare(heap[child + 1]->name, heap[child]->name) < 0;
		if (slice_compare(sinking->name, heap[child]->name) <= 0)
			break;
		heap[at] = heap[child];
	}
	heap[at] = sinking;
}

static int take_top(struct merge *merge, struct counter *sum)
{
	struct source *top = merge->heap[0];
	int rc;

	counter_add(sum, &top->ahead.list[top->next].counter);
	rc = advance(merge, top);
	if (!top->name.data) {
		merge->heap[0] = merge->heap[--merge->count];
		close_source(top);
	}
	if (merge->count)
		sift_down(merge, 0);
	return rc;
}

static int visit_first_name(struct merge *merge, spend_visit *visit, void *context)
{
	char memory[COUNTER_KEY_BYTES_MAX];
	struct slice name = merge->heap[0]->name;
	struct counter sum = {0};
	int rc;

	name.data = memcpy(memory, name.data, name.size);
	do
		rc = take_top(merge, &sum);
	while (rc == 0 && merge->count && slice_equal(merge->heap[0]->name, name));
	return rc < 0 ? rc : visit(context, name, &sum);
}

int spend_totals_read(
	struct kv *kv, const struct store_query *query, struct slice after, spend_visit *visit, void *context)
{
	struct merge merge = {.walk = kv_walk_open(kv, KV_COUNTERS), .query = query};
	int rc;

	if (!merge.walk)
		return -EIO;
	rc = add_sources(&merge, after);
	for (size_t at = merge.count / 2; at-- > 0;)
		sift_down(&merge, at);
	while (rc == 0 && merge.count)
		rc = visit_first_name(&merge, visit, context);
	while (merge.count)
		close_source(merge.heap[--merge.count]);
	free(merge.heap);
	return kv_walk_finish(merge.walk, MIN(rc, 0));
}
