/* `tollgate teams`: manages teams through the admin API. */
#include "route/settings/text.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/cli/listing.h"
#include "tools/tollgate/commands/tenant_body.h"

static const struct command_verb verbs[] = {
	{"list", NULL, "list teams; --workspace filters them"},
	{"create", "TEAM", "create a team"},
	{"show", "TEAM", "print a team"},
	{"update", "TEAM", "change a team"},
	{"delete", "TEAM", "delete a team that no key or sign-in rule uses"},
	{0},
};

static const struct command_option options[] = {
	{"workspace", "ID", "its workspace (default: default)", .verbs = "create list"},
	{"display-name", "NAME", "its name for people to read, or null", .verbs = "create update"},
	TENANT_LIMIT_OPTIONS("create update"),
	TENANT_BUDGET_OPTIONS("create update"),
	{"time-zone", "ZONE", "of the budget's days: Europe/Berlin, or null for UTC", .verbs = "create update"},
	{"model", "GLOB", "models that its keys may use, once for each (default: *)", .verbs = "create update"},
	{"tag", "NAME=VALUE", "a tag for all its requests, once for each", .verbs = "create update"},
	{"allowed-provider", "NAME", "a provider that may serve it, once for each", .verbs = "create update"},
	{"max-wait-ms", "N", "how long its calls may be queued, or null to inherit", .verbs = "create update"},
	{"pii-detection", "BOOL", "true: scan its requests for personal data", .verbs = "create update"},
	{"pii-action", "ACTION", "what is done with such data", .choices = "redact mask block flag null",
		.verbs = "create update"},
	{"user-daily-usd", "X", "each person's budget per day", .verbs = "create update"},
	{"user-weekly-usd", "X", "each person's budget per week", .verbs = "create update"},
	{"user-monthly-usd", "X", "each person's budget per month", .verbs = "create update"},
	{"user-model-monthly-usd", "GLOB=X", "the same for some models, once for each, or null",
		.verbs = "create update"},
	{"run-budget-usd", "X", "budget of each run of the people who sign in to it", .verbs = "create update"},
	{"run-max-calls", "N", "calls of each such run", .verbs = "create update"},
	{"run-max-minutes", "X", "duration of each such run", .verbs = "create update"},
	{"run-required", "BOOL", "true: refuse their calls that name no run", .verbs = "create update"},
	{"prompt-cache", "MODE", "auto: add cache markers to their prompts; null: inherit", .choices = "auto off null",
		.verbs = "create update"},
	{"force", NULL, "delete it even if keys or sign-in rules use it", .verbs = "delete"},
	{0},
};

static const struct table_column columns[] = {
	{"TEAM", "id", COLUMN_NAME, 20, 0},
	{"WORKSPACE", "workspace", COLUMN_NAME, 16, 1},
	{"DAILY", "budget.daily_usd", COLUMN_NUMBER, 10, 2},
	{"WEEKLY", "budget.weekly_usd", COLUMN_NUMBER, 10, 2},
	{"MONTHLY", "budget.monthly_usd", COLUMN_NUMBER, 10, 0},
	{0},
};

static bool run_verb(struct client *client, const struct arguments *arguments)
{
	const struct client_filter filters[] = {{"workspace", argument(arguments, "workspace")}, {0}};
	const char *method = verb_is(arguments, "show") ? "GET" : "DELETE";
	char path[CLIENT_PATH_BYTES];

	if (verb_is(arguments, "list"))
		return listing_print(client,
			&(struct listing){.path = "/admin/teams?limit=1000", .filters = filters, .columns = columns});
	snprintf(path, sizeof(path), "/admin/teams/%s%s", arguments->operand,
		argument(arguments, "force") ? "?force=true" : "");
	if (verb_is(arguments, "update"))
		return tenant_update(client, arguments, path);
	if (verb_is(arguments, "create") ? !tenant_ask(client, arguments, "POST", "/admin/teams", arguments->operand)
					 : !tenant_ask(client, arguments, method, path, NULL))
		return false;
	return client_show(client, 0);
}

static int check_usage(const struct arguments *arguments)
{
	if (arguments->operand && !check_name(slice_of_string(arguments->operand)))
		return usage_error(
			arguments, "a team cannot be called \"%s\" (expected " EXPECTED_NAME ")", arguments->operand);
	if (verb_is(arguments, "update") && !tenant_options_given(arguments))
		return usage_error(arguments, "update needs something to change (see `tollgate help teams`)");
	return CLI_DONE;
}

const struct command command_teams = {
	.name = "teams",
	.summary = "list, create, show, update and delete teams",
	.description =
		"Lists and changes teams, whose keys share limits and a budget. Without a subcommand it lists them.",
	.examples = "tollgate teams create search --monthly-usd 500 --time-zone Europe/Berlin",
	.verbs = verbs,
	.default_verb = "list",
	.options = options,
	.check = check_usage,
	.ask = run_verb,
};
