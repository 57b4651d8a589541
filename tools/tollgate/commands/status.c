/* `tollgate status`: what a running gateway reports about itself, as an indented outline. */
#include "tools/tollgate/cli/client.h"
#include "tools/tollgate/cli/commands.h"

static int show_status(const struct arguments *arguments)
{
	struct client client;
	bool good;

	if (!client_open(&client, arguments))
		return CLI_USAGE;
	good = client_get(&client, "/admin/status");
	if (good)
		client_show(&client, 0);
	client_close(&client);
	return good ? CLI_DONE : CLI_FAILED;
}

const struct command command_status = {
	.name = "status",
	.summary = "print the state of a running gateway",
	.description = "Prints the version, the counts and the store's state of a running gateway.",
	.asks_gateway = true,
	.run = show_status,
};
