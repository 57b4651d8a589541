/* `tollgate statement`: a month's spend as CSV. */
#include "core/zone.h"
#include "tools/tollgate/cli/client.h"
#include "tools/tollgate/cli/commands.h"

#include <time.h>

/* The gateway judges the zone's name, and may know one that this machine lacks. */
static const char *last_month(const char *zone_name, char month[static CLIENT_TIME_BYTES])
{
	time_t now = time(NULL);
	struct zone zone;
	struct tm date;

	if (zone_name && zone_load(slice_of_string(zone_name), &zone) == 0)
		now += zone_ahead_s(&zone, now);
	now -= (time_t)gmtime_r(&now, &date)->tm_mday * 86400;
	strftime(month, CLIENT_TIME_BYTES, "%Y-%m", gmtime_r(&now, &date));
	return month;
}

static bool print_statement(struct client *client, const struct arguments *arguments)
{
	const char *by = argument(arguments, "by"), *tag = argument(arguments, "tag");
	const char *zone = argument(arguments, "time-zone");
	char month[CLIENT_TIME_BYTES];
	const struct client_filter filters[] = {
		{"month", arguments->operand ? arguments->operand : last_month(zone, month)},
		{"by", tag   ? "tag"
			: by ? by
			     : "team"},
		{"tag", tag}, {"then", argument(arguments, "then")}, {"time_zone", zone},
		{"format", argument(arguments, "json") ? "jsonl" : "csv"}, {0}};

	/* A bill that lacks a node is wrong. */
	return client_export(client, "/admin/statement", filters) && !client->answer.incomplete;
}

static const struct command_option options[] = {
	{"by", "WHAT", "what to group by (default: team)", .choices = "team user key workspace", .excludes = "tag"},
	{"then", "WHAT", "split each row, from the month's receipts",
		.choices = "model requested_model provider credential user"},
	{"tag", "NAME", .help = "group by the values of this tag"},
	{"time-zone", "ZONE", .help = "of the month, such as Europe/Berlin (default: UTC)"},
	{0},
};

const struct command command_statement = {
	.name = "statement",
	.summary = "print a month's spend by team, person or tag, as CSV",
	.description =
		"Prints the spend of MONTH, such as 2026-01, or else of last month. To agree with a budget that has a "
		"time zone, give the same one. What has no team, "
		"or lacks the tag, has a row in each workspace, so the rows add up to all that was spent.",
	.examples =
		"tollgate statement > teams.csv\ntollgate statement 2026-01 --tag cost_center --time-zone Europe/Berlin",
	.operand = "[MONTH]",
	.options = options,
	.ask = print_statement,
};
