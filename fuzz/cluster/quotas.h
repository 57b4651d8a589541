/* The world of the workload `quotas`: quotas.c makes its history, and quotas_bounds.c checks it. */
#ifndef FUZZ_CLUSTER_QUOTAS_H
#define FUZZ_CLUSTER_QUOTAS_H

#include "core/rand.h"
#include "core/timer.h"
#include "fuzz/cluster/workload.h"
#include "route/metering/cluster_limits/lease_cache.h"

enum { NODES_MAX = 5, SHARDS_MAX = 64, ADMISSIONS_MAX = 1 << 16, TOKENS_MAX = 50, BURST_CALLS = 40, SHARES = 16 };

enum story {
	STEADY,
	LIMIT_CHANGES,
	WITHIN_LIMIT, /* a renewal under 60 % of the limit */
	LOSSY,        /* this and later stories lose messages */
	HOME_MOVES,
	HOME_CRASHES,
	HAND_OVER, /* the home hands over after a member has gone */
	RENEWAL,   /* each node stops and starts in turn */
	CUT_OFF,
	TAKEOVER, /* the home, and perhaps one more node, dies or is cut off, and a majority replaces it */
	STORIES
};

#define SETTLED_NS (8 * NS_PER_S) /* after this, no call or lease has an earlier limit */
#define HOME_LEASE_NS (3 * NS_PER_S)

struct quota_machine {
	struct quota_world *world;
	uint64_t id, offset_ns, drift_ppm;
	struct quota_node *core; /* NULL: the node is down */
	struct timer run;
	uint64_t news_ns;             /* when the node learns of the home's last move */
	uint64_t stops, in_flight[2]; /* in_flight is indexed by whether the calls were cut off */
	bool draining;
	bool in_minority; /* of a TAKEOVER */
	struct worker {
		struct quota_machine *node;
		struct quota_lease_cache cache;
	} *workers;
};

struct quota_world {
	struct rand rand;
	struct timers timers;
	uint64_t now_ns;
	enum story story;
	enum limit_kind kind;
	uint64_t limit, first_limit, delay_ns, loss_percent, flood_ns, event_ns, end_ns;
	uint64_t retry_ns;   /* from the last decision */
	uint32_t generation; /* the first node is the home in even ones, and the second in odd ones */
	unsigned boots, renewed, voter_count;
	uint64_t takeover_ns; /* 0: none yet */
	uint64_t unheard_ns;
	bool deaf_successor;
	uint64_t hiccup_ns;      /* the delay of the first grants */
	uint64_t stall_until_ns; /* until then no grant arrives, so calls give up */
	struct cluster_settings settings;
	unsigned node_count, shard_count;
	struct quota_machine nodes[NODES_MAX];
	struct timer demand, tick, change;
	uint64_t events;
	struct admission {
		uint64_t at_ns, cost;
		const struct quota_machine *node;
		bool cut_off;
	} admissions[ADMISSIONS_MAX];
	uint64_t admitted, hash;
};

/* Ends the history as a failure unless the condition holds. */
void quotas_expect(struct quota_world *world, bool holds, const char *what, uint64_t found, uint64_t bound);

/* The most that may be admitted at that time, by the home or by nodes that are cut off from it. */
uint64_t quotas_bound_at(const struct quota_world *world, uint64_t at_ns, bool cut_off);

/* Whether earlier calls may still fill a per-minute limit, since each move of the home makes them count longer. */
bool quotas_may_linger(const struct quota_world *world);

/* Checks all admissions of a history that has ended. */
void quotas_check(struct quota_world *world);

#endif
