/*
 * Spend: sums by name, from the running totals (spend_totals.h) and from edges. A page has the dearest first.
 * Days come in their own order, and exports in that of their names.
 */
#include "store/spend.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "core/json_write.h"
#include "core/text.h"
#include "store/export/spend_row.h"
#include "store/search/share.h"
#include "store/spend_totals.h"

enum spend_bounds {
	ROW_JSON_BYTES = 1024, /* beside its names, which may be escaped six-fold */
	HEAD_JSON_BYTES = 1024,
};

/* ---- which rows ---- */

/* Whether a name is of the one tag that a statement asks for, or none is asked for. */
static bool is_of_tag(const struct store_query *query, struct slice name)
{
	if (!query->spend_export || !query->spend_export->tag.data)
		return true;
	slice_cut(&name, '\0');
	return name.data && slice_equal(slice_cut(&name, '\0'), query->spend_export->tag);
}

static bool has_all_in_edges(const struct store_query *query)
{
	return query->filter.bounds || spend_needs_receipts(query) ||
	       (query->spend_export && query->spend_export->has_all_in_edges);
}

static int compare_names(const void *a, const void *b, void *context)
{
	return slice_compare(spend_row_name(context, a), spend_row_name(context, b));
}

/* Sorts by name, and adds up equal names. */
static void merge(struct spend_rows *rows)
{
	size_t count = 0;

	if (rows->count)
		qsort_r(rows->list, rows->count, sizeof(*rows->list), compare_names, rows);
	for (size_t i = 0; i < rows->count; i++) {
		if (count && compare_names(&rows->list[count - 1], &rows->list[i], rows) == 0)
			counter_add(&rows->list[count - 1].counter, &rows->list[i].counter);
		else
			rows->list[count++] = rows->list[i];
	}
	rows->count = count;
}

/* Visits the edges' rows of the query's dimension: at most `count`, of those that follow `after`. */
static int read_edges(
	const struct store_query *query, struct slice after, size_t count, spend_visit *visit, void *context)
{
	const struct edges *edges = query->spend_export->edges;
	LOCAL_TEXT(first, 2 + COUNTER_KEY_BYTES_MAX);
	int rc = 0;

	if (!edges)
		return 0;
	text_char(&first, (char)query->dimension);
	text_add(&first, after.data ? after : SLICE(""));
	text_char(&first, '\0');
	for (size_t i = edges_find(edges, text_slice(&first));
		rc == 0 && count-- && i < edges->count && edges->rows[i].name.data[0] == first.data[0]; i++)
		rc = visit(context, slice_after(edges->rows[i].name, 1), &edges->rows[i].sum);
	return rc;
}

static int append_row(void *rows, struct slice name, const struct counter *sum)
{
	return spend_rows_append(rows, name, sum);
}

struct gathering {
	const struct store_query *query;
	struct spend_rows *rows;
	size_t limit;
};

static int gather_row(void *context, struct slice name, const struct counter *sum)
{
	const struct gathering *gathering = context;
	int rc = is_of_tag(gathering->query, name) ? spend_rows_append(gathering->rows, name, sum) : 0;

	return rc < 0 ? rc : gathering->rows->count == gathering->limit;
}

/* Adds at most `limit` rows of the totals, and as many of the edges, of those that follow `after` (NULL data: all). */
static int gather(
	struct kv *kv, const struct store_query *query, struct slice after, size_t limit, struct spend_rows *rows)
{
	struct gathering gathering = {query, rows, limit};
	int rc = has_all_in_edges(query) ? 0 : spend_totals_read(kv, query, after, gather_row, &gathering);

	if (rc < 0 || !query->spend_export->edges)
		return rc;
	rc = read_edges(query, after, limit, append_row, rows);
	merge(rows);
	rows->count = MIN(rows->count, limit);
	return rc;
}

/* ---- a statement ---- */

/*
 * Rows of teams or users exceed their workspace's only in what a rolled back node has left, and are then the better
 * figure.
 */
static void subtract(struct counter *rest, const struct counter *part)
{
	rest->receipts -= MIN(rest->receipts, part->receipts);
	rest->unpriced_calls -= MIN(rest->unpriced_calls, part->unpriced_calls);
	rest->prompt_tokens -= MIN(rest->prompt_tokens, part->prompt_tokens);
	rest->completion_tokens -= MIN(rest->completion_tokens, part->completion_tokens);
	rest->spend_nusd -= MIN(rest->spend_nusd, part->spend_nusd);
	savings_subtract(&rest->savings, &part->savings);
}

