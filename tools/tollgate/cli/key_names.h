/* People know keys by name, and the admin API by id. This asks the gateway for one by the other. */
#ifndef TOOLS_TOLLGATE_CLI_KEY_NAMES_H
#define TOOLS_TOLLGATE_CLI_KEY_NAMES_H

#include "tools/tollgate/cli/client.h"

enum { KEY_NAMES_ID_BYTES = 201 };

struct key_names {
	const struct arguments *arguments; /* the rest starts as zeros */
	struct client client;              /* its own, so that the caller's view survives */
	void *known;                       /* tsearch() tree of "id\0name" */
};

void key_names_fini(struct key_names *names);

/* The name, valid until key_names_fini(); `id` itself when the gateway does not tell it. */
struct slice key_name(struct key_names *names, struct slice id);

/*
 * The id of the key called `word`; `word` itself when none is. Revoked keys count only if there is no other.
 * False after a line on stderr, also when several keys have the name.
 */
bool key_id_of(struct client *client, const char *word, char id[static KEY_NAMES_ID_BYTES]);

#endif
