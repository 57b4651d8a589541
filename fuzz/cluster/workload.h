/* A workload makes one history from a seed and checks its properties. Each history runs in a process of its own. */
#ifndef FUZZ_CLUSTER_WORKLOAD_H
#define FUZZ_CLUSTER_WORKLOAD_H

#include <inttypes.h>

#include "core/clock.h"
#include "core/sim/sim.h"

enum { WORKLOAD_KINDS_MAX = 40 };

struct workload {
	const char *name;
	uint64_t (*run)(uint64_t seed); /* returns the hash of the history */
	bool on_request;                /* runs only when it is named */
	bool sampled; /* histories vary little, so beyond seed 300 only every 11th runs, unless it is named */
	const char *const *kinds; /* the names of what served() counts, up to a NULL; may be NULL */
};

/* Adds a row to the table of workloads, which the linker gathers. */
#define WORKLOAD(function, ...)                                                                                        \
	static const struct workload function##_row = {.name = #function, .run = function, __VA_ARGS__};               \
	static const struct workload *const function##_entry __attribute__((used, section("workloads"))) =             \
		&function##_row

/* A script is a workload that brings about one rare situation in every history. It breaks this if it fails to. */
#define SCRIPT_PROPERTY "a script reaches its situation"

/* Counts one of the workload's `kinds`. A run of many histories fails if a kind was never served. */
void served(unsigned kind);

/* Ends the history as a failure. `property` is like "P3 convergence". */
_Noreturn void broken(const struct sim *sim, const char *property, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

#endif
