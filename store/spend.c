/*
 * Spend: rows of the counters, gathered, added up by name where they are of days, and printed with the dearest first.
 * Days come in their own order, and exports in that of their names.
 */
#include "store/spend.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "core/array.h"
#include "core/json_write.h"
#include "core/text.h"
#include "store/export/spend_row.h"
#include "store/search/share.h"
#include "core/pack.h"

enum spend_bounds {
	ROW_JSON_BYTES = 1024, /* beside its names, which may be escaped six-fold */
	HEAD_JSON_BYTES = 1024,
	DAY_BYTES = 4,
};

struct row {
	size_t at, size; /* of its name, among the names */
	struct counter counter;
};

struct rows {
	struct row *list;
	size_t count, capacity;
	char *names;
	size_t names_size, names_capacity;
};

static int append_row(struct rows *rows, struct slice name, struct counter counter)
{
	if (rows->count == SPEND_ROWS_MAX)
		return -E2BIG;
	if (!ARRAY_RESERVE(rows->list, rows->capacity, rows->count + 1) ||
		!ARRAY_RESERVE(rows->names, rows->names_capacity, rows->names_size + name.size))
		return -ENOMEM;
	rows->list[rows->count++] = (struct row){rows->names_size, name.size, counter};
	if (name.size)
		memcpy(rows->names + rows->names_size, name.data, name.size);
	rows->names_size += name.size;
	return 0;
}

static int add_row(struct rows *rows, struct slice name, struct slice value)
{
	struct counter counter;
	int rc = counters_read_row(value, &counter);

	return rc < 0 ? rc : append_row(rows, name, counter);
}

/* ---- which rows ---- */

static bool in_days(const struct store_query *query, struct slice day)
{
	uint32_t number;

	if (day.size < DAY_BYTES)
		return false;
	memcpy(&number, day.data, DAY_BYTES);
	number = be32toh(number);
	return number >= query->from_day && number <= query->to_day;
}

/* Whether a name is of the one tag that a statement asks for, or none is asked for. */
static bool is_of_tag(const struct store_query *query, struct slice name)
{
	if (!query->spend_export || !query->spend_export->tag.data)
		return true;
	slice_cut(&name, '\0');
	return name.data && slice_equal(slice_cut(&name, '\0'), query->spend_export->tag);
}

/* A row's name, when it is one of those asked for: *past says that none comes any more. */
static bool name_of(const struct store_query *query, bool of_days, struct slice key, struct slice *name, bool *past)
{
	unsigned char first = (unsigned char)(query->dimension | (of_days ? COUNTER_OF_DAY : 0));

	*past = key.size < 2 || (unsigned char)key.data[0] != first;
	if (*past)
		return false;
	*name = slice_after(key, 2);
	if (key.data[1] != 0) /* the rest, of no day in particular */
		return !of_days;
	if (query->dimension == COUNTER_DAY)
		return in_days(query, *name);
	if (!of_days)
		return true;
	if (!in_days(query, *name))
		return false;
	*name = slice_after(*name, DAY_BYTES);
	return is_of_tag(query, *name);
}

static bool has_all_in_edges(const struct store_query *query)
{
	return query->filter.bounds || spend_needs_receipts(query) ||
	       (query->spend_export && query->spend_export->has_all_in_edges);
}

/* Whether the all-time totals answer the query. */
static bool is_all_time(const struct store_query *query)
{
	return query->from_day == 0 && query->to_day == UINT32_MAX && query->dimension != COUNTER_RUN;
}

static size_t first_key(const struct store_query *query, bool of_days, char key[static 2 + DAY_BYTES])
{
	struct packer p = packer_over(key, 2 + DAY_BYTES);

	pack_u8(&p, (uint8_t)(query->dimension | (of_days ? COUNTER_OF_DAY : 0)));
	pack_u8(&p, 0);
	if (of_days)
		pack_be32(&p, query->from_day);
	return (size_t)(p.at - key);
}

