/* One request to several members of the cluster at once, on behalf of a client's request. */
#ifndef ROUTE_CONTENT_KEPT_PEERS_H
#define ROUTE_CONTENT_KEPT_PEERS_H

#include "route/cluster/members.h"
#include "route/cluster/rpc.h"
#include "route/content/kept/kept.h"

/* None goes beyond the workspace's residency. */
enum peers_reach {
	PEERS_ONE,    /* `node` */
	PEERS_REGION, /* the others of this node's region, or of the residency if there is one */
	PEERS_ALL,    /* all others */
};

/* It and the bytes that it names lie in the scope's arena, and it is used once. */
struct peers_call {
	const struct kept_scope *scope;
	enum cluster_service service;
	enum peers_reach reach;
	uint64_t node;
	struct slice head, body;
	uint64_t timeout_ns;
	bool insists; /* it tries again for a moment where no connection stands */
	/* Both may be NULL. replied() may take the reply over, and returns true when no other is needed. */
	bool (*replied)(struct peers_call *call, struct cluster_call *reply);
	void (*done)(struct peers_call *call);
	/* Out. */
	bool some_dead; /* a member was not asked, and has not left either */
	unsigned pending;
	bool finished;
};

bool peers_are_near(const struct kept_scope *scope, const struct cluster_member *member); /* as PEERS_REGION */

/* 1: done() follows, in a later turn. 0: there is nobody to ask. -ENOMEM. */
int peers_call_start(struct peers_call *call);

/* The reply's first bytes, padded, as the arena's. NULL data: memory is out. */
struct slice peers_take_reply(const struct peers_call *call, struct cluster_call *reply, size_t bytes);

#endif
