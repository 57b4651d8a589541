/* See user.h. */
#include "route/metering/limits/user.h"

#include "core/share.h"
#include "route/metering/limits/bind.h"

#include <errno.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

enum { USER_BYTES = 2560, MEMORY_PARTS = 2, RESERVE_PARTS = 4 };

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

/* ---- places ---- */

void limit_users_fit_memory(struct limit_book *book, uint64_t memory_bytes)
{
	book->places.max = memory_bytes / MEMORY_PARTS / USER_BYTES;
}

/* The names under which a key's places are counted. */
enum place_count { OF_KEY, RESERVED_OF_KEY, RESERVED_OF_TEAM, RESERVED_OF_WORKSPACE, PLACE_COUNTS };

static struct slice count_name(
	char memory[static NAME_BYTES_MAX], const struct key_settings *key, enum place_count count)
{
	struct text name = text_over(memory, NAME_BYTES_MAX);

	text_char(&name, (char)count);
	text_string(&name, key->workspace);
	text_char(&name, '\0');
	if (count != RESERVED_OF_WORKSPACE)
		text_string(&name, count == RESERVED_OF_TEAM && key->team ? key->team : key->id);
	return text_slice(&name);
}

static bool fits_reserve(struct limit_book *book, const struct key_settings *key, uint64_t max)
{
	uint64_t counts[PLACE_COUNTS], share = max / RESERVE_PARTS;
	char memory[NAME_BYTES_MAX];

	for (enum place_count count = 0; count < PLACE_COUNTS; count++)
		counts[count] = tally_get(&book->places.counts, count_name(memory, key, count));
	share = share_of(
		share, counts[RESERVED_OF_WORKSPACE], MIN(counts[RESERVED_OF_TEAM], counts[RESERVED_OF_WORKSPACE]));
	if (counts[RESERVED_OF_TEAM] >= share)
		return false;
	/* A key that has moved has places that its team has not. */
	share = share_of(share, MAX(counts[RESERVED_OF_TEAM], counts[RESERVED_OF_KEY]), counts[RESERVED_OF_KEY]);
	return counts[RESERVED_OF_KEY] < share && 2 * counts[OF_KEY] < max;
}

/* `all` is the workspace's user without a name. Returns as limit_user_bind(). */
static int take_place(struct limit_book *book, struct limit_entry *all, const struct key_settings *key, uint64_t max)
{
	uint64_t taken = key ? all->user_count - all->person_count : all->person_count;
	char memory[NAME_BYTES_MAX];

	if (book->places.max)
		max = MIN(max,
			share_of(book->places.max, book->places.taken, taken) / (RESERVE_PARTS + 1) * RESERVE_PARTS);
	if (taken >= max && !(key && fits_reserve(book, key, max)))
		return -EDQUOT;
	for (enum place_count count = 0; key && count < (taken < max ? RESERVED_OF_KEY : PLACE_COUNTS); count++)
		if (!tally_add(&book->places.counts, count_name(memory, key, count), 1))
			return -ENOMEM;
	all->user_count++;
	all->person_count += !key;
	book->places.taken++;
	return 0;
}

/* ---- meters ---- */

int limit_user_bind(struct limit_book *book, const struct store *store, const struct workspace_settings *workspace,
	const struct key_settings *key, const char *name, struct limit_entry **user)
{
	const struct key_settings anybody = {.workspace = workspace->id};
	struct limit_subject unused = {0};
	struct limit_binding binding = {
		.book = book, .store = store, .subject = &unused, .key = &anybody, .workspace = workspace};
	struct limit_entry *all = limit_entry_of(book, NULL, LIMIT_USER, workspace->id, "");
	int err = all ? 0 : -ENOMEM;

	if (!err && !limit_entry_find(book, LIMIT_USER, workspace->id, name))
		err = take_place(book, all, key, workspace->users.count_max);
	if (err)
		return err;
	if (!limit_entry_under(book, store, LIMIT_USER, workspace->id, name, &workspace->users.limits) ||
		!limit_bind_budget(&binding, BUDGET_USER, name, &workspace->users.budget))
		return -ENOMEM;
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
