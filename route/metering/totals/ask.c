/*
 * What absent nodes add to a query. The cluster's thread copies the parts of their daily totals that the query needs,
 * and the store's reader adds those up, since that can take long.
 */
#include "core/array.h"
#include "route/cluster/record_classes.h"
#include "route/metering/escrow/holds.h"
#include "route/metering/totals/internal.h"
#include "store/search/edges.h"
#include "store/spend.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

struct copied_day {
	struct node_day node_day;
	size_t node; /* its place in ask->nodes */
	char *memory;
};

/* The filters of receipts that a day's totals can rule out. The names of teams and users begin with their workspace. */
static const struct {
	enum dimension filter;
	enum counter_dimension rows;
} filters[] = {{DIMENSION_KEY, COUNTER_KEY}, {DIMENSION_WORKSPACE, COUNTER_WORKSPACE}, {DIMENSION_TEAM, COUNTER_TEAM},
	{DIMENSION_USER, COUNTER_USER}, {DIMENSION_PROJECT, COUNTER_PROJECT}, {DIMENSION_ENDPOINT, COUNTER_ENDPOINT},
	{DIMENSION_MODEL, COUNTER_MODEL}, {DIMENSION_PROVIDER, COUNTER_PROVIDER},
	{DIMENSION_ERROR_CODE, COUNTER_ERROR_CODE}, {DIMENSION_RUN, COUNTER_RUN}};

enum { FILTERS = countof(filters) };
enum { CLOCK_OFFSET_S_MAX = 300 }; /* between the time of a node's records and that of its calls */

/* ---- on the store's reader ---- */

struct summing {
	const struct store_query *query;
	struct edges *sums;
	const struct node_day *node_day;
	enum counter_dimension rows; /* those that are being visited */
};

static bool is_within_bounds(const struct summing *summing, struct slice name)
{
	struct slice workspace = slice_cut(&name, '\0');

	return bounds_cover(summing->query->filter.bounds, workspace, name);
}

static int find_within_bounds(void *summing, struct slice name, const struct counter *)
{
	return is_within_bounds(summing, name);
}

static int find_name(void *wanted, struct slice name, const struct counter *)
{
	const char *last_part = memrchr(name.data, '\0', name.size);

	return slice_equal(
		last_part ? slice_after(name, (size_t)(last_part - name.data) + 1) : name, *(struct slice *)wanted);
}

/* Returns the dimension, team or workspace, whose rows count each call within the query's bounds exactly once. */
static enum counter_dimension whole_rows(const struct store_query *query)
{
	return query->filter.bounds && query->filter.bounds->of_teams ? COUNTER_TEAM : COUNTER_WORKSPACE;
}

static bool may_have(const struct node_day *node_day, enum counter_dimension rows, node_day_visit *find, void *context)
{
	return node_day->changes.lacking >> rows & 1 || node_day_each(node_day, rows, find, context);
}

static bool may_have_calls(struct summing *summing)
{
	const struct store_query *query = summing->query;

	for (unsigned i = 0; i < FILTERS; i++) {
		struct slice wanted = query->filter.equals[filters[i].filter];

		if (wanted.size && !filter_other_values(&query->filter, filters[i].filter).size &&
			!may_have(summing->node_day, filters[i].rows, find_name, &wanted))
			return false;
	}
	return !query->filter.bounds || may_have(summing->node_day, whole_rows(query), find_within_bounds, summing);
}

/*
 * Adds a counter to the query's sums. As in store/search/share.c, a name has the day before it in a daily export, and
 * is the day in a sum by day.
 */
static int add(struct summing *summing, enum counter_dimension by, struct slice name, const struct counter *counter)
{
	uint32_t day = htobe32(summing->node_day->day);
	bool has_day = by == COUNTER_DAY || summing->query->spend_export->daily;
	int rc = edges_add(
		summing->sums, by, slice_of(&day, has_day ? sizeof(day) : 0), (struct slice[]){name, {0}}, counter);

	return summing->sums->count >= SPEND_ROWS_MAX ? -E2BIG : rc;
}

