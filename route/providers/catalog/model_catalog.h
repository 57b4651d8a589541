/*
 * The model catalog: what is known of providers' models (docs/reference/providers.md). Several rows may match one
 * model, and the first that states a field wins. This module finds the fields as YAML; settings/catalog.h gives them
 * their types. It is used while a configuration is read, never on the request path.
 */
#ifndef ROUTE_PROVIDERS_CATALOG_MODEL_CATALOG_H
#define ROUTE_PROVIDERS_CATALOG_MODEL_CATALOG_H

#include "core/config_tree.h"

/* Each of these three lists ends with an item of zeros. */
struct catalog_row {
	const char *names;              /* patterns */
	struct slice yaml;              /* a built-in row is parsed when it matches */
	const struct config_node *node; /* a file's row has been parsed */
};

struct catalog_section {
	const char *providers; /* patterns; "*" alone: the rows do not tell that a provider has the model */
	const struct catalog_row *rows;
};

struct catalog_source {
	const char *name;
	const struct catalog_section *sections;
};

/* A catalog is a list of sources. This one is built from data/. */
extern const struct catalog_source *const catalog_built_in;

/* The tree of a catalog's text, in which there are no variables. NULL: see `errors` and memory->failed. */
const struct config_node *catalog_parse(struct slice yaml, struct config_memory *memory, struct config_report *errors);

/* The built-in catalog with a file before it, whose tree has been checked. NULL if out of memory. */
const struct catalog_source *catalog_with_file(const struct config_node *file, struct config_memory *memory);

/* A row's fields, which lie in `memory` or in the catalog. NULL: memory->failed. */
const struct config_node *catalog_row_tree(const struct catalog_row *row, struct config_memory *memory);

enum { CATALOG_FIELDS_MAX = 56 };

struct catalog_match {
	bool served;            /* a row names this provider */
	struct config_node map; /* of `fields`, so the struct must not be moved */
	struct config_entry fields[CATALOG_FIELDS_MAX];
	const char *sources[CATALOG_FIELDS_MAX];
};

/* The fields lie in `memory` and in the catalog. Some are missing if memory->failed. */
void catalog_match(const struct catalog_source *catalog, const char *provider, const char *model,
	struct config_memory *memory, struct catalog_match *match);

/* Calls `visit` for each whole name in the sections of this provider alone. A name may come more than once. */
typedef void catalog_visit(void *context, struct slice name);
void catalog_each_name(const struct catalog_source *catalog, const char *provider, catalog_visit *visit, void *context);

/* Whether a section is this provider's alone. */
bool catalog_has_provider(const struct catalog_source *catalog, const char *provider);

#endif