static int keep_first(struct rows *rows, size_t count);

/* A statement by user may have more days times names than there is room for, so it adds them up on the way. */
static int add_up_if_full(const struct store_query *query, struct rows *rows)
{
	int rc;

	if (rows->count < SPEND_ROWS_MAX || query->dimension != COUNTER_USER || !query->spend_export)
		return 0;
	rc = keep_first(rows, SIZE_MAX);
	return rc == 0 && rows->count > SPEND_ROWS_MAX / 4 * 3 ? -E2BIG : rc;
}

static int gather(struct kv *kv, const struct store_query *query, struct rows *rows)
{
	bool of_days = query->dimension != COUNTER_DAY && !is_all_time(query), past = false;
	struct kv_walk *walk = kv_walk_open(kv, KV_COUNTERS);
	char key[2 + DAY_BYTES];
	int rc = 0;

	if (!walk)
		return -EIO;
	for (kv_walk_seek(walk, slice_of(key, first_key(query, of_days, key))); rc == 0 && !past && kv_walk_valid(walk);
		kv_walk_next(walk)) {
		struct slice name;

		rc = add_up_if_full(query, rows);
		if (rc == 0 && name_of(query, of_days, kv_walk_key(walk), &name, &past))
			rc = add_row(rows, name, kv_walk_value(walk));
	}
	return kv_walk_finish(walk, rc);
}

/* ---- adding up ---- */

static struct slice row_name(const struct rows *rows, const struct row *row)
{
	return slice_of(rows->names ? rows->names + row->at : "", row->size);
}

static int compare_names(const void *a, const void *b, void *context)
{
	return slice_compare(row_name(context, a), row_name(context, b));
}

static int compare_spend(const void *a, const void *b, void *context)
{
	const struct row *x = a, *y = b;

	if (x->counter.spend_nusd != y->counter.spend_nusd)
		return x->counter.spend_nusd < y->counter.spend_nusd ? 1 : -1;
	return compare_names(a, b, context);
}

static void merge(struct rows *rows)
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

static void rows_fini(struct rows *rows)
{
	free(rows->list);
	free(rows->names);
}

/* ---- a piece of an export ---- */

/* Adds up, and keeps the first `count` names. */
static int keep_first(struct rows *rows, size_t count)
{
	struct rows kept = {0};
	int rc = 0;

	merge(rows);
	for (size_t i = 0; rc == 0 && i < rows->count && i < count; i++)
		rc = append_row(&kept, row_name(rows, &rows->list[i]), rows->list[i].counter);
	rows_fini(rows);
	*rows = kept;
	return rc;
}

/* Adds the rows under `prefix` that follow the last piece's, at most `limit`. Without a last piece, from `first` on. */
static int gather_run(struct kv_walk *walk, const struct store_query *query, struct slice prefix, struct slice first,
	struct rows *rows)
{
	const struct spend_export *state = query->spend_export;
	struct slice last = slice_of(state->last, state->last_bytes);
	bool begins_with_day = state->daily || query->dimension == COUNTER_DAY;
	size_t end = rows->count + query->limit;
	LOCAL_TEXT(key, 2 * COUNTER_KEY_BYTES_MAX);
	int rc = 0;

	text_add(&key, prefix);
	text_add(&key, query->cursor ? last : first);
	for (kv_walk_seek(walk, text_slice(&key)); rc == 0 && rows->count < end && kv_walk_valid(walk);
		kv_walk_next(walk)) {
		struct slice name = slice_after(kv_walk_key(walk), prefix.size);

		if (!slice_starts_with(kv_walk_key(walk), prefix) || (begins_with_day && !in_days(query, name)))
			break;
		if (name.size > sizeof(state->last))
			return -EIO;
		if (!query->cursor || !slice_equal(name, last))
			rc = add_row(rows, name, kv_walk_value(walk));
	}
	return rc < 0 ? rc : kv_walk_error(walk);
}

