/*
 * What belongs to an admin who is bound to teams or workspaces. bounds_reach() alone decides that for every tenant, as
 * bounds_cover() does for every call. Pure.
 */
#ifndef ROUTE_CONTROL_TENANCY_BOUNDS_H
#define ROUTE_CONTROL_TENANCY_BOUNDS_H

#include "route/control/tenancy/tenant_index.h"
#include "store/search/bounds.h"

enum reach {
	REACH_NONE,     /* to the admin it does not exist */
	REACH_SETTINGS, /* the workspace above a team, and its projects: their settings can be read */
	REACH_BINDING,  /* the team or workspace that binds: its spend can be read too, but not lifted */
	REACH_FULL
};

#define BOUNDS_REFUSAL "You are limited to some teams or workspaces, and this is outside them. Ask a gateway admin."

/* Returns how far an admin with these bounds reaches the tenant whose settings are `item`. Nobody reaches NULL. */
enum reach bounds_reach(const struct bounds *bounds, enum tenant_kind kind, const void *item);

/* These work as tenant_index_item() and tenant_walk_next() do, but skip tenants that are out of reach. */
const void *bounds_item(
	const struct bounds *bounds, const struct tenant_index *index, enum tenant_kind kind, struct slice id);
const void *bounds_walk_next(const struct bounds *bounds, struct tenant_walk *walk);

/*
 * Returns the workspace for a query about a person that names no workspace: that of `team`, or else the first within
 * the bounds, or else `default`. `team` may be NULL.
 */
struct slice bounds_default_workspace(const struct bounds *bounds, const struct team_settings *team);

static inline enum admin_span bounds_span(const struct bounds *bounds)
{
	return !bounds ? SPAN_GATEWAY : bounds->of_teams ? SPAN_TEAMS : SPAN_WORKSPACES;
}

/* Returns the role that decides how much of a tenant's URLs is shown. Only who may change a URL sees all of it. */
enum admin_role bounds_role_at(enum admin_role role, enum reach reach);

/* Returns when a team or workspace was created (0 for `default`), to tell it from an earlier one with its id. */
uint64_t bounds_birth_ns(enum tenant_kind kind, const void *item);

/*
 * Fills `bounds` with the teams or workspaces of `written`, except those that were deleted or created anew since. The
 * result points into `written` and `index`.
 */
void bounds_resolve(struct bounds *bounds, const struct admin_bounds *written, const struct tenant_index *index);

/* Whether every team or workspace of the bounds, as resolved in `then`, is still the same one in `now`. */
bool bounds_stand(const struct bounds *bounds, const struct tenant_index *then, const struct tenant_index *now);

#endif
