/*
 * Tells the nodes that never saw an earlier file which fields of a stored tenant no longer carry over (edits/carry.h).
 * For the tenancy's thread.
 *
 * One object has a field for each such tenant, with the paths that a file once wrote and now omits. A path that a file
 * still writes is left out, since another node may not have that file yet. A node adds the paths that it knows.
 *
 * When the tenant leaves a node's file, that node begins a new epoch with an empty field. The epoch is the high half of
 * the field's stamp, so nothing of an earlier one wins a merge. A node that learns of a later epoch forgets its paths.
 * Its file is then doubtful, since it may be from before the tenant left, so its paths are not remembered either.
 */
#ifndef ROUTE_CONTROL_TENANCY_REPLICATION_SHARED_CARRY_H
#define ROUTE_CONTROL_TENANCY_REPLICATION_SHARED_CARRY_H

#include "route/control/tenancy/replication/batch.h"

#define SHARED_CARRY_NAME "removed-fields" /* No object that has a row can have this name. */

/* During a job, applies the item's object, and then adds to it what this node knows. 0 or -ENOMEM. */
int shared_carry_exchange(struct tenancy *tenancy, struct batch_item *item);

#endif
