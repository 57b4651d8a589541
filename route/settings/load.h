/* Between the files that load settings: what they share while a load goes on. */
#ifndef ROUTE_SETTINGS_LOAD_H
#define ROUTE_SETTINGS_LOAD_H

#include "core/schema.h"
#include "route/settings/settings.h"

struct settings_load {
	struct settings *settings;
	const struct config_source *source;
	const struct config_node *root;
	struct model_lister *lister;   /* NULL: providers are not asked */
	struct schema_walk walk;       /* its memory outlives the load */
	struct config_memory *scratch; /* this one does not; reports lie in it too */
	const struct switched_off *switched_off;
	struct settings_meaning *meaning;
};

/* Lets whoever loaded the settings keep an object with them. It is released with them, or at once if false is returned.
 */
bool settings_attach(struct settings *settings, void *object, void (*release)(void *object));
void *settings_attachment(const struct settings *settings); /* NULL: none */

/* The entries of a part of the root, in the order of the settings' items; NULL beyond them or when it is not given. */
const struct config_entry *settings_entries(const struct settings_load *load, const char *part);

/* The whole file, at most one byte more than a configuration may have; *data is the caller's to free, when it is not
 * NULL. 0 or -errno. */
int settings_read_file(const char *path, char **data, size_t *size);

/* Complains at the member of that name, or at the node when it has none. */
void settings_error(const struct settings_load *load, const struct config_node *node, const char *member,
	const char *format, ...) __attribute__((format(printf, 4, 5)));
void settings_warning(const struct settings_load *load, const struct config_node *node, const char *member,
	const char *format, ...) __attribute__((format(printf, 4, 5)));
/* For a rule that earlier releases lacked: an error, but only a warning in a stored configuration. */
void settings_newer_error(const struct settings_load *load, const struct config_node *node, const char *member,
	const char *format, ...) __attribute__((format(printf, 4, 5)));

/* Takes optional providers that lack a variable out of the tree, and complains of the unset variables that are left. */
void settings_remove_optional(struct settings_load *load);

/* The variable for lack of which this "provider" or "model" was taken out; NULL: it was not. */
const char *settings_switched_off(const struct settings_load *load, const char *what, const char *name);

/* Fills in what follows from other fields: the default listener, plans and workspace, deployments, URLs' parts, keys'
 * ids. */
void settings_derive(struct settings_load *load);

/* Sets the key's id from its workspace and `name`. Ids of different kinds never meet. */
void settings_derive_key_id(struct settings_load *load, struct key_settings *key, const char *kind, const char *name);

/* Makes the proxy rules of the settings and of each provider. */
void settings_derive_proxies(struct settings_load *load);

/* Checks the settings of the OTLP export, and takes what they leave open from OpenTelemetry's variables. */
void settings_complete_otlp(struct settings_load *load);

/* What no single field shows: names that refer, names that must be unique, fields that exclude each other. */
void settings_check(struct settings_load *load);

/* Its parts in other files. */
void settings_check_addresses(struct settings_load *load);
void settings_check_cluster(struct settings_load *load);
void settings_check_hooks(struct settings_load *load);
void settings_check_projects(struct settings_load *load);
bool settings_header_is_reserved(const char *name, bool has_credentials);
bool settings_header_is_valid(struct named_value *header); /* beside no credential; cuts final line ends */
void settings_check_headers(struct settings_load *load, struct named_value *headers, unsigned count,
	bool has_credentials, const struct config_node *map);
void settings_check_upstream_headers(struct settings_load *load, struct upstream_settings *upstream,
	enum project_kind kind, const struct config_node *map);
void settings_read_defaults(struct settings_load *load, struct model_defaults *defaults, const struct config_node *map);

#endif
