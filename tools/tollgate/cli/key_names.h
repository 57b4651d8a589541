/* People know keys by name, and the admin API by id. These functions ask the gateway to map between them. */
#ifndef TOOLS_TOLLGATE_CLI_KEY_NAMES_H
#define TOOLS_TOLLGATE_CLI_KEY_NAMES_H

#include "core/trie.h"
#include "tools/tollgate/cli/client.h"

enum { KEY_NAMES_ID_BYTES = 201 };

struct key_names {
	const struct arguments *arguments; /* the rest starts as zeros */
	struct client client;              /* separate, so that the caller's view survives */
	struct trie known;                 /* names, by id */
};

void key_names_fini(struct key_names *names);

/* Returns the key's name, valid until key_names_fini(), or `id` itself if the gateway does not provide it. */
struct slice key_name(struct key_names *names, struct slice id);

/*
 * Finds the id of the key named `word`, or uses `word` itself if no key has that name. Revoked keys count only if there
 * is no other. Returns false after a line on stderr, also when several keys have the name.
 */
bool key_id_of(struct client *client, const char *word, char id[static KEY_NAMES_ID_BYTES]);

/* Whether a key that is not revoked has this name. Prints nothing, and returns false if the request fails. */
bool key_name_is_taken(struct client *client, const char *name);

#endif
