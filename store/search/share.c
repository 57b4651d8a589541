#include "store/search/share.h"

#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "core/clock.h"
#include "core/zone.h"
#include "store/search/summaries.h"
#include "store/spend.h"

enum { DAY_BYTES = 4 };

#define LAST_DAY (UINT64_MAX / NS_PER_DAY - 2)

struct share {
	struct edges *sums;          /* NULL once the query has it */
	uint64_t since_ns, until_ns; /* the search covers the whole days of UTC around these */
	uint64_t missing;            /* of the receipts that the totals count, those not met yet */
	bool from_totals;
	const struct column *columns[COLUMN_BLOOM]; /* of the current segment */
};

/* A name has the day before it in a daily export, and is the day itself in a sum by day. */
static int add(struct search *search, enum counter_dimension by, uint32_t day, const struct slice *parts,
	const struct counter *sum)
{
	const struct share *share = search->state;
	bool has_day = by == COUNTER_DAY || search->query->spend_export->daily;
	uint32_t name = htobe32(day);
	int rc = edges_add(share->sums, by, slice_of(&name, has_day ? DAY_BYTES : 0), parts, sum);

	return share->sums->count > SPEND_NAMES_MAX ? -E2BIG : rc;
}

/* ---- the totals ---- */

/* Some rows of the totals: those within the filter's days and bounds. */
struct totals {
	struct kv *kv;
	const struct receipt_filter *filter;
	enum counter_dimension of;
	struct slice counted; /* only the rows with this last part of their name; NULL data: all */
};

typedef int total_visit(
	void *context, enum counter_dimension of, uint32_t day, struct slice name, const struct counter *sum);

static int count_total(void *calls, enum counter_dimension, uint32_t, struct slice, const struct counter *sum)
{
	*(uint64_t *)calls += sum->receipts;
	return 0;
}

static int add_total(
	void *context, enum counter_dimension of, uint32_t day, struct slice name, const struct counter *sum)
{
	struct search *search = context;
	const struct store_query *query = search->query;
	struct slice last = name, workspace = slice_cut(&last, '\0');
	bool is_whole =
		(of == COUNTER_TEAM) == bounds_are_of_teams(query->filter.bounds); /* such rows hold each call once */
	int rc = is_whole ? add(search, COUNTER_WORKSPACE, day, (struct slice[]){workspace, {0}}, sum) : 0;

	if (rc == 0 && is_whole && query->dimension == COUNTER_DAY)
		rc = add(search, COUNTER_DAY, day, &SLICE_NONE, sum);
	if (rc == 0 && of == COUNTER_TEAM && query->dimension == COUNTER_TEAM)
		rc = add(search, COUNTER_TEAM, day, (struct slice[]){name, {0}}, sum);
	return rc;
}

static bool selects(const struct totals *totals, struct slice name)
{
	struct slice last = name, workspace = slice_cut(&last, '\0');

	return bounds_cover(totals->filter->bounds, workspace, last) &&
	       (!totals->counted.data || slice_equal(last.data ? last : name, totals->counted));
}

static int read_totals(struct totals totals, total_visit *visit, void *context)
{
	uint64_t last_day = (totals.filter->until_ns - 1) / NS_PER_DAY;
	struct kv_walk *walk = kv_walk_open(totals.kv, KV_COUNTERS);
	char first[COUNTER_KEY_BYTES_MAX];
	size_t size = counters_day_key(first, totals.of, (uint32_t)(totals.filter->since_ns / NS_PER_DAY), SLICE(""));
	int rc = 0;

	if (!walk)
		return -EIO;
	for (kv_walk_seek(walk, slice_of(first, size)); rc == 0 && kv_walk_valid(walk); kv_walk_next(walk)) {
		struct slice key = kv_walk_key(walk);
		struct counter sum;
		uint32_t day;

		if (key.size < size || !slice_starts_with(key, slice_of(first, size - DAY_BYTES)))
			break;
		memcpy(&day, key.data + size - DAY_BYTES, DAY_BYTES);
		if (be32toh(day) > last_day)
			break;
		if (selects(&totals, slice_after(key, size)) &&
			(rc = counters_read_row(kv_walk_value(walk), &sum)) == 0)
			rc = visit(context, totals.of, be32toh(day), slice_after(key, size), &sum);
	}
	return kv_walk_finish(walk, rc);
}

static int set_range(struct search *search)
{
	const struct store_query *query = search->query;
	struct share *share = search->state;
	uint32_t from_day = (uint32_t)MIN(query->from_day, LAST_DAY),
		 end_day = (uint32_t)MIN(query->to_day, LAST_DAY) + 1;
	struct zone zone;

	if (query->time_zone.data && zone_load(query->time_zone, &zone) < 0)
		return -ESRCH;
	share->since_ns = query->time_zone.data ? edges_day_start_ns(&zone, from_day) : from_day * NS_PER_DAY;
	share->until_ns = query->time_zone.data ? edges_day_start_ns(&zone, end_day) : end_day * NS_PER_DAY;
	search->filter.since_ns = share->since_ns / NS_PER_DAY * NS_PER_DAY;
	search->filter.until_ns = howmany(share->until_ns, NS_PER_DAY) * NS_PER_DAY;
	return 0;
}

/*
 * Returns the totals that count the receipts which the search will meet. They know one filter at most, and only those
 * of teams tell what is within any bounds. So the search keeps that filter, and take() applies them all.
 */