/* A name among the first `limit` of all days is among the first `limit` of each day that has it. */
static int gather_days(struct kv_walk *walk, const struct store_query *query, struct rows *rows)
{
	char key[2 + DAY_BYTES];
	int rc = 0;

	first_key(query, true, key);
	while (rc == 0) {
		uint32_t day;

		kv_walk_seek(walk, slice_of(key, sizeof(key)));
		if (!kv_walk_valid(walk) || !slice_starts_with(kv_walk_key(walk), slice_of(key, 2)) ||
			!in_days(query, slice_after(kv_walk_key(walk), 2)))
			return kv_walk_error(walk);
		memcpy(key, kv_walk_key(walk).data, sizeof(key));
		rc = gather_run(walk, query, slice_of(key, sizeof(key)), SLICE(""), rows);
		if (rc == 0)
			rc = keep_first(rows, query->limit);
		memcpy(&day, key + 2, DAY_BYTES);
		if (be32toh(day) == query->to_day)
			break;
		day = htobe32(be32toh(day) + 1);
		memcpy(key + 2, &day, DAY_BYTES);
	}
	return rc;
}

/* The row of the names that found no room comes first, with an empty name. */
static int gather_all_time(struct kv_walk *walk, const struct store_query *query, struct rows *rows)
{
	const char rest[2] = {(char)query->dimension, 1}, named[2] = {(char)query->dimension, 0};
	int rc = query->cursor ? 0 : gather_run(walk, query, slice_of(rest, 2), SLICE(""), rows);

	if (rc == 0)
		rc = gather_run(walk, query, slice_of(named, 2), SLICE(""), rows);
	return rc < 0 ? rc : keep_first(rows, query->limit);
}

/* Adds the edges' rows of the query's dimension, if it has edges: at most `count`, of those that follow `last`. */
static int gather_edges(const struct store_query *query, struct slice last, size_t count, struct rows *rows)
{
	const struct edges *edges = query->spend_export->edges;
	LOCAL_TEXT(first, 2 + COUNTER_KEY_BYTES_MAX);
	int rc = 0;

	if (!edges)
		return 0;
	text_char(&first, (char)query->dimension);
	text_add(&first, last);
	text_char(&first, '\0');
	for (size_t i = edges_find(edges, text_slice(&first));
		rc == 0 && count-- && i < edges->count && edges->rows[i].name.data[0] == first.data[0]; i++)
		rc = append_row(rows, slice_after(edges->rows[i].name, 1), edges->rows[i].sum);
	return rc;
}

/* ---- a statement ---- */

static int gather_month(struct kv *kv, const struct store_query *query, struct rows *rows)
{
	int rc = has_all_in_edges(query) ? 0 : gather(kv, query, rows);

	if (rc == 0)
		rc = gather_edges(query, SLICE(""), SIZE_MAX, rows);
	merge(rows);
	return rc;
}

/*
 * Only a call with two values of one tag is in two rows. Its amounts then come off the rest, which keeps their sum.
 * Other rows exceed their workspace's only in what a rolled back node has left, and are then the better figure.
 */
static void subtract(struct counter *rest, const struct counter *part, bool is_tag)
{
	rest->receipts -= MIN(rest->receipts, part->receipts);
	rest->prompt_tokens -= MIN(rest->prompt_tokens, part->prompt_tokens);
	rest->completion_tokens -= MIN(rest->completion_tokens, part->completion_tokens);
	rest->spend_nusd -= is_tag ? part->spend_nusd : MIN(rest->spend_nusd, part->spend_nusd);
	savings_subtract(&rest->savings, &part->savings);
}

