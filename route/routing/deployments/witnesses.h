/*
 * The last two workspaces that saw something happen at a deployment, and when. That is enough to tell when any
 * workspace but a given one last saw it. One shard writes. Any may read, and can misjudge one call by a torn pair.
 */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_WITNESSES_H
#define ROUTE_ROUTING_DEPLOYMENTS_WITNESSES_H

#include "core/metrics.h"

struct witnesses { /* zeroed: none */
	metric last_workspace, last_ns, other_ns;
};

static inline void witnesses_note(struct witnesses *witnesses, uint64_t workspace, uint64_t now_ns)
{
	if (metric_get(&witnesses->last_workspace) != workspace) {
		metric_set(&witnesses->other_ns, metric_get(&witnesses->last_ns));
		metric_set(&witnesses->last_workspace, workspace);
	}
	metric_set(&witnesses->last_ns, now_ns);
}

/* 0: no other workspace has seen it. */
static inline uint64_t witnesses_other_ns(const struct witnesses *witnesses, uint64_t workspace)
{
	return metric_get(
		metric_get(&witnesses->last_workspace) == workspace ? &witnesses->other_ns : &witnesses->last_ns);
}

#endif
