/*
 * Finds who made a receipt's call, and which limits hold it in the replay's configuration. That is the same for all
 * calls of one key, endpoint, user and set of budgeted tags, so it is worked out once for them.
 */
#ifndef ROUTE_ADMIN_WHAT_IF_CALLERS_H
#define ROUTE_ADMIN_WHAT_IF_CALLERS_H

#include "route/admin/what_if/meters.h"

struct what_if_callers {
	struct row_table rows;
	struct arena arena; /* has what the rows point to; calls that still run need it after a row has changed */
	unsigned kept_count;
	bool users_differ; /* false: no limit or budget depends on the user, so all of a key's users are one caller */
};

struct what_if_caller {
	unsigned refusal;                    /* the status of a rejection, or 0 */
	const struct limit_subject *subject; /* as limits_subject(); NULL only with a refusal */
	struct lines lines;
};

void what_if_callers_init(struct what_if_callers *callers, const struct snapshot *snapshot, struct arena_pool *pool);
void what_if_callers_fini(struct what_if_callers *callers);

/* Also gives the call its key, endpoint, user and tags. A key is valid if the configuration knows it. False: no memory.
 */
bool what_if_callers_find(struct what_if_callers *callers, struct meters *meters, struct model_call *call,
	const struct receipt *receipt, struct what_if_caller *caller);

#endif