/* Appends one workspace's rows, which begin at all->list[*next], and what these leave of its total. */
static int add_workspace(const struct store_query *query, struct slice workspace, struct counter rest,
	const struct rows *all, size_t *next, struct rows *rows)
{
	const struct spend_export *state = query->spend_export;
	LOCAL_TEXT(name, COUNTER_KEY_BYTES_MAX);
	int rc = 0;

	text_add(&name, workspace);
	text_char(&name, '\0');
	if (query->dimension == COUNTER_TAG) {
		text_add(&name, state->tag);
		text_char(&name, '\0');
	}
	for (; rc == 0 && *next < all->count; ++*next) {
		const struct row *row = &all->list[*next];
		struct slice own = row_name(all, row);

		if (!slice_starts_with(own, text_slice(&name)) && slice_compare(own, text_slice(&name)) > 0)
			break;
		if (!slice_starts_with(own, text_slice(&name)))
			continue;
		subtract(&rest, &row->counter, query->dimension == COUNTER_TAG);
		rc = append_row(rows, own, row->counter);
	}
	return rc == 0 && (rest.receipts || rest.spend_nusd) ? append_row(rows, text_slice(&name), rest) : rc;
}

/*
 * The rows of teams, of users, or of one tag's values, and for each workspace a row with an empty name: the calls without one.
 * The workspaces are read last, so that new calls can only raise that row.
 */
static int gather_statement(struct kv *kv, const struct store_query *query, struct rows *rows)
{
	const struct store_query by_workspace = {.dimension = COUNTER_WORKSPACE,
		.filter = query->filter,
		.from_day = query->from_day,
		.to_day = query->to_day,
		.spend_export = &(struct spend_export){
			.edges = query->spend_export->edges, .has_all_in_edges = has_all_in_edges(query)}};
	struct rows all = {0}, workspaces = {0};
	int rc = gather_month(kv, query, &all);
	size_t next = 0;

	if (rc == 0)
		rc = gather_month(kv, &by_workspace, &workspaces);
	for (size_t i = 0; rc == 0 && i < workspaces.count; i++)
		rc = add_workspace(
			query, row_name(&workspaces, &workspaces.list[i]), workspaces.list[i].counter, &all, &next, rows);
	rows_fini(&all);
	rows_fini(&workspaces);
	merge(rows);
	return rc;
}

/* All pieces come from one reading of the totals, so their rows add up even while calls go on. */
static int gather_statement_piece(struct kv *kv, const struct store_query *query, struct rows *rows)
{
	struct rows **all = &query->spend_export->statement;
	int rc = 0;

	if (!*all) {
		*all = calloc(1, sizeof(**all));
		rc = *all ? gather_statement(kv, query, *all) : -ENOMEM;
	}
	for (size_t i = query->cursor; rc == 0 && i < (*all)->count && rows->count < query->limit; i++)
		rc = append_row(rows, row_name(*all, &(*all)->list[i]), (*all)->list[i].counter);
	return rc;
}

static int gather_piece(struct kv *kv, const struct store_query *query, struct rows *rows)
{
	const struct spend_export *state = query->spend_export;
	bool daily = state->daily;
	const char prefix[2] = {(char)(query->dimension | (daily ? COUNTER_OF_DAY : 0)), 0};
	uint32_t from_day = htobe32(query->from_day);
	struct kv_walk *walk = kv_walk_open(kv, KV_COUNTERS);
	int rc;

	if (!walk)
		return -EIO;
	if (has_all_in_edges(query))
		rc = 0;
	else if (daily || query->dimension == COUNTER_DAY)
		rc = gather_run(walk, query, slice_of(prefix, 2), slice_of(&from_day, DAY_BYTES), rows);
	else
		rc = is_all_time(query) ? gather_all_time(walk, query, rows) : gather_days(walk, query, rows);
	kv_walk_close(walk);
	if (rc < 0 || !state->edges)
		return rc;
	rc = gather_edges(query, slice_of(state->last, state->last_bytes), query->limit, rows);
	return rc < 0 ? rc : keep_first(rows, query->limit);
}

/* ---- printing ---- */

static struct counter sum_of(const struct rows *rows)
{
	struct counter sum = {0};