/*
 * Releases up to 0.6.0 counted a call with two values of one tag in both rows, and the counters do not say which. Where
 * the rows from `first` on exceed the total, each is lowered in proportion, so that they add up to it exactly.
 */
static void fit_to_total(struct spend_rows *rows, size_t first, int64_t total_nusd)
{
	__int128 sum_nusd = 0, so_far_nusd = 0;
	int64_t given_nusd = 0;

	for (size_t i = first; i < rows->count; i++)
		sum_nusd += rows->list[i].counter.spend_nusd;
	for (size_t i = first; sum_nusd > MAX(total_nusd, 0) && i < rows->count; i++) {
		int64_t *nusd = &rows->list[i].counter.spend_nusd;

		so_far_nusd += *nusd;
		*nusd = (int64_t)(so_far_nusd * total_nusd / sum_nusd) - given_nusd;
		given_nusd += *nusd;
	}
}

/* Appends one workspace's rows, which begin at all->list[*next], and what these leave of its total. */
static int add_workspace(const struct store_query *query, struct slice workspace, struct counter rest,
	const struct spend_rows *all, size_t *next, struct spend_rows *rows)
{
	const struct spend_export *state = query->spend_export;
	const int64_t total_nusd = rest.spend_nusd;
	const size_t first = rows->count;
	LOCAL_TEXT(name, COUNTER_KEY_BYTES_MAX);
	int rc = 0;

	text_add(&name, workspace);
	text_char(&name, '\0');
	if (query->dimension == COUNTER_TAG) {
		text_add(&name, state->tag);
		text_char(&name, '\0');
	}
	for (; rc == 0 && *next < all->count; ++*next) {
		const struct spend_row *row = &all->list[*next];
		struct slice own = spend_row_name(all, row);

		if (!slice_starts_with(own, text_slice(&name)) && slice_compare(own, text_slice(&name)) > 0)
			break;
		if (!slice_starts_with(own, text_slice(&name)))
			continue;
		subtract(&rest, &row->counter);
		rc = spend_rows_append(rows, own, &row->counter);
	}
	if (query->dimension == COUNTER_TAG)
		fit_to_total(rows, first, total_nusd);
	return rc == 0 && (rest.receipts || rest.spend_nusd) ? spend_rows_append(rows, text_slice(&name), &rest) : rc;
}

/*
 * The rows of teams, of users, or of one tag's values, and for each workspace a row with an empty name: the calls without one.
 * The workspaces are read last, so that new calls can only raise that row.
 */
static int gather_statement(struct kv *kv, const struct store_query *query, struct spend_rows *rows)
{
	const struct store_query by_workspace = {.dimension = COUNTER_WORKSPACE,
		.filter = query->filter,
		.from_day = query->from_day,
		.to_day = query->to_day,
		.spend_export = &(struct spend_export){
			.edges = query->spend_export->edges, .has_all_in_edges = has_all_in_edges(query)}};
	struct spend_rows all = {0}, workspaces = {0};
	int rc = gather(kv, query, SLICE_NONE, SIZE_MAX, &all);
	size_t next = 0;

	if (rc == 0)
		rc = gather(kv, &by_workspace, SLICE_NONE, SIZE_MAX, &workspaces);
	for (size_t i = 0; rc == 0 && i < workspaces.count; i++)
		rc = add_workspace(query, spend_row_name(&workspaces, &workspaces.list[i]), workspaces.list[i].counter,
			&all, &next, rows);
	spend_rows_fini(&all);
	spend_rows_fini(&workspaces);
	merge(rows);
	return rc;
}

/* All pieces come from one reading of the totals, so their rows add up even while calls go on. */
static int gather_statement_piece(struct kv *kv, const struct store_query *query, struct spend_rows *rows)
{
	struct spend_rows **all = &query->spend_export->statement;
	int rc = 0;

	if (!*all) {
		*all = calloc(1, sizeof(**all));
		rc = *all ? gather_statement(kv, query, *all) : -ENOMEM;
	}
	for (size_t i = query->cursor; rc == 0 && i < (*all)->count && rows->count < query->limit; i++)
		rc = spend_rows_append(rows, spend_row_name(*all, &(*all)->list[i]), &(*all)->list[i].counter);
	return rc;
}

