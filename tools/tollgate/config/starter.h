/* The first configuration: `tollgate run` serves it when there is no file, and `tollgate init` writes it. */
#ifndef TOOLS_TOLLGATE_CONFIG_STARTER_H
#define TOOLS_TOLLGATE_CONFIG_STARTER_H

#include "core/text.h"
#include "route/settings/settings.h"

#define STARTER_LISTEN "127.0.0.1:8080"
#define STARTER_SETUP_FILE "setup.yaml" /* in data_dir: the provider from POST /admin/setup */

enum { STARTER_BYTES = 32768, STARTER_KEY_BYTES = 258 };
enum starter_key { STARTER_MASTER_KEY, STARTER_APP_KEY, STARTER_KEYS };

extern const struct starter_key_kind {
	const char *variable, *reference; /* NAME and ${NAME} */
	const char *file;                 /* in data_dir */
	const char *prefix;
} starter_keys[STARTER_KEYS];

struct starter {
	const char *listen, *data_dir;  /* NULL: the defaults */
	const char *keys[STARTER_KEYS]; /* NULL: refer to the key's variable */
	struct slice setup;             /* replaces STARTER_SETUP_FILE; NULL data: read the file */
	bool is_file;
};

/*
 * Writes a configuration with a provider for each key in the environment, or else the setup's provider, or else the
 * demo model. Returns -errno if STARTER_SETUP_FILE exists and cannot be read.
 */
int starter_write(const struct starter *starter, struct text *yaml);

/* Writes the sections `providers` and `models` for one service. `base` and `key` may be NULL. */
struct service;
void starter_write_provider(const struct service *service, const char *base, const char *key, struct text *yaml);

const char *starter_example_model(const struct settings *settings);

/* Reads the key from data_dir, which may be NULL. Otherwise makes one, and stores it if `keep`. 0 or -errno. */
int starter_key_get(enum starter_key which, const char *data_dir, bool keep, char secret[static STARTER_KEY_BYTES]);

/* Prints how to make a first call. `app_key` is a shell expression for the key. */
void starter_print_welcome(const struct settings *settings, const char *app_key);
void starter_print_admin(const struct settings *settings, bool made_key);

#endif
