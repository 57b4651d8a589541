/* `tollgate spend`: what was spent and saved, by workspace or another dimension, the dearest first; days by date. */
#include "core/decimal.h"
#include "core/text.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/cli/key_names.h"
#include "tools/tollgate/cli/person_names.h"
#include "tools/tollgate/cli/table.h"
#include "tools/tollgate/cli/terminal.h"
#include "tools/tollgate/commands/spend_list.h"
#include "tools/tollgate/commands/spend_span.h"

enum { NAME_BYTES = 512 };

struct spend {
	struct client client;
	struct key_names names;
	struct table table;
	const char *by, *since, *until, *node, *team, *key, *user, *credential, *requested_model;
	char key_id[KEY_NAMES_ID_BYTES], user_id[PERSON_NAMES_ID_BYTES];
	bool savings;        /* the table has the savings in place of the spend */
	bool cuts_day;       /* the range begins or ends within a day, and receipts can tell its spend */
	bool needs_receipts; /* the running totals lack the group or a filter, so any range is read like such a one */
};

/* Fetches the sums of a range that cuts a day. If that is impossible, it leaves them to /admin/spend. */
static bool get_span(struct spend *s, const char *by)
{
	const struct client_filter filters[] = {{"by", by}, {"from", s->since}, {"to", s->until}, {"node", s->node},
		{"team", s->team}, {"key", s->key}, {"user", s->user}, {"credential", s->credential},
		{"requested_model", s->requested_model}, {0}};
	const char *obstacle;

	if (!s->cuts_day)
		return true;
	if (!spend_span_get(&s->client, filters, &obstacle))
		return false;
	if (obstacle && s->needs_receipts)
		return client_fail(&s->client, "%s, and this sum needs them all: give a shorter range", obstacle);
	s->cuts_day = !obstacle;
	if (obstacle)
		terminal_format_line(
			stderr, "tollgate: warning: %s, so its first and last day (UTC) count whole", obstacle);
	return true;
}

static struct slice readable_name(struct spend *s, json_ref row, struct slice id)
{
	if (strcmp(s->by, "key") == 0)
		return key_name(&s->names, id);
	return client_find(&s->client, row, "user_name") == JSON_NONE ? id : client_text(&s->client, row, "user_name");
}

/* Returns "name"; for teams and tags "workspace/name"; for tags also "=value". */
static struct slice row_name(struct spend *s, json_ref row, char memory[static NAME_BYTES])
{
	struct text name = text_over(memory, NAME_BYTES);
	struct slice own = client_text(&s->client, row, s->by);

	if (json_member(s->client.parser, row, SLICE("workspace")) != JSON_NONE && strcmp(s->by, "workspace") != 0)
		text_append(&name, client_text(&s->client, row, "workspace"), "/");
	text_add(&name, readable_name(s, row, own));
	if (json_member(s->client.parser, row, SLICE("value")) != JSON_NONE)
		text_append(&name, "=", client_text(&s->client, row, "value"));
	return text_slice(&name);
}

static void add_row(struct spend *s, struct slice name, json_ref figures)
{
	table_add(&s->table, name);
	for (const struct table_column *column = s->table.columns + 1; column->head; column++)
		table_add(&s->table, client_text(&s->client, figures, column->path));
}

static void add_named_row(void *spend, json_ref row)
{
	char memory[NAME_BYTES];

	add_row(spend, row_name(spend, row, memory), row);
}

static bool has_savings(struct spend *s, const struct table_column *columns)
{
	json_ref total = client_find(&s->client, 0, "total");

	for (const struct table_column *column = columns + 1; column->head; column++) {
		struct slice amount = client_text(&s->client, total, column->path);

		if (amount.size && !slice_equal(amount, SLICE("0")))
			return true;
	}
	return false;
}

static bool show_total_savings(struct spend *s, const struct table_column *columns)
{
	if (s->savings || s->client.json || !has_savings(s, columns))
		return true;
	table_fini(&s->table);
	table_init(&s->table, columns, terminal_of(stdout));
	add_row(s, SLICE("total"), client_find(&s->client, 0, "total"));
	putchar('\n');
	return table_print(&s->table, stdout);
}