static int add_whole(void *context, struct slice name, const struct counter *counter)
{
	struct summing *summing = context;

	if (!is_within_bounds(summing, name))
		return 0;
	if (summing->query->dimension == COUNTER_DAY)
		return add(summing, COUNTER_DAY, SLICE(""), counter);
	return add(summing, COUNTER_WORKSPACE, slice_cut(&name, '\0'), counter);
}

/* Adds a row of a day's totals if the query covers it. COUNTER_TOTAL gets each call with a tag once. */
static int add_row(void *context, struct slice name, const struct counter *counter)
{
	struct summing *summing = context;
	struct slice wanted = summing->query->spend_export->tag, rest = name, workspace = slice_cut(&rest, '\0');
	struct counter negative = {0};
	int rc;

	if (!is_within_bounds(summing, name) || (wanted.data && !slice_equal(slice_cut(&rest, '\0'), wanted)))
		return 0;
	if (summing->rows == COUNTER_TAG_OVERLAP) {
		counter_subtract(&negative, counter);
		return add(summing, COUNTER_TOTAL, workspace, &negative);
	}
	rc = add(summing, summing->rows, name, counter);
	return rc == 0 && summing->rows == COUNTER_TAG ? add(summing, COUNTER_TOTAL, workspace, counter) : rc;
}

/* Returns the rows that the query adds up. A statement also needs those of the workspaces, for its remainder. */
static uint32_t summed_rows(const struct store_query *query)
{
	uint32_t rows = query->spend_export->is_statement ? 1u << whole_rows(query) : 0;

	if (query->dimension == COUNTER_WORKSPACE || (query->dimension == COUNTER_DAY && query->filter.bounds))
		return 1u << whole_rows(query);
	if (query->dimension == COUNTER_TAG && query->format == STORE_FORMAT_JSON)
		rows |= 1u << COUNTER_TAG_OVERLAP;
	return rows | 1u << query->dimension;
}

/* Returns the rows whose names tell whether they are within the query's bounds. */
static uint32_t usable_rows(const struct store_query *query)
{
	const uint32_t of_workspaces =
		1u << COUNTER_WORKSPACE | 1u << COUNTER_USER | 1u << COUNTER_TAG | 1u << COUNTER_TAG_OVERLAP;

	if (!query->filter.bounds)
		return DAY_TOTALS_FULL;
	return 1u << COUNTER_TEAM | (query->filter.bounds->of_teams ? 0 : of_workspaces);
}

static int count_to_tags_max(void *count, struct slice, const struct counter *)
{
	return ++*(unsigned *)count == WORKSPACE_TAGS_MAX;
}

/* Tags beyond a day's bound are in no day's rows. Only a sum over all time has them, and only from the node itself. */
static bool may_lack_tags(const struct store_query *query, const struct node_day *node_day)
{
	return query->dimension == COUNTER_TAG && !query->from_day && query->to_day == UINT32_MAX &&
	       !query->filter.bounds && node_day_each(node_day, COUNTER_TAG, count_to_tags_max, &(unsigned){0});
}

/* Adds what the day's totals have for a query of spend. 0: that is all; 1: the node had more; or an error. */
static int add_day(struct summing *summing, bool is_whole_day)
{
	const struct store_query *query = summing->query;
	const struct node_day *node_day = summing->node_day;
	uint32_t summed = summed_rows(query);
	/* A row that the restored node's totals have left out would count twice. */
	uint32_t usable = is_whole_day ? usable_rows(query) & ~node_day->counted_changes.lacking : 0;
	bool lacks = node_day->changes.lacking & summed || may_lack_tags(query, node_day);
	int rc = 0;

	for (unsigned rows = COUNTER_DAY; rc == 0 && rows < COUNTER_DIMENSIONS; rows++) {
		summing->rows = rows;
		if ((summed & ~usable) >> rows & 1)
			lacks |= node_day->base.rows[rows].size || node_day->changes.rows[rows].size;
		if (!((summed & usable) >> rows & 1))
			continue;
		if (rows == whole_rows(query))
			rc = node_day_each(node_day, rows, add_whole, summing);
		if (rc == 0 && rows != COUNTER_WORKSPACE)
			rc = node_day_each(node_day, rows, add_row, summing);
	}
	return rc < 0 ? rc : lacks;
}

