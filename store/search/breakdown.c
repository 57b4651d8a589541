/* Sums of receipts by one dimension or two. A receipt is in the group of each of its tags, and once in the total. */
#include "store/search/groups.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "core/array.h"
#include "core/json_write.h"
#include "store/export/csv.h"
#include "store/search/blocks.h"
#include "store/search/summaries.h"
#include "store/user_names.h"

enum { ROW_BYTES = 24 * DIMENSION_VALUE_BYTES };

struct group_workspace {
	uint32_t group, workspace; /* the numbers of their names */
};

struct breakdown {
	struct groups groups;
	struct group *sums; /* indexed by the name's number minus one */
	size_t sum_count, sum_capacity;
	struct figure_sums total;
	const struct column *prompt, *completion, *cost, *cached, *cache_write, *miss, *requests, *unpriced;
	/* A user's name is that in a workspace of the matching receipts, so that no other workspace's name shows. */
	const struct column *workspace;
	const struct column *wall, *place; /* NULL unless the sums are of runs */
	struct names workspaces;
	struct names others; /* a group's further workspaces, each as a struct group_workspace */
	/* The parts of the savings that are not zero throughout the current segment. Most are. */
	struct part_column {
		enum savings_part part;
		const uint64_t *values;
	} parts[SAVINGS_PARTS];
	unsigned part_count;
};

static bool has_dimension(const struct store_query *query, enum dimension dimension)
{
	return query->by == dimension || query->then == dimension;
}

static int begin(struct search *search)
{
	struct breakdown *breakdown = search->state;

	return groups_begin(&breakdown->groups, search->query);
}

static void end(struct search *search)
{
	struct breakdown *breakdown = search->state;

	names_clear(&breakdown->groups.names);
	names_clear(&breakdown->workspaces);
	names_clear(&breakdown->others);
	free(breakdown->sums);
}

static inline void add_row(const struct breakdown *breakdown, size_t row, struct figure_sums *restrict figures)
{
	struct counter *sum = &figures->counter;

	figures->cached_tokens += breakdown->cached->values[row];
	figures->cache_write_tokens += breakdown->cache_write->values[row];
	figures->miss_nusd = add_nusd(figures->miss_nusd, (int64_t)breakdown->miss->values[row]);
	sum->receipts += breakdown->requests->values[row];
	sum->unpriced_calls += breakdown->unpriced->values[row];
	sum->prompt_tokens += breakdown->prompt->values[row];
	sum->completion_tokens += breakdown->completion->values[row];
	sum->spend_nusd = add_nusd(sum->spend_nusd, (int64_t)breakdown->cost->values[row]);
	for (const struct part_column *at = breakdown->parts; at < breakdown->parts + breakdown->part_count; at++)
		sum->savings.nusd[at->part] = add_nusd(sum->savings.nusd[at->part], (int64_t)at->values[row]);
}

static void open_parts(struct search *search)
{
	struct breakdown *breakdown = search->state;

	breakdown->part_count = 0;
	for (enum savings_part part = 0; part < SAVINGS_PARTS; part++) {
		const struct column *column = search_column(search, COLUMN_SAVINGS_NUSD + part);
		uint64_t bits = 0;

		for (size_t row = 0; column && row < search->segment.rows; row++)
			bits |= column->values[row];
		if (bits)
			breakdown->parts[breakdown->part_count++] = (struct part_column){part, column->values};
	}
}

static int note_workspace(struct breakdown *breakdown, uint32_t group, struct slice name)
{
	uint32_t *label = &breakdown->sums[group - 1].label;
	int number;

	if (slice_equal(name, names_at(&breakdown->workspaces, *label)))
		return 0;
	number = names_add(&breakdown->workspaces, name);
	if (number > 0 && *label)
		number = names_add(&breakdown->others,
			slice_of(&(struct group_workspace){group, (uint32_t)number}, sizeof(struct group_workspace)));
	else if (number > 0)
		*label = (uint32_t)number;
	return MIN(number, 0);
}

