/* The teams or the workspaces to which an admin is bound. Wherever it is a pointer, NULL stands for no bounds. */
#ifndef STORE_SEARCH_BOUNDS_H
#define STORE_SEARCH_BOUNDS_H

#include "core/slice.h"

enum { BOUNDS_MAX = 64 };

struct bounds {
	bool of_teams;  /* else of workspaces */
	unsigned count; /* 0: all of them are gone, and nothing is within the bounds */
	struct slice ids[BOUNDS_MAX];
};

static inline bool bounds_name(const struct bounds *bounds, struct slice id)
{
	for (unsigned i = 0; i < bounds->count; i++)
		if (slice_equal(bounds->ids[i], id))
			return true;
	return false;
}

/* Whether a call of this workspace and team is within the bounds. */
static inline bool bounds_cover(const struct bounds *bounds, struct slice workspace, struct slice team)
{
	return !bounds || bounds_name(bounds, bounds->of_teams ? team : workspace);
}

#endif