static int gather_piece(struct kv *kv, const struct store_query *query, struct spend_rows *rows)
{
	const struct spend_export *state = query->spend_export;

	return gather(
		kv, query, query->cursor ? slice_of(state->last, state->last_bytes) : SLICE_NONE, query->limit, rows);
}

/* ---- a page ---- */

/* It adds up all rows that it is offered, and keeps those that may be on it or before it. */
struct page {
	struct spend_rows *rows;
	size_t wanted, offered;
	bool is_by_name;
	bool is_trimmed; /* Its first `wanted` rows are sorted, and a row has to be dearer than the last of them. */
	struct counter total;
};

static int compare_spend(const void *a, const void *b, void *context)
{
	const struct spend_row *x = a, *y = b;

	if (x->counter.spend_nusd != y->counter.spend_nusd)
		return x->counter.spend_nusd < y->counter.spend_nusd ? 1 : -1;
	return compare_names(a, b, context);
}

static void sort_page(const struct page *page)
{
	if (!page->is_by_name && page->rows->count)
		qsort_r(page->rows->list, page->rows->count, sizeof(*page->rows->list), compare_spend, page->rows);
}

static int trim_page(struct page *page)
{
	struct spend_rows *rows = page->rows, kept = {0};
	int rc = 0;

	sort_page(page);
	for (size_t i = 0; rc == 0 && i < page->wanted; i++)
		rc = spend_rows_append(&kept, spend_row_name(rows, &rows->list[i]), &rows->list[i].counter);
	spend_rows_fini(rows);
	*rows = kept;
	page->is_trimmed = true;
	return rc;
}

/* Rows come in the order of their names, so of two that cost the same the earlier one wins. */
static int offer_row(void *context, struct slice name, const struct counter *sum)
{
	struct page *page = context;
	int rc;

	page->offered++;
	counter_add(&page->total, sum);
	if (page->is_trimmed &&
		(page->is_by_name || sum->spend_nusd <= page->rows->list[page->wanted - 1].counter.spend_nusd))
		return 0;
	rc = spend_rows_append(page->rows, name, sum);
	return rc == 0 && page->rows->count == 2 * page->wanted ? trim_page(page) : rc;
}

static int add_to_sum(void *total, struct slice name, const struct counter *sum)
{
	(void)name;
	counter_add(total, sum);
	return 0;
}

/* ---- printing ---- */

static size_t json_bytes(const struct spend_rows *rows, size_t from, size_t to)
{
	size_t bytes = HEAD_JSON_BYTES;

	for (size_t i = from; i < to; i++)
		bytes += ROW_JSON_BYTES + 6 * rows->list[i].size;
	return bytes;
}

/* A call is in the row of each of its tags, and once in the total. */
static int count_calls_once(struct kv *kv, const struct store_query *query, struct counter *total)
{
	const struct store_query same_days = {
		.dimension = COUNTER_TAG_OVERLAP, .from_day = query->from_day, .to_day = query->to_day};
	struct counter overlap = {0};
	int rc;

	if (has_all_in_edges(query)) {
		*total = (struct counter){0};
		return read_edges(
			&(struct store_query){.dimension = COUNTER_TOTAL, .spend_export = query->spend_export},
			SLICE_NONE, SIZE_MAX, add_to_sum, total);
	}
	rc = spend_totals_read(kv, &same_days, SLICE_NONE, add_to_sum, &overlap);
#define ONCE(figure) .figure = total->figure - MIN(total->figure, overlap.figure)
	*total = (struct counter){ONCE(receipts), ONCE(prompt_tokens), ONCE(completion_tokens), ONCE(spend_nusd), ONCE(unpriced_calls),
		.savings = total->savings};
	savings_subtract(&total->savings, &overlap.savings);
	return rc;
}

