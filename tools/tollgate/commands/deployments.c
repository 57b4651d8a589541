/* `tollgate deployments`: how each way to a provider fares at a running gateway. */
#include "core/json_write.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/cli/listing.h"

#include <limits.h>

enum { TEST_TIMEOUT_S = 120 };

static const struct table_column columns[] = {
	{"DEPLOYMENT", "deployment", COLUMN_NAME, 44, 0},
	{"STATE", "state", COLUMN_STATE, 13, 0},
	{"ATTEMPTS", "recent.attempts", COLUMN_NUMBER, 8, 2},
	{"FAILED", "recent.failed", COLUMN_NUMBER, 8, 1},
	{"ELSEWHERE", "recent.served_elsewhere", COLUMN_NUMBER, 9, 4},
	{"FAILING SINCE", "failing_since", COLUMN_TIME, 24, 3},
	{"LAST ERROR", NULL, COLUMN_NAME, 1, 0},
	{0},
};

/* Such as "HTTP 500", "credential, HTTP 401" or "connect, refused". */
static void print_error(void *, const struct client *client, json_ref row, unsigned, struct text *cell)
{
	static const char *const parts[][2] = {
		{"", "last_error.kind"}, {"HTTP ", "last_error.status"}, {"", "last_error.cause"}};

	for (size_t i = 0; i < countof(parts); i++)
		if (client_find(client, row, parts[i][1]) != JSON_NONE &&
			!client_has_text(client, row, parts[i][1], "status"))
			text_format(cell, "%s%s%.*s", cell->size ? ", " : "", parts[i][0],
				SLICE_ARGUMENTS(client_text(client, row, parts[i][1])));
}

static bool hide_if_unused(void *hidden_count, const struct client *client, json_ref deployment)
{
	bool is_of_interest = client_has_text(client, deployment, "state", "disabled") ||
			      (!client_has_text(client, deployment, "state", "in_use") &&
				      !client_has_text(client, deployment, "listed_or_used", "false"));
	bool is_unused = !is_of_interest && client_has_text(client, deployment, "attempts", "0") &&
			 client_has_text(client, deployment, "in_flight", "0");

	*(unsigned *)hidden_count += is_unused;
	return is_unused;
}

static void print_paragraph(struct slice text)
{
	unsigned width = terminal_of(stdout).width;

	while (text.size)
		terminal_print_line("  ", terminal_take_line(&text, width ? width - 2 : UINT_MAX), stdout);
}

/* The list has one page, which the client still holds. */
static void print_causes(const struct client *client)
{
	for (json_ref row = client_first_row(client); row != JSON_NONE; row = json_next(client->parser, row)) {
		if (client_find(client, row, "last_error.advice") == JSON_NONE ||
			(client_has_text(client, row, "state", "in_use") &&
				client_find(client, row, "failing_since") == JSON_NONE))
			continue;
		terminal_print_line("\n", client_text(client, row, "deployment"), stdout);
		print_paragraph(client_text(client, row, "last_error.advice"));
		if (client_find(client, row, "last_error.provider_message") == JSON_NONE)
			continue;
		puts("  The provider said:");
		print_paragraph(client_text(client, row, "last_error.provider_message"));
	}
}

/* A wildcard brings hundreds of deployments, among which nobody would find the one that fails. */
static bool list_deployments(struct client *client, const struct arguments *arguments)
{
	unsigned hidden_count = 0;
	struct listing listing = {
		.path = "/admin/deployments", .columns = columns, .cell = print_error, .context = &hidden_count};

	if (!argument(arguments, "all"))
		listing.hides = hide_if_unused;
	if (!listing_print(client, &listing))
		return false;
	if (hidden_count)
		printf("%u unused hidden; --all lists them.\n", hidden_count);
	if (!client->json)
		print_causes(client);
	return true;
}

static bool test_provider(struct client *client, const struct arguments *arguments)
{
	char memory[CLIENT_PATH_BYTES] = "";
	struct text body = text_over(memory, sizeof(memory) - 1);
	const struct slice name = slice_of_string(arguments->operand),
			   url = slice_of_string(argument(arguments, "base-url"));

	text_append(&body, "{\"provider\":", QUOTED(name));
	json_put_string(&body, "credential", argument(arguments, "credential"));
	if (url.data) {
		text_literal(&body, ",\"changes\":[{\"op\":\"set\",\"path\":[\"providers\",\"name=");
		text_json_unquoted(&body, name);
		text_append(&body, "\",\"base_url\"],\"value\":", QUOTED(url), "}]");
	}
	text_char(&body, '}');
	client->timeout_s = TEST_TIMEOUT_S;
	if (body.full)
		return client_fail(client, "the options are too long");
	if (!client_ask(client, "POST", "/admin/config/test", memory))
		return false;
	if (client->json)
		client_show(client, 0);
	if (!client_has_text(client, 0, "ok", "true"))
		return client_fail(client, "%s did not list its models: %.*s", arguments->operand,
			SLICE_ARGUMENTS(client_text(client, 0, "error")));
	if (!client_has_text(client, 0, "verified", "true"))
		return client_fail(client,
			"%s cannot be asked for its models, so neither its address nor its credential was verified",
			arguments->operand);
	if (!client->json)
		terminal_format_line(stdout, "%s has listed its models. Nothing was changed.", arguments->operand);
	return true;
}

static bool run_verb(struct client *client, const struct arguments *arguments)
{
	char memory[CLIENT_PATH_BYTES] = "";
	struct text body = text_over(memory, sizeof(memory) - 1);
	bool disables = verb_is(arguments, "disable");

	if (verb_is(arguments, "list"))
		return list_deployments(client, arguments);
	if (verb_is(arguments, "test"))
		return test_provider(client, arguments);
	text_char(&body, '{');
	json_put_string(&body, "deployment", arguments->operand);
	text_char(&body, '}');
	if (body.full)
		return client_fail(client, "the name is too long");
	if (!client_ask(client, "POST", disables ? "/admin/deployments/disable" : "/admin/deployments/enable", memory))
		return false;
	if (client->json)
		return client_show(client, 0);
	terminal_format_line(
		stdout, "%s is %s.", arguments->operand, disables ? "disabled until you enable it" : "enabled");
	return true;
}

static const struct command_verb verbs[] = {
	{"list", NULL, "list them with their states and last errors (the default)"},
	{"disable", "NAME", "send no more calls to it, or to a provider, also after a restart"},
	{"enable", "NAME", "put it back into use, and close its breaker"},
	{"test", "PROVIDER", "ask a provider for its models, with the gateway's credentials"},
	{0},
};

static const struct command_option options[] = {
	{"all", NULL, .help = "also list those that this node has never called", .verbs = "list"},
	{"base-url", "URL", "try this address in place of its own, before you save it", .verbs = "test"},
	{"credential", "NAME", "try only this credential", .verbs = "test"},
	{0},
};

const struct command command_deployments = {
	.name = "deployments",
	.summary = "list deployments and their errors, or disable one",
	.description = "Lists each provider's models by credential. The counts are this node's, of about five minutes. "
		       "ELSEWHERE counts the requests that another deployment served because this one was down.",
	.examples = "tollgate deployments disable openai/primary/gpt-4o",
	.verbs = verbs,
	.default_verb = "list",
	.options = options,
	.ask = run_verb,
};
