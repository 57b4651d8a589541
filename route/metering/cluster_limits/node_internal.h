/* What a node's two roles share: borrower.c asks, and home.c decides. */
#ifndef ROUTE_METERING_CLUSTER_LIMITS_NODE_INTERNAL_H
#define ROUTE_METERING_CLUSTER_LIMITS_NODE_INTERNAL_H

#include "core/kconfig.h"
#include "core/timer.h"
#include "core/trie.h"
#include "route/metering/cluster_limits/messages.h"

#define QUOTA_RESEND_NS (50 * NS_PER_MS)
#define QUOTA_SILENCE_NS (10 * NS_PER_S)             /* after which a home forgets a loan and frees its slots */
#define QUOTA_IDLE_NS (LIMIT_DAY_NS + LIMIT_HOUR_NS) /* after which a meter holds nothing, and is freed */

#define QUOTA_KEY(id) slice_of(&(id), sizeof(id))

enum { QUOTA_TRANSFERS = 256 };

struct quota_transfers {
	bool begun, walked;
	uint64_t last_meter; /* where the walk over the meters has got to */
	struct quota_transfer {
		uint64_t meter, resend_ns;
		bool open;
	} slots[QUOTA_TRANSFERS];
};

struct quota_node {
	struct quota_host host;
	uint64_t id, instance, last_loan;
	uint64_t last_announcement; /* not a meter's, since a voter may keep a meter longer than its home does */
	struct limit_time time;     /* read whenever the host calls the node */
	struct timers timers;
	struct list to_self; /* messages */
	uint64_t members[CONFIG_CLUSTER_MAX_NODES], voters[CONFIG_CLUSTER_MAX_NODES];
	unsigned member_count, voter_count;
	struct trie loans, own_meters;   /* as a borrower */
	struct trie grants, home_meters; /* as a home */
	struct quota_transfers transfers;
};

/* node.c */
void quota_read_time(struct quota_node *node);
uint64_t quota_wait_ns(const struct quota_node *node);
bool quota_is_live(const struct quota_node *node, uint64_t id);
bool quota_is_majority(const struct quota_node *node, unsigned voter_count); /* true without voters */
void quota_send(struct quota_node *node, uint64_t to, enum quota_message type, const struct packer *out);
void quota_meter_init(struct limit_meter *meter);
struct quota_amount quota_amount_of_one(const struct quota_ask *ask);
/* Raises `known` to `reported`, within what was granted, and returns by how much. */
struct quota_use quota_use_merge(
	struct quota_use *known, const struct quota_use *reported, const struct quota_amount *granted);
void quota_credit(struct quota_node *node, const struct limit_scope *scope, const struct limit_time *debited,
	const struct quota_use *change);

/* Each message begins with the id of its loan or meter. */
typedef void quota_receiver(struct quota_node *node, uint64_t from, uint64_t id, struct unpacker *in);
quota_receiver quota_on_grant, quota_on_noted, quota_on_count; /* borrower.c */
quota_receiver quota_on_ask, quota_on_report;                  /* home.c */
quota_receiver quota_on_counted;                               /* home_meter.c */
quota_receiver quota_on_transfer, quota_on_transferred;        /* transfer.c */

#endif
