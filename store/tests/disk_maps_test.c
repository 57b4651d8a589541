/* Mapped files that are detached from their disk. Real full disks are in e2e/scarcity. */
#include "store/disk_maps.h"

#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>
#include <cmocka.h>

/* The last piece ends within a page, as that of a file of interim receipts may. */
enum { PIECE_COUNT = 2, FILE_BYTES = DISK_MAPS_PIECE_BYTES + 4608, LAST = FILE_BYTES - 1, FILE_COUNT = 2 };

static char folder[64], paths[FILE_COUNT][128], *maps[FILE_COUNT];

static int set_up(void **)
{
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

static int tear_down(void **)
{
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
	rc = disk_maps_attach(NULL);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
	return rc;
}

#define SPEC(test) static void test(void **state __attribute__((unused)))

SPEC(changes_wait_in_memory_until_the_files_are_attached)
{
	disk_maps_catch_faults();
	send_bus_error(maps[0]);
	write_byte(0, LAST, 'b');
	assert_int_equal(maps[0][0], 'a');
	assert_int_equal(byte_in_file(0, LAST), 0);
	assert_int_equal(disk_sync_map(maps[0], FILE_BYTES), -EIO);
	assert_int_equal(disk_maps_attach(NULL), 0);
	assert_int_equal(byte_in_file(0, LAST), 'b');
	write_byte(0, 0, 'c');
	write_byte(1, LAST, 'c');
	assert_int_equal(byte_in_file(0, 0), 'c');
	assert_int_equal(byte_in_file(1, LAST), 'c');
}

SPEC(a_bus_error_detaches_all_files_and_no_header_gets_ahead)
{
	disk_maps_catch_faults();
	send_bus_error(maps[1]);
	assert_true(disk_is_detached());
	write_byte(0, 0, 'b');
	write_byte(0, LAST, 'b');
	write_byte(1, 0, 'b');
	assert_int_equal(attach_with_files_up_to(FILE_BYTES / 2), -EFBIG);
	assert_true(disk_is_detached());
	assert_int_equal(byte_in_file(0, 0), 'a');
	assert_int_equal(byte_in_file(1, 0), 'a');
	write_byte(0, 0, 'c');
	assert_int_equal(disk_maps_attach(NULL), 0);
	assert_false(disk_is_detached());
	assert_int_equal(byte_in_file(0, 0), 'c');
	assert_int_equal(byte_in_file(0, LAST), 'b');
	assert_int_equal(byte_in_file(1, 0), 'b');
}

SPEC(blocks_that_have_not_changed_need_no_room)
{
	disk_maps_catch_faults();
	send_bus_error(maps[0]);
	write_byte(0, 0, 'b');
	assert_int_equal(attach_with_files_up_to(4096), 0);
	assert_int_equal(byte_in_file(0, 0), 'b');
}

SPEC(a_file_that_is_mapped_meanwhile_is_detached_too)
{
	disk_maps_catch_faults();
	send_bus_error(maps[0]);
	disk_unmap(maps[1], FILE_BYTES);
	assert_int_equal(disk_map(&maps[1], paths[1], FILE_BYTES), 0);
	write_byte(1, 0, 'b');
	assert_int_equal(byte_in_file(1, 0), 'a');
	assert_int_equal(disk_maps_attach(NULL), 0);
	assert_int_equal(byte_in_file(1, 0), 'b');
}

static void do_nothing(struct disk_maps_writers *)
{
}

static void fault_in_attached_piece(struct disk_maps_writers *)
{
	send_bus_error(maps[0] + LAST);
}

SPEC(a_bus_error_ends_attaching_and_loses_no_change)
{
	disk_maps_catch_faults();
	send_bus_error(maps[0]);
	write_byte(0, LAST, 'b');
	write_byte(0, 0, 'b');
	write_byte(1, 0, 'b');
	assert_int_equal(disk_maps_attach(&(struct disk_maps_writers){do_nothing, fault_in_attached_piece}), -ENOSPC);
	assert_true(disk_is_detached());
	write_byte(0, LAST, 'c');
	assert_int_equal(byte_in_file(0, LAST), 'b');
	assert_int_equal(byte_in_file(0, 0), 'a');
	assert_int_equal(disk_maps_attach(NULL), 0);
	assert_int_equal(byte_in_file(0, LAST), 'c');
	assert_int_equal(byte_in_file(0, 0), 'b');
	assert_int_equal(byte_in_file(1, 0), 'b');
}

static unsigned pause_count;

/* As a thread does that runs until the pause, and again right after it. */
static void count_in_each_piece(struct disk_maps_writers *)
{
	for (unsigned file = 0; file < FILE_COUNT; file++)
		for (size_t at = 1; at < FILE_BYTES; at += DISK_MAPS_PIECE_BYTES)
			maps[file][at]++;
}

static void count_and_pause(struct disk_maps_writers *writers)
{
	count_in_each_piece(writers);
	pause_count++;
}

SPEC(no_write_between_two_pauses_is_lost)
{
	disk_maps_catch_faults();
	send_bus_error(maps[0]);
	assert_int_equal(disk_maps_attach(&(struct disk_maps_writers){count_and_pause, count_in_each_piece}), 0);
	assert_int_equal(pause_count, FILE_COUNT * PIECE_COUNT);
	for (unsigned file = 0; file < FILE_COUNT; file++)
		for (size_t at = 1; at < FILE_BYTES; at += DISK_MAPS_PIECE_BYTES)
			assert_int_equal(byte_in_file(file, at), 2 * pause_count);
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
		CASE(a_bus_error_detaches_all_files_and_no_header_gets_ahead),
		CASE(blocks_that_have_not_changed_need_no_room), CASE(a_file_that_is_mapped_meanwhile_is_detached_too),
		CASE(a_bus_error_ends_attaching_and_loses_no_change), CASE(no_write_between_two_pauses_is_lost),
		CASE(a_page_that_cannot_be_read_still_ends_the_process)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
