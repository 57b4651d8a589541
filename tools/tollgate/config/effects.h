/*
 * What a file does to the settings that are in force. That is more than its text shows, because the admin API stores
 * settings too. For the control thread.
 */
#ifndef TOOLS_TOLLGATE_CONFIG_EFFECTS_H
#define TOOLS_TOLLGATE_CONFIG_EFFECTS_H

#include "tools/tollgate/config/in_force.h"

struct effects_reader {
	/* The values are JSON without secrets and without the paths of URLs, and long ones are cut. It may be NULL. */
	void (*change)(void *context, const char *path, struct slice before, struct slice after);
	void (*warn)(void *context, const char *line);
	void *context;
};

/* Reports what `next` does in the place of `past`, which is NULL at a start. It changes nothing. */
void effects_report(
	struct node *node, const struct in_force_past *past, const struct settings *next, struct effects_reader reader);

/* The same in the place of what the node serves now. */
void effects_predict(struct node *node, const struct settings *next, struct effects_reader reader);

/* Reports as changes the stored values that the file's workspaces, teams and projects omit. False: out of memory. */
bool effects_tell_carried(const struct in_force *in_force, struct effects_reader reader, struct config_memory *memory);

/* False: `next` would forget what was spent or disabled, and `why` has the line to write. */
bool effects_allow(struct node *node, const struct settings *next, char *why, size_t why_bytes);

enum { EFFECTS_WHY_BYTES = 4096 };

/* False: `next` itself removes a provider, a model or a team that is in use, and `why` lists the users. */
bool effects_spare_users(const struct in_force_past *past, const struct settings *next, char *why, size_t why_bytes);

#endif
