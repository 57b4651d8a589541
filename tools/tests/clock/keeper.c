/*
 * Moves the simulated clock a step whenever the test, which is its parent, and all processes that read the clock are
 * idle. It then wakes their threads, so that they run their timers. It prints a line when the test's alarm is due.
 */
#include "tools/tests/clock/shared.h"

#include <assert.h>
#include <glob.h>
#include <string.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <time.h>

/*
 * After an alarm the test sends requests, so the next step is shorter than any default timeout. Steps then double, up
 * to what a cluster's leases bear. A timer may be late by one step.
 */
enum { STEP_MIN_MS = 200, STEP_MAX_MS = 1000, REAL_STEP_MS = 10, PAUSE_MIN_US = 250, PAUSE_MAX_US = 4000 };
enum { PROCESSES_MAX = 32, THREADS_MAX = 256 };

static struct process {
	pid_t id;
	clockid_t processor_clock;
	int task_folder;
	int states[THREADS_MAX]; /* each thread's open file `stat` */
	size_t thread_count;
} processes[PROCESSES_MAX];
static size_t process_count;
static int busy_thread = -1; /* the `stat` at which the last look ended; it is the cheapest to ask first */

static void watch(pid_t id)
{
	struct process *process = processes;
	char path[64];

	while (process < processes + process_count && process->id != id)
		process++;
	assert(process < processes + PROCESSES_MAX);
	if (!id || process->id == id || clock_getcpuclockid(id, &process->processor_clock) != 0)
		return;
	snprintf(path, sizeof(path), "/proc/%d/task", id);
	process->id = id;
	process->task_folder = open(path, O_RDONLY | O_DIRECTORY);
	process_count++;
}

static void list_threads(struct process *process)
{
	char pattern[64];
	glob_t found = {0};

	busy_thread = -1;
	while (process->thread_count)
		close(process->states[--process->thread_count]);
	snprintf(pattern, sizeof(pattern), "/proc/%d/task/*/stat", process->id);
	glob(pattern, 0, NULL, &found);
	assert(found.gl_pathc <= THREADS_MAX);
	for (size_t i = 0; i < found.gl_pathc; i++)
		process->states[process->thread_count++] = open(found.gl_pathv[i], O_RDONLY);
	globfree(&found);
}

/* The letter behind the thread's name; 0 if the thread has ended. */
static char state_of(int file)
{
	char line[64] = "";

	return pread(file, line, sizeof(line) - 1, 0) > 0 ? strrchr(line, ')')[2] : 0;
}

static bool sleeps(struct process *process)
{
	struct stat folder;
	char state = 'S';

	/* The folder has a link for each thread, and two more. */
	if (fstat(process->task_folder, &folder) == 0 && folder.st_nlink != process->thread_count + 2)
		list_threads(process);
	for (size_t i = 0; state == 'S' && i < process->thread_count; i++)
		state = state_of(busy_thread = process->states[i]);
	if (!state)
		list_threads(process);
	return state == 'S';
}

static uint64_t processor_ns(void)
{
	uint64_t sum_ns = 0;
	struct timespec used;

	for (size_t i = 0; i < process_count; i++)
		if (clock_gettime(processes[i].processor_clock, &used) == 0)
			sum_ns += (uint64_t)used.tv_sec * 1000000000 + (uint64_t)used.tv_nsec;
	return sum_ns;
}

static bool all_sleep(void)
{
	for (size_t i = 0; i < process_count; i++)
		if (!sleeps(&processes[i]))
			return false;
	return true;
}

/* A thread that ran during the look may have woken one that was seen asleep, so none may have used a processor. */
static void wait_until_idle(struct shared_clock *shared)
{
	unsigned near_misses = 0;

	for (unsigned pause_us = PAUSE_MIN_US;; pause_us = MIN(pause_us * 3 / 2, PAUSE_MAX_US)) {
		uint64_t before_ns;

		usleep(pause_us);
		if (busy_thread >= 0 && state_of(busy_thread) == 'R')
			continue;
		before_ns = processor_ns();
		if (!all_sleep())
			continue;
		if (processor_ns() == before_ns)
			return;
		/* A thread whose timer is due in microseconds wakes over and over until that much time passes. */
		if (++near_misses % 4 == 0)
			shared->passed_ms++;
	}
}

static void step(struct shared_clock *shared)
{
	static uint64_t step_ms = STEP_MIN_MS;
	const uint64_t alarm_ms = shared->alarm_ms, from_ms = shared->passed_ms;
	const uint64_t to_ms =
		alarm_ms ? MIN(from_ms + step_ms, MAX(alarm_ms, from_ms + STEP_MIN_MS)) : from_ms + REAL_STEP_MS;

	shared->passed_ms = to_ms;
	step_ms = alarm_ms <= to_ms ? STEP_MIN_MS : MIN(2 * step_ms, STEP_MAX_MS);
	for (unsigned i = 0; i < shared->reader_count; i++) {
		watch(shared->readers[i].process);
		tgkill(shared->readers[i].process, shared->readers[i].thread, WAKE_SIGNAL);
	}
	if (alarm_ms && alarm_ms <= to_ms)
		puts("");
}

int main(void)
{
	struct shared_clock *shared = shared_clock_open();
	struct timespec now;

	prctl(PR_SET_PDEATHSIG, SIGKILL);
	setlinebuf(stdout);
	/* The kernel knows only the real time. A library's wait until a moment behind that would spin. */
	clock_gettime(CLOCK_MONOTONIC, &now);
	shared->monotonic_start_ms = ((uint64_t)now.tv_sec + 86400) * 1000;
	watch(getppid());
	puts("ready");
	for (;;) {
		if (!shared->alarm_ms)
			usleep(REAL_STEP_MS * 1000);
		wait_until_idle(shared);
		step(shared);
	}
}
