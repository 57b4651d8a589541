/*
 * In a cluster, money has to fit this node's rights too (route/metering/escrow). The owner shard has them promised
 * before it reserves, and ends the promise afterwards. Where a share has no room, the call waits for the cluster's
 * thread.
 */
#ifndef ROUTE_METERING_LIMITS_RIGHTS_H
#define ROUTE_METERING_LIMITS_RIGHTS_H

#include "route/metering/limits/shard.h"

enum escrow_verdict : uint8_t; /* route/metering/escrow/escrow.h */

/* Embedded in a request or an extension. */
struct limit_rights {
	struct limit_shard *owner;
	const struct limit_subject *subject;
	void (*done)(struct limit_rights *rights); /* when take() returned 0 */
	uint32_t moment;
	/* In: the most that is wanted. Out: what is promised. Free tokens lower both amounts. */
	uint32_t lease; /* further calls of the same price, as many as need no borrowing */
	int64_t nusd, balance_nusd;
	const struct lone_claim *lone; /* takes the place of `nusd` in each budget; may be NULL */
	const struct allowance *allowance;
	uint64_t tokens;
	uint64_t begun_ns;              /* 0 until the first wait */
	uint64_t waited_ns;             /* for leases: a call's candidates share one lease_wait_ms */
	struct budget_refusal *refusal; /* gets the reason; may be NULL */
	bool is_fallback;               /* then `refusal` has a reason, which only money out of reach replaces */
	bool granted;
	bool stays_out_of_reach; /* no takeover can bring back the money that its last refusal lacked */
	/* Between the owner shard and the cluster's thread. */
	bool drawing; /* free tokens come first */
	enum escrow_verdict verdict;
	uint8_t refused;                  /* the index of the claim that was refused */
	enum escrow_verdict free_verdict; /* of the free tokens, if they would have paid for all */
	int64_t spare;
	int64_t batches_nusd;  /* what all nodes' batches hold of the account that refused */
	int64_t stranded_nusd; /* what dead nodes hold of it unspent, if it is out of reach */
	uint64_t wanted_tokens;
	struct letter message;
	struct timer retry;
};

static inline void limit_rights_init(struct limit_rights *rights, struct limit_shard *owner,
	const struct limit_subject *subject, uint32_t moment, void (*done)(struct limit_rights *rights))
{
	rights->owner = owner;
	rights->subject = subject;
	rights->moment = moment;
	rights->done = done;
	rights->lone = NULL;
	rights->begun_ns = rights->waited_ns = 0;
	rights->stranded_nusd = 0;
	rights->is_fallback = rights->stays_out_of_reach = false;
}

/* Claims free tokens and money of this node's leases, on the owner shard. 1: ->granted is set; 0: done() follows. */
int limit_rights_take(struct limit_rights *rights);
void limit_rights_end(struct limit_rights *rights); /* ends the promises of granted rights */

/* Reports a refusal to the workspace's home, which sends alerts and reloads balances. */
void limit_rights_refused(const struct limit_rights *rights, const struct limit_subject *subject,
	const struct budget_refusal *refusal, int64_t nusd);

#endif
