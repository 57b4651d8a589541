/* Runs a test program's checks once on each backend of the real ring. */
#ifndef CORE_RING_TESTS_BACKENDS_H
#define CORE_RING_TESTS_BACKENDS_H

#include "core/ring/ring.h"

#include <stdio.h>

static uint32_t masked; /* for ring_options.without: it chooses the backend under test */

static inline bool has_io_uring(void)
{
	char why[256];

	if (ring_try_io_uring(why, sizeof(why)) == 0)
		return true;
	printf("skipped on %s\n", why);
	return false;
}

/* `run` gets the backend's name and returns the number of failures. */
static inline int on_each_backend(int (*run)(const char *name))
{
	int failures = has_io_uring() ? run("io_uring") : 0;

	masked = RING_IO_URING;
	return failures + run("epoll");
}

#endif
