/* What can close a deployment after failures, as one shard sees it, and who passes all the same. call.c keeps this. */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_REJECTION_H
#define ROUTE_ROUTING_DEPLOYMENTS_REJECTION_H

#include "route/routing/deployments/deployments.h"

/* Its breaker is not closed, its credential was rejected, or that credential may not use its model. */
enum closure { CLOSURE_BREAKER, CLOSURE_REJECTED, CLOSURE_FORBIDDEN, CLOSURE_COUNT };

static inline struct blame *deployment_blame(struct deployment *d, enum closure closure, enum blame_scope scope)
{
	if (closure == CLOSURE_REJECTED)
		return &d->credential->blames[d->family][scope];
	return closure == CLOSURE_BREAKER ? &d->breaker_blames[scope] : &d->forbidden_blames[scope];
}

static inline bool deployment_is_closed(
	const struct deployment *d, enum closure closure, unsigned shard, uint64_t now_ns)
{
	if (closure == CLOSURE_REJECTED)
		return d->credential_states[shard].rejected_until_ns > now_ns;
	return closure == CLOSURE_BREAKER ? d->health.states[shard].breaker.state != BREAKER_CLOSED
					  : d->states[shard].forbidden_until_ns > now_ns;
}

/* Whether its credential is out of use on this shard, for all models or for this one. */
static inline bool deployment_is_rejected(const struct deployment *d, unsigned shard, uint64_t now_ns)
{
	return d->credential_states[shard].rejected_until_ns > now_ns || d->states[shard].forbidden_until_ns > now_ns;
}

/* False: its credential is out of use, and not due for a probe. */
static inline bool deployment_may_probe(const struct deployment *d, unsigned shard, uint64_t now_ns)
{
	const struct credential_state *c = &d->credential_states[shard];
	const struct deployment_state *s = &d->states[shard];

	return (c->rejected_until_ns <= now_ns || c->probe_ns <= now_ns) &&
	       (s->forbidden_until_ns <= now_ns || s->forbidden_probe_ns <= now_ns);
}

/* A workspace or a caller in blames and retry budgets. 0 for NULL. */
uint64_t party_number(const char *id);

#endif
