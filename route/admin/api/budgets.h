/* What the list of budgets shares with their resets and releases. */
#ifndef ROUTE_ADMIN_API_BUDGETS_H
#define ROUTE_ADMIN_API_BUDGETS_H

#include "route/admin/api/admin.h"
#include "route/metering/limits/limits.h"

struct budget_owner {
	enum budget_place place;
	const char *id, *name, *workspace, *time_zone;
	const struct limit_subject *subject; /* NULL: unknown, or a person */
};

/* The first is for a key, a team or a workspace. The second takes an index into the workspace's tag_budgets. */
struct budget_owner admin_budget_owner(const struct request *request, enum tenant_kind kind, const void *tenant);
struct budget_owner admin_tag_owner(
	const struct request *request, const struct workspace_settings *workspace, unsigned index);

void admin_print_budget(const struct budget_owner *owner, const struct budget_scope *scope, enum budget_window window,
	uint32_t moment, struct text *json);

/* A subject also lists the budgets of its owner's parents. NULL: the owner has none. */
const struct budget_scope *admin_own_budget(const struct budget_owner *owner);

void admin_budget_reset(struct request *request);
void admin_budget_carry(struct request *request);
void admin_budget_release(struct request *request);

#endif
