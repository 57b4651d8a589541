/*
 * The gateway's part in `tollgate backup`. Its sandbox may let it write nowhere but in data_dir, so it makes
 * run/checkpoint there, and the command copies that. The checkpoint lasts as long as the command's connection.
 */
#include "tools/tollgate/daemon/control.h"

#include "store/succession.h"
#include "tools/tollgate/backup/files.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

void checkpoint_end(struct control *control)
{
	int rc = files_remove_tree(control->folder, "checkpoint");

	if (rc < 0)
		run_say(control->config, LOG_WARN, "tollgate: warning: cannot remove %s/run/checkpoint: %s",
			control->data_dir, strerror(-rc));
	close_descriptor(&control->backup);
}

void checkpoint_begin(struct control *control, struct control_request *request)
{
	char path[PATH_MAX], why[512];
	int rc;

	if (control->backup >= 0) {
		channel_refuse(request->channel, "another backup is under way");
		return;
	}
	snprintf(path, sizeof(path), "%s/run/checkpoint", control->data_dir);
	systemd_set_busy(&control->systemd, true);
	rc = mkdir(path, 0700);
	if (rc < 0)
		snprintf(why, sizeof(why), "the gateway cannot make run/checkpoint: %s", strerror(errno));
	else
		rc = store_checkpoint(control->gateway->services.store, path, why, sizeof(why));
	systemd_set_busy(&control->systemd, false);
	if (rc < 0) {
		checkpoint_end(control);
		channel_refuse(request->channel, why);
		return;
	}
	control->backup = request->channel;
	request->channel = -1;
	channel_send(control->backup, MESSAGE_OK, SLICE_NONE, -1);
}

/* The reply confirms to the command that the checkpoint was intact during the whole copy. */
void checkpoint_confirm(struct control *control)
{
	struct message message;

	if (channel_receive(control->backup, &message) == 0)
		channel_send(control->backup, MESSAGE_OK, SLICE_NONE, -1);
	message_fini(&message);
	checkpoint_end(control);
}
