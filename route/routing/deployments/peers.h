/* What a fleet tells the other nodes of a cluster about its deployments, and what it hears from them. */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_PEERS_H
#define ROUTE_ROUTING_DEPLOYMENTS_PEERS_H

#include "route/routing/deployments/fleet.h"

enum fleet_fact {
	FLEET_FACT_OPEN,        /* the breaker; for 0 ns: it is closed */
	FLEET_FACT_COOLING,     /* as long as the provider has stated */
	FLEET_FACT_ALL_COOLING, /* the same for all models of the credential */
	FLEET_FACT_OVERLOADED   /* as FLEET_FACT_COOLING, after a 503; older nodes take it for that */
};

struct fleet_listener {
	void (*tell)(void *context, const char *deployment, enum fleet_fact fact, uint64_t for_ns, struct shard *from);
	void *context;
};

void fleet_listen(struct fleet *fleet, struct fleet_listener listener); /* before the first shard opens */

/* These are for a thread that serves no calls. NULL: no configuration had that deployment. */
struct fleet_deployment *fleet_find(struct fleet *fleet, struct slice name);
void fleet_hear_cooling(struct fleet *fleet, struct fleet_deployment *deployment, enum fleet_fact fact,
	uint64_t until_ns, struct shard *from);

#endif
