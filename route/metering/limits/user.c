/* See user.h. */
#include "route/metering/limits/user.h"

#include "route/metering/limits/bind.h"

#include <errno.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

static size_t slot_of(const char *workspace, const char *name)
{
	return XXH3_64bits_withSeed(name, strlen(name), XXH3_64bits(workspace, strlen(workspace))) % LIMIT_USER_SLOTS;
}

struct limit_entry *limit_user_find(const struct limit_book *book, const char *workspace, const char *name)
{
	struct limit_entry *user = atomic_load_explicit(&book->users[slot_of(workspace, name)], memory_order_acquire);

	return user && strcmp(limit_entry_id(user), name) == 0 && strcmp(limit_entry_workspace(user), workspace) == 0
		       ? user
		       : NULL;
}

int limit_user_bind(struct limit_book *book, const struct store *store, const struct workspace_settings *workspace,
	const char *name, struct limit_entry **user)
{
	const struct key_settings anybody = {.workspace = workspace->id};
	struct limit_subject unused = {0};
	struct limit_binding binding = {
		.book = book, .store = store, .subject = &unused, .key = &anybody, .workspace = workspace};
	struct limit_entry *all = limit_entry_of(book, NULL, LIMIT_USER, workspace->id, "");
	bool is_new = !limit_entry_find(book, LIMIT_USER, workspace->id, name);

	if (!all)
		return -ENOMEM;
	if (is_new && all->user_count >= workspace->users.count_max)
		return -EDQUOT;
	if (!limit_entry_under(book, store, LIMIT_USER, workspace->id, name, &workspace->users.limits) ||
		!limit_bind_budget(&binding, BUDGET_USER, name, &workspace->users.budget))
		return -ENOMEM;
	all->user_count += is_new;
	*user = limit_entry_find(book, LIMIT_USER, workspace->id, name);
	atomic_store_explicit(&book->users[slot_of(workspace->id, name)], *user, memory_order_release);
	return 0;
}

static bool has_bound(const struct budget_settings *budget)
{
	return budget_limits(budget) || budget->per_request_nusd >= 0;
}

bool limit_users_are_bounded(const struct user_settings *settings)
{
	return has_bound(&settings->budget) || limit_settings_any(&settings->limits);
}

void limit_user_join(struct limit_subject *subject, struct limit_entry *user, const struct user_settings *settings)
{
	const struct budget_settings *budget = &settings->budget;
	bool has_budget = has_bound(budget);
	const struct limit_subject own = {.scope_count = limit_settings_any(&settings->limits),
		.scopes = {{&user->meter, settings->limits, LIMIT_USER}},
		.tokens_least = limit_settings_tokens(&settings->limits),
		.budget_count = 1,
		.budgets = {{.meter = user->budget,
			.limits_nusd = BUDGET_AMOUNTS(budget->nusd),
			.place = BUDGET_USER,
			.name = limit_entry_id(user)}},
		.has_budget = has_budget,
		.unbounded_reserve_nusd = budget->unbounded_reserve_nusd,
		.needs_bound = has_budget && budget->unbounded_reserve_nusd <= 0,
		.per_request_nusd = budget->per_request_nusd,
		.per_request_place = BUDGET_USER,
		.reserve_output_tokens = budget_set_output_tokens(budget)};

	subject->joined = true;
	limit_subject_add(subject, &own);
}
