#include "tools/tollgate/commands/spend_span.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "route/settings/period.h"
#include "store/export/csv.h"
#include "tools/tollgate/cli/terminal.h"
#include "tools/tollgate/commands/spend_list.h"

#include <stdlib.h>

enum { FILTERS_MAX = 12, NAMES_MAX = 3, FRAME_BYTES = 1024, LINE_BYTES = 16384 };

bool spend_span_cuts_day(const char *time)
{
	uint64_t wall_ns;

	return time && period_read_since(slice_of_string(time), &wall_ns) && wall_ns % NS_PER_DAY &&
	       (wall_ns + 1) % NS_PER_DAY;
}

const char *spend_span_day_of(const char *time, char memory[static CLIENT_TIME_BYTES])
{
	uint64_t wall_ns;

	if (!period_read_since(slice_of_string(time), &wall_ns))
		return time;
	snprintf(memory, CLIENT_TIME_BYTES, "%llu", (unsigned long long)((wall_ns - wall_ns % NS_PER_DAY) / NS_PER_S));
	return memory;
}

/* Returns what a row of spend names before its own group, or NULL. */
static const char *outer_of(const char *by)
{
	return words_contain("team user tag", by) ? "workspace" : strcmp(by, "run") == 0 ? "key" : NULL;
}

static bool ask_breakdown(struct client *client, const struct client_filter *given)
{
	const char *by = given[0].value, *until = given[2].value;
	struct client_filter filters[FILTERS_MAX] = {
		{"by", by}, {"since", given[1].value}, {"until", until}, {"then", outer_of(by)}};
	char cursor[CLIENT_CURSOR_BYTES] = "", end[CLIENT_TIME_BYTES];
	uint64_t day_ns;

	if (until && !spend_span_cuts_day(until) && period_read_since(slice_of_string(until), &day_ns)) {
		snprintf(end, sizeof(end), "%llu",
			(unsigned long long)((day_ns / NS_PER_DAY + 1) * (NS_PER_DAY / NS_PER_S)));
		filters[2].value = end; /* A last day is included. */
	}
	for (unsigned i = 3; given[i].name && i + 2 < FILTERS_MAX; i++)
		filters[i + 1] = given[i];
	return client_get_page(client, "/admin/spend/breakdown?limit=65536", filters, cursor);
}

/* ---- the order of rows ---- */

struct row {
	json_ref object;
	struct slice names[NAMES_MAX];
};

static int by_names(const void *a, const void *b)
{
	int order = 0;

	for (unsigned i = 0; !order && i < NAMES_MAX; i++)
		order = slice_compare(((const struct row *)a)->names[i], ((const struct row *)b)->names[i]);
	return order;
}

/* Lists the client's rows, each with these members as its names. The caller frees them. NULL: out of memory. */
static struct row *list_rows(const struct client *client, const char *const members[static NAMES_MAX], size_t *count)
{
	struct row *rows = calloc(json_count(client->parser, client_find(client, 0, "data")) + 1, sizeof(*rows));

	*count = 0;
	for (json_ref at = client_first_row(client); rows && at != JSON_NONE; at = json_next(client->parser, at)) {
		struct row *row = &rows[(*count)++];

		row->object = at;
		for (unsigned i = 0; i < NAMES_MAX; i++)
			if (members[i] && client_find(client, at, members[i]) != JSON_NONE)
				row->names[i] = client_text(client, at, members[i]);
	}
	return rows;
}

/* ---- as JSON ---- */

static void print_row(const struct row *row, const char *by, const struct figure_sums *sums, struct text *json)
{
	struct slice name = row->names[0];

	json_put_object(json, NULL);
	if (outer_of(by))
		json_put_text_or_null(json, outer_of(by), row->names[1]);
	json_put_text(json, by, strcmp(by, "tag") == 0 ? slice_cut(&name, '=') : name);
	if (strcmp(by, "tag") == 0)
		json_put_text(json, "value", name.data ? name : SLICE(""));
	text_char(json, ',');
	figures_print(sums, FIGURES_OF_SPEND, false, json);
	if (row->names[2].data)
		json_put_text(json, "user_name", row->names[2]);
	text_char(json, '}');
}

/* Calls that have no value to group by are in no row of spend, and not in its total. */
static void print_sums(
	const struct client *client, const char *by, const struct row *rows, size_t count, struct text *json)
{
	struct figure_sums total = spend_figures_of(client->parser, client_find(client, 0, "total"));

	text_char(json, '{');
	json_put_string(json, "by", by);
	json_put_array(json, "data");
	for (const struct row *row = rows; row < rows + count; row++) {
		struct figure_sums sums = spend_figures_of(client->parser, row->object);

		if (row->names[0].data) {
			print_row(row, by, &sums, json);
			continue;
		}
		figures_negate(&sums);
		figures_add(&total, &sums);
	}
	text_literal(json, "],\"total\":{");
	figures_print(&total, FIGURES_OF_SPEND, false, json);
	text_literal(json, "},\"next_cursor\":null");
	if (client_find(client, 0, "unanswered") != JSON_NONE)
		text_add(json_put(json, "unanswered"), json_raw(client->parser, client_find(client, 0, "unanswered")));
	text_char(json, '}');
}

