/* Splits a configuration's text into the sections that stay each node's own, and those that a cluster shares. Pure. */
#ifndef TOOLS_TOLLGATE_CONFIG_PARTS_H
#define TOOLS_TOLLGATE_CONFIG_PARTS_H

#include "core/config_tree.h"

/* Any node's `own`, followed by any node's `shared`, is a configuration. */
struct config_parts {
	struct slice own, shared;
	struct slice own_in_place; /* with an empty line for each of `shared`, so that errors have their lines */
	struct slice own_plain, shared_plain; /* without layout and comments, for comparing */
};

/* `fixes_keys`: the gateway runs without a file, so its options decide `keys`. */
bool parts_is_own(struct slice section, bool fixes_keys);

/*
 * Keeps comments and layout, unless the text is in flow style, is indented, or has an anchor that both parts use.
 * False: it is no YAML map, or memory->failed.
 */
bool parts_split(struct config_parts *parts, struct slice yaml, bool fixes_keys, struct config_memory *memory);

/*
 * Returns what another node's `shared` means after these own sections, as in shared_plain. NULL data: it is no YAML
 * there, or it would add to the own sections.
 */
struct slice parts_read_shared(
	const struct config_parts *parts, struct slice shared, bool fixes_keys, struct config_memory *memory);

struct slice parts_join(struct slice own, struct slice shared, struct config_memory *memory); /* see memory->failed */

#endif