static int print_sums(struct totals_ask *ask, struct edges *sums, struct kv *kv)
{
	struct store_query *query = ask->query;

	edges_sort(sums);
	query->store = ask->work.store;
	query->spend_export->edges = sums;
	query->spend_export->has_all_in_edges = true;
	query->cursor = 0;
	query->limit = SPEND_ROWS_MAX;
	spend_answer(kv, query);
	spend_export_fini(query->spend_export);
	return query->result;
}

/*
 * Sums the absent nodes' daily totals for the query. If the sums cannot be made, as with too many rows, every node that
 * has a part is named.
 */
static void add_up(struct store_work *work, struct kv *kv)
{
	struct totals_ask *ask = container_of(work, struct totals_ask, work);
	struct summing summing = {.query = ask->query, .sums = calloc(1, sizeof(struct edges))};
	int rc = summing.sums ? 0 : -ENOMEM;

	for (struct copied_day *at = ask->node_days; rc >= 0 && at < ask->node_days + ask->node_day_count; at++) {
		summing.node_day = &at->node_day;
		if (!may_have_calls(&summing))
			continue;
		rc = ask->query->kind != STORE_QUERY_SPEND
			     ? 1
			     : add_day(&summing, at->node_day.day * NS_PER_DAY >= ask->since_ns &&
							 at->node_day.changes.end_s <= ask->until_ns / NS_PER_S);
		ask->nodes[at->node].lacks |= rc != 0;
	}
	if (rc >= 0 && summing.sums->count)
		rc = print_sums(ask, summing.sums, kv);
	else
		edges_close(summing.sums);
	for (size_t i = 0; rc < 0 && i < ask->node_day_count; i++)
		ask->nodes[ask->node_days[i].node].lacks = true;
}

/* ---- on the cluster's thread ---- */

static uint32_t needed_rows(const struct store_query *query)
{
	uint32_t rows = query->kind == STORE_QUERY_SPEND ? summed_rows(query) : 0;

	for (unsigned i = 0; i < FILTERS; i++)
		rows |= query->filter.equals[filters[i].filter].size ? 1u << filters[i].rows : 0;
	return rows | (query->filter.bounds ? 1u << whole_rows(query) : 0);
}

static bool copy_day(struct totals_ask *ask, struct node_day node_day)
{
	struct day_totals *parts[] = {
		&node_day.base, &node_day.changes, &node_day.counted_base, &node_day.counted_changes, NULL};
	uint32_t rows = needed_rows(ask->query);
	struct packer writer;
	size_t bytes = 0;

	for (struct day_totals **day_totals = parts; *day_totals; day_totals++)
		bytes += day_totals_bytes(*day_totals, rows);
	if (!ARRAY_RESERVE(ask->node_days, ask->node_day_capacity, ask->node_day_count + 1))
		return false;
	writer = packer_over(malloc(bytes), bytes);
	if (!writer.start)
		return false;
	for (struct day_totals **day_totals = parts; *day_totals; day_totals++) {
		size_t start = packed_bytes(&writer);

		day_totals_write(*day_totals, rows, &writer);
		**day_totals = day_totals_read(slice_after(packed(&writer), start));
	}
	ask->node_days[ask->node_day_count++] = (struct copied_day){node_day, ask->node_count - 1, writer.start};
	return true;
}

