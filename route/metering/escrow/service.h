/* The escrow in a gateway: on the cluster's thread, together with the workspaces' payments and their spend by day. */
#ifndef ROUTE_METERING_ESCROW_SERVICE_H
#define ROUTE_METERING_ESCROW_SERVICE_H

#include "route/cluster/rpc.h"
#include "route/metering/escrow/homes.h"
#include "store/ledger.h"

struct cluster;
struct escrow_service;

struct escrow_service_options {
	struct cluster *cluster;
	struct store *store;
	struct escrow_meters meters; /* the two functions below get its context too */
	/* The workspace's id lives as long as the service. */
	void (*alert)(void *context, const char *workspace, const struct escrow_alert *alert);
	int64_t (*booked_nusd)(void *context, struct balance_meter *balance); /* by all nodes' leases; 0: unknown */
};

/*
 * Creates the service that runs the escrow on the cluster's thread. Open before cluster_start(), and close after
 * cluster_stop(). NULL: out of memory.
 */
struct escrow_service *escrow_service_open(const struct escrow_service_options *options);
void escrow_service_close(struct escrow_service *service);

uint64_t escrow_workspace_hash(struct slice id);
void escrow_print_node(const struct cluster *cluster, uint64_t id, struct text *json); /* its name, its id, or null */

/* Returns the service's escrow, which only the cluster's thread may use. */
struct escrow *escrow_of(struct escrow_service *service);

/* These take a lock, so they are for any thread but a shard's. */

/* Adds a workspace that this node serves. `balance` may be NULL, and outlives the service. False: out of memory. */
bool escrow_add_workspace(struct escrow_service *service, const char *id, struct balance_meter *balance);
bool escrow_owns(struct escrow_service *service, const char *workspace);
/* Returns what the other nodes have spent on that day. With day 0: a total that grows as they spend. */
int64_t escrow_spent_elsewhere_nusd(struct escrow_service *service, const char *workspace, uint32_t day);
ledger_each_day escrow_each_day_elsewhere; /* its context is the service */

/* These are for shards. */

enum { ESCROW_PAYMENT_BYTES_MAX = 512 };

struct escrow_payment { /* private to the service until the post is done */
	struct escrow_service *service;
	struct ledger_post *post;
	uint64_t home, begun_ns;
	struct letter message;
	struct timer timer;
	struct cluster_call call;
	uint8_t value[ESCROW_PAYMENT_BYTES_MAX];
};

/*
 * As ledger_post_start(), but at the workspace's home, and 0 means that a majority of the voters has the payment. The
 * result may also be -EHOSTUNREACH, or -EINPROGRESS: the home has it, and it counts unless the home is lost.
 */
void escrow_pay(struct escrow_service *service, struct escrow_payment *payment, struct ledger_post *post);

/* A wait until other nodes have stored what this one has written. */
struct escrow_wait {
	uint64_t barrier, begun_ns;
};

/* An automatic top-up is open from before its webhook is called until it is credited or declined. */
struct escrow_top_up {
	struct shard *shard;
	void (*done)(struct escrow_top_up *top_up);
	struct slice workspace;
	char reference[LEDGER_REFERENCE_BYTES_MAX + 1];
	int64_t amount_nusd;
	enum { ESCROW_TOP_UP_NONE, ESCROW_TOP_UP_NEW, ESCROW_TOP_UP_ASKED } offer; /* what those two describe */
	uint64_t ledger_number; /* of the balance that was found to need a new one */
	int result;
	/* The rest is private to the service. */
	struct letter message;
	struct list link;
	struct escrow_service *service;
	struct escrow_tenant *tenant;
	struct escrow_wait wait;
	bool chosen;
	uint64_t generation; /* of the holder that chose it */
};

/*
 * Sets `reference` and `amount_nusd` to the workspace's open top-up, and opens the offered one if there is none. The
 * result is 0 once a majority of the voters has it; -ENOENT: there is none; -EHOSTUNREACH.
 */
void escrow_top_up_open(struct escrow_service *service, struct escrow_top_up *top_up);
void escrow_top_up_decline(struct escrow_top_up *top_up); /* one that was opened; a payment closes it by itself */

struct escrow_move {
	struct shard *shard;
	void (*done)(struct escrow_move *move);
	struct escrow_rehome rehome;
	bool (*forfeit_runs)(struct cluster *cluster, uint64_t node, uint64_t workspace); /* false: try again */
	/* Out: 0; -EBUSY: the lost node is live; -ETIMEDOUT: a home has not answered, and may still move. */
	int result;
	struct escrow_home home; /* of the workspace, if one was named */
	uint64_t unconfirmed[GOSSIP_MEMBERS_MAX];
	unsigned unconfirmed_count;
	/* The rest is private to the service. */
	struct letter message;
	struct list link;
	struct escrow_service *service;
	uint64_t deadline_ns, barrier;
	bool begun;
};
void escrow_move_start(struct escrow_service *service, struct escrow_move *move);

/*
 * Returns a balance's spend as the leases counted it some seconds ago. The ledger has that much by now, unless lines
 * were lost. Any thread.
 */
int64_t escrow_earlier_booked_nusd(struct escrow_service *service, struct slice workspace);

#endif