	for (size_t i = 0; i < rows->count; i++)
		counter_add(&sum, &rows->list[i].counter);
	return sum;
}

static size_t json_bytes(const struct rows *rows, size_t from, size_t to)
{
	size_t bytes = HEAD_JSON_BYTES;

	for (size_t i = from; i < to; i++)
		bytes += ROW_JSON_BYTES + 6 * rows->list[i].size;
	return bytes;
}

/* A call is in the row of each of its tags. */
static int count_calls_once(struct kv *kv, const struct store_query *query, struct counter *total)
{
	const struct store_query same_days = {
		.dimension = COUNTER_TAG_OVERLAP, .from_day = query->from_day, .to_day = query->to_day};
	struct rows rows = {0};
	int rc = gather(kv, &same_days, &rows);
	struct counter overlap = sum_of(&rows);

	rows_fini(&rows);
#define ONCE(figure) .figure = total->figure - MIN(total->figure, overlap.figure)
	*total = (struct counter){ONCE(receipts), ONCE(prompt_tokens), ONCE(completion_tokens), ONCE(spend_nusd),
		.savings = total->savings};
	savings_subtract(&total->savings, &overlap.savings);
	return rc;
}

static int print(struct store_query *query, const struct rows *rows, const struct counter *total)
{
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
		spend_print_row(query, row_name(rows, &rows->list[i]), &rows->list[i].counter, &json);
	}
	text_literal(&json, "],\"total\":{");
	spend_print_figures(total, false, &json);
	text_literal(&json, "},\"next_cursor\":");
	if (to < rows->count)
		text_append(&json, "\"", to, "\"");
	else
		text_literal(&json, "null");
	text_literal(&json, "}\n");
	query->json_size = json.size;
	return json.full ? -ENOMEM : 0;
}

static void sort_page(const struct store_query *query, struct rows *rows)
{
	if (query->dimension != COUNTER_DAY && rows->count)
		qsort_r(rows->list, rows->count, sizeof(*rows->list), compare_spend, rows);
}

/* A call is in the row of each of its tags, and once in the total. */
static int answer_edges_page(struct store_query *query, struct rows *rows)
{
	const struct store_query once = {
		.dimension = query->dimension == COUNTER_TAG ? COUNTER_TOTAL : query->dimension,
		.spend_export = query->spend_export};
	int rc = gather_edges(&once, SLICE(""), SIZE_MAX, rows);
	struct counter total = sum_of(rows);

	rows->count = rows->names_size = 0;
	if (rc == 0)
		rc = gather_edges(query, SLICE(""), SIZE_MAX, rows);
	sort_page(query, rows);
	if (rc == 0)
		rc = print(query, rows, &total);
	spend_export_fini(query->spend_export);
	return rc;
}

static int answer_page(struct kv *kv, struct store_query *query, struct rows *rows)
{
	struct counter total;
	int rc = gather(kv, query, rows);

	if (rc < 0)
		return rc;
	merge(rows);
	sort_page(query, rows);
	total = sum_of(rows);
	if (query->dimension == COUNTER_TAG)
		rc = count_calls_once(kv, query, &total);
	return rc < 0 ? rc : print(query, rows, &total);
}

static int answer_piece(struct kv *kv, struct store_query *query, struct rows *rows)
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
		name = row_name(rows, &rows->list[i]);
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
	struct rows rows = {0};
	int rc = sum_first(kv, query);

	if (rc == -EAGAIN) {
		query->slice_count++;
		return false;
	}
	if (rc == 0 && has_all_in_edges(query) && query->format == STORE_FORMAT_JSON)
		rc = answer_edges_page(query, &rows);
	else if (rc == 0)
		rc = query->spend_export ? answer_piece(kv, query, &rows) : answer_page(kv, query, &rows);
	rows_fini(&rows);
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
		rows_fini(export->statement);
	free(export->statement);
	export->statement = NULL;
}
