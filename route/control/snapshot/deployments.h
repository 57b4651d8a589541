/* A snapshot's view of the deployments, with its workspaces' connections. */
#ifndef ROUTE_CONTROL_SNAPSHOT_DEPLOYMENTS_H
#define ROUTE_CONTROL_SNAPSHOT_DEPLOYMENTS_H

#include "route/routing/deployments/deployments.h"
#include "route/control/tenancy/tenancy.h"

/* The view shares the parts of the previous snapshot's that the change does not touch. NULL: out of memory. */
struct deployment_view *snapshot_deployments_make(
	struct deployments *deployments, const struct tenancy_version *version);

#endif
