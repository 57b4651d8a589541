/*
 * Holds one account of the workspace `default` against the provider's bill: P1 after every event, and P2 on request.
 * Amounts are nano-USD, or tokens in an allowance.
 */
#ifndef FUZZ_CLUSTER_AUDIT_H
#define FUZZ_CLUSTER_AUDIT_H

#include "fuzz/cluster/world.h"
#include "route/metering/escrow/formats.h"

enum { AUDIT_NODES_MAX = 2 * MACHINES_MAX }; /* a machine loses its disk at most once */

/* A machine with one disk. */
struct audited_node {
	const struct machine *machine; /* NULL: it never ran */
	uint64_t id;
	unsigned start; /* of the process whose meters these are */
	struct escrow_terms terms[2];
	int64_t used[2]; /* which stays while it is down */
	int64_t billed;
	int64_t unsure; /* the whole price of long streams that were cut, or are under way */
};

struct audit { /* the world's context */
	struct world *world;
	enum escrow_kind kind;
	int64_t bound;
	int64_t limit;    /* of all calls from now on, which cannot use a share under a higher one; 0: they differ */
	bool overdraws;   /* a node may spend more than its rights */
	unsigned windows; /* 2 where the month ends */
	uint32_t first_day;
	int64_t billed;
	struct audited_node nodes[AUDIT_NODES_MAX];
};

/* What one node's records say of all, in the order of audit->nodes. */
struct books {
	struct node_books {
		int64_t held, block, spent, lost;
	} nodes[AUDIT_NODES_MAX];
	/* It has a loan that the lender's record lacks. Until the records rest, a LEND may have overtaken that. */
	bool unfounded[AUDIT_NODES_MAX];
};

void audit_start(struct audit *audit); /* once the world has started */
struct audited_node *audit_node(struct audit *audit, const struct machine *machine);
bool audit_is_gone(struct audit *audit, const struct audited_node *node);

/* A stream has no cap, so it extends its reservation as it goes. */
struct ask *audit_call(struct machine *machine, const char *key, unsigned tokens, bool stream);

int64_t audit_taken(struct audit *audit, unsigned window); /* used and reserved at all nodes */
struct books audit_books(struct audit *audit, const struct machine *machine, unsigned window);
void audit_check_books(struct audit *audit); /* waits until the records rest */

#endif
