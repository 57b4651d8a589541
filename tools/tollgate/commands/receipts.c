/*
 * `tollgate receipts`: the newest receipts, those of a period, one by its id, or new ones as they arrive. Following
 * saves the stream's position, prints the list, and then reads the stream from there. So it misses none, and skips
 * those that are in both.
 */
#include "core/text.h"
#include "proto/http/sse.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/cli/key_names.h"
#include "tools/tollgate/cli/listing.h"
#include "tools/tollgate/cli/person_names.h"

#include <limits.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

enum { RECONNECT_S = 1, EVENT_BYTES_MAX = 4 << 20 };
enum { USUAL_COUNT = 50, PAGE_COUNT_MAX = 1000, LIMIT_MAX = 1000000000 };

#define STREAM "/admin/receipts/stream"

static const struct table_column columns[] = {
	{"TIME", "timestamp", COLUMN_TIME, 27, 1},
	{"REQUEST", "request_id", COLUMN_WHOLE, 30, 1},
	{"STATUS", "status", COLUMN_STATUS, 6, 0},
	{"CALLER", "user", COLUMN_NAME, 20, 0},
	{"VIA KEY", "key_id", COLUMN_WHOLE, 12, 2},
	{"MODEL", "execution.model", COLUMN_NAME, 28, 0},
	{"TOKENS", "execution.tokens.total", COLUMN_NUMBER, 8, 4},
	{"MS", "execution.latency_ms", COLUMN_NUMBER, 7, 3},
	{"USD", "cost.total_usd", COLUMN_NUMBER, 12, 0},
	{"ERROR", "error.code", COLUMN_WHOLE, 1, 0},
	{0},
};

/* A receipt that is held until the older ones are printed. */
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
	const struct client_filter *filters;
	char key[KEY_NAMES_ID_BYTES], user[PERSON_NAMES_ID_BYTES];
	unsigned wanted_count; /* what is left of --limit */
};

struct follower {
	struct receipts *receipts;
	struct held *oldest;
	struct trie listed; /* request ids */
	char position[CLIENT_CURSOR_BYTES];
	struct sse_parser events;
	struct sse_resumption resumption;
	char *event_memory; /* of `events`, padded for the JSON parser */
	bool caught_up, failed;
};

/* A request that reached no model shows what it asked for. */
static const char *model_path(const struct client *client, json_ref receipt)
{
	struct slice api = client_text(client, receipt, "api");

	if (slice_equal(api, SLICE("mcp.tool")) || slice_equal(api, SLICE("http")))
		return "endpoint";
	return client_find(client, receipt, "execution.model") == JSON_NONE ? "routing.requested_model"
									    : "execution.model";
}

/* The caller is the person, or else the key, which is then not repeated. */
static struct slice cell_of(struct receipts *r, json_ref receipt, const char *path)
{
	static const char *const person_paths[] = {"user_name", "user", NULL};
	const struct client *client = &r->client;
	bool is_caller = strcmp(path, "user") == 0, has_person = client_find(client, receipt, "user") != JSON_NONE;

	if (strcmp(path, "execution.model") == 0)
		return client_text(client, receipt, model_path(client, receipt));
	if (!is_caller && strcmp(path, "key_id") != 0)
		return client_text(client, receipt, path);
	if (is_caller && has_person)
		return listing_first_text(client, receipt, person_paths);
	return is_caller || has_person ? key_name(&r->names, client_text(client, receipt, "key_id")) : SLICE("-");
}

static void add_receipt(struct receipts *r, json_ref receipt)
{
	if (r->client.json) {
		client_show(&r->client, receipt);
		return;
	}
	for (const struct table_column *column = columns; column->head; column++)
		table_add(&r->table, cell_of(r, receipt, column->path));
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
	char path[64];

	snprintf(path, sizeof(path), "/admin/receipts?limit=%u", MIN(r->wanted_count, PAGE_COUNT_MAX));
	if (!client_get_page(&r->client, path, r->filters, cursor))
		return false;
	for (json_ref one = client_first_row(&r->client); one != JSON_NONE && r->wanted_count;
		one = json_next(r->client.parser, one))
		r->wanted_count--;
	return true;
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
	} while (r->wanted_count && *cursor);
	return true;
}

