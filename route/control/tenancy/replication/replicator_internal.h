/* State shared by the replicator's files. Everything that is not atomic belongs to the cluster's thread. */
#ifndef ROUTE_CONTROL_TENANCY_REPLICATION_REPLICATOR_INTERNAL_H
#define ROUTE_CONTROL_TENANCY_REPLICATION_REPLICATOR_INTERNAL_H

#include "route/cluster/cluster.h"
#include "route/cluster/rpc.h"
#include "route/control/tenancy/replication/batch.h"
#include "route/control/tenancy/replication/replicator.h"

/* Objects whose records have arrived but are not applied yet. Their senders get no acknowledgement until they are. */
struct arrivals {
	struct trie names;
	struct gossip_hold hold;
	bool held;
};

struct replicator {
	struct tenancy *tenancy;
	struct cluster *cluster;
	bool running;
	atomic_bool joining, behind, has_peers;
	bool may_be_behind;        /* true until the first run, unless this process took over from a running one */
	bool catching_up;          /* after startup, or after the node was stale */
	_Atomic uint64_t fresh_ns; /* when the node last heard a member without having to catch up */
	unsigned jobs;             /* in flight on the tenancy's thread */

	/* New names go to the younger set, so that the older one drains under any load. */
	struct arrivals arrivals[2];
	unsigned older;
	/* How many more times the older set must drain; 0: not all records have arrived. */
	unsigned rounds_to_join, rounds_to_catch_up;
	bool lost_names; /* Names were lost for lack of memory, so all records must be noted again. */
	size_t walk_cursor;
	struct turn_hook work;
	bool busy;     /* a batch is being applied or scanned */
	bool scanning; /* the latest batch was a scan */
	uint64_t retry_at_ns;
	struct batch_cursor scan;
	struct trie unreadable;

	struct list confirming; /* of struct tenancy_ask, the oldest first */

	/* Connections that lack their secret: not requested yet, due for a retry, and requested without success. */
	struct trie secrets_new, secrets_due, secrets_later;
	unsigned secret_fetches, first_fetches, lookups;
	uint64_t secrets_due_at_ns;
};

static inline uint64_t replicator_now_ns(const struct replicator *replicator)
{
	return shard_now_ns(cluster_thread(replicator->cluster));
}

/* replicator.c */
void replicator_add_name(struct replicator *replicator, struct trie *names, struct slice name);
void replicator_work(struct replicator *replicator);
void replicator_note_arrival(struct replicator *replicator, struct slice name);
/* Writes this node's record, unless the records already hold all of `object`. With `seq`, always writes, as urgent. */
int replicator_publish(struct replicator *replicator, const char *name, struct slice object, uint64_t *seq);
void replicator_start_job(
	struct replicator *replicator, struct batch *batch, tenancy_job_run *run, tenancy_job_run *done);
void replicator_end_job(struct replicator *replicator, struct batch *batch); /* frees the batch */

/* replicator_confirm.c: responds to the changes that are confirmed or overdue. */
void replicator_answer_confirmed(struct replicator *replicator);

/* replicator_join.c */
void replicator_open_join(struct replicator *replicator);
void replicator_start_join(struct replicator *replicator);
void replicator_note_round(struct replicator *replicator); /* call when the older arrivals have been applied */
void replicator_note_mark(struct replicator *replicator, const struct gossip_record *record);
void replicator_follow_join(struct replicator *replicator);

/* replicator_fetch.c */
cluster_handler replicator_serve;
void replicator_fetch_secrets(struct replicator *replicator);

#endif