static int print(struct store_query *query, const struct page *page)
{
	const struct spend_rows *rows = page->rows;
	size_t from = query->cursor < rows->count ? (size_t)query->cursor : rows->count;
	size_t to = rows->count - from > query->limit ? from + query->limit : rows->count;
	size_t bytes = json_bytes(rows, from, to);
	struct text json;

	query->json = malloc(bytes);
	if (!query->json)
		return -ENOMEM;
	json = text_over(query->json, bytes);
	text_char(&json, '{');
	json_put_string(&json, "by", counter_dimension_name(query->dimension));
	json_put_array(&json, "data");
	for (size_t i = from; i < to; i++) {
		text_string(&json, i > from ? "," : "");
		spend_print_row(query, spend_row_name(rows, &rows->list[i]), &rows->list[i].counter, &json);
	}
	text_literal(&json, "],\"total\":{");
	spend_print_figures(&page->total, false, &json);
	text_literal(&json, "},\"next_cursor\":");
	if (to < page->offered)
		text_append(&json, "\"", to, "\"");
	else
		text_literal(&json, "null");
	text_literal(&json, "}\n");
	query->json_size = json.size;
	return json.full ? -ENOMEM : 0;
}

static int answer_page(struct kv *kv, struct store_query *query, struct spend_rows *rows)
{
	struct page page = {.rows = rows,
		.wanted = MIN(query->cursor, (uint64_t)SPEND_NAMES_MAX) + query->limit,
		.is_by_name = query->dimension == COUNTER_DAY};
	int rc = has_all_in_edges(query) ? read_edges(query, SLICE_NONE, SIZE_MAX, offer_row, &page)
					 : spend_totals_read(kv, query, SLICE_NONE, offer_row, &page);

	if (rc == 0 && query->dimension == COUNTER_TAG)
		rc = count_calls_once(kv, query, &page.total);
	sort_page(&page);
	if (rc == 0)
		rc = print(query, &page);
	if (query->spend_export)
		spend_export_fini(query->spend_export);
	return rc;
}

static int answer_piece(struct kv *kv, struct store_query *query, struct spend_rows *rows)
{
	int rc = (query->spend_export->is_statement ? gather_statement_piece : gather_piece)(kv, query, rows);
	size_t bytes = json_bytes(rows, 0, rows->count) + rows->count * CSV_NAME_BYTES_MAX;
	struct slice name = SLICE("");
	struct text text;

	if (rc < 0)
		return rc;
	query->json = malloc(bytes);
	if (!query->json)
		return -ENOMEM;
	text = text_over(query->json, bytes);
	for (size_t i = 0; i < rows->count; i++) {
		name = spend_row_name(rows, &rows->list[i]);
		spend_print_row(query, name, &rows->list[i].counter, &text);
		text_string(&text, query->format == STORE_FORMAT_CSV ? "\r\n" : "\n");
	}
	memcpy(query->spend_export->last, name.data, name.size);
	query->spend_export->last_bytes = name.size;
	query->json_size = text.size;
	query->count = (uint32_t)rows->count;
	query->next_cursor = query->count == query->limit ? query->cursor + query->count : 0;
	return text.full ? -ENOMEM : 0;
}

/* Leaves the query with the whole days between its edges. */
static int sum_edges(struct kv *kv, struct store_query *query)
{
	int rc = search_run(kv, query, &edges_collector);

	if (rc < 0)
		return rc;
	query->from_day = query->spend_export->edges->from_day;
	query->to_day = query->spend_export->edges->to_day;
	return 0;
}

static int sum_first(struct kv *kv, struct store_query *query)
{
	if (query->filter.bounds || spend_needs_receipts(query))
		return query->spend_export->edges ? 0 : search_run(kv, query, &share_collector);
	return query->time_zone.data && !query->spend_export->edges ? sum_edges(kv, query) : 0;
}

bool spend_answer(struct kv *kv, struct store_query *query)
{
	struct spend_rows rows = {0};
	int rc = sum_first(kv, query);

	if (rc == -EAGAIN) {
		query->slice_count++;
		return false;
	}
	if (rc == 0 && (!query->spend_export || (has_all_in_edges(query) && query->format == STORE_FORMAT_JSON)))
		rc = answer_page(kv, query, &rows);
	else if (rc == 0)
		rc = answer_piece(kv, query, &rows);
	spend_rows_fini(&rows);
	query->result = rc;
	if (rc < 0)
		store_query_fini(query);
	return true;
}

void spend_export_fini(struct spend_export *export)
{
	edges_close(export->edges);
	export->edges = NULL;
	if (export->statement)
		spend_rows_fini(export->statement);
	free(export->statement);
	export->statement = NULL;
}