static bool rewrite_answer(struct client *client, const char *by)
{
	size_t count, bytes = 2 * client->answer.body_bytes + FRAME_BYTES;
	struct row *rows = list_rows(client, (const char *[]){"name", "then", "user_name"}, &count);
	struct text json = text_over(rows ? calloc(1, bytes + HTTP_GET_PADDING) : NULL, bytes);

	if (json.data) {
		if (strcmp(by, "day") == 0)
			qsort(rows, count, sizeof(*rows), by_names);
		print_sums(client, by, rows, count, &json);
		http_answer_fini(&client->answer);
		client->answer.body = json.data;
		client->answer.body_bytes = json.size;
	}
	free(rows);
	return (json.data && !json.full && json_try_parse(client->parser, text_slice(&json)) == 0) ||
	       client_fail(client, "out of memory");
}

/* Whether the gateway has refused, or cut, the sums for their number. */
static bool has_too_many(const struct client *client, bool answered)
{
	const struct slice body = slice_of(client->answer.body, client->answer.body_bytes);

	return answered ? client_has_text(client, 0, "has_more", "true")
			: body.data && slice_contains(body, SLICE("\"range_too_large\""));
}

bool spend_span_get(struct client *client, const struct client_filter *filters, const char **obstacle)
{
	bool answered;

	client->quiet = true;
	answered = ask_breakdown(client, filters);
	client->quiet = false;
	*obstacle = has_too_many(client, answered) ? "this time has too many rows" : NULL;
	if (answered && client_find(client, 0, "expired_requests") != JSON_NONE)
		*obstacle = "receipts of this time have expired";
	if (*obstacle)
		return true;
	if (!answered) {
		client_print_error(client);
		return false;
	}
	client_warn_of_nodes(client);
	return rewrite_answer(client, filters[0].value);
}

/* ---- as an export ---- */

static void print_line(struct text *line, bool csv)
{
	if (terminal_of(stdout).width) {
		terminal_print_line("", text_slice(line), stdout);
	} else {
		fwrite(line->data, 1, line->size, stdout);
		fputs(csv ? "\r\n" : "\n", stdout);
	}
	line->size = 0;
}

static void print_cells(
	const struct client *client, const struct row *row, const char *const *members, struct text *csv)
{
	const struct figure_sums sums = spend_figures_of(client->parser, row->object);

	for (unsigned i = 0; i < NAMES_MAX; i++) {
		if (!members[i])
			continue;
		csv_text(csv, row->names[i]);
		text_char(csv, ',');
	}
	figures_print(&sums, FIGURES_OF_SPEND, true, csv);
}

static struct slice label_of(const struct client *client, json_ref object, bool of_key, struct key_names *names)
{
	struct slice id = client_text(client, object, "key"), name = of_key ? key_name(names, id) : id;

	if (of_key)
		return slice_equal(name, id) ? SLICE_NONE : name;
	return client_find(client, object, "user_name") == JSON_NONE ? SLICE_NONE
								     : client_text(client, object, "user_name");
}

bool spend_span_export(struct client *client, const char *by, bool csv, struct key_names *names)
{
	const char *const members[NAMES_MAX] = {outer_of(by), by, strcmp(by, "tag") == 0 ? "value" : NULL};
	const bool has_keys = words_contain("key run", by), has_users = strcmp(by, "user") == 0;
	LOCAL_TEXT(line, LINE_BYTES);
	size_t count;
	struct row *rows = list_rows(client, members, &count);

	if (!rows)
		return client_fail(client, "out of memory");
	qsort(rows, count, sizeof(*rows), by_names);
	if (csv) {
		for (unsigned i = 0; i < NAMES_MAX; i++)
			if (members[i])
				text_append(&line, members[i], ",");
		figures_print_csv_head(FIGURES_OF_SPEND, &line);
		text_string(&line, has_keys ? ",key_name" : has_users ? ",user_name" : "");
		text_append(&line, ",", figure_traits[FIGURE_UNPRICED].name);
		print_line(&line, csv);
	}
	for (const struct row *row = rows; row < rows + count; row++) {
		if (csv)
			print_cells(client, row, members, &line);
		else
			text_add(&line, json_raw(client->parser, row->object));
		if (csv && (has_keys || has_users)) {
			text_char(&line, ',');
			csv_text(&line, label_of(client, row->object, has_keys, names));
		}
		if (csv)
			text_append(&line, ",", spend_figures_of(client->parser, row->object).counter.unpriced_calls);
		print_line(&line, csv);
	}
	free(rows);
	return true;
}
