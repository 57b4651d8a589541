/*
 * `tollgate receipts`: the newest, those since a time, one by its id, or new ones as they come. The gateway lists them
 * newest first, in pages. Following reads back to the last one shown, and prints what it passed in reverse.
 */
#include "tools/cli/commands.h"
#include "tools/cli/key_names.h"
#include "tools/cli/table.h"

#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum { ID_BYTES = 65, FOLLOW_S = 1 };

#define SHORT_PAGE "/admin/receipts?limit=50"
#define LONG_PAGE "/admin/receipts?limit=1000"

static const struct column columns[] = {
	{"TIME", "timestamp", COLUMN_WHOLE, 27, 1},
	{"REQUEST", "request_id", COLUMN_WHOLE, 30, 5},
	{"STATUS", "status", COLUMN_STATUS, 6, 0},
	{"KEY", "key_id", COLUMN_NAME, 0, 2},
	{"MODEL", "execution.model", COLUMN_NAME, 28, 0},
	{"TOKENS", "execution.tokens.total", COLUMN_NUMBER, 8, 4},
	{"MS", "execution.latency_ms", COLUMN_NUMBER, 7, 3},
	{"USD", "cost.total_usd", COLUMN_NUMBER, 12, 0},
	{0},
};

/* A receipt that waits for the older ones. */
struct held {
	struct held *newer;
	size_t size;
	char json[]; /* padded for the parser */
};

struct receipts {
	const struct arguments *arguments;
	struct client client;
	struct key_names names;
	struct table table;
	const char *since;
	char key[KEY_NAMES_ID_BYTES];
	char newest[ID_BYTES]; /* request id of the last one followed; "" before the first */
	struct held *oldest;
};

static struct slice local_time(struct slice timestamp, char memory[static CLIENT_TIME_BYTES])
{
	struct tm parts = {0};
	time_t seconds;

	snprintf(memory, CLIENT_TIME_BYTES, "%.*s", (int)timestamp.size, timestamp.data);
	if (!strptime(memory, "%Y-%m-%dT%H:%M:%S", &parts))
		return timestamp;
	seconds = timegm(&parts);
	return slice_of(memory, strftime(memory, CLIENT_TIME_BYTES, "%b %d %T", localtime_r(&seconds, &parts)));
}

static void add_receipt(struct receipts *r, json_ref receipt)
{
	char memory[CLIENT_TIME_BYTES];

	if (r->client.json) {
		client_show(&r->client, receipt);
		return;
	}
	for (const struct column *column = columns; column->head; column++) {
		struct slice cell = client_text(&r->client, receipt, column->path);

		if (r->table.terminal.width && strcmp(column->path, "timestamp") == 0)
			cell = local_time(cell, memory);
		if (r->table.terminal.width && strcmp(column->path, "key_id") == 0)
			cell = key_name(&r->names, cell);
		table_add(&r->table, cell);
	}
}

static bool flush(struct receipts *r)
{
	r->table.terminal = terminal_of(stdout);
	if (!r->client.json && !table_print(&r->table, stdout))
		return false;
	return fflush(stdout) == 0;
}

static bool get_page(struct receipts *r, char cursor[static CLIENT_CURSOR_BYTES])
{
	const struct client_filter filters[] = {
		{"key", argument(r->arguments, "key") ? r->key : NULL},
		{"since", r->since},
		{"fallback", argument(r->arguments, "fallback")},
		{"cache", argument(r->arguments, "cache")},
		{0},
	};
	bool many = *cursor || (r->since && !*r->newest);

	return client_get_page(&r->client, many ? LONG_PAGE : SHORT_PAGE, filters, cursor);
}

static bool list(struct receipts *r)
{
	char cursor[CLIENT_CURSOR_BYTES] = "";

	do {
		if (!get_page(r, cursor))
			return false;
		for (json_ref one = client_first_row(&r->client); one != JSON_NONE;
			one = json_next(r->client.parser, one))
			add_receipt(r, one);
		if (!flush(r))
			return false;
	} while (r->since && *cursor);
	return true;
}

static bool hold(struct receipts *r, struct slice json)
{
	struct held *held = calloc(1, sizeof(*held) + json.size + HTTP_GET_PADDING);

	if (!held) {
		command_error(r->arguments, "out of memory");
		return false;
	}
	*held = (struct held){.newer = r->oldest, .size = json.size};
	memcpy(held->json, json.data, json.size);
	r->oldest = held;
	return true;
}

