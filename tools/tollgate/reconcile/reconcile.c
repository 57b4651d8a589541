/* `tollgate reconcile`: the receipts beside OpenAI's or Anthropic's own reports. */
#include "core/clock.h"
#include "core/schema_value.h"
#include "route/settings/text.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/reconcile/print.h"
#include "tools/tollgate/reconcile/receipt_sums.h"
#include "tools/tollgate/reconcile/report.h"

enum { DAYS_MAX = 3660 };

static bool read_day(const struct arguments *arguments, const char *option, uint32_t *day)
{
	char memory[CLIENT_TIME_BYTES];
	const char *given;
	uint64_t wall_ns, unix_s;

	if (!client_read_time(arguments, option, memory, &given))
		return false;
	if (given == memory && slice_decimal(slice_of_string(given), 10, &unix_s)) {
		*day = (uint32_t)(unix_s / DAY_S);
		return true;
	}
	if (strlen(given) == DAY_TEXT_BYTES - 1 && read_time(slice_of_string(given), &wall_ns) &&
		wall_ns != UINT64_MAX) {
		*day = (uint32_t)(wall_ns / NS_PER_S / DAY_S);
		return true;
	}
	usage_error(arguments, "--%s cannot be \"%s\" (expected a day such as 2026-01-31, or an age such as 7d)",
		option, argument(arguments, option));
	return false;
}

static int read_options(const struct arguments *arguments, struct comparison *c)
{
	const char *tolerance = argument(arguments, "tolerance-percent");
	uint32_t last_day;

	if (!read_day(arguments, "since", &c->first_day) || !read_day(arguments, "until", &last_day))
		return CLI_USAGE;
	if (last_day < c->first_day || last_day - c->first_day >= DAYS_MAX)
		return usage_error(arguments, "--until cannot be \"%s\" (expected one of the %d days from --since on)",
			argument(arguments, "until"), DAYS_MAX);
	c->day_count = last_day - c->first_day + 1;
	if (!schema_decimal(slice_of_string(tolerance ? tolerance : "1"), 4, &c->tolerance_ppm) ||
		c->tolerance_ppm < 0 || c->tolerance_ppm > 1000000)
		return usage_error(arguments,
			"--tolerance-percent cannot be \"%s\" (expected a number from 0 to 100, with up to 4 decimals)",
			tolerance);
	return CLI_DONE;
}

static int compare(struct client *client, const struct reconcile_account *account, struct comparison *c)
{
	if (!report_read(client, account, c) || !receipt_sums_read(client, account, c))
		return CLI_FAILED;
	comparison_finish(c);
	if (client->json)
		print_comparison_json(account, c);
	else if (!print_comparison(account, c))
		return CLI_FAILED;
	return comparison_is_within_tolerance(c) && comparison_is_complete(c) ? CLI_DONE : CLI_FAILED;
}

static int reconcile(const struct arguments *arguments)
{
	struct comparison comparison = {0};
	struct reconcile_account account;
	struct client client;
	int status = read_options(arguments, &comparison);

	if (status != CLI_DONE || !client_open(&client, arguments))
		return CLI_USAGE;
	status = account_open(&account, &client, arguments);
	if (status == CLI_DONE)
		status = comparison_allocate(&comparison) ? compare(&client, &account, &comparison)
							  : command_error(arguments, "out of memory");
	comparison_fini(&comparison);
	config_memory_fini(&account.memory);
	client_close(&client);
	return status;
}

static const struct command_option options[] = {
	{"provider", "NAME", "a provider of the gateway, of kind openai or anthropic", .required = true},
	{"since", "DAY", "the first day (UTC): 2026-01-31, or 7d ago", .required = true},
	{"until", "DAY", "the last day, which is included", .required = true},
	{"project", "ID", "only this project at OpenAI", .excludes = "workspace"},
	{"workspace", "ID", .help = "only this workspace at Anthropic, or \"default\""},
	{"tolerance-percent", "PERCENT", .help = "how far apart the sides may be (default: 1)"},
	{0},
};

const struct command command_reconcile = {
	.name = "reconcile",
	.summary = "compare receipts with OpenAI's or Anthropic's own reports",
	.description =
		"Prints tokens by day and model, and USD by day, as the provider reports them and as the receipts have "
		"them, and names what differs. The exit status is 1 if the days' differences in USD add up to more than "
		"the tolerance, or if receipts are missing.\n"
		"The command itself calls the provider's base_url, with the key in OPENAI_ADMIN_KEY or "
		"ANTHROPIC_ADMIN_KEY. The gateway never sees that key.",
	.examples = "tollgate reconcile --provider openai --since 2026-01-01 --until 2026-01-31\n"
		    "tollgate reconcile --provider anthropic --since 7d --until 1d --workspace default",
	.options = options,
	.asks_gateway = true,
	.run = reconcile,
};
