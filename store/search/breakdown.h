/* Writes the response of a breakdown, wherever its sums were made. */
#ifndef STORE_SEARCH_BREAKDOWN_H
#define STORE_SEARCH_BREAKDOWN_H

#include "store/kv.h"
#include "store/search/names.h"
#include "store/store.h"

struct group {
	struct counter sum;
	struct slice name; /* breakdown_print() sets it */
	uint32_t label;    /* among `labels`; only in sums by user */
};

struct group_sums {
	struct group *groups;      /* by their name's number minus one */
	const struct names *names; /* as in groups.h */
	const struct counter *total;
	const struct names *labels; /* with `kv`, the workspaces in which it has the users' names; else those names */
	struct kv *kv;
};

int breakdown_print(const struct group_sums *sums, struct store_query *query); /* sorts the groups; 0, -ENOMEM */

#endif
