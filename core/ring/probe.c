/* Whether this process may use io_uring. */
#include "core/ring/backend.h"

#include "core/why.h"

#include <pthread.h>
#include <string.h>

struct probe {
	char *why;
	size_t why_bytes;
	int result;
};

/* A seccomp filter can deny each of the three system calls, so the probe opens, enables and turns a ring. */
static void *run_probe(void *argument)
{
	static const struct ring_options options = {.entry_count = 8, .buffer_count = 1, .buffer_bytes = 64};
	struct probe *probe = argument;
	struct ring *ring;
	uint64_t now_ns;

	probe->result = ring_open_backend(&ring, &uring_backend, &options, probe->why, probe->why_bytes);
	if (probe->result < 0)
		return NULL;
	probe->result = ring_enable(ring);
	if (probe->result == 0)
		probe->result = ring_turn(ring, 0, &now_ns);
	if (probe->result < 0)
		ring_explain(&uring_backend, probe->result, probe->why, probe->why_bytes);
	ring_close(ring);
	return NULL;
}

/* In a thread of its own, because the kernel frees a ring later and then interrupts the threads that have used it. */
int ring_try_io_uring(char *why, size_t why_bytes)
{
	struct probe probe = {.why = why, .why_bytes = why_bytes};
	pthread_t thread;
	int rc = pthread_create(&thread, NULL, run_probe, &probe);

	if (rc != 0)
		return fail_why(-rc, why, why_bytes, "io_uring: cannot start a thread: %s", strerror(rc));
	pthread_join(thread, NULL);
	return probe.result < 0 ? probe.result : 0;
}
