/* A snapshot's view of the fleet, with its workspaces' connections. */
#ifndef ROUTE_CONTROL_SNAPSHOT_FLEET_H
#define ROUTE_CONTROL_SNAPSHOT_FLEET_H

#include "route/routing/deployments/fleet.h"
#include "route/control/tenancy/tenancy.h"

/* The view shares the parts of the previous snapshot's that the change does not touch. NULL: out of memory. */
struct fleet_view *snapshot_fleet_make(struct fleet *fleet, const struct tenancy_version *version);

#endif
