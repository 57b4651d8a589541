/* The members as any thread sees them, without a lock. Only the cluster's thread writes. */
#ifndef ROUTE_CLUSTER_MEMBERS_H
#define ROUTE_CLUSTER_MEMBERS_H

#include "core/kconfig.h"
#include "core/slice.h"

#include <stdatomic.h>

struct cluster;

enum cluster_state { CLUSTER_ALIVE, CLUSTER_SUSPECT, CLUSTER_DEAD, CLUSTER_LEFT, CLUSTER_STATES };

/* It stays readable until cluster_close(), even after the member was forgotten or renamed. */
struct cluster_member {
	uint64_t id;               /* never 0 */
	struct slice name, region; /* each with a NUL behind it; the region may be empty */
	bool same_region;          /* as this node */
	_Atomic(enum cluster_state) state;
	atomic_bool draining;
};

static inline bool cluster_member_is_up(const struct cluster_member *member)
{
	return member->state <= CLUSTER_SUSPECT;
}

const struct cluster_member *cluster_self(const struct cluster *cluster);

/* Lists the members of all states, this node first, and returns their number. */
unsigned cluster_members(
	const struct cluster *cluster, const struct cluster_member *members[static CONFIG_CLUSTER_MAX_NODES]);

/* NULL: unknown. Of several with one name, one that is up comes first. */
const struct cluster_member *cluster_member_by_id(const struct cluster *cluster, uint64_t id);
const struct cluster_member *cluster_member_by_name(const struct cluster *cluster, struct slice name);

/*
 * The rendezvous owner of `hash` among the members of `region` (NULL data: of all regions) that are up and do not
 * drain. All nodes must compute `hash` alike. NULL: there is none.
 */
const struct cluster_member *cluster_owner(const struct cluster *cluster, struct slice region, uint64_t hash);

/* When another node was last heard, in monotonic time; at first, when this one started. */
uint64_t cluster_last_heard_ns(const struct cluster *cluster);

#endif
