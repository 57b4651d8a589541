/* `tollgate statement`: a month's spend as CSV. */
#include "tools/tollgate/cli/client.h"
#include "tools/tollgate/cli/commands.h"

#include <time.h>

static const char *last_month(char month[static CLIENT_TIME_BYTES])
{
	time_t now = time(NULL);
	struct tm date;

	now -= (time_t)gmtime_r(&now, &date)->tm_mday * 86400;
	strftime(month, CLIENT_TIME_BYTES, "%Y-%m", gmtime_r(&now, &date));
	return month;
}

static int print_statement(const struct arguments *arguments)
{
	const char *by = argument(arguments, "by"), *tag = argument(arguments, "tag");
	char month[CLIENT_TIME_BYTES];
	const struct client_filter filters[] = {{"month", arguments->operand ? arguments->operand : last_month(month)},
		{"by", tag   ? "tag"
			: by ? by
			     : "team"},
		{"tag", tag}, {"format", argument(arguments, "json") ? "jsonl" : "csv"}, {0}};
	struct client client;
	bool good;

	if (!client_open(&client, arguments))
		return CLI_USAGE;
	good = client_export(&client, "/admin/statement", filters);
	good &= !client.answer.incomplete; /* a bill that lacks a node is wrong */
	client_close(&client);
	return good ? CLI_DONE : CLI_FAILED;
}

static const struct command_option options[] = {
	{"by", "WHAT", "what to group by (default: team)", .choices = "team key workspace", .excludes = "tag"},
	{"tag", "NAME", .help = "group by the values of this tag"},
	{0},
};

const struct command command_statement = {
	.name = "statement",
	.summary = "print a month's spend by team or tag, as CSV",
	.description =
		"Prints the spend of MONTH, such as 2026-01, or else of last month. Months are UTC. What has no team, "
		"or lacks the tag, has a row in each workspace, so the rows add up to all that was spent.",
	.examples = "tollgate statement > teams.csv\ntollgate statement 2026-01 --tag cost_center",
	.operand = "[MONTH]",
	.options = options,
	.asks_gateway = true,
	.run = print_statement,
};