static bool hold_list(struct follower *f)
{
	struct client *client = &f->receipts->client;
	char cursor[CLIENT_CURSOR_BYTES] = "";

	do {
		if (!get_page(f->receipts, cursor))
			return false;
		for (json_ref one = client_first_row(client); one != JSON_NONE; one = json_next(client->parser, one)) {
			struct slice json = json_raw(client->parser, one);
			struct held *held = calloc(1, sizeof(*held) + json.size + HTTP_GET_PADDING);

			if (!held)
				return client_fail(client, "out of memory");
			*held = (struct held){.newer = f->oldest, .size = json.size};
			memcpy(held->json, json.data, json.size);
			f->oldest = held;
		}
	} while (f->receipts->wanted_count && *cursor);
	return true;
}

static bool add_once(struct follower *f, struct slice json)
{
	struct client *client = &f->receipts->client;
	struct slice id;

	if (json_try_parse(client->parser, json) < 0)
		return client_fail(client, "a receipt cannot be read as JSON");
	id = client_text(client, 0, "request_id");
	if (trie_find(&f->listed, id))
		return true;
	add_receipt(f->receipts, 0);
	return f->caught_up || trie_put(&f->listed, id, NULL, NULL) || client_fail(client, "out of memory");
}

static bool catch_up(struct follower *f)
{
	bool good = hold_list(f);

	while (f->oldest) {
		struct held *held = f->oldest;

		good = good && add_once(f, slice_of(held->json, held->size));
		f->oldest = held->newer;
		free(held);
	}
	f->caught_up = true;
	return good && flush(f->receipts);
}

/* Returns false to end the stream. The first stream is opened only to get its position. */
static bool take_piece(void *context, const char *bytes, size_t size)
{
	struct follower *f = context;

	for (struct slice rest = slice_of(bytes, size); rest.size;) {
		struct sse_event event;
		enum sse_result result;

		f->resumption.id = SLICE_NONE;
		result = sse_next(&f->events, &rest, &event);
		if (result == SSE_MORE)
			break;
		f->failed = result != SSE_EVENT;
		if (f->failed)
			return client_fail(&f->receipts->client, "an event of the stream is too long");
		if (f->resumption.id.size) {
			snprintf(f->position, sizeof(f->position), "%.*s", SLICE_ARGUMENTS(f->resumption.id));
			if (!f->caught_up)
				return false;
		}
		f->failed = !event.comment && event.data.size && !add_once(f, event.data);
		if (f->failed)
			return false;
	}
	f->failed = f->caught_up && !flush(f->receipts);
	return !f->failed;
}

static bool read_stream(struct follower *f)
{
	char path[CLIENT_PATH_BYTES] = STREAM;

	sse_init(&f->events, f->event_memory, EVENT_BYTES_MAX);
	f->events.resumption = &f->resumption;
	if (*f->position)
		client_add_query(path, "cursor", f->position);
	return client_stream(&f->receipts->client, path, f->receipts->filters, take_piece, f) && !f->failed;
}

/* Runs until a failure. After an upgrade, the new process goes on where the old one's stream ended. */
static bool follow(struct receipts *r)
{
	struct follower f = {.receipts = r, .event_memory = calloc(1, 2 * EVENT_BYTES_MAX + HTTP_GET_PADDING)};

	if (!f.event_memory)
		return client_fail(&r->client, "out of memory");
	if (read_stream(&f) && catch_up(&f))
		while (read_stream(&f))
			sleep(RECONNECT_S);
	trie_fini(&f.listed);
	free(f.event_memory);
	return false;
}

static bool show_one(struct receipts *r, const char *id)
{
	char path[CLIENT_PATH_BYTES];

	snprintf(path, sizeof(path), "/admin/receipts/%.200s%s", id,
		argument(r->arguments, "content") ? "/content" : "");
	if (!client_get(&r->client, path))
		return false;
	client_show(&r->client, 0);
	if (!r->client.json && client_has_text(&r->client, 0, "fallback.used", "true"))
		puts("\nfallback.used is also true after a retry at the same model. `tollgate explain` shows each attempt.");
	return true;
}

static bool show_many(struct receipts *r, const char *since, const char *until)
{
	const char *key = argument(r->arguments, "key"), *format = argument(r->arguments, "format");
	const char *user = argument(r->arguments, "user");
	const struct client_filter filters[] = {
		{"key", key ? r->key : NULL},
		{"model", argument(r->arguments, "model")},
		{"requested_model", argument(r->arguments, "requested-model")},
		{"credential", argument(r->arguments, "credential")},
		{"user", user ? r->user : NULL},
		{"team", argument(r->arguments, "team")},
		{"tag", argument(r->arguments, "tag")},
		{"run", argument(r->arguments, "run")},
		{"external_id", argument(r->arguments, "external-id")},
		{"since", since},
		{"until", until},
		{"fallback", argument(r->arguments, "fallback")},
		{"cache", argument(r->arguments, "cache")},
		{"status", argument(r->arguments, "status")},
		{"error_code", argument(r->arguments, "error-code")},
		{"agent", argument(r->arguments, "agent")},
		{"address", argument(r->arguments, "address")},
		{"personal_key", argument(r->arguments, "personal-key")},
		{"prompt_cache_miss", argument(r->arguments, "prompt-cache-miss")},
		{"node", argument(r->arguments, "node")},
		{"format", format},
		{0},
	};
	bool good;

	if (key && !key_id_of(&r->client, key, r->key))
		return false;
	if (user && !person_id_of(&r->client, r->arguments, user, r->user))
		return false;
	if (format)
		return client_export(&r->client, "/admin/receipts", filters);
	r->filters = filters;
	good = argument(r->arguments, "follow") ? follow(r) : list(r);
	r->filters = NULL;
	return good;
}