/* Returns nano-USD for money, and otherwise the count. */
static int64_t total_of(const struct client *client, const char *path)
{
	json_ref total = client_find(client, 0, "total"), figure = client_find(client, total, path);
	int64_t value;

	if (strstr(path, "_usd"))
		return decimal_read(client_text(client, total, path), USD_DIGITS, DECIMAL_ROUNDED, &value) ? value : 0;
	return figure != JSON_NONE && json_integer(client->parser, figure, &value) ? value : 0;
}

static bool note_unpriced(const struct spend *s)
{
	int64_t count = s->client.json ? 0 : total_of(&s->client, "unpriced_calls");

	if (count)
		fprintf(stderr, "tollgate: warning: calls without a price, which count as 0: %lld\n", (long long)count);
	return true;
}

/*
 * The total by team lacks the calls without a team, and likewise for other groups. This adds a row for those calls, and
 * leaves the client with the total of all calls. `filters` lacks the group.
 */
static bool add_ungrouped(struct spend *s, const struct client_filter *filters)
{
	int64_t grouped[TABLE_COLUMNS_MAX] = {0}, grouped_calls = total_of(&s->client, "requests");
	const struct table_column *columns = s->table.columns;
	char cursor[CLIENT_CURSOR_BYTES] = "";
	LOCAL_TEXT(cell, NAME_BYTES);

	for (unsigned i = 1; columns[i].head; i++)
		grouped[i] = total_of(&s->client, columns[i].path);
	if (!get_span(s, "workspace") ||
		(!s->cuts_day && !client_get_page(&s->client, "/admin/spend?by=workspace&limit=1", filters, cursor)))
		return false;
	if (total_of(&s->client, "requests") <= grouped_calls)
		return true;
	text_format(&cell, "(no %s)", s->by);
	table_add(&s->table, text_slice(&cell));
	for (unsigned i = 1; columns[i].head; i++) {
		cell.size = 0;
		(strstr(columns[i].path, "_usd") ? text_usd : text_i64)(
			&cell, total_of(&s->client, columns[i].path) - grouped[i]);
		table_add(&s->table, text_slice(&cell));
	}
	return true;
}

static bool show(struct spend *s)
{
	const struct client_filter filters[] = {{"by", s->by}, {"from", s->since}, {"to", s->until}, {"node", s->node},
		{"team", s->team}, {"key", s->key}, {"user", s->user}, {0}};
	char cursor[CLIENT_CURSOR_BYTES] = "";
	struct client *client = &s->client;

	if (!get_span(s, s->by))
		return false;
	if (client->json)
		return (s->cuts_day || client_get_page(client, "/admin/spend?limit=1000", filters, cursor)) &&
		       client_show(client, 0);
	if (s->cuts_day) {
		for (json_ref row = client_first_row(client); row != JSON_NONE; row = json_next(client->parser, row))
			add_named_row(s, row);
	} else if (!spend_list_read(client, filters, add_named_row, s)) {
		return false;
	}
	if (words_contain("team user project endpoint run credential requested_model", s->by) &&
		!add_ungrouped(s, filters + 1))
		return false;
	add_row(s, SLICE("total"), client_find(client, 0, "total"));
	return table_print(&s->table, stdout);
}

static bool export_rows(struct spend *s, const char *format, bool daily)
{
	const struct client_filter filters[] = {{"format", format}, {"by", s->by}, {"from", s->since}, {"to", s->until},
		{"node", s->node}, {"team", s->team}, {"key", s->key}, {"user", s->user}, {0}};

	if (daily && s->needs_receipts)
		return client_fail(&s->client, "--daily has no credentials or requested models: "
					       "use --by day with --credential or --requested-model");
	s->cuts_day &= !daily;
	if (!get_span(s, s->by))
		return false;
	if (s->cuts_day)
		return spend_span_export(&s->client, s->by, strcmp(format, "csv") == 0, &s->names);
	return client_export(&s->client, daily ? "/admin/usage" : "/admin/spend", filters);
}

static bool find_ids(struct spend *s, const struct arguments *arguments)
{
	const char *key = argument(arguments, "key"), *user = argument(arguments, "user");

	s->team = argument(arguments, "team");
	s->key = key ? s->key_id : NULL;
	s->user = user ? s->user_id : NULL;
	return (!key || key_id_of(&s->client, key, s->key_id)) &&
	       (!user || person_id_of(&s->client, arguments, user, s->user_id));
}

