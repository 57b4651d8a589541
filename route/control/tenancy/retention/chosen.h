/*
 * A default never shortens a retention that somebody chose, since what is erased cannot be brought back. Where a
 * workspace's settings leave `receipts_days` or `kept_bytes` to the default, it keeps the larger value that it had.
 */
#ifndef ROUTE_CONTROL_TENANCY_RETENTION_CHOSEN_H
#define ROUTE_CONTROL_TENANCY_RETENTION_CHOSEN_H

#include "route/control/tenancy/tables.h"

struct chosen_retention {
	uint64_t receipts_days, kept_bytes;
	uint64_t hidden_row_ns; /* the updated_ns of the last stored row whose defaults were no choice; 0: none */
};

struct retention_history {
	struct chosen_retention own;    /* what the workspace has had on this node */
	struct chosen_retention peak;   /* the largest `own` since the last exchange with the cluster */
	struct chosen_retention shared; /* what it has had in the cluster: see replication/shared_retention.h */
};

struct chosen_retention chosen_retention_max(struct chosen_retention a, struct chosen_retention b);
bool chosen_retention_is_long(struct chosen_retention chosen); /* whether it exceeds a default */

/* These return zeros for an unknown workspace. The second has the largest values that the tables know of. */
struct retention_history chosen_retention_history(const struct tenant_tables *tables, struct slice id);
struct chosen_retention chosen_retention_find(const struct tenant_tables *tables, struct slice id);

/* These note a whole history in the tables, or its `own`. False: out of memory. */
bool chosen_retention_put_history(
	struct tenant_tables *tables, struct slice id, const struct retention_history *history);
bool chosen_retention_put(struct tenant_tables *tables, struct slice id, struct chosen_retention chosen);

/* Borrows the workspace, or returns a copy that keeps more and has it as its `original`. NULL: out of memory. */
struct tenant *chosen_retention_apply(const struct tenant_tables *tables, struct tenant *workspace);

/* Gives a new stored workspace what an earlier one with its id had, where its own settings leave that to the default.
 */
void chosen_retention_inherit(
	const struct tenant_tables *tables, struct slice id, struct workspace_settings *workspace);

#endif