static bool is_in_range(const struct totals_ask *ask, uint64_t since_s, uint64_t until_s)
{
	return until_s > ask->since_ns / NS_PER_S && since_s <= (ask->until_ns - 1) / NS_PER_S;
}

/*
 * Returns until when a node may have served calls that its totals lack. A busy node that was declared dead may only be
 * cut off. So it may be serving until the members forget it.
 */
static uint64_t unsent_until_s(const struct totals_ask *ask, const struct totals_node *node)
{
	struct cluster *cluster = ask->totals->cluster;
	const struct cluster_member *member = cluster_member_by_id(cluster, node->id);
	uint64_t until_s = node->is.unsent_until_s, now_s = shard_wall_ns(cluster_thread(cluster)) / NS_PER_S;

	return until_s && member && member->state != CLUSTER_LEFT ? MAX(until_s, MIN(now_s + 1, until_s + DAY_S))
								  : until_s;
}

/*
 * Whether some of a node's totals in the query's range may not have arrived. Records arrive in any order, so a node's
 * word that it has sent everything may have overtaken its daily totals. While its log has a gap before that word, calls
 * of any earlier time may be missing.
 */
static bool may_miss_days(const struct totals_ask *ask, const struct totals_node *node)
{
	const struct gossip *gossip = cluster_gossip(ask->totals->cluster);
	char id[TOTALS_ID_BYTES];
	const struct gossip_record *word =
		gossip_get(gossip, RECORD_CLASS_TOTALS, totals_id(TOTALS_NODE, 0, id), node->id);

	for (size_t i = 0; word && i < gossip_head_count(gossip); i++) {
		struct gossip_head head = gossip_head_at(gossip, i);

		if (head.origin == node->id && head.have < word->seq)
			return is_in_range(ask, 0, (word->hlc >> 16) / 1000 + CLOCK_OFFSET_S_MAX);
	}
	return false;
}

/*
 * Whether the query's range may lack the cost of a node's batches. Nobody books the batches of a node that was
 * forfeited.
 */
static bool may_miss_batches(const struct totals_ask *ask, const struct totals_node *node)
{
	struct escrow_debt_days days = escrow_debt_days(cluster_gossip(ask->totals->cluster), node->id);

	return days.end && is_in_range(ask, (uint64_t)days.first * DAY_S, (uint64_t)days.end * DAY_S);
}

/* Copies an absent node's daily totals in the query's range. False: out of memory. */
static bool copy_node(struct totals_ask *ask, const struct totals_node *node)
{
	struct absent_node *absent = &ask->nodes[ask->node_count++];
	uint64_t end_day = MIN(node->end_day, (ask->until_ns - 1) / NS_PER_DAY + 1);
	struct node_day node_day;

	assert(ask->node_count < ask->totals->node_count); /* it has a place for each node, and omits this one */
	absent->id = node->id;
	absent->lacks = !node->is.born_ms || is_in_range(ask, node->is.unsent_since_s, unsent_until_s(ask, node)) ||
			may_miss_days(ask, node) || may_miss_batches(ask, node);
	if (node->is.born_ms)
		memcpy(absent->name, node->is.name, sizeof(absent->name));
	else
		snprintf(absent->name, sizeof(absent->name), "%016" PRIx64, node->id);
	for (uint64_t day = MAX(node->first_day, ask->since_ns / NS_PER_DAY); day < end_day; day++) {
		if (!totals_node_day(ask->totals, node, (uint32_t)day, &node_day) ||
			!is_in_range(ask, day * DAY_S, node_day.changes.end_s))
			continue;
		if (node_day.late_restored_node &&
			array_has_u64(ask->answered, ask->answered_count, node_day.late_restored_node))
			absent->lacks = true; /* the restored node's answer has an unknown part of this day */
		else if (!copy_day(ask, node_day))
			return false;
	}
	return true;
}

/*
 * Copies the daily totals that two nodes both count. A node that answers from its store includes what the node restored
 * from it counts too. False: out of memory.
 */
