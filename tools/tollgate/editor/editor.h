/* Serves /admin/config, /admin/catalog and /admin/setup on the control thread, which alone reads and writes files. */
#ifndef TOOLS_TOLLGATE_EDITOR_EDITOR_H
#define TOOLS_TOLLGATE_EDITOR_EDITOR_H

#include "tools/tollgate/editor/secrets.h"
#include "tools/tollgate/config/run_config.h"

#include <limits.h>

struct editor {
	struct run_config *config;
	struct node *node;
	char data_dir[PATH_MAX];     /* as at the start: a reload does not move it */
	char price_update[PATH_MAX]; /* a file in data_dir */
	uint8_t salt[SECRETS_SALT_BYTES];
};

void editor_init(struct editor *editor, struct run_config *config, struct node *node);
void editor_serve(const struct editor *editor, struct reload_job *job); /* also finishes the job */

/* Call the first often. It returns true if another node's change has come, which the second applies. */
bool editor_tell_cluster(const struct editor *editor);
void editor_follow_cluster(const struct editor *editor);

#endif
