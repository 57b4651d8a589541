/* The teams or the workspaces to which an admin is bound. Wherever it is a pointer, NULL stands for no bounds. */
#ifndef STORE_SEARCH_BOUNDS_H
#define STORE_SEARCH_BOUNDS_H

#include "core/slice.h"

enum { BOUNDS_MAX = 64 };

struct bounds {
	bool of_teams;  /* else of workspaces */
	unsigned count; /* 0: all of them are gone, and nothing is within the bounds */
	struct slice ids[BOUNDS_MAX];
	struct slice workspaces[BOUNDS_MAX]; /* each id's; a deleted team of another workspace may have had that id */
};

/* Whether a call or a record of this workspace and team is within the bounds. */
static inline bool bounds_cover(const struct bounds *bounds, struct slice workspace, struct slice team)
{
	for (unsigned i = 0; bounds && i < bounds->count; i++)
		if (slice_equal(bounds->workspaces[i], workspace) &&
			(!bounds->of_teams || slice_equal(bounds->ids[i], team)))
			return true;
	return !bounds;
}

/* `bounds` may be NULL. */
static inline bool bounds_are_of_teams(const struct bounds *bounds)
{
	return bounds && bounds->of_teams;
}

#endif
