/* Between the replicator's files. All of it is the cluster thread's, but for what is atomic. */
#ifndef ROUTE_CONTROL_TENANCY_REPLICATION_REPLICATOR_INTERNAL_H
#define ROUTE_CONTROL_TENANCY_REPLICATION_REPLICATOR_INTERNAL_H

#include "route/cluster/cluster.h"
#include "route/cluster/rpc.h"
#include "route/control/tenancy/replication/batch.h"
#include "route/control/tenancy/replication/replicator.h"

enum { CLASS_KEY = 1, CLASS_OBJECT = 2 };

/* Objects whose records came and are not applied yet. Their senders get no acknowledgement until they are. */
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
	bool may_be_behind;        /* until it first runs, unless it takes over from a process that ran till now */
	bool catching_up;          /* after a start, or after it was stale */
	_Atomic uint64_t fresh_ns; /* when it last heard a member without having to catch up */
	unsigned jobs;             /* at the tenancy's thread */

	/* New names go to the younger set, so that the older one gets empty under any load. */
	struct arrivals arrivals[2];
	unsigned older;
	/* How often the older set has yet to get empty; 0: the records are not all here. */
	unsigned rounds_to_join, rounds_to_catch_up;
	bool lost_names; /* for lack of memory: all records have to be noted again */
	size_t walk_cursor;
	struct turn_hook work;
	bool busy;     /* a batch is being applied or scanned */
	bool scanning; /* the latest batch was a scan */
	uint64_t retry_at_ns;
	struct batch_cursor scan;
	struct trie unreadable;

	struct list confirming; /* of struct tenancy_ask, the oldest first */

	/* Connections that lack their secret: not asked for yet, due again, and asked for in vain. */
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
/* Writes this node's record, unless the records hold all of `object`; with `seq` always, and as urgent. */
int replicator_publish(struct replicator *replicator, const char *name, struct slice object, uint64_t *seq);
void replicator_start_job(
	struct replicator *replicator, struct batch *batch, tenancy_job_run *run, tenancy_job_run *done);
void replicator_end_job(struct replicator *replicator, struct batch *batch); /* frees it */

/* replicator_confirm.c: answers the questions that are confirmed or overdue. */
void replicator_answer_confirmed(struct replicator *replicator);

/* replicator_join.c */
void replicator_open_join(struct replicator *replicator);
void replicator_start_join(struct replicator *replicator);
void replicator_note_round(struct replicator *replicator); /* the older arrivals are applied */
void replicator_note_mark(struct replicator *replicator, const struct gossip_record *record);
void replicator_follow_join(struct replicator *replicator);

/* replicator_fetch.c */
cluster_handler replicator_serve;
void replicator_fetch_secrets(struct replicator *replicator);

#endif
