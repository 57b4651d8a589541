/* `tollgate status`: what a running gateway reports about itself, as an indented outline. */
#include "tools/tollgate/cli/client.h"
#include "tools/tollgate/cli/commands.h"

static bool show_status(struct client *client, const struct arguments *)
{
	return client_get(client, "/admin/status") && client_show(client, 0);
}

const struct command command_status = {
	.name = "status",
	.summary = "print the state of a running gateway",
	.description =
		"Prints the version, the counts, and the store's state of a running gateway. It names the deployments "
		"that are down or failing, the cluster's dead nodes, and the receipt sinks that fail.",
	.ask = show_status,
};
