#include "store/search/edges.h"

#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "core/array.h"
#include "core/clock.h"
#include "core/text.h"
#include "store/search/summaries.h"
#include "store/spend.h"

enum { QUARTER_S = 900, DAY_S = 86400, NAME_BYTES = 2 * DIMENSION_VALUE_BYTES };

struct summing {
	struct edges *edges; /* NULL once the query has it */
	uint64_t since_ns, until_ns;
	struct cut_day {
		uint64_t start_ns;
		uint64_t missing; /* of its receipts, those not met yet */
	} days[2];
	unsigned day_count;
	const struct column *columns[COLUMN_BLOOM]; /* of the current segment */
};

/* Midnight itself may be missing. Budgets' windows begin on these quarters too. */
uint64_t edges_day_start_ns(const struct zone *zone, uint32_t day)
{
	int64_t midnight_s = (int64_t)day * DAY_S, at_s = MAX(midnight_s - DAY_S, 0);

	while (at_s + zone_ahead_s(zone, at_s) < midnight_s)
		at_s += QUARTER_S;
	return MIN((uint64_t)at_s, UINT64_MAX / NS_PER_DAY * DAY_S - DAY_S) * NS_PER_S;
}

/* Notes the day that `wall_ns` cuts in two, unless it had no receipts. */
static int note_cut(struct search *search, uint64_t wall_ns)
{
	struct summing *summing = search->state;
	uint32_t day = htobe32((uint32_t)(wall_ns / NS_PER_DAY));
	char key[COUNTER_KEY_BYTES_MAX];
	size_t size = counters_key(key, COUNTER_DAY, slice_of(&day, sizeof(day)), SLICE_NONE);
	struct counter total;
	struct kv_row row;
	int rc = wall_ns % NS_PER_DAY ? kv_get(search->kv, KV_COUNTERS, slice_of(key, size), &row) : -ENOENT;

	if (rc < 0)
		return rc == -ENOENT ? 0 : rc;
	rc = counters_read_row(row.value, &total);
	kv_row_fini(&row);
	if (rc == 0)
		summing->days[summing->day_count++] = (struct cut_day){wall_ns - wall_ns % NS_PER_DAY, total.receipts};
	return rc;
}

static int begin(struct search *search)
{
	struct summing *summing = search->state;
	const struct store_query *query = search->query;
	struct zone zone;
	int rc;

	if (zone_load(query->time_zone, &zone) < 0)
		return -ESRCH;
	summing->edges = calloc(1, sizeof(*summing->edges));
	if (!summing->edges)
		return -ENOMEM;
	summing->since_ns = edges_day_start_ns(&zone, query->from_day);
	summing->until_ns = edges_day_start_ns(&zone, query->to_day + 1);
	summing->edges->from_day = (uint32_t)((summing->since_ns + NS_PER_DAY - 1) / NS_PER_DAY);
	summing->edges->to_day = (uint32_t)(summing->until_ns / NS_PER_DAY) - 1;
	rc = note_cut(search, summing->since_ns);
	if (rc == 0)
		rc = note_cut(search, summing->until_ns);
	for (struct cut_day *day = summing->days; rc == 0 && day < summing->days + summing->day_count; day++)
		rc = summaries_read(search, (uint32_t)(day->start_ns / NS_PER_DAY), summing->since_ns,
			summing->until_ns, summing->edges, &day->missing);
	if (!summing->day_count) {
		search->block = 0;
		return rc;
	}
	search->filter.since_ns = summing->days[0].start_ns;
	search->filter.until_ns = summing->days[summing->day_count - 1].start_ns + NS_PER_DAY;
	return rc;
}

int edges_add(struct edges *edges, enum counter_dimension dimension, struct slice prefix, const struct slice *parts,
	const struct counter *sum)
{
	LOCAL_TEXT(name, NAME_BYTES);
	int number;

	text_char(&name, (char)dimension);
	text_add(&name, prefix);
	for (const struct slice *part = parts; part->data; part++) {
		if (part > parts)
			text_char(&name, '\0');
		text_add(&name, *part);
	}
	if (name.full || name.size > COUNTER_KEY_BYTES_MAX)
		return -EBADMSG;
	if (!ARRAY_RESERVE(edges->rows, edges->capacity, edges->count + 1))
		return -ENOMEM;
	number = names_add(&edges->names, text_slice(&name));
	if (number <= 0)
		return number;
	if ((size_t)number > edges->count)
		edges->rows[edges->count++] = (struct edge_row){0};
	counter_add(&edges->rows[number - 1].sum, sum);
	return 0;
}

static struct counter call_at(const struct column *const *columns, size_t row)
{
	struct counter call = {.receipts = columns[COLUMN_REQUESTS]->values[row],
		.unpriced_calls = columns[COLUMN_UNPRICED_CALLS]->values[row],
		.prompt_tokens = columns[COLUMN_PROMPT_TOKENS]->values[row],
		.completion_tokens = columns[COLUMN_COMPLETION_TOKENS]->values[row],
		.spend_nusd = (int64_t)columns[COLUMN_COST_NUSD]->values[row]};