static struct totals choose_totals(struct kv *kv, struct receipt_filter *filter)
{
	static const enum counter_dimension narrowest_first[] = {
		COUNTER_USER, COUNTER_KEY, COUNTER_TEAM, COUNTER_WORKSPACE};
	struct totals totals = {
		kv, filter, bounds_are_of_teams(filter->bounds) ? COUNTER_TEAM : COUNTER_WORKSPACE, {0}};
	struct receipt_filter known = {
		.since_ns = filter->since_ns, .until_ns = filter->until_ns, .bounds = filter->bounds};

	for (size_t i = 0; !totals.counted.data && i < countof(narrowest_first); i++) {
		enum counter_dimension of = narrowest_first[i];
		enum dimension dimension = total_names[of].second;

		if (filter->equals[dimension].size && !filter_other_values(filter, dimension).size &&
			(!filter->bounds || of == COUNTER_TEAM || of == totals.of)) {
			totals.of = of;
			totals.counted = known.equals[dimension] = filter->equals[dimension];
		}
	}
	*filter = known;
	return totals;
}

int share_count(struct kv *kv, struct receipt_filter *filter, uint64_t *calls)
{
	return read_totals(choose_totals(kv, filter), count_total, calls);
}

static int read_summaries(struct search *search)
{
	struct share *share = search->state;
	int rc = 0;

	for (uint64_t day = search->filter.since_ns / NS_PER_DAY; rc == 0 && day < search->filter.until_ns / NS_PER_DAY;
		day++)
		rc = summaries_read(
			search, (uint32_t)day, share->since_ns, share->until_ns, share->sums, &share->missing);
	return rc;
}

/* The totals are read first, so that new calls can only add to the receipts that are met. */
static int begin(struct search *search)
{
	const unsigned known = 1u << COUNTER_DAY | 1u << COUNTER_WORKSPACE | 1u << COUNTER_TEAM;
	const struct store_query *query = search->query;
	struct share *share = search->state;
	bool of_teams = bounds_are_of_teams(query->filter.bounds);
	int rc = set_range(search);

	if (rc < 0)
		return rc;
	share->sums = calloc(1, sizeof(*share->sums));
	if (!share->sums)
		return -ENOMEM;
	share->from_totals = known >> query->dimension & 1 && share->since_ns == search->filter.since_ns &&
			     share->until_ns == search->filter.until_ns && !spend_needs_receipts(query);
	if (!share->from_totals) {
		rc = share_count(search->kv, &search->filter, &share->missing);
		return rc == 0 && query->spend_export->is_of_month ? read_summaries(search) : rc;
	}
	search->block = 0;
	rc = read_totals(choose_totals(search->kv, &search->filter), add_total, search);
	if (rc == 0 && !of_teams && query->dimension == COUNTER_TEAM)
		rc = read_totals((struct totals){search->kv, &search->filter, COUNTER_TEAM, {0}}, add_total, search);
	return rc;
}

/* ---- the receipts ---- */

static void fetch(struct search *search, unsigned first, unsigned count)
{
	edges_fetch(search, ((struct share *)search->state)->columns, first, first + count);
}

static bool is_wanted(const struct search *search, size_t row)
{
	const struct share *share = search->state;

	for (enum dimension d = DIMENSION_KEY; d <= DIMENSION_USER; d++) {
		const struct receipt_filter *filter = &search->query->filter;

		if (filter->equals[d].data &&
			!filter_selects(filter, d, share->columns[d]->names[share->columns[d]->values[row]]))
			return false;
	}
	return true;
}

static int take(struct search *search)
{
	enum counter_dimension by = search->query->dimension;
	struct share *share = search->state;
	int rc;

	fetch(search, DIMENSION_KEY, (spend_has_filter(search->query) ? DIMENSION_USER : DIMENSION_WORKSPACE) + 1);
	if (spend_is_split(search->query))
		fetch(search, search->query->then, 1);
	if (by == COUNTER_TAG)
		fetch(search, DIMENSION_TAG, search->segment.tag_columns);
	else if (by != COUNTER_DAY)
		fetch(search, total_names[by].second, 1);
	fetch(search, COLUMN_WALL_NS, 1);
	fetch(search, COLUMN_PROMPT_TOKENS, COLUMN_BLOOM - COLUMN_PROMPT_TOKENS);
	rc = search->error;
	for (size_t row = 0; rc == 0 && row < search->segment.rows; row++) {
		uint64_t wall_ns = share->columns[COLUMN_WALL_NS]->values[row];

		if (!search->matches[row])
			continue;
		share->missing -= MIN(share->missing, share->columns[COLUMN_REQUESTS]->values[row]);
		if (wall_ns >= share->since_ns && wall_ns < share->until_ns && is_wanted(search, row))
			rc = edges_add_call(share->sums, search, share->columns, row);
	}
	return share->sums->count > SPEND_NAMES_MAX ? -E2BIG : rc;
}

static int finish(struct search *search)
{
	struct share *share = search->state;

	if (share->missing)
		return -ENODATA;
	edges_sort(share->sums);
	search->query->spend_export->edges = share->sums;
	share->sums = NULL;
	return 0;
}

static void end(struct search *search)
{
	edges_close(((struct share *)search->state)->sums);
}

const struct collector share_collector = {sizeof(struct share), begin, take, finish, end, NULL};
