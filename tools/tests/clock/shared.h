/* The file that the clock's keeper shares with the processes that live by it. clock.mjs knows the first three fields.
 */
#ifndef TOOLS_TESTS_CLOCK_SHARED_H
#define TOOLS_TESTS_CLOCK_SHARED_H

#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum { READERS_MAX = 1024, WAKE_SIGNAL = SIGURG };

struct shared_clock {
	_Atomic uint64_t passed_ms;
	_Atomic uint64_t alarm_ms; /* the test's next timer; 0: it has none, and time passes at its real speed */
	uint64_t wall_start_ms, monotonic_start_ms;
	/* The threads that have read the monotonic clock, and so may sleep until a timer is due. */
	atomic_uint reader_count;
	struct {
		_Atomic pid_t process, thread;
	} readers[READERS_MAX];
};

static inline struct shared_clock *shared_clock_open(void)
{
	const char *path = getenv("SIMULATED_CLOCK");
	int file = path ? open(path, O_RDWR | O_CLOEXEC) : -1;
	void *shared = mmap(NULL, sizeof(struct shared_clock), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);

	if (shared == MAP_FAILED) {
		perror("opening the file in SIMULATED_CLOCK");
		abort();
	}
	close(file);
	return shared;
}

#endif