static int show_spend(const struct arguments *arguments)
{
	const char *by = argument(arguments, "by"), *format = argument(arguments, "format");
	struct spend s = {.by = by ? by : "workspace",
		.node = argument(arguments, "node"),
		.credential = argument(arguments, "credential"),
		.requested_model = argument(arguments, "requested-model"),
		.savings = argument(arguments, "savings") != NULL,
		.names.arguments = arguments};
	const struct table_column columns[] = {
		{s.by, NULL, COLUMN_NAME, 40, 0},
		{"requests", "requests", COLUMN_NUMBER, 11, 1},
		{"prompt tokens", "prompt_tokens", COLUMN_NUMBER, 15, 2},
		{"output tokens", "completion_tokens", COLUMN_NUMBER, 15, 2},
		{"USD", "spend_usd", COLUMN_NUMBER, 19, 0},
		{0},
	};
	const struct table_column savings_columns[] = {
		{s.by, NULL, COLUMN_NAME, 40, 0},
		{"routing", "routing_savings_usd", COLUMN_NUMBER, 15, 1},
		{"routing cost", "routing_cost_usd", COLUMN_NUMBER, 15, 2},
		{"cache", "cache_savings_usd", COLUMN_NUMBER, 15, 1},
		{"cache cost", "cache_cost_usd", COLUMN_NUMBER, 15, 2},
		{"prompt cache", "prompt_cache_savings_usd", COLUMN_NUMBER, 15, 1},
		{"saved USD", "savings_usd", COLUMN_NUMBER, 19, 0},
		{0},
	};
	char since[CLIENT_TIME_BYTES], until[CLIENT_TIME_BYTES];
	bool good;

	if (!client_read_time(arguments, "since", since, &s.since))
		return CLI_USAGE;
	if (!client_read_time(arguments, "until", until, &s.until))
		return CLI_USAGE;
	/* A range from a time to itself would always be empty. */
	if (spend_span_cuts_day(s.since) && s.until &&
		strcmp(argument(arguments, "since"), argument(arguments, "until")) == 0)
		s.since = s.until = spend_span_day_of(s.since, since);
	if (!client_open(&s.client, arguments))
		return CLI_USAGE;
	s.needs_receipts = s.credential || s.requested_model || words_contain("credential requested_model", s.by);
	s.cuts_day = s.needs_receipts || spend_span_cuts_day(s.since) || spend_span_cuts_day(s.until);
	if (!format && argument(arguments, "daily"))
		format = s.client.json ? "jsonl" : "csv";
	table_init(&s.table, s.savings ? savings_columns : columns, terminal_of(stdout));
	good = find_ids(&s, arguments) &&
	       (format ? export_rows(&s, format, argument(arguments, "daily") != NULL)
		       : show(&s) && show_total_savings(&s, savings_columns) && note_unpriced(&s));
	table_fini(&s.table);
	key_names_fini(&s.names);
	client_close(&s.client);
	return good ? CLI_DONE : CLI_FAILED;
}

static const struct command_option options[] = {
	{"by", "WHAT", "what to group by (default: workspace)",
		.choices =
			"workspace team key project endpoint model requested_model provider credential tag user run error_code day"},
	{"since", "TIME", .help = "since then, as for `receipts`"},
	{"until", "TIME", .help = "up to then, likewise; the same time as --since means its whole day"},
	{"team", "ID", .help = "of one team"},
	{"key", "KEY", .help = "of one key, by its name or id"},
	{"user", "PERSON", .help = "of one end user, by their id or name"},
	{"credential", "NAME", .help = "of one credential, as NAME or PROVIDER/NAME"},
	{"requested-model", "NAME", .help = "of the calls that asked for this model"},
	{"node", "NAME", .help = "of one node of a cluster"},
	{"savings", .help = "show what the gateway saved, with its parts"},
	{"format", "FORMAT", "export all rows", .choices = "csv jsonl", .excludes = "json"},
	{"daily", .help = "export a row for each whole day and name, by default as CSV"},
	{0},
};

const struct command command_spend = {
	.name = "spend",
	.summary = "print what was spent and saved, by key, model and more",
	.description =
		"Prints what was spent, the most expensive first, the sum, and what was saved.\n"
		"A filter other than --node takes the sums from receipts, so those of all the days must still be stored.",
	.examples = "tollgate spend --by model --since 7d",
	.options = options,
	.asks_gateway = true,
	.run = show_spend,
};