	for (enum savings_part part = 0; part < SAVINGS_PARTS; part++)
		call.savings.nusd[part] = (int64_t)columns[COLUMN_SAVINGS_NUSD + part]->values[row];
	return call;
}

const struct total_name total_names[COUNTER_DIMENSIONS] = {
	[COUNTER_DAY] = {DIMENSION_NONE, DIMENSION_NONE},
	[COUNTER_TAG] = {DIMENSION_WORKSPACE, DIMENSION_TAG},
	[COUNTER_WORKSPACE] = {DIMENSION_NONE, DIMENSION_WORKSPACE},
	[COUNTER_TEAM] = {DIMENSION_WORKSPACE, DIMENSION_TEAM},
	[COUNTER_USER] = {DIMENSION_WORKSPACE, DIMENSION_USER},
	[COUNTER_KEY] = {DIMENSION_NONE, DIMENSION_KEY},
	[COUNTER_RUN] = {DIMENSION_KEY, DIMENSION_RUN},
	[COUNTER_PROVIDER] = {DIMENSION_NONE, DIMENSION_PROVIDER},
	[COUNTER_MODEL] = {DIMENSION_NONE, DIMENSION_MODEL},
	[COUNTER_ERROR_CODE] = {DIMENSION_NONE, DIMENSION_ERROR_CODE},
	[COUNTER_ENDPOINT] = {DIMENSION_NONE, DIMENSION_ENDPOINT},
	[COUNTER_PROJECT] = {DIMENSION_NONE, DIMENSION_PROJECT},
};

/* Every call is in one row, where a part that it lacks is empty. So such a statement needs no remainder. */
static int add_split(struct edges *edges, const struct store_query *query, const struct edge_calls *calls)
{
	enum counter_dimension by = query->dimension;
	struct slice parts[5] = {calls->first, calls->second, calls->then};
	unsigned count = 3;

	if (by == COUNTER_TAG) {
		parts[count++] = calls->then;
		parts[1] = query->spend_export->tag;
		parts[2] = calls->second;
		if (!slice_equal(slice_cut(&parts[2], '='), parts[1]))
			parts[2] = SLICE_NONE;
	}
	for (unsigned i = 0; i < count; i++)
		parts[i] = parts[i].size ? parts[i] : SLICE("");
	return edges_add(edges, by, SLICE(""), parts + (total_names[by].first == DIMENSION_NONE), &calls->sum);
}

/* COUNTER_TOTAL has each call with a tag once. The rows of workspaces are for a statement's remainder. */
int edges_add_calls(struct edges *edges, const struct store_query *query, const struct edge_calls *calls)
{
	enum counter_dimension by = query->dimension;
	uint32_t number = htobe32(calls->day);
	struct slice day = slice_of(&number, by == COUNTER_DAY || query->spend_export->daily ? sizeof(number) : 0);
	struct slice wanted = query->spend_export->tag, parts[4] = {calls->first, calls->second};
	const struct slice workspace[2] = {calls->workspace};
	bool counts_whole = calls->in_total && workspace->size && !spend_is_split(query);
	int rc = counts_whole ? edges_add(edges, COUNTER_WORKSPACE, day, workspace, &calls->sum) : 0;

	if (rc == 0 && by == COUNTER_DAY)
		return edges_add(edges, by, day, &SLICE_NONE, &calls->sum);
	if (rc == 0 && spend_is_split(query))
		return calls->in_total ? add_split(edges, query, calls) : 0;
	if (rc < 0 || by == COUNTER_WORKSPACE || !calls->second.size)
		return rc;
	if (by == COUNTER_TAG) {
		parts[2] = calls->second;
		parts[1] = slice_cut(&parts[2], '=');
		parts[2] = parts[2].size ? parts[2] : SLICE("");
		rc = calls->in_total ? edges_add(edges, COUNTER_TOTAL, day, workspace, &calls->sum) : 0;
		if (rc < 0 || (wanted.data && !slice_equal(parts[1], wanted)))
			return rc;
	}
	return edges_add(edges, by, day, parts + (total_names[by].first == DIMENSION_NONE), &calls->sum);
}

/* `place` is that of a tag. */
static struct slice text_at(const struct column *const *columns, enum dimension dimension, unsigned place, size_t row)
{
	const struct column *column = dimension == DIMENSION_NONE ? NULL : columns[dimension + place];

	return column ? column->names[column->values[row]] : SLICE_NONE;
}

bool edges_is_statement_tag(const struct store_query *query, struct slice tag)
{
	return tag.size && slice_equal(slice_cut(&tag, '='), query->spend_export->tag);
}

