/* `tollgate upgrade`: asks the gateway to launch its successor, which answers on the same connection. */
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/daemon/control.h"
#include "tools/tollgate/config/data_dir_option.h"

#include <stdio.h>

static int run_upgrade(const struct arguments *arguments)
{
	char data_dir[PATH_MAX], why[PATH_MAX];
	struct message answer;
	int status = data_dir_of(arguments, data_dir), channel;

	if (status != CLI_DONE)
		return status;
	channel = channel_dial(data_dir, 4 * HANDOVER_TIMEOUT_S, why, sizeof(why));
	if (channel < 0)
		return command_error(arguments, "%s", why);
	channel_send(channel, MESSAGE_UPGRADE, SLICE_NONE, -1); /* a failure shows in the receive */
	if (channel_expect(channel, MESSAGE_OK, &answer, why, sizeof(why)) == 0)
		puts(answer.body.data);
	else
		status = command_error(arguments, "not upgraded: %s", why);
	message_fini(&answer);
	close_descriptor(&channel);
	return status;
}

const struct command command_upgrade = {
	.name = "upgrade",
	.summary = "replace the running gateway's process without dropping a call",
	.description = "Makes the gateway on this host run its own command line again, with the program and the "
		       "configuration as they are now. The new process takes over the sockets and the store. The old "
		       "one finishes its calls, however long they take.\n"
		       "If the new process does not start, the old one goes on serving. Run it as root or as the "
		       "gateway's user.",
	.examples = "tollgate upgrade -d /var/lib/tollgate",
	.options = data_dir_options,
	.run = run_upgrade,
};
