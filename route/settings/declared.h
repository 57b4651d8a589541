/* The names of one kind that a configuration declares, with their places: finds duplicates and broken references. */
#ifndef ROUTE_SETTINGS_DECLARED_H
#define ROUTE_SETTINGS_DECLARED_H

#include "route/settings/load.h"

struct declared {
	const char *what;
	struct named_place {
		const char *name;
		const struct config_node *node; /* NULL: built in */
		unsigned index;                 /* the item's index in the settings */
	} *list;
	const struct model_index *models; /* its names may be referred to as well; NULL: none */
	unsigned count, offered;          /* an item without a name is offered, but not listed */
};

/* In all of these, an error points at `member` of `node`, or at `node` if it has no such member. */
struct declared declared_make(struct settings_load *load, const char *what, unsigned count_max);
void declared_add(struct declared *names, const char *name, const struct config_node *node, const char *member);

/* One of these two has to come before a look-up. The second sorts too. `shown`: its errors may quote the names. */
void declared_sort(struct declared *names);
void declared_check_unique(struct settings_load *load, struct declared *names, bool shown);

const struct named_place *declared_find(const struct declared *names, const char *name); /* or NULL */

/* Reports an error, and returns false, if `name` is given but not declared. */
bool declared_refer(struct settings_load *load, const struct declared *names, const char *name,
	const struct config_node *node, const char *member);
/* The same for a list of names, which may hold some that are switched off. */
void declared_refer_each(struct settings_load *load, const struct declared *names, const struct strings *strings,
	const struct config_node *list);

#endif
