/* `tollgate runs`: agents' runs with what each cost, or the calls of one run on a time line. */
#include "core/array.h"
#include "core/clock.h"
#include "core/decimal.h"
#include "core/text.h"
#include "core/trie.h"
#include "route/settings/text.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/cli/key_names.h"
#include "tools/tollgate/cli/table.h"
#include "tools/tollgate/commands/spend_list.h"

#include <stdckdint.h>
#include <stdlib.h>
#include <sys/param.h>

enum { LINE_CELLS = 24, CELL_BYTES = 128, CALLS_MAX = 100000, RUN_ID_BYTES = 512, DAY_S = 86400 };

static const struct table_column run_columns[] = {
	{"RUN", "run", COLUMN_NAME, 40, 0},
	{"PERSON", NULL, COLUMN_NAME, 20, 1},
	{"KEY", "key", COLUMN_NAME, 29, 1},
	{"CALLS", "requests", COLUMN_NUMBER, 8, 2},
	{"PROMPT TOKENS", "prompt_tokens", COLUMN_NUMBER, 14, 3},
	{"OUTPUT TOKENS", "completion_tokens", COLUMN_NUMBER, 14, 3},
	{"USD", "spend_usd", COLUMN_NUMBER, 16, 0},
	{0},
};

static const struct table_column call_columns[] = {
	{"SECONDS", NULL, COLUMN_NUMBER, 10, 0},
	{"TIME LINE", NULL, COLUMN_WHOLE, LINE_CELLS, 2},
	{"REQUEST", NULL, COLUMN_WHOLE, 30, 5},
	{"STATUS", NULL, COLUMN_STATUS, 6, 0},
	{"CALL", NULL, COLUMN_NAME, 28, 0},
	{"MS", NULL, COLUMN_NUMBER, 7, 3},
	{"USD", NULL, COLUMN_NUMBER, 12, 0},
	{"SUM USD", NULL, COLUMN_NUMBER, 12, 1},
	{"CACHE MISS", NULL, COLUMN_NAME, 16, 1},
	{"ERROR", NULL, COLUMN_WHOLE, 1, 0},
	{0},
};

/* A receipt, held until the whole run's length is known. */
struct run_call {
	uint64_t start_ns, end_ns;
	char *json; /* padded for the parser */
	size_t json_bytes;
};

struct runs {
	struct client client;
	struct key_names names;
	struct trie people; /* who began each run, by print_run_id() */
	struct table table;
	const char *since, *until, *node;
	const char *key; /* an id; NULL: any */
	struct run_call *calls;
	size_t call_count, call_capacity;
};

/* ---- the list ---- */

static struct slice print_run_id(
	const struct client *client, json_ref row, const char *key, const char *run, struct text *id)
{
	text_append(id, client_text(client, row, key), " ", client_text(client, row, run));
	return text_slice(id);
}

/* The list comes from totals by whole days, which know no person. Without receipts, a run is listed without one. */
static void find_people(struct runs *r)
{
	char day_start[CLIENT_TIME_BYTES];
	struct client_filter filters[] = {{"since", r->since}, {"key", r->key}, {"node", r->node}, {0}};
	char cursor[CLIENT_CURSOR_BYTES] = "";
	struct client *client = &r->client;
	uint64_t since_s;
	bool good;

	if (r->since && slice_decimal(slice_of_string(r->since), 10, &since_s)) {
		snprintf(day_start, sizeof(day_start), "%llu", (unsigned long long)(since_s - since_s % DAY_S));
		filters[0].value = day_start;
	}
	client->quiet = true;
	good = client_get_page(client, "/admin/runs?limit=65536", filters, cursor);
	client->quiet = false;
	if (!good)
		terminal_format_line(stderr, "tollgate: warning: the runs' people cannot be read: %s", client->error);
	else if (client_has_text(client, 0, "has_more", "true"))
		terminal_format_line(stderr, "tollgate: warning: only the most expensive runs show their person");
	for (json_ref row = good ? client_first_row(client) : JSON_NONE; good && row != JSON_NONE;
		row = json_next(client->parser, row)) {
		bool has_name = client_find(client, row, "first.user_name") != JSON_NONE;
		struct slice person = client_text(client, row, has_name ? "first.user_name" : "first.user");
		char *copy = strndup(person.data, person.size);
		LOCAL_TEXT(id, RUN_ID_BYTES);

		good = copy && trie_put(&r->people, print_run_id(client, row, "then", "name", &id), copy, free);
	}
}

