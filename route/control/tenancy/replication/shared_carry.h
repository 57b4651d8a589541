/*
 * Tells every node which stored fields an earlier release has dropped (edits/carry.h). For the tenancy's thread.
 *
 * One object has a field for each such tenant, with the paths. A node fills a field only if nobody has, and otherwise
 * follows it. When the tenant leaves a node's file, that node begins a new epoch with an empty field. The epoch is the
 * high half of the field's stamp, so nothing of an earlier one wins a merge.
 */
#ifndef ROUTE_CONTROL_TENANCY_REPLICATION_SHARED_CARRY_H
#define ROUTE_CONTROL_TENANCY_REPLICATION_SHARED_CARRY_H

#include "route/control/tenancy/replication/batch.h"

#define SHARED_CARRY_NAME "removed-fields" /* No object that has a row can have this name. */

/* During a job, applies the item's object, and then adds to it what this node knows. 0 or -ENOMEM. */
int shared_carry_exchange(struct tenancy *tenancy, struct batch_item *item);

#endif
