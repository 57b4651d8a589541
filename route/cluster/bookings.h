/*
 * Which node books a batch. A restored store has the batches that were under way in its backup, and the node that was
 * backed up may have booked them since, or may still run. So each node notes the batches that it begins to book.
 */
#ifndef ROUTE_CLUSTER_BOOKINGS_H
#define ROUTE_CLUSTER_BOOKINGS_H

#include "core/ulid.h"
#include "route/cluster/cluster.h"

enum booking_turn {
	BOOKING_HERE,
	BOOKING_ELSEWHERE, /* another node has booked it, or will */
	BOOKING_UNDECIDED, /* ask again later */
};

struct booking_question {
	struct shard *shard; /* on which done() runs */
	void (*done)(struct booking_question *question);
	struct ulid job;
	struct slice key_id;
	uint64_t creator; /* the node that created the batch; 0: none is known */
	bool begins;      /* the booking follows, if it is this node's */
	enum booking_turn answer;
	struct cluster *cluster;
	struct letter message;
};

void cluster_ask_who_books(struct cluster *cluster, struct booking_question *question);

#endif
