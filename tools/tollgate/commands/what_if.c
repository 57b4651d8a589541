/* `tollgate what-if`: the past and its replay under another configuration, side by side. */
#include "core/json_write.h"
#include "route/settings/load.h"
#include "tools/tollgate/cli/client.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/cli/listing.h"
#include "tools/tollgate/cli/table.h"

#include <stdlib.h>

enum { TIMEOUT_S = 3600, LIMIT_DEFAULT = 20, LIMIT_MAX = 1000, ESCAPED_BYTES = 6, FRAME_BYTES = 1024 };

static const struct {
	const char *name, *path;
} figures[] = {
	{"spend, USD", "spend_usd"},
	{"served", "served"},
	{"failed", "failed"},
	{"refused by budgets", "refusals.budget"},
	{"refused by limits", "refusals.rate_limit"},
	{"refused otherwise", "refusals.other"},
	{"latency p50, ms", "latency_ms.p50"},
	{"latency p95, ms", "latency_ms.p95"},
	{"latency p99, ms", "latency_ms.p99"},
};

static const struct table_column model_columns[] = {
	{"model", "model", COLUMN_NAME, 40, 0},
	{"past calls", "past.requests", COLUMN_NUMBER, 11, 1},
	{"what-if calls", "what_if.requests", COLUMN_NUMBER, 14, 1},
	{"past USD", "past.spend_usd", COLUMN_NUMBER, 16, 0},
	{"what-if USD", "what_if.spend_usd", COLUMN_NUMBER, 16, 0},
	{0},
};

static const struct table_column difference_columns[] = {
	{"receipt", "request_id", COLUMN_WHOLE, 30, 0},
	{"past", "past.status", COLUMN_STATUS, 4, 0},
	{"model", "past.model", COLUMN_NAME, 24, 0},
	{"provider", "past.provider", COLUMN_NAME, 12, 2},
	{"USD", "past.cost_usd", COLUMN_NUMBER, 12, 1},
	{"what if", "what_if.status", COLUMN_STATUS, 7, 0},
	{"model", "what_if.model", COLUMN_NAME, 24, 0},
	{"provider", "what_if.provider", COLUMN_NAME, 12, 2},
	{"USD", "what_if.cost_usd", COLUMN_NUMBER, 12, 1},
	{0},
};

static void say(const struct client *client, json_ref object, const char *path, const char *after)
{
	struct slice value = client_text(client, object, path);

	printf("%.*s%s", (int)value.size, value.data, after);
}

static bool print_group(const struct client *client, const char *name, const char *what)
{
	static const struct table_column columns[] = {
		{"", NULL, COLUMN_WHOLE, 20, 0},
		{"past", "past", COLUMN_NUMBER, 16, 0},
		{"what if", "what_if", COLUMN_NUMBER, 16, 0},
		{0},
	};
	json_ref group = client_find(client, 0, name);
	struct table table;

	if (client_has_text(client, group, "receipts", "0"))
		return true;
	putchar('\n');
	say(client, group, "receipts", what);
	say(client, group, "different", " would differ.\n");
	table_init(&table, columns, terminal_of(stdout));
	for (size_t i = 0; i < countof(figures); i++) {
		table_add(&table, slice_of_string(figures[i].name));
		for (const struct table_column *side = columns + 1; side->head; side++)
			table_add(&table, client_text(client, client_find(client, group, side->path), figures[i].path));
	}
	return table_finish(&table, stdout);
}

static bool print_list(const struct client *client, const char *name, const struct table_column *columns)
{
	if (client_first(client, 0, name) == JSON_NONE)
		return true;
	putchar('\n');
	return listing_print_member(client, name, columns);
}

static void print_ignored(const struct client *client)
{
	json_ref first = client_first(client, 0, "ignored");

	if (first == JSON_NONE)
		return;
	puts("\nThe replay ignores these fields, wholly or in part:");
	for (json_ref row = first; row != JSON_NONE; row = json_next(client->parser, row)) {
		fputs("  ", stdout);
		say(client, row, "field", ": ");
		say(client, row, "reason", "\n");
	}
}