static int note_workspaces(struct breakdown *breakdown, size_t rows)
{
	const struct column *column = breakdown->workspace;
	int rc = 0;

	for (size_t row = 0; rc == 0 && row < rows; row++)
		if (breakdown->groups.numbers[row] && column->values[row] <= column->name_count)
			rc = note_workspace(
				breakdown, breakdown->groups.numbers[row], column->names[column->values[row]]);
	return rc;
}

/* Calls that belong to no run are in no row, and not in the total. */
static void open_runs(struct search *search)
{
	struct breakdown *breakdown = search->state;
	const struct column *run = search_column(search, DIMENSION_RUN);

	breakdown->wall = search_column(search, COLUMN_WALL_NS);
	breakdown->place = search_column(search, COLUMN_PLACE);
	for (size_t row = 0; run && row < search->segment.rows; row++)
		search->matches[row] &= run->values[row] != 0;
}

static void note_first_call(const struct breakdown *breakdown, size_t row, struct group *group)
{
	if (!group->first_ns || breakdown->wall->values[row] < group->first_ns) {
		group->first_ns = breakdown->wall->values[row];
		group->first_place = breakdown->place->values[row];
	}
}

/* Gives each new group its sums. */
static int make_sums(struct breakdown *breakdown)
{
	if (!ARRAY_RESERVE(breakdown->sums, breakdown->sum_capacity, breakdown->groups.names.count))
		return -ENOMEM;
	while (breakdown->sum_count < breakdown->groups.names.count)
		breakdown->sums[breakdown->sum_count++] = (struct group){0};
	return 0;
}

static int add_pass(struct search *search, unsigned pass)
{
	struct breakdown *breakdown = search->state;
	const struct groups *groups = &breakdown->groups;
	int rc = groups_pass(&breakdown->groups, search, pass);

	if (rc == 0)
		rc = make_sums(breakdown);
	if (rc < 0)
		return rc;
	for (size_t row = 0; row < search->segment.rows; row++)
		if (groups->numbers[row])
			add_row(breakdown, row, &breakdown->sums[groups->numbers[row] - 1].sum);
	for (size_t row = 0; breakdown->wall && row < search->segment.rows; row++)
		if (groups->numbers[row])
			note_first_call(breakdown, row, &breakdown->sums[groups->numbers[row] - 1]);
	return breakdown->workspace ? note_workspaces(breakdown, search->segment.rows) : 0;
}

static int take(struct search *search)
{
	struct breakdown *breakdown = search->state;
	unsigned passes = groups_open(&breakdown->groups, search);
	struct figure_sums total = breakdown->total;
	int rc;

	breakdown->requests = search_column(search, COLUMN_REQUESTS);
	breakdown->unpriced = search_column(search, COLUMN_UNPRICED_CALLS);
	breakdown->prompt = search_column(search, COLUMN_PROMPT_TOKENS);
	breakdown->completion = search_column(search, COLUMN_COMPLETION_TOKENS);
	breakdown->cost = search_column(search, COLUMN_COST_NUSD);
	breakdown->cached = search_column(search, COLUMN_CACHED_TOKENS);
	breakdown->cache_write = search_column(search, COLUMN_CACHE_WRITE_TOKENS);
	breakdown->miss = search_column(search, COLUMN_MISS_NUSD);
	if (has_dimension(search->query, DIMENSION_USER))
		breakdown->workspace = search_column(search, DIMENSION_WORKSPACE);
	if (search->query->of_runs)
		open_runs(search);
	open_parts(search);
	rc = search->error;
	for (unsigned pass = 0; rc == 0 && pass < passes; pass++)
		rc = add_pass(search, pass);
	for (size_t row = 0; rc == 0 && row < search->segment.rows; row++)
		if (search->matches[row])
			add_row(breakdown, row, &total);
	breakdown->total = total;
	return rc;
}

