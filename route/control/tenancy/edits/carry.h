/*
 * When the file declares a stored workspace, team or project, the fields that it omits carry over from the stored row.
 * A field stops carrying over once the file has written it, until the tenant leaves the file. The history therefore has
 * all paths that were written since the tenant was declared, in the form of route/settings/written.h.
 */
#ifndef ROUTE_CONTROL_TENANCY_EDITS_CARRY_H
#define ROUTE_CONTROL_TENANCY_EDITS_CARRY_H

#include "route/control/tenancy/edits/history.h"

/* Two lines of a history's row that are no paths. */
#define CARRY_NOTHING "*" /* The file hid the row before any field carried over. */
#define CARRY_ENDED "-"   /* The tenant has left the file since the cluster was last told. It is the first line. */

/* Returns the paths that the file writes for a tenant. NULL data: it is no declared workspace, team or project. */
struct slice carry_written(const struct tenant *tenant);

/* Returns the name of a tenant's row in the history, and from such a name the tenant in `by_id`, or NULL. */
struct slice carry_row(char memory[static RECORD_ID_BYTES_MAX], enum tenant_kind kind, const char *id);
struct tenant *carry_find(const struct trie by_id[static TENANT_KINDS], struct slice row);

/* Returns the name of the row that has the epoch of `row`. */
struct slice carry_epoch_row(char memory[static RECORD_ID_BYTES_MAX], struct slice row);

/*
 * Returns a reference to the tenant, or to a copy with the fields that carry over. The copy has the tenant as its
 * `original`. NULL: out of memory.
 */
struct tenant *carry_apply(const struct tenant_tables *tables, struct tenant *tenant);

/*
 * A stored workspace replaces the built-in one, but keeps the one setting that the file can give that: users.from_body.
 * The second returns a reference to the row, or to a copy with that setting. NULL: out of memory.
 */
bool carry_lacks_from_body(const struct settings *file, const struct tenant *row);
struct tenant *carry_from_body(const struct settings *file, struct tenant *row);

/* These add paths to a row, and bring all rows up to date with a file. False: out of memory. */
bool carry_add_paths(struct tenancy *tenancy, struct slice row, struct slice paths);
bool carry_remember(struct tenancy *tenancy, const struct settings *file, const struct tenant_index *index);

#endif
