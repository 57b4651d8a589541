/*
 * Carries the retention that a workspace keeps (retention/chosen.h) to the nodes that never saw it chosen. For the
 * tenancy's thread. Release 0.4.0 passes all of this on without reading it.
 *
 * One object has a field for each such workspace, with three varints: receipts_days, kept_bytes and hidden_row_ns.
 * A node raises the values whenever it has larger ones, and lowers them once when its own have fallen. So they stay up
 * until the last node has followed a shorter retention.
 */
#ifndef ROUTE_CONTROL_TENANCY_REPLICATION_SHARED_RETENTION_H
#define ROUTE_CONTROL_TENANCY_REPLICATION_SHARED_RETENTION_H

#include "route/control/tenancy/replication/batch.h"

#define SHARED_RETENTION_NAME "retentions" /* No object that has a row can have this name. */

/* During a job, applies the item's object, and then adds to it what this node knows. 0 or -ENOMEM. */
int shared_retention_exchange(struct tenancy *tenancy, struct batch_item *item);

/*
 * A node that has not caught up, or that runs 0.4.0, writes the default into a workspace's row without knowing of a
 * longer retention. So a node that does know says so with a stamp in the workspace's object.
 */
int shared_retention_stamp(const struct tenancy *tenancy, const struct row_change *row, struct object *object);
uint64_t shared_retention_stamp_of(const struct object *object);

/* Keeps the retention over a row that has arrived without a new stamp. False: out of memory. */
bool shared_retention_keep_over(struct tenancy *tenancy, const struct tenant *row);

#endif
