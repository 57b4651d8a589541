/*
 * A call to a deployment, from its beginning to its end, and what the shards tell each other about it.
 * Everything here runs in the shard's thread.
 */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_CALL_H
#define ROUTE_ROUTING_DEPLOYMENTS_CALL_H

#include "route/routing/deployments/rejection.h"

struct fleet_shard {
	struct shard *shard;
	_Atomic(struct fleet_shard *) *peers; /* all shards by index; the fleet owns the array */
	unsigned shard_count;
	const struct fleet_listener *listener; /* NULL: there is no cluster */
	const struct fleet_view *view;         /* the current one, set by whoever configures the shard */
	struct fleet_reporter {
		struct timer timer;
		struct fleet_report *first; /* of the reports that wait for the timer */
	} reporter;
};

/* Other shards may send it messages from then on. */
void fleet_shard_open(struct fleet_shard *own, struct shard *shard, struct fleet *fleet);
void fleet_shard_close(struct fleet_shard *own); /* after all shards have stopped */

struct fleet_call { /* zeroed: none */
	struct fleet_deployment *deployment;
	const struct fleet_view *view;
	uint32_t pool_max; /* the bound of one's own server; 0: it is none, or has none */
	bool probe, counted;
	bool probes_credential; /* which is out of use, while the call has no other candidate */
};

/* False: not now, since the breaker's probe is under way, or the provider's bound is reached (*full). */
bool fleet_call_begin(struct fleet_call *call, const struct fleet_view *view, const struct fleet_option *option,
	bool last_resort, uint64_t tokens, struct fleet_shard *own, bool *full);

/* The provider has accepted the credential of a call that probes it, so it is in use again. */
void fleet_call_accepted(struct fleet_call *call, struct fleet_shard *own);

enum fleet_outcome {
	FLEET_SERVED,    /* in `took_ns`, to the first token or the whole answer */
	FLEET_ANSWERED,  /* with a refusal that is no fault of its own */
	FLEET_ABANDONED, /* nothing is known */
	FLEET_OUTRUN,    /* no more than that it took longer than that */
	FLEET_FAULT,
	FLEET_THROTTLED,     /* to come back in `wait_ns`; 0: it does not say */
	FLEET_ALL_THROTTLED, /* the same for all models of its credential */
	FLEET_REJECTED,      /* the credential is no good */
	FLEET_FORBIDDEN      /* nor is it for this model */
};

struct fleet_end {
	enum fleet_outcome outcome;
	enum balance_kind kind;
	uint64_t took_ns, wait_ns;
	uint64_t tokens; /* about, of the prompt */
	bool overloaded; /* it is throttled by a 503, not by a rate limit */
};

/* What the end of a call changed for all shards; for the log. */
enum fleet_change { FLEET_SAME, FLEET_BREAKER_OPENED, FLEET_BREAKER_CLOSED, FLEET_COOLING, FLEET_CREDENTIAL_OUT };

/* Ends the call, which is none afterwards, and tells the other shards what they have to know. */
enum fleet_change fleet_call_end(struct fleet_call *call, const struct fleet_end *end, struct fleet_shard *own);

/* An operator puts it back into use: on every shard with nothing held against it. */
void fleet_reset(struct fleet_deployment *deployment, struct fleet_shard *own);

/* What another shard counted, in the owner's thread: it decides, and tells all. */
void fleet_hear_outcomes(const struct fleet_report *report);

/* ---- outcomes to the owners, every 50 ms while there are any: report.c ---- */

void fleet_reporter_init(struct fleet_shard *own);
void fleet_reporter_stop(struct fleet_shard *own);

/* A call ended here, in success or by the provider's fault. Nothing to do on the owner. */
void fleet_report_outcome(struct fleet_deployment *deployment, bool failed, struct fleet_shard *own);

#endif
