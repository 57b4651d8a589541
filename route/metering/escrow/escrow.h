/*
 * Budgets, balances and allowances over all nodes of a cluster (docs/cluster.md). A node spends only rights
 * that it holds. A workspace's home mints them, up to the limit, and lends them. A node returns rights by burning them,
 * which lets the home mint them again.
 *
 * The code is pure, as proto/gossip is, and runs on gossip's thread. service.h puts it into a gateway.
 */
#ifndef ROUTE_METERING_ESCROW_ESCROW_H
#define ROUTE_METERING_ESCROW_ESCROW_H

#include "core/list.h"
#include "core/metrics.h"
#include "proto/gossip/records.h"
#include "route/metering/money/share.h"
#include "route/metering/money/budget.h"

struct escrow;
struct majority;

/* These numbers are part of the wire format. */
enum escrow_message_type {
	ESCROW_BORROW = 0x20,
	ESCROW_LEND = 0x21,
	ESCROW_RECALL = 0x24,
	ESCROW_RETURN = 0x25,
	ESCROW_ALERT = 0x26,
	ESCROW_MOVE = 0x27,
	ESCROW_ANNOUNCE = 0x28,
	ESCROW_WITNESS = 0x29,
};

/* An account as this node's configuration has it. */
struct escrow_terms {
	struct escrow_id id;
	uint64_t workspace; /* a hash of the workspace's id */
	int64_t limit;      /* -1: the limit was removed */
	struct escrow_meter meter;
	/* These are for alerts. scope_id outlives the escrow. If it is NULL, the account keeps the earlier values. */
	const char *scope_id;
	struct latest_caller *_Atomic const *caller; /* of a user's meter; may be NULL */
	enum budget_place place;
	uint32_t alert_percent;
	const budget_calendar_slot *calendar; /* for asking ahead; it outlives the escrow. NULL: UTC */
};

/* A budget has reached a mark; or a balance has fallen, or refused a call. */
struct escrow_alert {
	struct escrow_id id;
	uint64_t workspace;
	struct slice scope_id; /* after that of a user may follow NUL, a team, NUL and a name: struct budget_caller */
	enum budget_place place;
	enum budget_mark mark; /* a balance has BUDGET_FULL only if its unaccounted money has refused a call */
	int64_t limit_nusd, used_nusd, reserved_nusd, lost_nusd;
	bool has_open_top_up; /* of a balance; the service sets it */
};

/* What the escrow asks of this node's meters, and tells them. All but find() may be NULL. */
struct escrow_meters {
	void *context;
	bool (*find)(void *context, const struct escrow_id *id, struct escrow_meter *meter); /* false: it has none */
	/* What absent nodes spent in that window, and never told the account. */
	int64_t (*unreported_nusd)(void *context, const struct escrow_id *id);
	/* What a restored store held of a budget's window in UTC; -1: that is not known. */
	int64_t (*inherited_nusd)(void *context, const struct escrow_id *id);
	/* All nodes' records of a budget now hold so much as unaccounted. */
	void (*unaccounted)(void *context, const struct escrow_id *id, uint64_t workspace, int64_t nusd);
	/* What all nodes have spent of a budget that has no attached meter here. */
	void (*unmetered)(void *context, const struct escrow_id *id, int64_t booked_nusd, int64_t lost_nusd);
};

struct escrow_host {
	void *context;
	uint64_t (*monotonic_ns)(void *context);
	void (*wake)(void *context);                                    /* asks for escrow_run() soon */
	void (*alert)(void *context, const struct escrow_alert *alert); /* at the workspace's home only */
	const struct majority *majority;                                /* NULL: there are never voters */
	struct escrow_meters meters;
};

struct escrow_settings {
	enum cluster_budget mode;
	uint32_t epsilon_percent, max_nodes;
	uint64_t wait_ns;
	uint64_t restored_from;           /* the node whose receipts this one has inherited; 0: none */
	char home[GOSSIP_NAME_BYTES];     /* the home of new workspaces; empty: a seed */
	uint64_t seeds[GOSSIP_SEEDS_MAX]; /* node ids; 0: that seed has not answered yet */
	unsigned seed_count;
	bool awaits_origin; /* it is not known which of the store's spend is this node's own */
	bool served_alone;  /* the store has receipts, and this process is its first in a cluster */
};

