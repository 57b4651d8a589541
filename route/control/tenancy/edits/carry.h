/*
 * When the file declares a stored workspace, team or project, the fields that it omits carry over from the stored row.
 *
 * Earlier releases dropped a stored value once a file had named its field. What was dropped at the upgrade stays so,
 * until the tenant leaves the file. The history has those paths, in the form of route/settings/written.h.
 */
#ifndef ROUTE_CONTROL_TENANCY_EDITS_CARRY_H
#define ROUTE_CONTROL_TENANCY_EDITS_CARRY_H

#include "route/control/tenancy/edits/history.h"

/* Lines of a history's row that are no paths. */
#define CARRY_NOTHING "*" /* The file hid the row before any field carried over. */
#define CARRY_ENDED "-"   /* The tenant has left the file since the cluster was last told. It is the only line. */
#define CARRY_FIXED "="   /* The first line. Without it, the row also has the paths that the file writes. */

/* Returns the paths that the file writes for a tenant. NULL data: it is no declared workspace, team or project. */
struct slice carry_written(const struct tenant *tenant);

/* Returns the name of a tenant's row in the history, and from such a name the tenant in `by_id`, or NULL. */
struct slice carry_row(char memory[static RECORD_ID_BYTES_MAX], enum tenant_kind kind, const char *id);
struct tenant *carry_find(const struct trie by_id[static TENANT_KINDS], struct slice row);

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

/* These set a row to `paths` without `except`, and bring all rows up to date with a file. False: out of memory. */
bool carry_set_dropped(struct tenancy *tenancy, struct slice row, struct slice paths, struct slice except);
bool carry_remember(struct tenancy *tenancy, const struct settings *file, const struct tenant_index *index);

#endif