int edges_add_call(struct edges *edges, const struct search *search, const struct column *const *columns, size_t row)
{
	const struct total_name *name = &total_names[search->query->dimension];
	unsigned count = name->second == DIMENSION_TAG ? search->segment.tag_columns : 1;
	struct edge_calls call = {.workspace = text_at(columns, DIMENSION_WORKSPACE, 0, row),
		.first = text_at(columns, name->first, 0, row),
		.day = (uint32_t)(columns[COLUMN_WALL_NS]->values[row] / NS_PER_DAY),
		.sum = call_at(columns, row),
		.then = spend_is_split(search->query) ? text_at(columns, search->query->then, 0, row) : SLICE_NONE};
	int rc = 0;

	if (name->second == DIMENSION_TAG && spend_is_split(search->query)) {
		for (unsigned i = 0; i < count && !edges_is_statement_tag(search->query, call.second); i++)
			call.second = text_at(columns, DIMENSION_TAG, i, row);
		call.in_total = true;
		return edges_add_calls(edges, search->query, &call);
	}
	for (unsigned i = 0; rc == 0 && i < count; i++) {
		call.second = text_at(columns, name->second, i, row);
		call.in_total = i == 0;
		rc = edges_add_calls(edges, search->query, &call);
	}
	return rc;
}

void edges_fetch(struct search *search, const struct column **columns, unsigned first, unsigned end)
{
	for (unsigned number = first; number < end; number++) {
		const struct column *column = columns[number] = search_column(search, number);

		for (size_t row = 0; column && number < NAMED_COLUMNS && row < search->segment.rows; row++)
			if (column->values[row] > column->name_count)
				search->error = -EBADMSG;
	}
}

static bool has_cut_day(const struct summing *summing, const struct segment *segment)
{
	for (const struct cut_day *day = summing->days; day < summing->days + summing->day_count; day++)
		if (segment->newest_ns >= day->start_ns && segment->oldest_ns < day->start_ns + NS_PER_DAY)
			return true;
	return false;
}

static int take(struct search *search)
{
	enum counter_dimension by = search->query->dimension;
	struct summing *summing = search->state;
	int rc;

	if (!has_cut_day(summing, &search->segment))
		return 0;
	edges_fetch(search, summing->columns, DIMENSION_KEY, DIMENSION_USER + 1);
	if (by == COUNTER_TAG)
		edges_fetch(search, summing->columns, DIMENSION_TAG, DIMENSION_TAG + search->segment.tag_columns);
	edges_fetch(search, summing->columns, COLUMN_WALL_NS, COLUMN_WALL_NS + 1);
	edges_fetch(search, summing->columns, COLUMN_PROMPT_TOKENS, COLUMN_BLOOM);
	rc = search->error;
	for (size_t row = 0; rc == 0 && row < search->segment.rows; row++) {
		uint64_t wall_ns = summing->columns[COLUMN_WALL_NS]->values[row];

		for (struct cut_day *day = summing->days; day < summing->days + summing->day_count; day++) {
			if (wall_ns < day->start_ns || wall_ns - day->start_ns >= NS_PER_DAY)
				continue;
			/* A day that still runs has more by now. */
			day->missing -= MIN(day->missing, summing->columns[COLUMN_REQUESTS]->values[row]);
			if (wall_ns >= summing->since_ns && wall_ns < summing->until_ns)
				rc = edges_add_call(summing->edges, search, summing->columns, row);
		}
	}
	/* Clients choose tags and users, and a statement could not take more rows. */
	return (by == COUNTER_TAG || by == COUNTER_USER) && summing->edges->count > SPEND_ROWS_MAX ? -E2BIG : rc;
}

static int compare_rows(const void *a, const void *b)
{
	return slice_compare(((const struct edge_row *)a)->name, ((const struct edge_row *)b)->name);
}

void edges_sort(struct edges *edges)
{
	for (uint32_t i = 0; i < edges->count; i++)
		edges->rows[i].name = names_at(&edges->names, i + 1);
	if (edges->count)
		qsort(edges->rows, edges->count, sizeof(*edges->rows), compare_rows);
}

static int finish(struct search *search)
{
	struct summing *summing = search->state;
	struct edges *edges = summing->edges;

	if (summing->days[0].missing || summing->days[1].missing)
		return -ENODATA;
	edges_sort(edges);
	search->query->spend_export->edges = edges;
	summing->edges = NULL;
	return 0;
}

static void end(struct search *search)
{
	edges_close(((struct summing *)search->state)->edges);
}

const struct collector edges_collector = {sizeof(struct summing), begin, take, finish, end, NULL};

size_t edges_find(const struct edges *edges, struct slice name)
{
	size_t low = 0, high = edges->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (slice_compare(edges->rows[middle].name, name) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

struct slice edges_user_name(const struct edges *edges, struct slice user)
{
	LOCAL_TEXT(start, NAME_BYTES);
	size_t at;

	text_char(&start, EDGES_USER_NAME);
	text_add(&start, user);
	text_char(&start, '\0');
	at = edges ? edges_find(edges, text_slice(&start)) : 0;
	if (!edges || at == edges->count || !slice_starts_with(edges->rows[at].name, text_slice(&start)))
		return SLICE_NONE;
	return slice_after(edges->rows[at].name, start.size);
}

void edges_close(struct edges *edges)
{
	if (!edges)
		return;
	names_clear(&edges->names);
	free(edges->rows);
	free(edges);
}
