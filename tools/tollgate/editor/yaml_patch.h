/*
 * Changes one setting in a YAML text, and takes that back. All other bytes stay, so comments, layout and variables do.
 * Paths are those of route/admin/recommendations/change.h. Pure. Everything is allocated in `memory`.
 */
#ifndef TOOLS_TOLLGATE_EDITOR_YAML_PATCH_H
#define TOOLS_TOLLGATE_EDITOR_YAML_PATCH_H

#include "core/config_tree.h"
#include "core/text.h"

enum { YAML_STEPS_MAX = 8 };

struct yaml_patch {
	struct slice text;
	struct config_memory *memory;
	config_lookup *lookup; /* for variables, which may stand in what a path picks an item by */
	const char *problem;   /* why a function returned false; it follows the setting's name in a sentence */
};

struct yaml_setting {
	struct slice path;
	struct slice value; /* from yaml_print() */
	bool append;
	bool replaces_variable; /* otherwise a value that comes from a variable is left alone */
};

/* The tree of the present text; with `verbatim`, variables stay as they are written. NULL: see `problem`. */
struct config_node *yaml_read(struct yaml_patch *patch, bool verbatim);

/* Prints a value on one line. Unless `has_variables`, a "${" in it stays text. NULL data: out of memory. */
struct slice yaml_print(struct yaml_patch *patch, const struct config_node *value, bool has_variables);

/* Writes to `undo` what yaml_take_back() needs, which is nothing if a list has the item already. */
bool yaml_put(struct yaml_patch *patch, const struct yaml_setting *setting, struct text *undo);

/* Adds an item to the list at setting->path, before the one that `step` picks. */
bool yaml_put_before(
	struct yaml_patch *patch, const struct yaml_setting *setting, struct slice step, struct text *undo);

/* Removes a member or an item. One that is not there is no error. */
bool yaml_remove(struct yaml_patch *patch, struct slice path);

/*
 * Does what yaml_remove() would do for the first paths, in one pass, as far as they are "LIST NAME=VALUE" of one list.
 * Returns how many those were. With 0 the text is as it was, and the first path is left to yaml_remove().
 */
size_t yaml_remove_items(struct yaml_patch *patch, const struct slice *paths, size_t count);

/* Fails if the setting no longer has its value. */
bool yaml_take_back(struct yaml_patch *patch, const struct yaml_setting *setting, struct slice undo);

#endif