static int take_summary(struct search *search, const struct summary *summary)
{
	struct breakdown *breakdown = search->state;
	int number = groups_of_summary(&breakdown->groups, search->query, summary);

	if (number < 0)
		return number;
	if (make_sums(breakdown) < 0)
		return -ENOMEM;
	figures_add(&breakdown->sums[number - 1].sum, &summary->sum);
	figures_add(&breakdown->total, &summary->sum);
	if (!has_dimension(search->query, DIMENSION_USER))
		return 0;
	return note_workspace(breakdown, (uint32_t)number, summary->values[DIMENSION_WORKSPACE]);
}

/* ---- the response ---- */

static int dearest_first(const void *left, const void *right)
{
	const struct group *a = left, *b = right;

	if (a->sum.counter.spend_nusd != b->sum.counter.spend_nusd)
		return a->sum.counter.spend_nusd < b->sum.counter.spend_nusd ? 1 : -1;
	return slice_compare(a->name, b->name);
}

static bool is_chosen(struct slice chosen, struct slice name)
{
	LOCAL_TEXT(mark, GROUP_MARK_BYTES);

	groups_print_mark(name, &mark);
	return bsearch(mark.data, chosen.data, chosen.size / GROUP_MARK_BYTES, GROUP_MARK_BYTES, groups_compare_marks);
}

/* Sorts the dearest groups to the front, over the others, and returns how many the response has. */
static size_t choose_dearest(const struct group_sums *sums, const struct store_query *query)
{
	const size_t limit = query->limit;
	struct group *groups = sums->groups;
	bool is_trimmed = false;
	size_t kept = 0;

	for (uint32_t i = 0; i < sums->names->count; i++) {
		groups[i].name = names_at(sums->names, i + 1);
		if ((is_trimmed && dearest_first(&groups[i], &groups[limit - 1]) > 0) ||
			(query->chosen.data && !is_chosen(query->chosen, groups[i].name)))
			continue;
		groups[kept++] = groups[i];
		if (kept == 2 * limit) {
			qsort(groups, kept, sizeof(*groups), dearest_first);
			kept = limit;
			is_trimmed = true;
		}
	}
	if (kept)
		qsort(groups, kept, sizeof(*groups), dearest_first);
	return MIN(kept, limit);
}

void breakdown_print_csv_head_end(bool has_keys, bool has_users, struct text *csv)
{
	figures_print_csv_head(FIGURES_OF_SPEND, csv);
	text_append(csv, has_keys ? ",key_name" : "", has_users ? ",user_name," : ",");
	figures_print_csv_head(FIGURES_OF_CACHE | FIGURES_OF_UNPRICED, csv);
	text_literal(csv, "\r\n");
}

static void print_csv_head(const struct store_query *query, struct text *csv)
{
	text_string(csv, dimension_names[query->by]);
	text_string(csv, query->then == DIMENSION_NONE ? "" : ",");
	text_append(csv, slice_of_string(dimension_names[query->then]), ",");
	breakdown_print_csv_head_end(has_dimension(query, DIMENSION_KEY), has_dimension(query, DIMENSION_USER), csv);
}

static void print_csv_group(const struct store_query *query, const struct group *group, struct text *csv)
{
	struct slice second = group->name, first = slice_cut(&second, '\0');

	csv_text(csv, first);
	if (query->then != DIMENSION_NONE) {
		text_char(csv, ',');
		csv_text(csv, second);
	}
	text_char(csv, ',');
	figures_print(&group->sum, FIGURES_OF_SPEND, true, csv);
	if (has_dimension(query, DIMENSION_KEY))
		csv_add_name(csv, query->namer, query->by == DIMENSION_KEY ? first : second);
}

static void print_json_group(const struct store_query *query, const struct group *group, struct text *json)
{
	groups_print_names(query, group->name, json);
	text_char(json, ',');
	figures_print(&group->sum, FIGURES_OF_SPEND, false, json);
}