static bool hold_new(struct receipts *r, bool all_pages)
{
	char cursor[CLIENT_CURSOR_BYTES] = "";

	do {
		if (!get_page(r, cursor))
			return false;
		for (json_ref one = client_first_row(&r->client); one != JSON_NONE;
			one = json_next(r->client.parser, one)) {
			if (slice_equal(client_text(&r->client, one, "request_id"), slice_of_string(r->newest)))
				return true;
			if (!hold(r, json_raw(r->client.parser, one)))
				return false;
		}
	} while (*cursor && (all_pages || !r->oldest));
	return true;
}

static bool add_held(struct receipts *r, const struct held *held)
{
	struct json_error error;
	struct slice id;

	if (json_parse(r->client.parser, slice_of(held->json, held->size), &error) < 0) {
		command_error(r->arguments, "out of memory");
		return false;
	}
	add_receipt(r, 0);
	id = client_text(&r->client, 0, "request_id");
	snprintf(r->newest, sizeof(r->newest), "%.*s", (int)id.size, id.data);
	return true;
}

static bool show_new(struct receipts *r, bool all_pages)
{
	bool good = hold_new(r, all_pages);

	while (r->oldest) {
		struct held *held = r->oldest;

		good = good && add_held(r, held);
		r->oldest = held->newer;
		free(held);
	}
	return good && flush(r);
}

static bool show_one(struct receipts *r, const char *id)
{
	char path[CLIENT_PATH_BYTES];

	snprintf(path, sizeof(path), "/admin/receipts/%.200s%s", id,
		argument(r->arguments, "content") ? "/content" : "");
	if (!client_get(&r->client, path))
		return false;
	client_show(&r->client, 0);
	return true;
}

static bool show_many(struct receipts *r)
{
	const char *key = argument(r->arguments, "key");

	if (key && !key_id_of(&r->client, key, r->key))
		return false;
	if (!argument(r->arguments, "follow"))
		return list(r);
	for (bool all_pages = r->since != NULL; show_new(r, all_pages); all_pages = true)
		sleep(FOLLOW_S);
	return false;
}

static int show_receipts(const struct arguments *arguments)
{
	struct receipts r = {.arguments = arguments, .names.arguments = arguments};
	const char *id = argument(arguments, "id");
	char since[CLIENT_TIME_BYTES];
	bool good;

	if (id && !client_is_id(id))
		return usage_error(arguments, "--id cannot be \"%s\" (expected a request id: req_...)", id);
	if (!client_read_time(arguments, "since", since, &r.since))
		return CLI_USAGE;
	if (!client_open(&r.client, arguments))
		return CLI_USAGE;
	table_init(&r.table, columns, terminal_of(stdout));
	good = id ? show_one(&r, id) : show_many(&r);
	table_fini(&r.table);
	key_names_fini(&r.names);
	client_close(&r.client);
	return good ? CLI_DONE : CLI_FAILED;
}

static const struct command_option options[] = {
	{"id", "ID", "one receipt, whole, by its request id (req_...)", .excludes = "key since fallback cache follow"},
	{"content", NULL, "with --id: what was asked and answered, where the workspace keeps it", .needs = "id"},
	{"key", "KEY", .help = "of one key, by its name or id"},
	{"since", "TIME", .help = "since then: 2026-01-31T12:00:00Z, or 30s, 15m, 24h, 7d ago"},
	{"fallback", "BOOL", "whether another deployment had to serve", .choices = "true false"},
	{"cache", "STATUS", "what the cache did", .choices = "hit semantic shared miss bypass"},
	{"follow", NULL, "print oldest first, and go on with new ones as they come", .letter = 'f'},
	{0},
};

const struct command command_receipts = {
	.name = "receipts",
	.summary = "print receipts, and follow new ones",
	.description = "Prints receipts, newest first: the last 50, or all since a time. With --json each receipt is a "
		       "line of its own.",
	.examples = "tollgate receipts --key app --since 15m\ntollgate receipts --follow --json",
	.options = options,
	.asks_gateway = true,
	.run = show_receipts,
};
