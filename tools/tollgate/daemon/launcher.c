#include "tools/tollgate/daemon/launcher.h"

#include "tools/tollgate/client/channel.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

/* The launcher's channel, and then the successor's report. */
enum { FIRST_FD = 3 };
static const char report_variable[] = "TOLLGATE_LAUNCHED";

/* Use the path that this program was started with, so that a new file or a changed link takes effect. */
static const char *program_path(void)
{
	return (const char *)getauxval(AT_EXECFN);
}

static _Noreturn void fail(int report)
{
	char why[512];

	snprintf(why, sizeof(why), "cannot run %s: %s", program_path(), strerror(errno));
	channel_refuse(report, why);
	_exit(1);
}

static _Noreturn void become_successor(const struct arguments *arguments, int report)
{
	char run[] = "run", take_over[] = "--take-over";
	char *words[ARGUMENTS_MAX + 4] = {program_invocation_name, run, take_over};
	unsigned count = 3;

	for (unsigned i = 0; i < arguments->count; i++) {
		const struct argument *given = &arguments->given[i];

		if (strcmp(given->option->name, "take-over") != 0 &&
			asprintf(&words[count++], "--%s%s%s", given->option->name, given->option->value ? "=" : "",
				given->value) < 0)
			fail(report);
	}
	if (dup2(report, FIRST_FD) >= 0 && setenv(report_variable, "1", 1) == 0)
		execv(program_path(), words);
	fail(report);
}

/* The intermediate process exits at once, so the service manager is the successor's parent. */
static void launch(const struct arguments *arguments, int report)
{
	pid_t between = fork(), successor;

	if (between < 0)
		channel_refuse(report, "the gateway cannot start another process");
	if (between > 0)
		waitpid(between, NULL, 0);
	if (between != 0)
		return;
	successor = fork();
	if (successor < 0)
		fail(report);
	if (successor == 0)
		become_successor(arguments, report);
	_exit(0);
}

/* The launcher keeps no other descriptor: a listening socket has to close with its gateway. */
static _Noreturn void run_launcher(const struct arguments *arguments, int channel)
{
	struct message message;

	prctl(PR_SET_NAME, "tollgate-launch");
	if (dup2(channel, FIRST_FD) < 0)
		_exit(1);
	closefrom(FIRST_FD + 1);
	while (channel_receive(FIRST_FD, &message) == 0) {
		launch(arguments, message.fd);
		message_fini(&message);
	}
	_exit(0);
}

int launcher_open(struct launcher *launcher, const struct arguments *arguments)
{
	int ends[2], rc;

	launcher->channel = -1;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
		return -errno;
	launcher->pid = fork();
	rc = launcher->pid < 0 ? -errno : 0;
	if (launcher->pid == 0) {
		close(ends[0]);
		run_launcher(arguments, ends[1]);
	}
	close(ends[1]);
	launcher->channel = ends[0];
	if (rc < 0)
		close_descriptor(&launcher->channel);
	return rc;
}

void launcher_close(struct launcher *launcher)
{
	if (launcher->channel < 0)
		return;
	close_descriptor(&launcher->channel);
	waitpid(launcher->pid, NULL, 0);
}

int launcher_launch(const struct launcher *launcher, int report)
{
	return channel_send(launcher->channel, MESSAGE_UPGRADE, SLICE_NONE, report);
}

int launcher_take_report(void)
{
	bool launched = getenv(report_variable) != NULL;

	unsetenv(report_variable);
	return launched ? FIRST_FD : -1;
}
