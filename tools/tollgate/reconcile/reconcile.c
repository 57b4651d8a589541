/* `tollgate reconcile`: the receipts beside OpenAI's or Anthropic's own reports, or beside any provider's bill. */
#include "core/clock.h"
#include "core/decimal.h"
#include "route/settings/period.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/reconcile/bill.h"
#include "tools/tollgate/reconcile/print.h"
#include "tools/tollgate/reconcile/receipt_sums.h"
#include "tools/tollgate/reconcile/report.h"

static bool read_day(const struct arguments *arguments, const char *option, uint32_t *day)
{
	char memory[CLIENT_TIME_BYTES];
	const char *given;
	uint64_t wall_ns;

	if (!client_read_time(arguments, option, memory, &given))
		return false;
	if (given == memory && period_read_since(slice_of_string(given), &wall_ns)) {
		*day = (uint32_t)(wall_ns / NS_PER_DAY);
		return true;
	}
	usage_error(arguments,
		"--%s cannot be \"%s\" (expected a day such as 2026-01-31, a month, or an age such as 7d)", option,
		argument(arguments, option));
	return false;
}

static int read_range(const struct arguments *arguments, struct comparison *c)
{
	uint32_t last_day;

	if (!argument(arguments, "since") || !argument(arguments, "until"))
		return usage_error(arguments, "--%s is missing (expected --since and --until, or --bill)",
			argument(arguments, "since") ? "until" : "since");
	if (!read_day(arguments, "since", &c->first_day) || !read_day(arguments, "until", &last_day))
		return CLI_USAGE;
	if (last_day < c->first_day || last_day - c->first_day >= COMPARISON_DAYS_MAX)
		return usage_error(arguments, "--until cannot be \"%s\" (expected one of the %d days from --since on)",
			argument(arguments, "until"), COMPARISON_DAYS_MAX);
	c->day_count = last_day - c->first_day + 1;
	return comparison_allocate(c) ? CLI_DONE : command_error(arguments, "out of memory");
}

static int read_options(const struct arguments *arguments, struct bill_layout *bill, struct comparison *c)
{
	const char *tolerance = argument(arguments, "tolerance-percent"),
		   *credential = argument(arguments, "credential"), *zone = argument(arguments, "time-zone");

	if (credential && (!*credential || strlen(credential) > BILL_NAME_BYTES))
		return usage_error(
			arguments, "--credential cannot be \"%.100s\" (expected a credential's name)", credential);
	if (!decimal_read(slice_of_string(tolerance ? tolerance : "1"), 4, DECIMAL_PLAIN, &c->tolerance_ppm) ||
		c->tolerance_ppm < 0 || c->tolerance_ppm > 1000000)
		return usage_error(arguments,
			"--tolerance-percent cannot be \"%s\" (expected a number from 0 to 100, with up to 4 decimals)",
			tolerance);
	if (zone && !comparison_set_zone(c, zone))
		return usage_error(arguments,
			"--time-zone cannot be \"%.100s\" (expected a zone of /usr/share/zoneinfo, such as Europe/Berlin)",
			zone);
	if (bill)
		return bill_read(arguments, bill, c) ? CLI_DONE : CLI_USAGE;
	return read_range(arguments, c);
}

static int compare(struct client *client, const struct reconcile_account *account, struct comparison *c)
{
	if ((!account->bill && !report_read(client, account, c)) || !receipt_sums_read(client, account, c))
		return CLI_FAILED;
	comparison_finish(c);
	if (client->json)
		print_comparison_json(account, c);
	else if (!print_comparison(account, c))
		return CLI_FAILED;
	return comparison_is_within_tolerance(c) && comparison_is_complete(c) ? CLI_DONE : CLI_FAILED;
}

static int ask(const struct arguments *arguments, const struct bill_layout *bill, struct comparison *comparison)
{
	struct reconcile_account account;
	struct client client;
	int status;

	if (!client_open(&client, arguments))
		return CLI_USAGE;
	status = account_open(&account, &client, arguments, bill);
	if (status == CLI_DONE && account.usual_zone && !comparison->zone_name && !comparison->bill_has_times &&
		!comparison_set_zone(comparison, account.usual_zone))
		status = usage_error(arguments,
			"this provider's days are those of %s, which this machine lacks (expected the package tzdata, or --time-zone)",
			account.usual_zone);
	if (status == CLI_DONE)
		status = compare(&client, &account, comparison);
	config_memory_fini(&account.memory);
	client_close(&client);
	return status;
}

static int reconcile(const struct arguments *arguments)
{
	struct bill_layout layout = {0}, *bill = argument(arguments, "bill") ? &layout : NULL;
	struct comparison comparison = {0};
	int status = read_options(arguments, bill, &comparison);

	if (status == CLI_DONE)
		status = ask(arguments, bill, &comparison);
	comparison_fini(&comparison);
	return status;
}

static const struct command_option options[] = {
	{"provider", "NAME", "a provider of the gateway; without --bill, of kind openai or anthropic",
		.required = true},
	{"bill", "FILE", "a CSV of days and USD, in place of the reports", .excludes = "since until project workspace"},
	{"credential", "NAME", "only the receipts of this credential", .needs = "bill"},
	{"time-zone", "ZONE", "of the bill's days (default: UTC, or Google's)", .needs = "bill"},
	{"day-column", "NAME", "the bill's column of days, if it is not evident", .needs = "bill"},
	{"usd-column", "NAME", "its column of USD, likewise", .needs = "bill"},
	{"date-order", "ORDER", "how to read 01/02/2026", .choices = "dmy mdy ymd", .needs = "bill"},
	{"decimal-mark", "MARK", "how to read 1.234", .choices = "point comma", .needs = "bill"},
	{"since", "DAY", .help = "the first day (UTC), as for `receipts`"},
	{"until", "DAY", .help = "the last day, which is included"},
	{"project", "ID", "only this project at OpenAI", .excludes = "workspace"},
	{"workspace", "ID", .help = "only this workspace at Anthropic, or \"default\""},
	{"tolerance-percent", "PERCENT", .help = "how far apart the sides may be (default: 1)"},
	{0},
};

const struct command command_reconcile = {
	.name = "reconcile",
	.summary = "compare receipts with a provider's bill or reports",
	.description =
		"Prints tokens by day and model, and USD by day, as the provider reports them and as the receipts have "
		"them, and names what differs. The exit status is 1 if the days' differences in USD add up to more than "
		"the tolerance, or if receipts are missing.\n"
		"Without --bill, the command itself calls the provider's base_url, with the key in OPENAI_ADMIN_KEY or "
		"ANTHROPIC_ADMIN_KEY. The gateway never sees that key.",
	.examples = "tollgate reconcile --provider openai --since 2026-01-01 --until 2026-01-31\n"
		    "tollgate reconcile --provider anthropic --since 7d --until 1d --workspace default\n"
		    "tollgate reconcile --provider bedrock --credential prod --bill costs.csv",
	.options = options,
	.asks_gateway = true,
	.run = reconcile,
};
