/* `tollgate reload`: unlike SIGHUP, it waits for the result. */
#include "tools/tollgate/cli/client.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/cli/terminal.h"

enum { TIMEOUT_S = 300 }; /* each provider is asked for its models */

static void print_effects(const struct client *client)
{
	for (json_ref at = client_first(client, 0, "effects"); at != JSON_NONE; at = json_next(client->parser, at)) {
		fputs("  ", stdout);
		terminal_print(client_text(client, at, "path"), stdout);
		fputs(": ", stdout);
		terminal_print(client_text(client, at, "before"), stdout);
		terminal_print_line(" -> ", client_text(client, at, "after"), stdout);
	}
}

static void warn_if_cut(const struct client *client, const char *name, const char *count_name)
{
	json_ref list = client_find(client, 0, name);
	uint64_t count;

	if (list != JSON_NONE && slice_decimal(client_text(client, 0, count_name), 9, &count) &&
		count > json_count(client->parser, list))
		fprintf(stderr, "tollgate: %u more %s are not shown\n",
			(unsigned)(count - json_count(client->parser, list)), name);
}

static void print_result(const struct client *client, bool is_dry_run, const char *summary)
{
	struct slice count = client_text(client, 0, "change_count");

	client_print_warnings(client);
	for (json_ref at = client_first(client, 0, "changes"); at != JSON_NONE; at = json_next(client->parser, at)) {
		terminal_print(client_text(client, at, "change"), stdout);
		terminal_print_line(" ", client_text(client, at, "path"), stdout);
	}
	if (client_first(client, 0, "effects") != JSON_NONE)
		puts(is_dry_run ? "These values would change:" : "These values have changed:");
	print_effects(client);
	warn_if_cut(client, "effects", "effect_count");
	warn_if_cut(client, "warnings", "warning_count");
	fputs(summary, stdout);
	terminal_print(count, stdout);
	puts(slice_equal(count, SLICE("1")) ? " change." : " changes.");
}

static bool publish(struct client *client, const struct arguments *arguments)
{
	char body[64] = "{}";

	if (argument(arguments, "dry-run"))
		return client_ask(client, "POST", "/admin/config/publish/check", body);
	if (argument(arguments, "yes")) {
		struct slice version;

		if (!client_get(client, "/admin/config"))
			return false;
		version = client_text(client, 0, "version");
		snprintf(body, sizeof(body), "{\"version\":\"%.*s\"}", (int)version.size, version.data);
	}
	return client_ask(client, "POST",
		argument(arguments, "force") ? "/admin/config/publish?force=true" : "/admin/config/publish", body);
}

static const char *summary_of(const struct arguments *arguments, bool is_ignored)
{
	if (argument(arguments, "dry-run"))
		return argument(arguments, "publish") ? "Nothing was published. The file has "
						      : "Nothing was reloaded. The file has ";
	if (argument(arguments, "publish"))
		return "Published, with ";
	return is_ignored ? "Only this node's own sections were reloaded, with " : "Reloaded, with ";
}

static bool reload(struct client *client, const struct arguments *arguments)
{
	bool is_dry_run = argument(arguments, "dry-run"), is_ignored;
	const char *path = argument(arguments, "force") ? "/admin/reload?force=true" : "/admin/reload";

	client->timeout_s = TIMEOUT_S;
	if (!(argument(arguments, "publish")
			    ? publish(client, arguments)
			    : client_ask(client, "POST", is_dry_run ? "/admin/reload/check" : path, "{}")))
		return false;
	is_ignored = client_has_text(client, 0, "edit_ignored", "true");
	if (client->json)
		client_show(client, 0);
	else
		print_result(client, is_dry_run, summary_of(arguments, is_ignored));
	if (!is_ignored || is_dry_run)
		return true;
	fflush(stdout);
	return client_fail(client,
		"the edit of the shared sections is not in force, because the cluster's version replaces them. "
		"Run `tollgate reload --publish` to apply it at every node.");
}

static const struct command_option options[] = {
	{.name = "dry-run", .help = "change nothing, and print what a reload would change"},
	{.name = "force", .help = "remove a provider, a model or a team even if it is in use"},
	{.name = "publish", .help = "make the shared sections of this node's file the cluster's next version"},
	{.name = "yes", .help = "publish even if that undoes changes made through the admin API", .needs = "publish"},
	{0},
};

const struct command command_reload = {
	.name = "reload",
	.summary = "make a running gateway read its configuration again",
	.description =
		"Makes the gateway read its configuration again, as SIGHUP does, and prints what has changed. A "
		"file with errors changes nothing: they are printed, and the exit status is 1.\n"
		"The file is also compared with what the admin API has stored. Warnings name the settings that "
		"it hides, the teams that its rules miss, and the keys and admin tokens that stop working.\n"
		"With cluster.shared_config, a reload applies only a node's own sections once the cluster has a version "
		"of the others. If those were edited since the last reload, the exit status is 1, and --publish applies them.",
	.options = options,
	.ask = reload,
};
