/*
 * Checks one account of the workspace `default` against the provider's bill: P1 after every event, and P2 on request.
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
	unsigned start; /* the start of the process that these meters belong to */
	struct escrow_terms terms[2];
	int64_t used[2]; /* kept while the node is down */
	int64_t billed;
	int64_t unsure; /* its further bill for streams that were cut or are under way, which it may only estimate */
	int64_t lent;   /* what others had of its rights when it last stopped */
	bool forfeited;
};

struct audit { /* the world's context */
	struct world *world;
	enum escrow_kind kind;
	int64_t bound;
	int64_t limit;    /* for all later calls, which cannot use a share under a higher limit; 0: limits differ */
	bool overdraws;   /* a node may spend more than its rights */
	unsigned windows; /* 2 where the month ends */
	uint32_t first_day;
	int64_t billed;
	struct audited_node nodes[AUDIT_NODES_MAX];
};

/* What one node's records say about all nodes, in the order of audit->nodes. */
struct books {
	struct node_books {
		int64_t held, block, spent, lost;
	} nodes[AUDIT_NODES_MAX];
	int64_t borrowed[AUDIT_NODES_MAX];
	int64_t lent[AUDIT_NODES_MAX]; /* by its own record, less what each borrower has given back */
	/* The node has a loan that the lender's record lacks. Until records converge, a LEND may just be ahead. */
	bool unfounded[AUDIT_NODES_MAX];
};

void audit_start(struct audit *audit); /* call once the world has started */
struct audited_node *audit_node(struct audit *audit, const struct machine *machine);
bool audit_is_gone(struct audit *audit, const struct audited_node *node);

/* A forfeit at a node that is out of date can release what the gone node had spent and lent, and no more. */
void audit_allow_forfeit(struct audit *audit, struct audited_node *node);

/* A stream has no limit of its own. The provider bills all of it, also if it is cut. */
struct ask *audit_call(struct machine *machine, const char *key, unsigned tokens, bool stream);

int64_t audit_taken(struct audit *audit, unsigned window); /* used and reserved at all nodes */
struct books audit_books(struct audit *audit, const struct machine *machine, unsigned window);
void audit_check_books(struct audit *audit); /* waits until the records converge */

#endif
