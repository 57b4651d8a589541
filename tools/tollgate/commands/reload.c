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
		putchar(' ');
		terminal_print(client_text(client, at, "path"), stdout);
		putchar('\n');
	}
	fputs("Reloaded, with ", stdout);
	terminal_print(count, stdout);
	puts(slice_equal(count, SLICE("1")) ? " change." : " changes.");
}

static int reload(const struct arguments *arguments)
{
	struct client client;
	bool good;

	if (!client_open(&client, arguments))
		return CLI_USAGE;
	client.timeout_s = TIMEOUT_S;
	good = client_ask(&client, "POST", "/admin/reload", "{}");
	if (good && client.json)
		client_show(&client, 0);
	else if (good)
		print_result(&client);
	client_close(&client);
	return good ? CLI_DONE : CLI_FAILED;
}

const struct command command_reload = {
	.name = "reload",
	.summary = "make a running gateway read its configuration again",
	.description = "Makes the gateway read its configuration again, as SIGHUP does, and prints what has changed. A "
		       "file with errors changes nothing: they are printed, and the exit status is 1.",
	.asks_gateway = true,
	.run = reload,
};
