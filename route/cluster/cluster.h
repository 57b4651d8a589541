/*
 * This node's part in a cluster: one thread that gives proto/gossip its sockets, its storage and its time. Rooms above
 * add themselves as users, and shards reach those by messages to cluster_thread(). Without cluster.enabled there is no
 * `struct cluster`. See also members.h and rpc.h; lifecycle.h opens and closes it.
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
	CLUSTER_STOP_LEAVE,    /* the same, but for good */
	CLUSTER_STOP_HANDOVER, /* new calls wait and old ones go on; the next process takes over id and records */
};

/* Any callback may be NULL. All but `metrics` run on the cluster's thread. */
struct cluster_user {
	void *context;
	uint8_t first_message, last_message; /* the types that `message` gets, from GOSSIP_HOST_MESSAGE_MIN on */
	void (*message)(void *context, const struct gossip_member *from, uint8_t type, struct slice body);
	/* The node begins to speak: after the start, and again after a hand-over that failed. */
	void (*start)(void *context);
	void (*tick)(void *context);
	void (*member_changed)(void *context, const struct gossip_member *member);
	void (*progress)(void *context); /* as in struct gossip_host */
	void (*drain)(void *context);    /* calls are still in flight */
	/*
	 * Asked every few milliseconds until it is true, for some seconds at most. What was written by then is synced
	 * and sent. After that the node is silent: ticks end and writes reach nobody, but messages from shards still
	 * arrive.
	 */
	bool (*stop)(void *context, enum cluster_stop why);
	/* Appends members of the answer to GET /admin/cluster, each with a comma before it. */
	void (*status)(void *context, struct text *json);
	void (*metrics)(void *context, struct text *text); /* on any thread */
};

/*
 * Copies it. This, gossip_register() and cluster_serve() are for the control thread, before cluster_start(). That loads
 * the stored records, so `changed` runs for them on the control thread.
 */
void cluster_add_user(struct cluster *cluster, const struct cluster_user *user);

/* Any thread. */
struct shard *cluster_thread(struct cluster *cluster);
bool cluster_speaks(const struct cluster *cluster); /* between the users' `start` and the end of their `stop` */
/* The id of the node whose backup this store was restored from; 0: it never was. A restored store is a new node. */
uint64_t cluster_restored_from(const struct cluster *cluster);

/* The rest is for the cluster's thread. */

/* Also has gossip_run() called at the end of this turn, so ask again in each turn. */
struct gossip *cluster_gossip(struct cluster *cluster);

/* The current ones, without `keys`. A reload replaces them between two callbacks. */
const struct cluster_settings *cluster_settings(const struct cluster *cluster);

/* The node behind each address of cluster.join, which may be this one; 0: it has not answered yet. */
unsigned cluster_seeds(const struct cluster *cluster, uint64_t ids[static GOSSIP_SEEDS_MAX]);

struct log_writer *cluster_log(struct cluster *cluster); /* NULL: no log */

#endif