static bool show(const struct client *client)
{
	if (client->json)
		return client_show(client, 0);
	say(client, 0, "coverage.receipts", " receipts of ");
	say(client, 0, "coverage.node", " since ");
	say(client, 0, "coverage.since",
		client_has_text(client, 0, "coverage.whole", "true") ? ".\n" : ". Other nodes have their own.\n");
	if (!client_has_text(client, 0, "assumed", "0"))
		say(client, 0, "assumed", " lack a fact that this configuration reads, which was estimated.\n");
	if (!client_has_text(client, 0, "without_history", "0"))
		say(client, 0, "without_history", " would go to a provider whose latency is not known.\n");
	print_ignored(client);
	return print_group(client, "replayed", " were replayed, and ") &&
	       print_group(client, "repriced", " older, tool or HTTP calls were only priced again, and ") &&
	       print_list(client, "models", model_columns) && print_list(client, "differences", difference_columns);
}

/* A node replays only its own receipts, but counts those of all. */
static void print_share(struct client *client)
{
	char since[CLIENT_TIME_BYTES * 2], until[CLIENT_TIME_BYTES * 2], own[CLIENT_TIME_BYTES],
		cursor[CLIENT_CURSOR_BYTES] = "";
	const struct client_filter filters[] = {{"by", "workspace"}, {"since", since}, {"until", until}, {}};

	if (client->json || client_has_text(client, 0, "coverage.whole", "true"))
		return;
	client_copy(client, 0, "coverage.since", since, sizeof(since));
	client_copy(client, 0, "coverage.until", until, sizeof(until));
	client_copy(client, 0, "coverage.receipts", own, sizeof(own));
	if (!client_get_page(client, "/admin/spend/breakdown", filters, cursor))
		return;
	printf("\nThis covers %s of the cluster's ", own);
	say(client, 0, "total.requests", " requests.\n");
}

static bool ask(struct client *client, struct slice config, const char *since, const char *until, unsigned limit)
{
	size_t bytes = ESCAPED_BYTES * config.size + FRAME_BYTES;
	struct text body = text_over(calloc(1, bytes + 1), bytes);
	bool good;

	if (!body.data)
		return client_fail(client, "out of memory");
	text_char(&body, '{');
	json_put_text_or_null(&body, "config", config);
	json_put_string(&body, "since", since);
	json_put_string(&body, "until", until);
	json_put_u64(&body, "limit", limit);
	text_char(&body, '}');
	if (terminal_of(stderr).width)
		fputs("Replaying...\n", stderr);
	client->timeout_s = TIMEOUT_S;
	good = client_ask(client, "POST", "/admin/what-if", body.data);
	free(body.data);
	return good;
}

static int what_if(const struct arguments *arguments)
{
	const char *path = argument(arguments, "config"), *since, *until;
	char since_memory[CLIENT_TIME_BYTES], until_memory[CLIENT_TIME_BYTES], *config = NULL;
	unsigned limit = LIMIT_DEFAULT;
	struct client client;
	size_t size = 0;
	int err, status;

	if (!client_read_time(arguments, "since", since_memory, &since))
		return CLI_USAGE;
	if (!client_read_time(arguments, "until", until_memory, &until))
		return CLI_USAGE;
	if (!argument_number(arguments, "limit", 0, LIMIT_MAX, &limit))
		return CLI_USAGE;
	if (!client_open(&client, arguments))
		return CLI_USAGE;
	err = path ? settings_read_file(path, &config, &size) : 0;
	if (err)
		status = command_error(arguments, "%s cannot be read: %s", path, strerror(-err));
	else
		status = ask(&client, slice_of(config, size), since, until, limit) && show(&client) ? CLI_DONE
												    : CLI_FAILED;
	if (status == CLI_DONE)
		print_share(&client);
	free(config);
	client_close(&client);
	return status;
}

static const struct command_option options[] = {
	{"config", "FILE", "the configuration to try (default: the running one)", .letter = 'c'},
	{"since", "TIME", .help = "since then, as for `receipts` (default: 7d)"},
	{"until", "TIME", .help = "up to then (default: now)"},
	{"limit", "N", .help = "list this many receipts that would differ (default: 20)"},
	{0},
};

const struct command command_what_if = {
	.name = "what-if",
	.summary = "replay past calls against another configuration",
	.description =
		"Has the gateway replay its receipts against another configuration, and prints spend, refusals and "
		"latency beside what really happened. No provider is called, and nothing changes.",
	.examples = "tollgate what-if --config new.yaml --since 7d",
	.options = options,
	.asks_gateway = true,
	.run = what_if,
};
