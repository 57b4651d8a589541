/*
 * The last two workspaces that saw something happen at a deployment, and when. That is enough to tell when any
 * workspace but a given one last saw it. One shard writes. Any may read, and can misjudge one call by a torn pair.
 */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_RECENT_WORKSPACES_H
#define ROUTE_ROUTING_DEPLOYMENTS_RECENT_WORKSPACES_H

#include "core/metrics.h"

struct recent_workspaces { /* zeroed: none */
	metric last_workspace, last_ns, other_ns;
};

static inline void recent_workspaces_note(struct recent_workspaces *recent, uint64_t workspace, uint64_t now_ns)
{
	if (metric_get(&recent->last_workspace) != workspace) {
		metric_set(&recent->other_ns, metric_get(&recent->last_ns));
		metric_set(&recent->last_workspace, workspace);
	}
	metric_set(&recent->last_ns, now_ns);
}

/* 0: no other workspace has seen it. */
static inline uint64_t recent_workspaces_other_ns(const struct recent_workspaces *recent, uint64_t workspace)
{
	return metric_get(metric_get(&recent->last_workspace) == workspace ? &recent->other_ns : &recent->last_ns);
}

#endif
