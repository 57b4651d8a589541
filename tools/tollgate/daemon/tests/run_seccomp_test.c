/* The filter, in a child process: what it denies, and what goes on working. */
#include "tools/tollgate/daemon/run_seccomp.h"

#include "core/kconfig.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first. */
#include <cmocka.h>

/* A failed assertion of cmocka would jump into the child's copy of the test runner. */
static void require(bool holds, const char *what)
{
	if (holds)
		return;
	perror(what);
	_exit(1);
}
#define REQUIRE(condition) require(condition, #condition)
#define DENIED(call) require((call) == -1 && errno == ENOSYS, #call)

static void run_filtered(void (*body)(void))
{
	int status;
	pid_t child;

	if (CONFIG(VALGRIND)) /* it does not implement seccomp() */
		skip();
	child = fork();
	if (child == 0) {
		REQUIRE(run_seccomp_load() == 0);
		body();
		_exit(0);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
}

static void try_denied(void)
{
	DENIED(execl("/bin/false", "false", (char *)NULL));
	DENIED(syscall(SYS_mmap, NULL, 4096, PROT_READ | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
	DENIED(syscall(SYS_socket, AF_NETLINK, SOCK_DGRAM, 0));
	DENIED(syscall(SYS_io_uring_setup, 0, NULL));
	DENIED(syscall(SYS_kill, getpid(), 0));
	if (!CONFIG(SANITIZE))
		DENIED(fork());
}

static void *use_files(void *unused)
{
	char folder[] = "/tmp/tollgate-seccomp-XXXXXX", moved[sizeof(folder) + 1];
	struct statvfs space;

	REQUIRE(mkdtemp(folder) && statvfs(folder, &space) == 0);
	snprintf(moved, sizeof(moved), "%s2", folder);
	REQUIRE(rename(folder, moved) == 0 && rmdir(moved) == 0);
	return unused;
}

static void try_allowed(void)
{
	pthread_t thread;

	REQUIRE(pthread_create(&thread, NULL, use_files, NULL) == 0 && pthread_join(thread, NULL) == 0);
	REQUIRE(syscall(SYS_socket, AF_INET, SOCK_DGRAM, 0) >= 0);
}

static void test_denied(void **)
{
	run_filtered(try_denied);
}

static void test_allowed(void **)
{
	run_filtered(try_allowed);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_denied),
		cmocka_unit_test(test_allowed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
