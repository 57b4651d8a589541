/*
 * A call to a deployment, from its beginning to its end, and the updates that it causes on other shards.
 * Everything here runs in the shard's thread.
 */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_CALL_H
#define ROUTE_ROUTING_DEPLOYMENTS_CALL_H

#include "route/routing/deployments/rejection.h"

struct fleet_call { /* zeroed: none */
	struct fleet_deployment *deployment;
	const struct fleet_view *view;
	uint32_t pool_max; /* the concurrency bound of a self-hosted server, else 0 */
	bool probe, counted;
	bool probes_credential; /* the credential is out of use, but the call has no other candidate */
};

/* False if the breaker does not allow the call, or the provider's bound is reached (*full). */
bool fleet_call_begin(struct fleet_call *call, const struct fleet_view *view, const struct fleet_option *option,
	bool last_resort, uint64_t tokens, struct health_shard *own, bool *full);

/* The provider has accepted the credential of a call that probes it, so it is in use again. */
void fleet_call_accepted(struct fleet_call *call, struct health_shard *own);

enum fleet_outcome {
	FLEET_SERVED = HEALTH_SERVED, /* `took_ns` is to the first token, or to the whole answer */
	FLEET_ANSWERED = HEALTH_ANSWERED,
	FLEET_ABANDONED = HEALTH_ABANDONED,
	FLEET_OUTRUN = HEALTH_OUTRUN,
	FLEET_FAULT = HEALTH_FAULT,
	/* The breaker counts the rest as abandoned. */
	FLEET_THROTTLED,     /* retry after `wait_ns`; 0: the provider named no time */
	FLEET_ALL_THROTTLED, /* the same for all models of its credential */
	FLEET_REJECTED,      /* the provider rejected the credential */
	FLEET_FORBIDDEN      /* the credential may not use this model */
};

struct fleet_end {
	enum fleet_outcome outcome;
	enum balance_kind kind;
	uint64_t took_ns, wait_ns;
	uint64_t tokens; /* an estimate of the prompt's size */
	bool overloaded; /* it is throttled by a 503, not by a rate limit */
};

/* What the end of a call changed for all shards; for the log. */
enum fleet_change { FLEET_SAME, FLEET_BREAKER_OPENED, FLEET_BREAKER_CLOSED, FLEET_COOLING, FLEET_CREDENTIAL_OUT };

/* Ends the call, zeroes it, and sends any change of state to the other shards. */
enum fleet_change fleet_call_end(struct fleet_call *call, const struct fleet_end *end, struct health_shard *own);

/* Clears the deployment's breaker, cooldowns and rejections on every shard, at an operator's request. */
void fleet_reset(struct fleet_deployment *deployment, struct health_shard *own);

#endif
