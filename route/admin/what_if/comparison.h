/* The past and a replay side by side: their sums, and the first receipts that differ. */
#ifndef ROUTE_ADMIN_WHAT_IF_COMPARISON_H
#define ROUTE_ADMIN_WHAT_IF_COMPARISON_H

#include "route/admin/what_if/coverage.h"
#include "route/admin/what_if/replay.h"

struct comparison *comparison_open(unsigned differences_max); /* NULL: memory is out */
void comparison_close(struct comparison *comparison);         /* NULL is nothing */

/* Both give false when memory is out. The JSON is from malloc(). `ignored` has the items of that list. */
bool comparison_add(struct comparison *comparison, const struct receipt *receipt, const struct replay_result *result);
bool comparison_print(
	const struct comparison *comparison, struct coverage coverage, struct slice ignored, struct text *json);

#endif
