/* The setting `runs` of a key, or of the key that a team's people act as. */
#ifndef ROUTE_TYPES_RUNS_H
#define ROUTE_TYPES_RUNS_H

#include <stdint.h>

/* The bounds of each of a key's runs. */
struct run_settings {
	int64_t budget_nusd;        /* -1: none */
	uint32_t calls_max;         /* 0: none */
	uint32_t minutes_max_milli; /* 0: none */
	bool required;
};

static inline bool run_settings_bound(const struct run_settings *runs)
{
	return runs->budget_nusd >= 0 || runs->calls_max || runs->minutes_max_milli;
}

#endif
