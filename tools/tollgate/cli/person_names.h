/* People know each other by name, and receipts know them by id. */
#ifndef TOOLS_TOLLGATE_CLI_PERSON_NAMES_H
#define TOOLS_TOLLGATE_CLI_PERSON_NAMES_H

#include "tools/tollgate/cli/client.h"

enum { PERSON_NAMES_ID_BYTES = 257 };

/*
 * Finds the id of the person named `word`, in the command's --workspace and --team. It uses `word` itself if that is
 * somebody's id, or nobody's name. Returns false after a line on stderr, also when several people have the name.
 */
bool person_id_of(struct client *client, const struct arguments *arguments, const char *word,
	char id[static PERSON_NAMES_ID_BYTES]);

#endif
