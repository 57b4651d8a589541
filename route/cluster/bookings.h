/*
 * Which node books a batch. A restored store has the batches that were under way in its backup, and the node that was
 * backed up may have booked them since, or may still run. So a job's id names its node, and each node tells the others
 * of a booking before its first receipt. Whoever knows of those receipts then knows of the booking, and does not repeat
 * it. Of several stores from one backup, the first to begin books the batch, or else the one with the lowest id.
 */
#ifndef ROUTE_CLUSTER_BOOKINGS_H
#define ROUTE_CLUSTER_BOOKINGS_H

#include "core/ulid.h"
#include "route/cluster/cluster.h"

enum { BOOKING_TAG_AT = 6 }; /* the first random byte of an id */

/* The node is 0 outside a cluster. Release 0.3.0 has random bytes there. */
static inline void booking_tag(struct ulid *job, uint64_t node)
{
	for (unsigned i = 0; i < 4; i++)
		job->bytes[BOOKING_TAG_AT + i] = (uint8_t)(node >> 8 * i);
}

static inline bool booking_has_tag(const struct ulid *job, uint64_t node)
{
	struct ulid tagged = *job;

	booking_tag(&tagged, node);
	return memcmp(&tagged, job, sizeof(tagged)) == 0;
}

enum booking_turn {
	BOOKING_HERE,
	BOOKING_DONE,      /* by any node, and the others will know */
	BOOKING_ELSEWHERE, /* another node holds its money, and books it unless it is lost */
	BOOKING_UNDECIDED,
};

enum booking_stage {
	BOOKING_FOLLOWS, /* this node is about to ask the provider */
	BOOKING_BEGINS,  /* it is about to write receipts; the answer may take seconds */
	BOOKING_ENDED,   /* it has committed all of them */
};

struct booking_question {
	struct shard *shard; /* on which done() runs */
	void (*done)(struct booking_question *question);
	struct ulid job;
	struct slice key_id;
	enum booking_stage stage;
	bool has_part; /* this store has begun the booking, perhaps under an earlier id */
	enum booking_turn answer;
	/* The rest is private, and zeroed at first. */
	struct cluster *cluster;
	struct letter message;
	struct timer timer;
	uint64_t deadline_ns, brought_seq, begun_seq;
	bool catches_up;
};

void cluster_ask_who_books(struct cluster *cluster, struct booking_question *question);

#endif
