/* Mapped files that are detached from their disk. Real freezes and full disks are in e2e/scarcity. */
#include "store/disk_maps.h"

#include <errno.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>
#include <cmocka.h>

enum { FILE_BYTES = 256 << 10, LAST = FILE_BYTES - 1, FILE_COUNT = 2 };

static char folder[64], paths[FILE_COUNT][128], *maps[FILE_COUNT];

static int set_up(void **state)
{
	(void)state;
	signal(SIGXFSZ, SIG_IGN);
	snprintf(folder, sizeof(folder), "/tmp/tollgate-maps-XXXXXX");
	assert_non_null(mkdtemp(folder));
	for (unsigned i = 0; i < FILE_COUNT; i++) {
		snprintf(paths[i], sizeof(paths[i]), "%s/%u", folder, i);
		assert_int_equal(disk_make(paths[i], FILE_BYTES, "a", 1), 0);
		assert_int_equal(disk_map(&maps[i], paths[i], FILE_BYTES), 0);
	}
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	for (unsigned i = 0; i < FILE_COUNT; i++) {
		disk_unmap(maps[i], FILE_BYTES);
		assert_int_equal(disk_remove(paths[i]), 0);
	}
	return rmdir(folder);
}

/* What a crash would leave. */
static char byte_in_file(unsigned file, size_t at)
{
	static char bytes[FILE_BYTES];
	uint64_t file_bytes;

	assert_int_equal(disk_read_head(paths[file], bytes, sizeof(bytes), &file_bytes), 0);
	return bytes[at];
}

static void write_byte(unsigned file, size_t at, char byte)
{
	*(volatile char *)(maps[file] + at) = byte;
}

/* As the kernel sends it when a page cannot be copied. */
static void send_bus_error(char *address)
{
	siginfo_t info = {.si_signo = SIGBUS, .si_code = BUS_ADRERR};

	info.si_addr = address;
	assert_int_equal(syscall(SYS_rt_tgsigqueueinfo, getpid(), gettid(), SIGBUS, &info), 0);
}

static int attach_with_files_up_to(rlim_t bytes)
{
	struct rlimit before;
	int rc;

	assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){bytes, before.rlim_max}), 0);
	rc = disk_maps_attach();
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
	return rc;
}

#define SPEC(test) static void test(void **state __attribute__((unused)))

SPEC(changes_wait_in_memory_until_the_files_are_attached)
{
	disk_maps_catch_faults();
	disk_maps_detach();
	write_byte(0, LAST, 'b');
	assert_int_equal(disk_state(), DISK_FROZEN);
	assert_int_equal(maps[0][0], 'a');
	assert_int_equal(byte_in_file(0, LAST), 0);
	assert_int_equal(disk_sync_map(maps[0], FILE_BYTES), -EIO);
	assert_int_equal(disk_maps_attach(), 0);
	assert_int_equal(byte_in_file(0, LAST), 'b');
	write_byte(0, 0, 'c');
	assert_int_equal(byte_in_file(0, 0), 'c');
}

SPEC(a_bus_error_detaches_all_files_and_no_header_gets_ahead)
{
	disk_maps_catch_faults();
	send_bus_error(maps[1]);
	assert_int_equal(disk_state(), DISK_REFUSES);
	write_byte(0, 0, 'b');
	write_byte(0, LAST, 'b');
	write_byte(1, 0, 'b');
	assert_int_equal(attach_with_files_up_to(FILE_BYTES / 2), -EFBIG);
	assert_int_equal(disk_state(), DISK_REFUSES);
	assert_int_equal(byte_in_file(0, 0), 'a');
	assert_int_equal(byte_in_file(1, 0), 'a');
	write_byte(0, 0, 'c');
	assert_int_equal(disk_maps_attach(), 0);
	assert_int_equal(disk_state(), DISK_WRITES);
	assert_int_equal(byte_in_file(0, 0), 'c');
	assert_int_equal(byte_in_file(0, LAST), 'b');
	assert_int_equal(byte_in_file(1, 0), 'b');
}

SPEC(unmapping_writes_the_changes_back)
{
	disk_maps_catch_faults();
	disk_maps_detach();
	write_byte(1, 0, 'b');
	disk_unmap(maps[1], FILE_BYTES);
	assert_int_equal(byte_in_file(1, 0), 'b');
	assert_int_equal(disk_map(&maps[1], paths[1], FILE_BYTES), 0);
}

static atomic_bool stops;
static _Atomic uint64_t added_count;

static void *add_until_stopped(void *counter)
{
	while (!stops) {
		atomic_fetch_add((_Atomic uint64_t *)counter, 1);
		added_count++;
	}
	return NULL;
}

SPEC(no_write_of_another_thread_is_lost)
{
	uint64_t *counter = (uint64_t *)(void *)(maps[0] + sizeof(*counter));
	pthread_t thread;

	disk_maps_catch_faults();
	assert_int_equal(pthread_create(&thread, NULL, add_until_stopped, counter), 0);
	for (unsigned round = 0; round < 200; round++) {
		const uint64_t before = added_count;

		disk_maps_detach();
		while (added_count == before)
			usleep(10);
		assert_int_equal(disk_maps_attach(), 0);
	}
	stops = true;
	assert_int_equal(pthread_join(thread, NULL), 0);
	assert_int_equal(*counter, added_count);
}

SPEC(a_page_that_cannot_be_read_still_ends_the_process)
{
	pid_t child = fork();
	int status;

	if (child == 0) {
		setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
		signal(SIGBUS, SIG_DFL);
		disk_maps_catch_faults();
		if (truncate(paths[0], 0) == 0)
			write_byte(0, LAST, 'b');
		_exit(0);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGBUS);
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {CASE(changes_wait_in_memory_until_the_files_are_attached),
		CASE(a_bus_error_detaches_all_files_and_no_header_gets_ahead), CASE(unmapping_writes_the_changes_back),
		CASE(no_write_of_another_thread_is_lost), CASE(a_page_that_cannot_be_read_still_ends_the_process)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
