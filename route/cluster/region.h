/* Matches a node's region against a workspace's `residency`. */
#ifndef ROUTE_CLUSTER_REGION_H
#define ROUTE_CLUSTER_REGION_H

#include "core/slice.h"

/* "eu" includes the regions "eu" and "eu-west", but not "europe". A NULL residency includes all regions. */
static inline bool region_is_within(struct slice region, const char *residency)
{
	struct slice name = slice_of_string(residency);

	return !residency ||
	       (slice_starts_with(region, name) && (region.size == name.size || region.data[name.size] == '-'));
}

#endif