static int show_receipts(const struct arguments *arguments)
{
	struct receipts r = {.arguments = arguments, .names.arguments = arguments};
	const char *id = argument(arguments, "id"), *since, *until;
	char times[2][CLIENT_TIME_BYTES];
	bool good;

	if (id && !client_is_id(id))
		return usage_error(arguments, "--id cannot be \"%s\" (expected a request id: req_...)", id);
	if (!client_read_time(arguments, "since", times[0], &since))
		return CLI_USAGE;
	if (!client_read_time(arguments, "until", times[1], &until))
		return CLI_USAGE;
	r.wanted_count = since ? UINT_MAX : USUAL_COUNT;
	if (!argument_number(arguments, "limit", 1, LIMIT_MAX, &r.wanted_count))
		return CLI_USAGE;
	if (!client_open(&r.client, arguments))
		return CLI_USAGE;
	table_init(&r.table, columns, terminal_of(stdout));
	good = id ? show_one(&r, id) : show_many(&r, since, until);
	table_fini(&r.table);
	key_names_fini(&r.names);
	client_close(&r.client);
	return good ? CLI_DONE : CLI_FAILED;
}

static const struct command_option options[] = {
	{"id", "ID", "one complete receipt, by its request id (req_...), which can also stand alone",
		.excludes = "key model user team tag run since until fallback cache status error-code agent address "
			    "external-id personal-key prompt-cache-miss node limit follow format",
		.is_operand = true},
	{"content", NULL, "with --id: the prompt and the response, if they are stored", .needs = "id"},
	{"key", "KEY", .help = "of one key, by its name or id"},
	{"model", "ID", .help = "of one model"},
	{"requested-model", "NAME", .help = "that asked for this model"},
	{"credential", "NAME", .help = "of one credential, as NAME or PROVIDER/NAME"},
	{"user", "PERSON", .help = "of one end user, by their id or name"},
	{"team", "ID", .help = "of one team"},
	{"tag", "NAME=VALUE", .help = "with this tag"},
	{"run", "NAME", .help = "of one run"},
	{"external-id", "ID", .help = "with this id of the application's own, such as a trace id"},
	{"since", "TIME", .help = "since then: " CLIENT_TIMES},
	{"until", "TIME", "up to then; a day or a month is included", .excludes = "follow"},
	{"fallback", "BOOL", "whether a retry or a fallback was tried", .choices = "true false"},
	{"cache", "STATUS", "what the cache did", .choices = "hit semantic shared miss bypass"},
	{"status", "STATUS", .help = "of one HTTP status, or of a class such as 5xx"},
	{"error-code", "CODE", .help = "of calls that failed with this code, such as budget_exceeded"},
	{"agent", "NAME", .help = "of one client, such as claude-cli"},
	{"address", "IP", .help = "from one address"},
	{"personal-key", "ID", .help = "of one personal key"},
	{"prompt-cache-miss", "REASON", .help = "of turns that missed the provider's prompt cache, such as expired"},
	{"limit", "N", "only the newest N (default: 50, or all with --since)", .excludes = "format"},
	{"follow", NULL, "print oldest first, and go on with new ones as they come", .letter = 'f'},
	{"node", "NAME", .help = "of one node of a cluster"},
	{"format", "FORMAT", "export all that match, not only 50", .choices = "csv jsonl", .excludes = "follow json"},
	{0},
};

const struct command command_receipts = {
	.name = "receipts",
	.summary = "print receipts, and follow new ones",
	.description = "Prints receipts, newest first: the last 50, or all since a time. With --json each receipt is a "
		       "line of its own.",
	.examples = "tollgate receipts --key app --since 15m\ntollgate receipts --follow --json",
	.operand = "[ID]",
	.options = options,
	.asks_gateway = true,
	.run = show_receipts,
};
