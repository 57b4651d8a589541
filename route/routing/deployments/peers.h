/* How reports of the other nodes of a cluster reach the deployments. */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_PEERS_H
#define ROUTE_ROUTING_DEPLOYMENTS_PEERS_H

#include "route/routing/deployments/fleet.h"

/* Call these only from a thread that serves no calls. NULL: no configuration had that deployment. */
struct fleet_deployment *fleet_find(struct fleet *fleet, struct slice name);
void fleet_hear_cooling(struct fleet *fleet, struct fleet_deployment *deployment, enum health_fact fact,
	uint64_t until_ns, struct shard *from);

#endif
