/*
 * What a recommendation changes: some settings of one target. This module works out where the change belongs, and the
 * PATCH that makes or undoes it. A change of the file is made by tools/tollgate/editor/file_change.c. Pure.
 */
#ifndef ROUTE_ADMIN_RECOMMENDATIONS_CHANGE_H
#define ROUTE_ADMIN_RECOMMENDATIONS_CHANGE_H

#include "core/config_tree.h"
#include "route/control/snapshot/snapshot.h"

/* The values are stored, and the first three are those of enum tenant_kind. */
enum change_target { TARGET_KEY, TARGET_TEAM, TARGET_WORKSPACE, TARGET_MODEL, TARGET_ROUTING, TARGETS };

extern const char *const change_target_names[TARGETS]; /* in the file, and after /admin/ */

#define CHANGE_UNDO_END '\x1e' /* neither JSON nor YAML can contain it */

/* Follows the path of a setting, in the refusal of an undo. */
#define CHANGE_SINCE_APPLIED                                                                                           \
	" has been changed since the recommendation was applied, so nothing was undone. To leave it as it is, have the decision forgotten."

struct change {
	enum change_target target;
	bool in_file;        /* otherwise the admin API makes the change */
	char id[256];        /* of the tenant or the model */
	char settings[4096]; /* a line each, for change_next(); empty: there is nothing to change */
	char undo[6144];     /* what was there before, in parts that CHANGE_UNDO_END ends; empty: nothing was changed */
};

struct change_setting {
	bool append;        /* the value is one more item of a list */
	struct slice path;  /* steps, with spaces between them: see change_step() */
	struct slice value; /* JSON */
};

bool change_add(struct change *change, const struct change_setting *setting); /* false: it does not fit */
bool change_next(struct slice *lines, struct change_setting *setting);
void change_print_path(const struct change *change, struct slice path, struct text *text); /* "models[a].fallback" */

bool change_needs_file(const struct change *change, const struct snapshot *snapshot);
bool change_holds(const struct change *change, const struct snapshot *snapshot); /* all its settings are in effect */

/*
 * These write a PATCH body, and the first also writes change->undo. They return 0, -ENOMEM, -ENOENT if the target is
 * gone, or -E2BIG. The second returns -ESTALE if a setting has been changed since, and then sets *path.
 */
int change_write_patch(struct change *change, const struct snapshot *snapshot, struct text *patch);
int change_write_undo(
	const struct change *change, const struct snapshot *snapshot, struct text *patch, struct slice *path);

/* ---- for trees of settings ---- */

/* A step is a member's name, an item's index, or NAME=VALUE for the only item that has this member. NULL: none. */
struct config_entry *change_step(const struct config_node *node, struct slice step);
bool change_picks_item(struct slice path); /* in any of its steps */

/* Numbers and times are compared by value, and a member that is null or empty counts as absent. */
bool change_values_equal(const struct config_node *a, const struct config_node *b);
struct config_entry *change_find_item(const struct config_node *list, const struct config_node *value); /* the last */

#endif
