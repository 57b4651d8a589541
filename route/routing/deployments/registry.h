/* Providers, credentials and deployments by name: what deployments.c offers to view.c. */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_REGISTRY_H
#define ROUTE_ROUTING_DEPLOYMENTS_REGISTRY_H

#include "route/routing/deployments/peers.h"

#include <pthread.h>

struct deployments {
	pthread_mutex_t making; /* held while the control or tenancy thread builds a view */
	/* These own their items and only grow. Each item ends in its name. */
	struct trie providers, credentials, by_name, named_healths;
	struct health_group health;
	_Atomic(struct health_shard *) shards[SETTINGS_SHARDS_MAX]; /* the memory of health.shards */
	struct sticky_table sticky;
};

/* Finds or creates a deployment. The caller holds the lock. NULL: out of memory. */
struct deployment *deployments_register(
	struct deployments *deployments, const char *provider, const char *credential, const char *model);

#endif
