/*
 * Secrets that the admin API has written into a configuration. Each stands there as `encrypted:` and hexadecimal
 * digits, under the key that also protects connections: see store/sealed.h. Only the values of secret fields are
 * touched.
 */
#ifndef TOOLS_TOLLGATE_CONFIG_ENCRYPTED_H
#define TOOLS_TOLLGATE_CONFIG_ENCRYPTED_H

#include "core/config_tree.h"

#define ENCRYPTED_PREFIX "encrypted:"

/* Whether the text is ${NAME} and nothing else, and so no secret itself. */
static inline bool secret_is_variable(struct slice text)
{
	return slice_starts_with(text, SLICE("${")) && slice_ends_with(text, SLICE("}")) &&
	       strcspn(text.data, ":}") == text.size - 1;
}

/* Encrypts the texts in `root`, which has the shape of a configuration, except those that only name a variable. */
void encrypted_write(
	struct config_node *root, const char *data_dir, struct config_memory *memory, struct config_report *errors);

/* Likewise, for the value of one secret field. */
void encrypted_write_one(
	struct config_node *secret, const char *data_dir, struct config_memory *memory, struct config_report *errors);

/* The line of the first secret in `root`, parsed verbatim, that is neither encrypted nor a variable. 0: none. */
unsigned encrypted_first_in_clear(const struct config_node *root);
unsigned encrypted_first(const struct config_node *root); /* likewise, of one that is encrypted */

/*
 * For config_source.edit: decrypts with the key of the configuration's own data_dir. `variables` is the config_source
 * that fills in the variables within a secret.
 */
void encrypted_read(
	void *variables, struct config_node *root, struct config_memory *memory, struct config_report *errors);

/* The folder whose key a configuration's secrets are under. */
const char *encrypted_data_dir(const struct config_node *root);

/* These encrypt and decrypt the whole content of a file. NULL data: the key is missing or wrong, or memory->failed. */
struct slice encrypted_seal(struct slice content, const char *data_dir, struct config_memory *memory);
struct slice encrypted_unseal(struct slice sealed, const char *data_dir, struct config_memory *memory);

/* The lists are those of route/cluster/config_exchange.h. */
struct revealed {
	struct slice text, known, unknown;
};

/* Writes out the encrypted secrets of the sections that a cluster shares, with this node's key or from `fetched`. */
struct revealed encrypted_reveal(
	struct slice yaml, const char *data_dir, struct slice fetched, struct config_memory *memory);

#endif
