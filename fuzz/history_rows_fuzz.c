/*
 * Fuzzes the rows with which ClickHouse answers a query. A refusal leaves the query as it was. Otherwise the response
 * is JSON within the query's limit, or the rows of spend are sorted and each is there once.
 *
 * An input: a byte for the kind of query, a byte for its dimensions and options, and then the rows.
 */
#include "core/clock.h"
#include "fuzz/document.h"
#include "route/outputs/sinks/history_sql.h"
#include "store/search/edges.h"
#include "store/spend.h"

#include <errno.h>

enum { LIMIT = 3 };

static struct store_query query_of(uint8_t kind, uint8_t choice, struct spend_export *export)
{
	static const enum store_query_kind kinds[] = {STORE_QUERY_BY_ID, STORE_QUERY_LIST, STORE_QUERY_HISTOGRAM,
		STORE_QUERY_LATENCY, STORE_QUERY_BREAKDOWN, STORE_QUERY_SPEND};
	static const enum dimension firsts[] = {DIMENSION_USER, DIMENSION_TAG, DIMENSION_MODEL, DIMENSION_DAY};
	static const enum counter_dimension totals[] = {
		COUNTER_USER, COUNTER_TAG, COUNTER_DAY, COUNTER_WORKSPACE, COUNTER_KEY, COUNTER_RUN};

	export->daily = choice & 8;
	export->tag = choice & 16 ? SLICE("job") : SLICE_NONE;
	return (struct store_query){.kind = kinds[kind % countof(kinds)],
		.filter = {.since_ns = NS_PER_DAY, .until_ns = 9 * NS_PER_DAY},
		.limit = LIMIT,
		.step_ns = NS_PER_DAY,
		.by = firsts[choice % 4],
		.then = choice & 4 ? DIMENSION_KEY : DIMENSION_NONE,
		.with_buckets = choice & 8,
		.dimension = totals[choice % 8 % countof(totals)],
		.spend_export = export};
}

static void check_json(const struct store_query *query)
{
	const struct slice response = slice_of(query->json, query->json_size);
	struct json_parser *p = json_parser_open(response.size);
	char *document = padded_copy(response);
	struct json_error error;
	unsigned count = 0;

	assert(p && json_parse(p, slice_of(document, response.size), &error) == 0);
	assert(query->count <= LIMIT && json_is(p, 0, query->kind == STORE_QUERY_LIST ? JSON_ARRAY : JSON_OBJECT));
	if (query->kind == STORE_QUERY_LIST) {
		for (json_ref at = json_first(p, 0); at != JSON_NONE; at = json_next(p, at))
			count++;
		assert(count == query->count && (!query->next_cursor || count == LIMIT));
		assert(!query->next_cursor || history_cursor_end_ns(query->next_cursor));
	}
	json_parser_close(p);
	free(document);
}

static void check_edges(const struct edges *edges)
{
	for (size_t i = 0; i < edges->count; i++)
		assert(edges->rows[i].name.size && edges_find(edges, edges->rows[i].name) == i);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct input input = {data, data + size};
	const uint8_t kind = input_byte(&input), choice = input_byte(&input);
	const struct slice rows = input_rest(&input);
	struct spend_export export = {0};
	struct store_query query = query_of(kind, choice, &export), before;
	char *copy = copy_of(rows);
	int rc;

	memcpy(&before, &query, sizeof(query));
	rc = history_read_rows(&query, slice_of(copy, rows.size));
	free(copy);
	if (rc < 0) {
		assert(rc == -EBADMSG || rc == -E2BIG || (rc == -ENOENT && query.kind == STORE_QUERY_BY_ID));
		assert(memcmp(&before, &query, sizeof(query)) == 0 && !export.edges);
	} else if (query.kind == STORE_QUERY_SPEND) {
		check_edges(export.edges);
	} else {
		check_json(&query);
	}
	edges_close(export.edges);
	free(query.json);
	return 0;
}
