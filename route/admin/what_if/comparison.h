/* The past and a replay side by side: their sums, and the first receipts that differ. */
#ifndef ROUTE_ADMIN_WHAT_IF_COMPARISON_H
#define ROUTE_ADMIN_WHAT_IF_COMPARISON_H

#include "route/admin/what_if/coverage.h"
#include "route/admin/what_if/replay.h"

struct comparison *comparison_open(unsigned differences_max); /* NULL if out of memory */
void comparison_close(struct comparison *comparison);         /* accepts NULL */

/* Both return false if out of memory. The caller frees the JSON. `ignored` holds the items of the "ignored" array. */
bool comparison_add(struct comparison *comparison, const struct receipt *receipt, const struct replay_result *result);
bool comparison_print(
	const struct comparison *comparison, struct coverage coverage, struct slice ignored, struct text *json);

#endif