static struct slice run_cell(struct runs *r, json_ref row, const char *path)
{
	LOCAL_TEXT(id, RUN_ID_BYTES);
	const char *person;

	if (path && strcmp(path, "key") == 0)
		return key_name(&r->names, client_text(&r->client, row, path));
	if (path)
		return client_text(&r->client, row, path);
	person = trie_get(&r->people, print_run_id(&r->client, row, "key", "run", &id));
	return slice_of_string(person ? person : "-");
}

static void add_run(void *context, json_ref row)
{
	struct runs *r = context;

	if (r->key && !client_has_text(&r->client, row, "key", r->key))
		return;
	if (r->client.json) {
		client_show(&r->client, row);
		return;
	}
	for (const struct table_column *column = run_columns; column->head; column++)
		table_add(&r->table, run_cell(r, row, column->path));
}

static bool list_runs(struct runs *r)
{
	const struct client_filter filters[] = {
		{"by", "run"}, {"from", r->since}, {"to", r->until}, {"node", r->node}, {0}};
	struct client *client = &r->client;

	if (!client->json)
		find_people(r);
	return spend_list_read(client, filters, add_run, r) && (client->json || table_print(&r->table, stdout));
}

/* ---- one run ---- */

static int64_t number_at(const struct client *client, json_ref receipt, const char *path, unsigned digits)
{
	int64_t number;

	return decimal_read(client_text(client, receipt, path), digits, DECIMAL_PLAIN, &number) ? number : 0;
}

static bool hold_call(struct runs *r, json_ref receipt)
{
	struct slice json = json_raw(r->client.parser, receipt);
	struct run_call call = {.json_bytes = json.size};

	if (r->call_count == CALLS_MAX)
		return client_fail(
			&r->client, "this run has more than %d calls (narrow it with --since or --until)", CALLS_MAX);
	if (!parse_rfc3339(client_text(&r->client, receipt, "timestamp"), &call.start_ns, NULL))
		return client_fail(&r->client, "a receipt has no time");
	call.end_ns = call.start_ns + (uint64_t)number_at(&r->client, receipt, "execution.latency_ms", 0) * NS_PER_MS;
	if (ARRAY_RESERVE(r->calls, r->call_capacity, r->call_count + 1))
		call.json = calloc(1, json.size + HTTP_GET_PADDING);
	if (!call.json)
		return client_fail(&r->client, "out of memory");
	memcpy(call.json, json.data, json.size);
	r->calls[r->call_count++] = call;
	return true;
}

static bool hold_calls(struct runs *r, const char *run)
{
	const struct client_filter filters[] = {
		{"run", run}, {"key", r->key}, {"since", r->since}, {"until", r->until}, {"node", r->node}, {0}};
	char cursor[CLIENT_CURSOR_BYTES] = "";
	struct client *client = &r->client;

	do {
		if (!client_get_page(client, "/admin/receipts?limit=1000", filters, cursor))
			return false;
		for (json_ref one = client_first_row(client); one != JSON_NONE; one = json_next(client->parser, one))
			if (!hold_call(r, one))
				return false;
	} while (*cursor);
	return r->call_count || client_fail(client, "no receipt names this run (see `tollgate runs`)");
}

static int earliest_first(const void *left, const void *right)
{
	const struct run_call *a = left, *b = right;

	return (a->start_ns > b->start_ns) - (a->start_ns < b->start_ns);
}

/* Marks the cells in which the call ran, and at least one. */
static void add_line(struct runs *r, const struct run_call *call, uint64_t run_ns)
{
	uint64_t cell_ns = run_ns / LINE_CELLS + 1, start_ns = r->calls[0].start_ns;
	uint64_t first = (call->start_ns - start_ns) / cell_ns, last = (call->end_ns - start_ns) / cell_ns;
	char line[LINE_CELLS];

	for (unsigned i = 0; i < LINE_CELLS; i++)
		line[i] = i >= first && i <= last ? '#' : '.';
	table_add(&r->table, slice_of(line, sizeof(line)));
}

/* A tool or a route is known by its endpoint, and a refused call by the model that it asked for. */
static const char *path_of_name(const struct client *client)
{
	if (client_find(client, 0, "endpoint") != JSON_NONE)
		return "endpoint";
	return client_find(client, 0, "execution.model") != JSON_NONE ? "execution.model" : "routing.requested_model";
}

