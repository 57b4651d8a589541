/*
 * What a cluster adds to a node's file: the shared version that replaces its sections, and the secrets that another
 * node has encrypted. Both are files in data_dir, encrypted under this node's key. They are no rows of the database,
 * because the configuration is read before that opens, and while an older process or no process holds it.
 */
#ifndef TOOLS_TOLLGATE_CONFIG_BASIS_H
#define TOOLS_TOLLGATE_CONFIG_BASIS_H

#include "route/cluster/config_exchange.h"
#include "store/receipt_block.h"
#include "tools/tollgate/config/parts.h"

#define BASIS_VERSION_FILE "shared-config"
#define BASIS_SECRETS_FILE "shared-secrets"

/* What travels between the nodes. */
struct shared_version {
	struct config_stamp stamp;
	struct slice salt;      /* of the editor's placeholders, so that they work at every node */
	struct slice actor;     /* its author */
	struct slice ancestors; /* the ids of the latest versions that it was made from, newest first */
	struct slice text;      /* the shared sections, with their secrets in the clear */
	struct slice prices;    /* the price update; empty: none */
	/* A version that release 0.5.0 stored lacks these two. */
	struct slice
		api_changes;   /* what the admin API has changed since a file was in force: see editor/api_changes.c */
	struct hash published; /* the `sections` of the file that was published last; zeros: none was */
};

/*
 * The `api_changes` of a version that leaves all sections to the files. Release 0.7.0 passes it on unread, and serves
 * the `text`, which therefore has the sections of the author's file.
 */
#define SHARED_PRICES_ONLY SLICE("\nprices only\n")

static inline bool shared_version_has_sections(const struct shared_version *version)
{
	return version->stamp.id && !slice_equal(version->api_changes, SHARED_PRICES_ONLY);
}

struct stored_version {
	struct shared_version version; /* A stamp of zeros: there is none, and the file's sections count. */
	struct hash file_sections;     /* of this node's file, when a version last replaced them */
	bool overruled;                /* as in struct config_offer */
};

/* What one load was made from. It lives as long as its settings. */
struct config_basis {
	struct config_memory memory;
	struct config_report errors, warnings;
	struct slice file;     /* as it was read or generated */
	struct hash file_hash; /* of that text, which is kept only in a cluster */
	struct slice yaml;     /* what is loaded */
	unsigned file_lines;   /* Later lines of `yaml` are the shared version's. 0: there are none. */
	bool shares;
	struct hash sections; /* of the file's shared sections, without layout and comments */
	bool differs;      /* The file has such sections, and they are neither the version's nor the published ones. */
	bool ignores_edit; /* as in struct config_offer */
	struct stored_version stored;
	struct slice secrets, wanted; /* as in struct config_offer; with `wanted`, only the own sections are loaded */
	bool offered;                 /* to the cluster */
};

struct basis_request {
	struct config_source source;
	const char *data_dir;               /* NULL: the text's */
	const struct stored_version *draft; /* in place of the stored one; may be NULL */
	bool fixes_keys;                    /* as in parts.h */
	bool may_wait;                      /* for secrets */
	bool inspects;                      /* Nothing is served, so a version that cannot be read is skipped. */
};

struct config_basis *basis_make(const struct basis_request *request); /* NULL: out of memory */
void basis_free(void *basis);
struct config_basis *basis_of(const struct settings *settings); /* which come from configuration_load() */

/* The text with the shared sections' secrets in the clear, as far as this node knows them. */
struct slice basis_reveal(struct slice yaml, const char *data_dir, struct config_memory *memory);

struct slice shared_version_pack(const struct shared_version *version, struct config_memory *memory);
bool shared_version_unpack(struct shared_version *version, struct slice bytes); /* it points into the bytes */

/* The contents of the two files. The second adds to the stored secrets. NULL data: as from encrypted_seal(). */
struct slice basis_seal_version(
	const char *data_dir, const struct stored_version *stored, struct config_memory *memory);
struct slice basis_seal_secrets(const char *data_dir, struct slice secrets, struct config_memory *memory);

#endif
