/*
 * Opening and closing a node's part in a cluster. The calls are the control thread's, unless they say otherwise.
 *
 *   cluster_open() -> users register -> cluster_start() -> cluster_speak()
 *   -> cluster_drain() -> cluster_drained() -> cluster_stop() -> cluster_close()
 *
 * Only one process may speak for a node id. In a hand-over the old one calls cluster_pause() and waits for
 * cluster_paused(). Then it calls cluster_retire(), or cluster_speak() if the new one failed. A process neither
 * sends nor commits before cluster_speak(), so the old one's memory is still current in that case.
 */
#ifndef ROUTE_CLUSTER_LIFECYCLE_H
#define ROUTE_CLUSTER_LIFECYCLE_H

#include "route/cluster/cluster.h"

struct cluster_sockets {
	int datagrams, listener; /* -1: none */
};

struct cluster_options {
	const struct cluster_settings *settings; /* this and the next two are read by cluster_open() alone */
	const char *name, *region;               /* the region may be NULL */
	const struct cluster_sockets *inherited; /* they go over to the cluster; NULL: none */
	struct store *store;
	struct log *log; /* NULL: no log */
	uint32_t ring_without;
	bool (*shards_drained)(void *context); /* runs on the cluster's thread */
	void *context;
};

/* After a failure too, *cluster is drained, stopped and closed as usual unless it is NULL. */
int cluster_open(struct cluster **cluster, const struct cluster_options *options, char *why, size_t why_bytes);

/* Loads the stored records and starts the thread. */
struct resolver;
int cluster_start(struct cluster *cluster, struct resolver *resolver, char *why, size_t why_bytes);

/* Copies the settings that a reload can change. 0 or -ENOMEM. */
int cluster_reload(struct cluster *cluster, const struct cluster_settings *settings);

void cluster_speak(struct cluster *cluster); /* any thread; also gives up a pause that has not been reached */
void cluster_pause(struct cluster *cluster);
bool cluster_paused(const struct cluster *cluster);
void cluster_retire(struct cluster *cluster);
struct cluster_sockets cluster_sockets(const struct cluster *cluster); /* until it retires or drains */

void cluster_leave(struct cluster *cluster); /* any thread: the next drain is for good */
void cluster_drain(struct cluster *cluster);
bool cluster_drained(const struct cluster *cluster);

void cluster_stop(struct cluster *cluster);  /* before the resolver and the store close */
void cluster_close(struct cluster *cluster); /* after them; NULL is nothing */

#endif
