/*
 * What differs between two versions of the configuration file. An outline has a hash for each part of the file: a
 * top-level value ("region"), a member of a top-level map ("http.max_headers") or a named item ("keys.app"). It holds
 * no values but the amounts of budgets.
 */
#ifndef ROUTE_SETTINGS_CHANGES_H
#define ROUTE_SETTINGS_CHANGES_H

#include "core/config_tree.h"

struct settings;

enum { OUTLINE_AMOUNTS = 3 };

struct outline_part {
	const char *path;
	uint64_t hash;                       /* of all but the next */
	double amounts_usd[OUTLINE_AMOUNTS]; /* of its `budget`, for a day, a week and a month; 0: not written */
	unsigned line;                       /* of its section */
};

/* Where the text came from. */
struct settings_origin {
	bool has_file;
	unsigned file_lines; /* Later lines are the cluster's. 0: there are none. */
	bool ignores_edit;   /* The file has an edit that the cluster's lines replace. */
};

struct settings_outline {
	struct settings_origin origin;
	struct outline_part *parts; /* sorted by path */
	unsigned count;
};

/* `root` is a map. Sets memory->failed when out of memory. */
struct settings_outline settings_outline_make(const struct config_node *root, struct config_memory *memory);

/* `settings` must come from settings_load() or settings_parse(). */
const struct settings_outline *settings_outline(const struct settings *settings);
void settings_set_origin(struct settings *settings, struct settings_origin origin);

/* `change` is "added", "changed" or "removed". */
typedef void settings_tell_change(void *context, const char *path, const char *change);
void settings_changes(const struct settings_outline *before, const struct settings_outline *after,
	settings_tell_change *tell, void *context);

/* Whether `after` does nothing but add callers or models, and raise budgets. Any other change may take a right away. */
bool settings_only_grant(const struct settings_outline *before, const struct settings_outline *after);

#endif
