/* A credential that a provider has rejected, as one shard sees it. call.c keeps these times. */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_REJECTION_H
#define ROUTE_ROUTING_DEPLOYMENTS_REJECTION_H

#include "route/routing/deployments/deployments.h"

/* Whether its credential is out of use on this shard, for all models or for this one. */
static inline bool deployment_is_rejected(const struct deployment *d, unsigned shard, uint64_t now_ns)
{
	return d->credential->states[shard].rejected_until_ns > now_ns || d->states[shard].forbidden_until_ns > now_ns;
}

/* False: its credential is out of use, and not due for a probe. */
static inline bool deployment_may_probe(const struct deployment *d, unsigned shard, uint64_t now_ns)
{
	const struct credential_state *c = &d->credential->states[shard];
	const struct deployment_state *s = &d->states[shard];

	return (c->rejected_until_ns <= now_ns || c->probe_ns <= now_ns) &&
	       (s->forbidden_until_ns <= now_ns || s->forbidden_probe_ns <= now_ns);
}

#endif
