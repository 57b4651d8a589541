/* The names that people have for a whole day or month, where a command or a filter takes a time. */
#ifndef ROUTE_SETTINGS_PERIOD_H
#define ROUTE_SETTINGS_PERIOD_H

#include "core/slice.h"

struct period {
	uint64_t start_ns, end_ns; /* wall times; the end is excluded */
};

/* Reads `today`, `yesterday`, a day or a month such as 2026-01, all in UTC. */
bool period_read(struct slice text, struct period *period);

/*
 * These read a filter's `since` and `until`: a period, RFC 3339 or Unix seconds. An `until` that is a period includes
 * it, unless it is written as a date: programs ask for January with the 1st of February.
 */
bool period_read_since(struct slice text, uint64_t *wall_ns);
bool period_read_until(struct slice text, uint64_t *wall_ns);

#endif
