/* State shared by the files of this folder. */
#ifndef ROUTE_CLUSTER_MAJORITY_INTERNAL_H
#define ROUTE_CLUSTER_MAJORITY_INTERNAL_H

#include "core/clock.h"
#include "route/cluster/majority/formats.h"

#define GRANT_NS (MAJORITY_GRANT_MS * NS_PER_MS)

enum { SILENT_MAX = 32 };

/* Pledged nodes whose grants have run out at one voter. */
struct majority_silent {
	unsigned count;
	uint64_t ids[SILENT_MAX];
};

/* What this node has from one voter, which may be itself. */
struct majority_link {
	uint64_t voter;
	uint64_t asked_ns, answered_ns;
	uint64_t waiting_ns; /* when the oldest unanswered request was sent; 0: there is none */
	uint64_t until_ns;   /* the end of its grant */
	bool cannot_store;   /* so its latest answer said */
	struct majority_silent silent;
};

struct majority {
	struct gossip *gossip;
	struct majority_host host;
	uint64_t self, now_ns;
	uint64_t started_ns; /* 0: the records are still being loaded */
	uint64_t ran_ns;

	struct majority_state state;
	struct majority_record own; /* own.state lies in `encoded` */
	char encoded[MAJORITY_STATE_BYTES_MAX];
	uint64_t written_seq; /* own record, while it is not durable; else 0 */
	struct {
		uint64_t number;
		bool leased;
	} told;

	/* The lease: links[i] belongs to state.voters.ids[i]. */
	struct majority_link links[MAJORITY_VOTERS_MAX];
	uint64_t unleased_ns; /* the last time that this node was without it */

	/* As a voter. */
	struct {
		uint64_t node, until_ns;
	} grants[GOSSIP_MEMBERS_MAX];
	uint64_t voters_known_ns;
	struct majority_silent silent;
	uint64_t silent_grew_ns;
	struct settling {
		uint64_t due_ns; /* of the next catch-up; 0: no majority is seen to know the voters yet */
		bool fetches;
	} settling;

	/* As a proposer. */
	struct majority_ballot highest;
	uint64_t highest_ns, wanted_ns; /* when that ballot was first seen; since when there is something to propose */
	struct {
		uint64_t node, until_ns;
		bool votes;
	} change;
};

static inline unsigned majority_of(unsigned count)
{
	return count / 2 + 1;
}

/* majority.c */
void majority_adopt(struct majority *majority, const struct majority_state *state);
const struct gossip_record *majority_first_record(const struct majority *majority);
bool majority_pledged(const struct majority *majority, uint64_t node, uint64_t pledge);

/* lease.c */
void majority_relink(struct majority *majority, bool new_epoch);
void majority_renew(struct majority *majority);
bool majority_granted(const struct majority *majority, uint64_t node); /* a grant of this node may be running */
uint64_t majority_find_missed(const struct majority *majority);        /* a node that a majority misses, or 0 */
void majority_on_lease_message(struct majority *majority, uint64_t from, uint8_t type, struct slice body);

/* storage.c. It changes `own`, which the caller writes. */
void majority_settle(struct majority *majority);

/* vote.c. It changes `own`, which the caller writes. */
void majority_vote(struct majority *majority);

/* proposals.c */
bool majority_proposal(const struct majority *majority, struct majority_decree *decree); /* false: nothing to propose */
/* The nodes that any member's `join` names. Returns false until each of them has heard from all of its own list. */
bool majority_find_first(const struct majority *majority, struct majority_voters *voters);

#endif