/* It begins with the time, by which a cluster chooses among its nodes' first calls. A holder learns of no person. */
static void print_first_call(const struct store_query *query, struct kv *kv, uint64_t place, struct text *json)
{
	const uint16_t index = (uint16_t)place;
	struct block_view view;
	struct receipt receipt;
	struct kv_row row;
	bool has_block = block_get(kv, place >> PLACE_INDEX_BITS, &row) == 0;

	if (json_put_known(json, "first",
		    has_block && block_view_open(&view, row.value) == 0 && index < view.count &&
			    block_read_receipt(&view, index, &receipt))) {
		text_char(json, '{');
		json_put_time(json, "timestamp", receipt.wall_ns);
		json_put_text_or_null(json, "agent", receipt.agent);
		if (!query->holder_key.data) {
			json_put_text_or_null(json, "user", receipt.user);
			json_put_text_or_null(json, "user_name", receipt.user_name);
		}
		text_char(json, '}');
	}
	if (has_block)
		kv_row_fini(&row);
}

static void print_group(
	const struct store_query *query, const struct group_sums *sums, const struct group *group, struct text *text)
{
	struct slice second = group->name, first = slice_cut(&second, '\0');
	bool csv = query->format == STORE_FORMAT_CSV;

	(csv ? print_csv_group : print_json_group)(query, group, text);
	if (has_dimension(query, DIMENSION_USER) && sums->kv)
		user_names_print(sums->kv, query->filter.bounds, names_at(sums->labels, group->label),
			query->by == DIMENSION_USER ? first : second, csv, text);
	else if (has_dimension(query, DIMENSION_USER))
		user_name_print(names_at(sums->labels, group->label), csv, text);
	text_char(text, ',');
	figures_print(&group->sum, FIGURES_OF_CACHE | (csv ? FIGURES_OF_UNPRICED : 0), csv, text);
	if (query->of_runs)
		print_first_call(query, sums->kv, group->first_place, text);
	text_string(text, csv ? "\r\n" : "}");
}

int breakdown_print(const struct group_sums *sums, struct store_query *query)
{
	const size_t count = choose_dearest(sums, query);
	bool csv = query->format == STORE_FORMAT_CSV;
	LOCAL_TEXT(text, ROW_BYTES);
	int rc;

	(csv ? print_csv_head : groups_print_head)(query, &text);
	for (rc = page_add(query, text_slice(&text)); rc == 0 && query->count < count; query->count++) {
		text.size = 0;
		print_group(query, sums, &sums->groups[query->count], &text);
		rc = page_add(query, text_slice(&text));
	}
	if (rc < 0 || csv)
		return rc;
	text.size = 0;
	text_literal(&text, "],\"total\":{");
	figures_print(sums->total, FIGURES_OF_SPEND | FIGURES_OF_CACHE, false, &text);
	text_char(&text, '}');
	json_put_bool(&text, "has_more", sums->names->count > count);
	if (query->expired_requests)
		json_put_u64(&text, "expired_requests", query->expired_requests);
	text_char(&text, '}');
	return page_add(query, text_slice(&text));
}

static bool knows_name(const struct search *search, uint32_t group, uint32_t workspace)
{
	const struct breakdown *breakdown = search->state;
	struct slice second = names_at(&breakdown->groups.names, group), first = slice_cut(&second, '\0');
	LOCAL_TEXT(member, ROW_BYTES);

	user_names_print(search->kv, search->query->filter.bounds, names_at(&breakdown->workspaces, workspace),
		search->query->by == DIMENSION_USER ? first : second, false, &member);
	return member.size;
}

/* One user may call in several workspaces, and have a name in only some of them. */
static void choose_workspaces(const struct search *search)
{
	const struct breakdown *breakdown = search->state;

	for (uint32_t number = 1; number <= breakdown->others.count; number++) {
		struct group_workspace other;

		memcpy(&other, names_at(&breakdown->others, number).data, sizeof(other));
		if (!knows_name(search, other.group, breakdown->sums[other.group - 1].label))
			breakdown->sums[other.group - 1].label = other.workspace;
	}
}

static int print(struct search *search)
{
	const struct breakdown *breakdown = search->state;
	const struct group_sums sums = {
		breakdown->sums, &breakdown->groups.names, &breakdown->total, &breakdown->workspaces, search->kv};

	choose_workspaces(search);
	return breakdown_print(&sums, search->query);
}

const struct collector breakdown_collector = {sizeof(struct breakdown), begin, take, print, end, take_summary};
