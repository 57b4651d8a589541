/*
 * This node's part in a cluster: one thread that gives proto/gossip its sockets, storage and clock. Higher modules
 * register as users, and shards reach them by messages to cluster_thread(). Without cluster.enabled there is no `struct
 * cluster`. See also members.h and rpc.h; lifecycle.h opens and closes the cluster.
 */
#ifndef ROUTE_CLUSTER_CLUSTER_H
#define ROUTE_CLUSTER_CLUSTER_H

#include "core/shard.h"
#include "core/text.h"
#include "proto/gossip/records.h"
#include "route/cluster/members.h"

struct cluster_settings;
struct log_writer;

enum { CLUSTER_TICK_MS = 100 };

enum cluster_stop {
	CLUSTER_STOP_EXIT,     /* the shards have drained; the node is expected back */
	CLUSTER_STOP_LEAVE,    /* the shards have drained; the node leaves permanently */
	CLUSTER_STOP_HANDOVER, /* new calls wait and old ones go on; the next process takes over id and records */
};

/* Any callback may be NULL. All but `metrics` run on the cluster's thread. */
struct cluster_user {
	void *context;
	uint8_t first_message, last_message; /* the types that `message` gets, from GOSSIP_HOST_MESSAGE_MIN on */
	void (*message)(void *context, const struct gossip_member *from, uint8_t type, struct slice body);
	/* Runs when the node begins to gossip: after startup, and again after a failed hand-over. */
	void (*start)(void *context);
	void (*tick)(void *context);
	void (*member_changed)(void *context, const struct gossip_member *member);
	void (*progress)(void *context); /* as in struct gossip_host */
	void (*drain)(void *context);    /* calls are still in flight */
	/*
	 * Polled every few milliseconds until it returns true, for a few seconds at most. Writes made by then are
	 * synced and sent. Afterwards the node is silent: ticks end and writes reach no peer, but messages from shards
	 * still arrive.
	 */
	bool (*stop)(void *context, enum cluster_stop why);
	/* Appends JSON members to the response of GET /admin/cluster, each preceded by a comma. */
	void (*status)(void *context, struct text *json);
	void (*metrics)(void *context, struct text *text); /* on any thread */
};

/*
 * Copies *user. Call this, gossip_register() and cluster_serve() on the control thread, before cluster_start().
 * cluster_start() loads the stored records, so their `changed` callbacks run on the control thread.
 */
void cluster_add_user(struct cluster *cluster, const struct cluster_user *user);

/* Any thread. */
struct shard *cluster_thread(struct cluster *cluster);
bool cluster_speaks(const struct cluster *cluster);     /* between the users' `start` and the end of their `stop` */
bool cluster_is_joining(const struct cluster *cluster); /* it may not know all members yet */
bool cluster_is_unknown(const struct cluster *cluster); /* it is restored, and no member may know of it yet */

/* The rest is for the cluster's thread. */

uint64_t cluster_restored_from(const struct cluster *cluster); /* 0: no node; see origin.h */

/* Also schedules gossip_run() for the end of this turn, so do not keep the pointer across turns. */
struct gossip *cluster_gossip(struct cluster *cluster);

/* Returns the current settings, without `keys`. A reload can replace them between two callbacks. */
const struct cluster_settings *cluster_settings(const struct cluster *cluster);

/* Lists the node id at each address of cluster.join (possibly this node's); 0: no reply yet. Returns the count. */
unsigned cluster_seeds(const struct cluster *cluster, uint64_t ids[static GOSSIP_SEEDS_MAX]);

bool cluster_has_other_seed(const struct cluster *cluster); /* a node that is its own only seed has nobody to join */

/* Tells all nodes that an operator has given up this member, until it speaks again. False: out of memory. */
bool cluster_declare_lost(struct cluster *cluster, uint64_t node);

struct log_writer *cluster_log(struct cluster *cluster); /* NULL: no log */

#endif
