/*
 * The launcher starts a gateway's successor. The gateway cannot: its system call filter forbids that, and would be
 * inherited. So it first forks this small process, which can do one thing: run the gateway's command line again, with
 * --take-over. The successor thus gets the same user, environment, standard error and service.
 */
#ifndef TOOLS_TOLLGATE_DAEMON_LAUNCHER_H
#define TOOLS_TOLLGATE_DAEMON_LAUNCHER_H

#include "tools/tollgate/cli/command.h"

#include <sys/types.h>

struct launcher {
	int channel; /* -1: there is none */
	pid_t pid;
};

/* Call before any thread starts. The launcher ends with this process. Returns 0 or -errno. */
int launcher_open(struct launcher *launcher, const struct arguments *arguments);
void launcher_close(struct launcher *launcher);

/* `report` is the connection of `tollgate upgrade`, which the successor answers. */
int launcher_launch(const struct launcher *launcher, int report);
int launcher_take_report(void); /* in the successor; -1: no launcher started it */

#endif
