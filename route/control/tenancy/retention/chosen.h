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
	uint64_t left_ns;               /* as in struct workspace_settings */
};

struct chosen_retention chosen_retention_max(struct chosen_retention a, struct chosen_retention b);
bool chosen_retention_is_long(struct chosen_retention chosen); /* whether it exceeds a default */

/* These return a workspace's history of retentions, and its longest known retention; zeros for an unknown one. */
struct retention_history chosen_retention_history(const struct tenant_tables *tables, struct slice id);
struct chosen_retention chosen_retention_find(const struct tenant_tables *tables, struct slice id);

/* These note a whole history in the tables, or its `own`. False: out of memory. */
bool chosen_retention_put_history(
	struct tenant_tables *tables, struct slice id, const struct retention_history *history);
bool chosen_retention_put(struct tenant_tables *tables, struct slice id, struct chosen_retention chosen);

/*
 * Returns a reference to the workspace, or to a copy with the longer retention that was chosen earlier, and with
 * its `left_ns`. The copy has the workspace as its `original`. NULL: out of memory.
 */
struct tenant *chosen_retention_apply(const struct tenant_tables *tables, struct tenant *workspace);

/* Gives a new workspace the longer retention of an earlier one with its id, unless it sets its own. */
void chosen_retention_inherit(
	const struct tenant_tables *tables, struct slice id, struct workspace_settings *workspace);

#endif
