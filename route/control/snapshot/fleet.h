/* A snapshot's view of the fleet, with its workspaces' connections. */
#ifndef ROUTE_CONTROL_SNAPSHOT_FLEET_H
#define ROUTE_CONTROL_SNAPSHOT_FLEET_H

#include "route/routing/deployments/fleet.h"
#include "route/control/tenancy/tenancy.h"

/* It shares the parts of the previous snapshot that the change does not touch. NULL: memory is out. */
struct fleet_view *snapshot_fleet_make(struct fleet *fleet, const struct tenancy_version *version);

#endif
