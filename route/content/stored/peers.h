/* One request to several members of the cluster at once, on behalf of a client's request. */
#ifndef ROUTE_CONTENT_STORED_PEERS_H
#define ROUTE_CONTENT_STORED_PEERS_H

#include "route/cluster/members.h"
#include "route/cluster/rpc.h"
#include "route/content/stored/stored_content.h"

/* No reach goes beyond the workspace's residency. */
enum peers_reach {
	PEERS_ONE,    /* `node` */
	PEERS_REGION, /* the others of this node's region, or of the residency if there is one */
	PEERS_ALL,    /* all others; of CLUSTER_SERVICE_STORED only */
};

/* A single-use call. The struct and the bytes it points to must be in the scope's arena. */
struct peers_call {
	const struct stored_scope *scope;
	enum cluster_service service;
	enum peers_reach reach;
	uint64_t node;
	struct slice head, body;
	uint64_t timeout_ns;
	bool insists; /* Retry briefly if a connection fails. */
	/* Both may be NULL. replied() may take ownership of the reply, and returns true if no more are needed. */
	bool (*replied)(struct peers_call *call, struct cluster_call *reply);
	void (*done)(struct peers_call *call);
	/* Results. */
	bool some_dead; /* A member was not asked because it is dead (but not gone), or is new to this node. */
	/* Private. */
	struct peers_leg *legs;
	unsigned leg_count, pending;
	bool some_failed, calls_roll, finished;
};

bool peers_are_near(const struct stored_scope *scope, const struct cluster_member *member); /* as PEERS_REGION */

/* 1: done() follows, in a later turn. 0: there is nobody to ask. -ENOMEM. */
int peers_call_start(struct peers_call *call);

/*
 * A node that was paused or cut off may not know a member that has joined since, but some other member does. So when
 * PEERS_ALL has found nothing, a roll call asks the same members whom they know. False: this request is no roll call.
 */
bool peers_serve_roll_call(struct cluster *cluster, struct cluster_request *request);

/* Returns the reply's first `bytes`, padded and owned by the arena. NULL data: out of memory. */
struct slice peers_take_reply(const struct peers_call *call, struct cluster_call *reply, size_t bytes);

#endif
