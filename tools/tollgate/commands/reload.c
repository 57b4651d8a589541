/* `tollgate reload`: unlike SIGHUP, it waits for the result. */
#include "tools/tollgate/cli/client.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/cli/terminal.h"

enum { TIMEOUT_S = 300 }; /* each provider is asked for its models */

static void print_result(const struct client *client)
{
	struct slice count = client_text(client, 0, "change_count");

	client_print_warnings(client);
	for (json_ref at = client_first(client, 0, "changes"); at != JSON_NONE; at = json_next(client->parser, at)) {
		terminal_print(client_text(client, at, "change"), stdout);
		terminal_print_line(" ", client_text(client, at, "path"), stdout);
	}
	fputs("Reloaded, with ", stdout);
	terminal_print(count, stdout);
	puts(slice_equal(count, SLICE("1")) ? " change." : " changes.");
}

static bool reload(struct client *client, const struct arguments *arguments)
{
	(void)arguments;
	client->timeout_s = TIMEOUT_S;
	if (!client_ask(client, "POST", "/admin/reload", "{}"))
		return false;
	if (client->json)
		client_show(client, 0);
	else
		print_result(client);
	return true;
}

const struct command command_reload = {
	.name = "reload",
	.summary = "make a running gateway read its configuration again",
	.description = "Makes the gateway read its configuration again, as SIGHUP does, and prints what has changed. A "
		       "file with errors changes nothing: they are printed, and the exit status is 1.",
	.ask = reload,
};
