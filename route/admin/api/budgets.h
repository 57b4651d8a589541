/* What the list of budgets shares with their resets and releases. */
#ifndef ROUTE_ADMIN_API_BUDGETS_H
#define ROUTE_ADMIN_API_BUDGETS_H

#include "route/admin/api/admin.h"
#include "route/metering/limits/limits.h"

struct budget_owner {
	enum budget_place place;
	const char *id, *name, *workspace, *time_zone;
};

void admin_print_budget(const struct budget_owner *owner, const struct budget_scope *scope, enum budget_window window,
	uint32_t moment, struct text *json);

/* A subject also lists the budgets of its owner's parents. NULL: the owner has none. */
const struct budget_scope *admin_own_budget(const struct limit_subject *subject, enum budget_place place);

void admin_budget_reset(struct request *request);
void admin_budget_release(struct request *request);

#endif