/*
 * Creates the escrow. Call before gossip_load(), since it registers the escrow's record classes. NULL: out of memory.
 */
struct escrow *escrow_open(struct gossip *gossip, const struct escrow_host *host);
void escrow_close(struct escrow *escrow); /* no request may be under way */
void escrow_configure(struct escrow *escrow, const struct escrow_settings *settings);

/* Does what is due, and returns when it wants to run again. Call it also after gossip's `progress`. */
uint64_t escrow_run(struct escrow *escrow);
void escrow_receive(struct escrow *escrow, uint64_t from, uint8_t type, struct slice body);

enum escrow_phase {
	ESCROW_SILENT, /* before the start, and after a hand-over: the next process has the rights and homes */
	ESCROW_SERVING,
	ESCROW_DRAINING, /* the node passes its homes to a deputy */
	ESCROW_STOPPING, /* the node also returns its rights */
	ESCROW_LEAVING,  /* like stopping, but the node does not come back */
};
void escrow_set_phase(struct escrow *escrow, enum escrow_phase phase);
bool escrow_settled(struct escrow *escrow); /* stopping or leaving has done its work */

/* A request for rights in several accounts: all of them, or none. */

enum escrow_verdict : uint8_t {
	ESCROW_GRANTED,   /* each amount is promised (share.h) */
	ESCROW_EXHAUSTED, /* the cluster has no more than `spare` */
	ESCROW_ELSEWHERE, /* the rights, or the home, are out of reach */
	ESCROW_HOMELESS,  /* the workspace has no home yet */
	ESCROW_NOT_HERE,  /* this process does not speak for the node */
	ESCROW_NOTED,     /* it was only a forecast */
};

struct escrow_claim {
	struct escrow_terms terms;
	int64_t amount; /* above 0 */
	/* The rest is private to the escrow. */
	struct list link;
	struct escrow_request *request;
	struct escrow_account *account;
	uint64_t ask;    /* the BORROW that includes it */
	int64_t charged; /* once promised: the charge that has to be durable */
	bool promised;
};

struct escrow_request {
	void (*done)(struct escrow_request *request); /* always runs, perhaps before escrow_request_start() returns */
	struct escrow_claim *claims;
	unsigned count;
	uint64_t deadline_ns; /* for other nodes' answers */
	bool is_forecast;     /* a call will ask for so much: done() comes at once, and nothing is promised */
	enum escrow_verdict verdict;
	bool lacks_voters; /* so no node can take over from the home */
	unsigned refused;  /* the index of the claim that was refused */
	int64_t spare;     /* what that claim could have had */
	struct list link;  /* private to the escrow */
};

void escrow_request_start(struct escrow *escrow, struct escrow_request *request);

/* In done(): what dead nodes hold unspent of the claim's account. 0 while its home is dead too. */
int64_t escrow_stranded_nusd(const struct escrow_claim *claim);

enum { ESCROW_STANDING_MAX = 4096 }; /* accounts with a standing share: so many of end users, and so many others */

/* A limit was set or changed, or it has refused a call. */
struct escrow_notice {
	struct escrow_terms terms;
	bool refused;
	bool is_for_unaccounted;       /* the refused call would fit but for the unaccounted money */
	bool has_zone;                 /* some budget of the workspace does */
	bool unused;                   /* only the standing share follows the limit: there is no spend to count */
	bool only_spend;               /* the limit differs between calls, so each brings its own */
	const _Atomic int64_t *credit; /* a balance's limit, which rises without a notice; it outlives the escrow */
	uint8_t told;                  /* enum budget_mark: the marks that need no alert any more */
};
bool escrow_notify(struct escrow *escrow, const struct escrow_notice *notice); /* false: out of memory */

void escrow_show(struct escrow *escrow, const struct escrow_id *id); /* gives a new meter what the records say */

/* Sums over the money accounts whose windows have not ended. A call under two budgets counts in both. */
struct escrow_sums {
	int64_t held_nusd, held_elsewhere_nusd, lent_nusd, lost_nusd;
};

struct escrow_metrics { /* any thread may read them */
	metric held_nusd, lent_nusd, lost_nusd;
	metric accounts, borrows, recalls, refused_elsewhere, malformed;
	struct histogram borrow_ns;
};

struct escrow_sums escrow_sums(const struct escrow *escrow);
const struct escrow_metrics *escrow_metrics(const struct escrow *escrow);

#endif
