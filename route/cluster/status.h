/* What operators see of the cluster. */
#ifndef ROUTE_CLUSTER_STATUS_H
#define ROUTE_CLUSTER_STATUS_H

#include "route/cluster/cluster.h"

/* Embedded in its owner, and the cluster's until done() runs on `shard`. */
struct cluster_status {
	struct shard *shard;
	void (*done)(struct cluster_status *status);
	struct text json; /* out: the answer to GET /admin/cluster, to be freed; NULL data: memory is out */
	/* The cluster's own. */
	struct letter message;
	struct cluster *cluster;
};

void cluster_status_start(struct cluster *cluster, struct cluster_status *status);

/* Any thread. The numbers are up to a second old. */
void cluster_metrics_print(const struct cluster *cluster, struct text *text);

#endif
