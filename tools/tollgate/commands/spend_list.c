#include "tools/tollgate/commands/spend_list.h"

#include "core/array.h"

#include <stdlib.h>

enum { TOTAL_BYTES = 1024 };

struct line {
	struct slice json;
	int64_t spend_nusd;
};

struct spend_list {
	struct client *client;
	char *bytes; /* padded for the parser */
	size_t size, capacity;
	bool lacks_memory;
	struct line *lines;
	size_t line_count, line_capacity;
	struct figure_sums total;
};

struct figure_sums spend_figures_of(const struct json_parser *json, json_ref row)
{
	struct figure_sums sums = {0};
	uint32_t set = 0;

	for (json_ref at = json_first(json, row); at != JSON_NONE; at = json_next(json, at))
		(void)figures_read(&sums, &set, json_key(json, at), json_raw(json, at));
	return sums;
}

static bool take_piece(void *context, const char *bytes, size_t size)
{
	struct spend_list *list = context;

	list->lacks_memory = !ARRAY_RESERVE(list->bytes, list->capacity, list->size + size + HTTP_GET_PADDING);
	if (list->lacks_memory)
		return false;
	memcpy(list->bytes + list->size, bytes, size);
	list->size += size;
	memset(list->bytes + list->size, 0, HTTP_GET_PADDING);
	return true;
}

static bool parse(struct client *client, struct slice json)
{
	return (json_try_parse(client->parser, json) == 0 && json_type(client->parser, 0) == JSON_OBJECT) ||
	       client_fail(client, "%.100s did not respond with rows; is it a tollgate?", client->url);
}

static bool find_lines(struct spend_list *list)
{
	for (struct slice rest = slice_of(list->bytes, list->size); rest.size && !list->lacks_memory;) {
		const struct slice json = slice_cut(&rest, '\n');
		struct figure_sums sums;

		if (!parse(list->client, json))
			return false;
		sums = spend_figures_of(list->client->parser, 0);
		figures_add(&list->total, &sums);
		list->lacks_memory = !ARRAY_RESERVE(list->lines, list->line_capacity, list->line_count + 1);
		if (!list->lacks_memory)
			list->lines[list->line_count++] = (struct line){json, sums.counter.spend_nusd};
	}
	return !list->lacks_memory || client_fail(list->client, "out of memory");
}

/* An export is in the order of the names. */
static int dearest_first(const void *left, const void *right)
{
	const struct line *a = left, *b = right;

	if (a->spend_nusd != b->spend_nusd)
		return a->spend_nusd < b->spend_nusd ? 1 : -1;
	return (a->json.data > b->json.data) - (a->json.data < b->json.data);
}

/* A call is in the row of each of its tags, so only the gateway knows their total. */
static bool leave_total(const struct spend_list *list, const struct client_filter *filters)
{
	struct client *client = list->client;
	struct text json;

	if (strcmp(filters->value, "tag") == 0)
		return client_get_page(client, "/admin/spend?limit=1", filters, (char[CLIENT_CURSOR_BYTES]){0});
	http_answer_fini(&client->answer);
	json = text_over(calloc(1, TOTAL_BYTES + HTTP_GET_PADDING), TOTAL_BYTES);
	if (!json.data)
		return client_fail(client, "out of memory");
	text_literal(&json, "{\"total\":{");
	figures_print(&list->total, FIGURES_OF_SPEND, false, &json);
	text_literal(&json, "}}");
	client->answer.body = json.data;
	client->answer.body_bytes = json.size;
	return parse(client, text_slice(&json));
}

bool spend_list_read(struct client *client, const struct client_filter *filters, spend_list_visit *visit, void *context)
{
	struct spend_list list = {.client = client};
	bool good = client_stream(client, "/admin/spend?format=jsonl", filters, take_piece, &list) && find_lines(&list);

	if (list.line_count && strcmp(filters->value, "day") != 0)
		qsort(list.lines, list.line_count, sizeof(*list.lines), dearest_first);
	for (size_t i = 0; good && i < list.line_count; i++) {
		good = parse(client, list.lines[i].json);
		if (good)
			visit(context, 0);
	}
	good = good && leave_total(&list, filters);
	free(list.lines);
	free(list.bytes);
	return good;
}
