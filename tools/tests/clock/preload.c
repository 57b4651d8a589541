/* The library that gives a process the simulated time, through LD_PRELOAD. */
#include "tools/tests/clock/shared.h"

#include <assert.h>
#include <sys/syscall.h>
#include <time.h>

static struct shared_clock *shared;

/* The signal has done its work by interrupting the thread's wait. */
static void on_wake(int)
{
}

__attribute__((constructor)) static void begin(void)
{
	shared = shared_clock_open();
	sigaction(WAKE_SIGNAL, &(struct sigaction){.sa_handler = on_wake, .sa_flags = SA_RESTART}, NULL);
}

static void join_readers(void)
{
	static _Thread_local bool joined __attribute__((tls_model("initial-exec")));
	unsigned index;
	sigset_t wake;

	if (joined)
		return;
	joined = true;
	sigemptyset(&wake);
	sigaddset(&wake, WAKE_SIGNAL);
	pthread_sigmask(SIG_UNBLOCK, &wake, NULL);
	index = shared->reader_count++;
	assert(index < READERS_MAX);
	shared->readers[index].thread = gettid();
	shared->readers[index].process = getpid();
}

int clock_gettime(clockid_t id, struct timespec *time)
{
	uint64_t now_ms;

	if (!shared || (id != CLOCK_REALTIME && id != CLOCK_MONOTONIC && id != CLOCK_BOOTTIME))
		return (int)syscall(SYS_clock_gettime, id, time);
	if (id == CLOCK_MONOTONIC)
		join_readers();
	now_ms = shared->passed_ms + (id == CLOCK_REALTIME ? shared->wall_start_ms : shared->monotonic_start_ms);
	*time = (struct timespec){(time_t)(now_ms / 1000), (long)(now_ms % 1000 * 1000000)};
	return 0;
}
