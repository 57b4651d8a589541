/* Runs a function in a child process, for tests of what must stop the program. Include it after cmocka.h. */
#ifndef CORE_TESTS_CHILD_H
#define CORE_TESTS_CHILD_H

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

enum { CHILD_REPORT_BYTES = 1 << 14 };

/* Returns the child's wait status, and its standard error in `report`. */
static inline int child_run(void (*function)(void), char report[static CHILD_REPORT_BYTES])
{
	FILE *output = tmpfile();
	pid_t child;
	int status;

	assert_non_null(output);
	fflush(NULL);
	child = fork();
	assert_true(child >= 0);
	if (child == 0) {
		setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
		dup2(fileno(output), STDERR_FILENO);
		function();
		_exit(0);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	memset(report, 0, CHILD_REPORT_BYTES);
	assert_true(pread(fileno(output), report, CHILD_REPORT_BYTES - 1, 0) >= 0);
	fclose(output);
	return status;
}

/* Checks that `function` fails an assertion in the function named `place`, whose condition contains `condition`. */
static inline void assert_child_aborts(void (*function)(void), const char *place, const char *condition)
{
	char report[CHILD_REPORT_BYTES];
	int status = child_run(function, report);

	if (!WIFSIGNALED(status) || WTERMSIG(status) != SIGABRT || !strstr(report, place) || !strstr(report, condition))
		fail_msg("expected %s to fail in %s, but the wait status is %d after: %s", condition, place, status,
			report);
}

#endif