/* The parser has the call's receipt. */
static void add_call(struct runs *r, const struct run_call *call, uint64_t run_ns, int64_t sum_nusd)
{
	const struct client *client = &r->client;
	LOCAL_TEXT(cell, CELL_BYTES);

	text_milli(&cell, (call->start_ns - r->calls[0].start_ns) / NS_PER_MS);
	table_add(&r->table, text_slice(&cell));
	add_line(r, call, run_ns);
	table_add(&r->table, client_text(client, 0, "request_id"));
	table_add(&r->table, client_text(client, 0, "status"));
	table_add(&r->table, client_text(client, 0, path_of_name(client)));
	table_add(&r->table, client_text(client, 0, "execution.latency_ms"));
	table_add(&r->table, client_text(client, 0, "cost.total_usd"));
	cell.size = 0;
	text_usd(&cell, sum_nusd);
	table_add(&r->table, text_slice(&cell));
	table_add(&r->table, client_text(client, 0, "prompt_cache.miss"));
	table_add(&r->table, client_text(client, 0, "error.code"));
}

static bool show_run(struct runs *r, const char *run)
{
	struct client *client = &r->client;
	uint64_t end_ns = 0;
	int64_t sum_nusd = 0;

	if (!hold_calls(r, run))
		return false;
	qsort(r->calls, r->call_count, sizeof(*r->calls), earliest_first);
	for (size_t i = 0; i < r->call_count; i++)
		end_ns = MAX(end_ns, r->calls[i].end_ns);
	for (const struct run_call *call = r->calls; call < r->calls + r->call_count; call++) {
		if (json_try_parse(client->parser, slice_of(call->json, call->json_bytes)) < 0)
			return client_fail(client, "a receipt cannot be read as JSON");
		if (ckd_add(&sum_nusd, sum_nusd, number_at(client, 0, "cost.total_usd", USD_DIGITS)))
			sum_nusd = INT64_MAX;
		if (client->json)
			client_show(client, 0);
		else
			add_call(r, call, end_ns - r->calls[0].start_ns, sum_nusd);
	}
	return client->json || table_print(&r->table, stdout);
}

static int show_runs(const struct arguments *arguments)
{
	struct runs r = {.node = argument(arguments, "node"), .names.arguments = arguments};
	const char *key = argument(arguments, "key"), *run = arguments->operand;
	char times[2][CLIENT_TIME_BYTES], key_id[KEY_NAMES_ID_BYTES];
	bool good;

	if (run && !check_label(slice_of_string(run)))
		return usage_error(arguments, "that is no run's name (expected " EXPECTED_LABEL ")");
	if (!client_read_time(arguments, "since", times[0], &r.since) ||
		!client_read_time(arguments, "until", times[1], &r.until) || !client_open(&r.client, arguments))
		return CLI_USAGE;
	r.key = key ? key_id : NULL;
	table_init(&r.table, run ? call_columns : run_columns, terminal_of(stdout));
	good = (!key || key_id_of(&r.client, key, key_id)) && (run ? show_run(&r, run) : list_runs(&r));
	for (size_t i = 0; i < r.call_count; i++)
		free(r.calls[i].json);
	free(r.calls);
	trie_fini(&r.people);
	table_fini(&r.table);
	key_names_fini(&r.names);
	client_close(&r.client);
	return good ? CLI_DONE : CLI_FAILED;
}

static const struct command_option options[] = {
	{"key", "KEY", .help = "of one key, by its name or id"},
	{"since", "TIME", .help = "since then, as for `receipts`; the list counts whole days (UTC)"},
	{"until", "TIME", .help = "up to then, likewise"},
	{"node", "NAME", .help = "of one node of a cluster"},
	{0},
};

const struct command command_runs = {
	.name = "runs",
	.summary = "list agents' runs, or show one run's calls",
	.description =
		"Lists runs, the most expensive first. With a run's name, it shows that run's calls on a time line, "
		"with what each cost. With --json each run or receipt is a line of its own.",
	.examples = "tollgate runs --since 24h\ntollgate runs nightly-42 --key agent",
	.operand = "[RUN]",
	.options = options,
	.asks_gateway = true,
	.run = show_runs,
};