static bool copy_surplus(struct totals_ask *ask, const struct totals_node *node)
{
	const struct totals_node *restored_node = totals_restored_node(ask->totals, node);
	uint64_t end_day = restored_node ? MIN(restored_node->end_day, (ask->until_ns - 1) / NS_PER_DAY + 1) : 0;

	if (!restored_node || ask->query->kind != STORE_QUERY_SPEND)
		return true;
	ask->has_surplus = true;
	if (!ask->of_surplus)
		return true;
	memcpy(ask->nodes[ask->node_count++].name, restored_node->is.name, sizeof(restored_node->is.name));
	for (uint64_t day = MAX(restored_node->first_day, ask->since_ns / NS_PER_DAY); day < end_day; day++) {
		struct node_day surplus = totals_inherited_day(ask->totals, restored_node, (uint32_t)day);

		if (surplus.changes.receipts && is_in_range(ask, day * DAY_S, surplus.changes.end_s) &&
			!copy_day(ask, surplus))
			return false;
	}
	return true;
}

static int set_range(struct totals_ask *ask)
{
	const struct store_query *query = ask->query;
	uint32_t from_day = MIN(query->from_day, UINT16_MAX), end_day = MIN(query->to_day, UINT16_MAX) + 1;
	struct zone zone;

	if (query->kind != STORE_QUERY_SPEND) {
		ask->since_ns = query->filter.since_ns;
		ask->until_ns = query->filter.until_ns ? query->filter.until_ns : UINT64_MAX;
		return 0;
	}
	if (query->time_zone.data && zone_load(query->time_zone, &zone) < 0)
		return -ESRCH;
	ask->since_ns = query->time_zone.data ? edges_day_start_ns(&zone, from_day) : from_day * NS_PER_DAY;
	ask->until_ns = query->time_zone.data ? edges_day_start_ns(&zone, end_day) : end_day * NS_PER_DAY;
	return 0;
}

static int copy_nodes(struct totals_ask *ask)
{
	const struct totals *totals = ask->totals;
	int rc = set_range(ask);

	ask->nodes = rc == 0 ? calloc(totals->node_count, sizeof(*ask->nodes)) : NULL;
	if (!ask->nodes)
		return rc < 0 ? rc : -ENOMEM;
	for (size_t i = 0; i < totals->node_count; i++) {
		const struct totals_node *node = &totals->nodes[i];
		bool has_answered = array_has_u64(ask->answered, ask->answered_count, node->id);

		if (has_answered ? !copy_surplus(ask, node) : i > 0 && !ask->of_surplus && !copy_node(ask, node))
			return -ENOMEM;
	}
	return 0;
}

DEFINE_REPLY(on_copied, struct totals_ask, message)

static void on_added(struct store_work *work)
{
	on_copied(&container_of(work, struct totals_ask, work)->message);
}

static void on_shard(struct letter *message)
{
	struct totals_ask *ask = container_of(message, struct totals_ask, message);

	assert_on_shard(ask->shard);
	ask->work = (struct store_work){.shard = ask->shard, .run = add_up, .done = on_added};
	store_work_start(ask->totals->store, &ask->work);
}

static void on_asked(struct letter *message)
{
	struct totals_ask *ask = container_of(message, struct totals_ask, message);

	assert_on_shard(cluster_thread(ask->totals->cluster));
	ask->result = copy_nodes(ask);
	shard_send(ask->shard, message, ask->result == 0 && ask->node_day_count ? on_shard : on_copied,
		cluster_thread(ask->totals->cluster));
}

void totals_ask_start(struct totals *totals, struct totals_ask *ask)
{
	ask->totals = totals;
	shard_send(cluster_thread(totals->cluster), &ask->message, on_asked, ask->shard);
}

void totals_ask_fini(struct totals_ask *ask)
{
	for (size_t i = 0; i < ask->node_day_count; i++)
		free(ask->node_days[i].memory);
	free(ask->node_days);
	free(ask->nodes);
}
