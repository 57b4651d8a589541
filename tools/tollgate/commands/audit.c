/* `tollgate audit`: who changed what, newest first. */
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/cli/listing.h"

enum { USUAL_COUNT = 50, LIMIT_MAX = 1000000000 };
enum { WHO_COLUMN = 1 };

static const struct table_column columns[] = {
	{"TIME", "timestamp", COLUMN_TIME, 27, 0},
	[WHO_COLUMN] = {"WHO", NULL, COLUMN_NAME, 24, 0},
	{"ADDRESS", "address", COLUMN_WHOLE, 15, 2},
	{"ACTION", "action", COLUMN_WHOLE, 20, 0},
	{"OBJECT", "object", COLUMN_NAME, 30, 0},
	{"NAME", NULL, COLUMN_NAME, 1, 1},
	{0},
};

static void print_cell(void *, const struct client *client, json_ref record, unsigned column, struct text *cell)
{
	static const char *const of_actor[] = {"actor.name", "actor.id", "actor.kind", NULL};
	static const char *const of_object[] = {"after.name", "before.name", NULL};

	text_add(cell, listing_first_text(client, record, column == WHO_COLUMN ? of_actor : of_object));
}

struct range {
	char memory[2][CLIENT_TIME_BYTES];
	const char *since, *until;
	unsigned count;
};

static bool read_range(const struct arguments *arguments, struct range *range)
{
	range->count = argument(arguments, "since") ? LIMIT_MAX : USUAL_COUNT;
	return client_read_time(arguments, "since", range->memory[0], &range->since) &&
	       client_read_time(arguments, "until", range->memory[1], &range->until) &&
	       argument_number(arguments, "limit", 1, LIMIT_MAX, &range->count);
}

static bool print_records(struct client *client, const struct arguments *arguments, const struct range *range)
{
	const struct client_filter filters[] = {
		{"actor", argument(arguments, "actor")},
		{"since", range->since},
		{"until", range->until},
		{"action", argument(arguments, "action")},
		{"object", argument(arguments, "object")},
		{"workspace", argument(arguments, "workspace")},
		{"format", argument(arguments, "format")},
		{0},
	};
	struct listing listing = {.path = "/admin/audit", .filters = filters, .columns = columns, .cell = print_cell};

	if (argument(arguments, "format"))
		return client_export(client, listing.path, filters);
	return listing_print_first(client, &listing, range->count);
}

static bool list_records(struct client *client, const struct arguments *arguments)
{
	struct range range;

	return read_range(arguments, &range) && print_records(client, arguments, &range);
}

static int check_usage(const struct arguments *arguments)
{
	return read_range(arguments, &(struct range){0}) ? CLI_DONE : CLI_USAGE;
}

static const struct command_option options[] = {
	{"actor", "WHO", .help = "of one person or admin token, by the id or a part of the name"},
	{"since", "TIME", .help = "since then, as for `receipts`"},
	{"until", "TIME", .help = "up to then, likewise"},
	{"action", "ACTION", .help = "of one action, such as key.create"},
	{"object", "ID", .help = "about one key, team or other object"},
	{"workspace", "ID", .help = "of one workspace"},
	{"limit", "N", "only the newest N (default: 50, or all with --since)", .excludes = "format"},
	{"format", "FORMAT", "export all that match", .choices = "csv", .excludes = "json"},
	{0},
};

const struct command command_audit = {
	.name = "audit",
	.summary = "print who changed what",
	.description = "Prints the audit log, newest first. With --json each record is a line of its own, and has the "
		       "object's state before and after the change.",
	.examples = "tollgate audit --actor ada --since 7d\ntollgate audit --object search --json",
	.options = options,
	.check = check_usage,
	.ask = list_records,
};
