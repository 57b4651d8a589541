#include "route/metering/limits/user.h"

#include "core/kconfig.h"
#include "core/latest.h"
#include "core/share.h"
#include "route/cluster/cluster.h"
#include "route/metering/limits/terms.h"
#include "route/metering/money/budget_report.h"

#include <errno.h>
#include <stdlib.h>
#include <xxhash.h>

enum { USER_BYTES = 2560, MEMORY_PARTS = 2, RESERVE_PARTS = 4 };

static size_t bucket_of(const struct limit_book *book, const char *workspace, const char *name)
{
	uint64_t seed = XXH3_64bits(workspace, strlen(workspace)) ^ book->user_seed;

	return XXH3_64bits_withSeed(name, strlen(name), seed) % LIMIT_USER_SLOTS;
}

struct limit_entry *limit_user_find(const struct limit_book *book, const char *workspace, const char *name)
{
	struct limit_entry *user = book->users[bucket_of(book, workspace, name)];

	while (user && (strcmp(limit_entry_id(user), name) != 0 || strcmp(limit_entry_workspace(user), workspace) != 0))
		user = user->user.next;
	return user;
}

enum limit_user_stage limit_user_stage(const struct limit_entry *user)
{
	return user->user.stage;
}

const char *limit_user_first_team(const struct limit_entry *user)
{
	return user->user.stage == LIMIT_USER_METERED ? NULL : user->user.first_team;
}

bool limit_user_first_signed_in(const struct limit_entry *user)
{
	return user->user.stage != LIMIT_USER_METERED && user->user.first_signed_in;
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

enum room { ROOM_NONE, ROOM_FREE, ROOM_IN_RESERVE };

/*
 * Returns whether a new user fits into the workspace, or into its key's reserve. `all` is the workspace's user without
 * a name. The binding has a key.
 */
static enum room room_for(const struct limit_user_binding *binding, const struct limit_entry *all)
{
	struct limit_book *book = binding->book;
	uint64_t taken = binding->is_person ? all->person_count : all->user_count - all->person_count;
	uint64_t max = binding->workspace->users.count_max;

	if (book->places.max) {
		uint64_t share = share_of(book->places.max, book->places.taken, taken + all->bound_count);

		max = MIN(max, (share - MIN(share, all->bound_count)) / (RESERVE_PARTS + 1) * RESERVE_PARTS);
	}
	if (taken < max)
		return ROOM_FREE;
	return !binding->is_person && fits_reserve(book, binding->key, max) ? ROOM_IN_RESERVE : ROOM_NONE;
}

/* Counts a new user in the workspace's places. Returns 0, -EDQUOT or -ENOMEM. */
static int take_place(const struct limit_user_binding *binding, struct limit_entry *all)
{
	struct limit_book *book = binding->book;
	const struct key_settings *key = binding->is_person ? NULL : binding->key;
	enum room room = room_for(binding, all);
	char memory[NAME_BYTES_MAX];

	if (room == ROOM_NONE)
		return -EDQUOT;
	for (enum place_count count = 0; key && count < (room == ROOM_FREE ? RESERVED_OF_KEY : PLACE_COUNTS); count++)
		if (!tally_add(&book->places.counts, count_name(memory, key, count), 1))
			return -ENOMEM;
	all->user_count++;
	all->person_count += !key;
	book->places.taken++;
	return 0;
}

/* Takes a place for the user if they need one. `user` is NULL if it has no meter yet. Returns as take_place(). */
static int find_room(const struct limit_user_binding *binding, struct limit_entry *all, const struct limit_entry *user)
{
	struct limit_book *book = binding->book;

	if (user && (!binding->key || user->user.stage != LIMIT_USER_METERED))
		return 0;
	if (binding->key)
		return take_place(binding, all);
	if (book->places.max && book->places.placeless >= book->places.max)
		return -EDQUOT;
	book->places.placeless++;
	return 0;
}

/* Counts the budget's bounds by model for which the user has no meter. `user` may be NULL. */
static unsigned missing_bound_count(const struct limit_entry *user, const struct budget_settings *budget)
{
	unsigned count = 0;

	for (unsigned i = 0; i < budget->model_count; i++)
		count += !user || !limit_find_bound(user->budget, budget->models[i].match);
	return count;
}

bool limit_user_has_bounds(const struct limit_entry *user, const struct budget_settings *budget)
{
	return missing_bound_count(user, budget) == 0;
}

/* A bound's meter takes as much memory as a user's, but no place of `users.max`. */
static bool fit_bounds(const struct limit_book *book, const struct limit_entry *all, unsigned count)
{
	uint64_t own = (uint64_t)all->user_count + all->bound_count;

	return !count || !book->places.max || own + count <= share_of(book->places.max, book->places.taken, own);
}

/* ---- meters ---- */

/*
 * Gives the user a meter for each of these matches. A node that gets only a front end's calls for them would else not
 * tell the cluster of that spend. They take no more than half of the room, which is for the bounds that limit a call.
 */
static bool bind_watched_bounds(
	const struct limit_binding *b, struct limit_entry *all, const struct limit_entry *user, const char *owner)
{
	const struct trie *matches = &b->book->user_spend.matches;
	const struct budget_scope parent = {.meter = user->budget, .place = BUDGET_USER, .name = limit_entry_id(user)};
	char memory[NAME_BYTES_MAX];
	const struct slice prefix = user_match_name(memory, b->workspace->id, owner, "");
	unsigned left = MODEL_BUDGETS_MAX;

	for (const struct trie_entry *at = trie_after(matches, prefix);
		left && at && slice_starts_with(at->name, prefix); at = trie_after(matches, at->name), left--) {
		char match[NAME_BYTES_MAX] = "";
		struct budget_meter *meter;

		memcpy(match, at->name.data + prefix.size, at->name.size - prefix.size);
		if (limit_find_bound(user->budget, match) ||
			!fit_bounds(b->book, all, all->user_count + all->bound_count))
			continue;
		all->bound_count++;
		b->book->places.taken++;
		meter = limit_bind_counting(b, &parent, match);
		if (!meter || !limit_report_spend(b, meter, (unsigned)(uintptr_t)at->value))
			return false;
	}
	return true;
}

/* Finds or creates a user's entry, and binds its rate limits and budget. NULL: out of memory. */
static struct limit_entry *bind_meters(const struct limit_user_binding *binding, struct limit_entry *all)
{
	const char *workspace = binding->workspace->id;
	const struct key_settings anybody = {.workspace = binding->workspace->id};
	struct limit_subject unused = {0};
	struct limit_binding b = {.book = binding->book,
		.settings = binding->settings,
		.store = binding->store,
		.subject = &unused,
		.key = &anybody,
		.workspace = binding->workspace};
	struct limit_entry *user =
		limit_entry_under(b.book, b.store, LIMIT_USER, workspace, binding->name, &binding->terms.limits);

	if (!user)
		return NULL;
	if (!user->user.all)
		user->user.all = all;
	if (CONFIG(CLUSTER) && b.book->cluster)
		user->user.watched |= (uint8_t)user_own_windows(b.book, workspace, binding->name);
	b.user_has_called =
		user->user.stage != LIMIT_USER_METERED || (user->budget && binding->workspace->users.from_body);
	if (!limit_bind_budget(&b, BUDGET_USER, binding->name, &binding->terms.budget))
		return NULL;
	if (!CONFIG(CLUSTER) || !b.book->cluster || !b.store)
		return user;
	return bind_watched_bounds(&b, all, user, binding->name) && bind_watched_bounds(&b, all, user, "") ? user
													   : NULL;
}

/* Notes the team of a user's first call. If memory runs out, the team is not known. */
static void note_call(struct limit_entry *user, const struct limit_user_binding *binding)
{
	if (user->user.stage == LIMIT_USER_METERED) {
		user->user.first_team = binding->key->team ? strdup(binding->key->team) : NULL;
		user->user.first_signed_in = binding->is_person;
		user->user.stage = LIMIT_USER_PLACED;
	}
	if (budget_has_amount(binding->terms.budget.nusd))
		user->user.stage = LIMIT_USER_KEPT;
}

/* Makes room for what the alerts of the user's budgets name. If memory runs out, they name nothing. */
static void share_caller(struct limit_entry *user)
{
	if (!user->user.caller)
		user->user.caller = calloc(1, sizeof(*user->user.caller));
	for (struct budget_meter *meter = user->budget; meter; meter = meter->bounds)
		meter->caller = user->user.caller;
}

void limit_user_note_caller(const struct limit_entry *user, const char *team, const char *name)
{
	struct latest_caller *latest = user->budget->caller;
	struct budget_caller caller = {0};

	if (!latest)
		return;
	if (team)
		memcpy(caller.team, team, strnlen(team, sizeof(caller.team) - 1));
	if (name)
		memcpy(caller.name, name, strnlen(name, sizeof(caller.name) - 1));
	latest_write(&latest->busy, &latest->caller, &caller, sizeof(caller));
}

void limit_user_bind(struct limit_user_binding *binding)
{
	const char *workspace = binding->workspace->id;
	struct limit_entry *all = limit_entry_of(binding->book, NULL, LIMIT_USER, workspace, "");
	const struct limit_entry *known = limit_user_find(binding->book, workspace, binding->name);
	_Atomic(struct limit_entry *) *bucket =
		&binding->book->users[bucket_of(binding->book, workspace, binding->name)];
	unsigned bound_count = binding->store ? missing_bound_count(known, &binding->terms.budget) : 0;

	if (!all)
		binding->result = -ENOMEM;
	else
		binding->result =
			fit_bounds(binding->book, all, bound_count) ? find_room(binding, all, known) : -EDQUOT;
	if (binding->result < 0)
		return;
	all->bound_count += bound_count;
	binding->book->places.taken += bound_count;
	binding->user = bind_meters(binding, all);
	if (!binding->user) {
		binding->result = -ENOMEM;
		return;
	}
	if (binding->user->budget->bounds || (binding->key && budget_has_amount(binding->terms.budget.nusd)))
		share_caller(binding->user);
	if (binding->key)
		note_call(binding->user, binding);
	if (known)
		return;
	binding->user->user.next = *bucket;
	*bucket = binding->user;
}

DEFINE_REPLY(on_opened, struct limit_user_opening, message)

static void show_at_cluster(struct letter *message)
{
	struct limit_user_opening *opening = container_of(message, struct limit_user_opening, message);
	struct limit_book *book = opening->binding.book;

	assert_on_shard(cluster_thread(book->cluster));
	for (const struct budget_meter *meter = opening->binding.user->budget; meter; meter = meter->bounds)
		limit_show_spend(book, meter);
	shard_send(opening->shard, message, on_opened, cluster_thread(book->cluster));
}

static void bind_at_thread(struct letter *message)
{
	struct limit_user_opening *opening = container_of(message, struct limit_user_opening, message);
	struct cluster *cluster = opening->binding.book->cluster;

	assert_on_shard(opening->binding_thread);
	limit_user_bind(&opening->binding);
	if (CONFIG(CLUSTER) && cluster && opening->is_shown && opening->binding.result == 0)
		shard_send(cluster_thread(cluster), message, show_at_cluster, opening->binding_thread);
	else
		shard_send(opening->shard, message, on_opened, opening->binding_thread);
}

static int commit_only(struct records_work *)
{
	return 0;
}

static void send_to_binder(struct records_work *commit)
{
	struct limit_user_opening *opening = container_of(commit, struct limit_user_opening, commit);

	shard_send(opening->binding_thread, &opening->message, bind_at_thread, opening->shard);
}

static void start_commit(struct letter *message)
{
	struct limit_user_opening *opening = container_of(message, struct limit_user_opening, message);

	assert_on_shard(opening->shard);
	records_work_start((struct store *)(uintptr_t)opening->binding.store, &opening->commit);
}

/*
 * Has the store count its latest receipts before a new user is bound. A name without room is refused at once, so that a
 * flood of names does not keep the store's writer busy.
 */
static void commit_if_room(struct letter *message)
{
	struct limit_user_opening *opening = container_of(message, struct limit_user_opening, message);
	const struct limit_user_binding *binding = &opening->binding;
	const struct limit_entry *all;

	assert_on_shard(opening->binding_thread);
	all = limit_entry_of(binding->book, NULL, LIMIT_USER, binding->workspace->id, "");
	if (all && binding->key && room_for(binding, all) == ROOM_NONE)
		bind_at_thread(message);
	else
		shard_send(opening->shard, message, start_commit, opening->binding_thread);
}

/*
 * Starts to make a user's meters. A name from the body may have been served without a meter, so the store has to count
 * its latest receipts first.
 */
void limit_user_open(struct limit_user_opening *opening)
{
	const struct limit_user_binding *binding = &opening->binding;

	opening->commit = (struct records_work){.shard = opening->shard, .work = commit_only, .done = send_to_binder};
	if (binding->store && binding->workspace->users.from_body &&
		!limit_user_find(binding->book, binding->workspace->id, binding->name))
		shard_send(opening->binding_thread, &opening->message, commit_if_room, opening->shard);
	else
		send_to_binder(&opening->commit);
}

struct budget_scope limit_user_scope(const struct limit_entry *user, const struct budget_settings *budget)
{
	return (struct budget_scope){.meter = user->budget,
		.limits_nusd = BUDGET_AMOUNTS(budget->nusd),
		.place = BUDGET_USER,
		.name = limit_entry_id(user),
		.settings = budget->model_count && user->budget->bounds ? budget : NULL};
}

void limit_user_join(struct limit_subject *subject, struct limit_entry *user, const struct person_terms *terms)
{
	const struct budget_settings *budget = &terms->budget;
	unsigned watched = limit_user_watched(user);
	struct limit_subject own;

	/* Only what limit_subject_add() reads is set, since zeroing the arrays would make a call 0.5 % dearer. */
	memset(&own, 0, offsetof(struct limit_subject, budgets));
	own.scope_count = terms->limits_source != SOURCE_NONE;
	own.scopes[0] = (struct limit_scope){&user->meter, terms->limits, LIMIT_USER};
	own.budget_count = 1;
	own.budgets[0] = limit_user_scope(user, budget);
	own.bounds_models = user->budget->bounds != NULL;
	own.has_budget = terms->budget_source != SOURCE_NONE;
	own.unbounded_reserve_nusd = budget->unbounded_reserve_nusd;
	own.per_request_nusd = budget->per_request_nusd;
	own.per_request_place = BUDGET_USER;
	own.reserve_output_tokens = budget->reserve_output_tokens;
	if (own.has_budget)
		limit_note_reserve(&own, BUDGET_USER, budget);
	if (watched & USER_VARIES && (watched & USER_WINDOWS & ~user_windows_of(budget->nusd) ||
					     (own.bounds_models && limit_has_counting_bounds(&own.budgets[0]))))
		subject->unclaimed_user = user;
	subject->joined = true;
	limit_subject_add(subject, &own);
}

/* ---- for reports ---- */

/*
 * Adds what this node has booked, and what the cluster has told its share. The accounts need no meter. Returns whether
 * the share is attached.
 */
static bool add_accounts(const struct limit_book *book, struct budget_accounts *accounts, enum budget_window window,
	uint32_t first_day, struct user_standing *all)
{
	uint32_t period = budget_period(window, first_day);
	const struct budget_account *account = &accounts->of[window][period & 1];
	const struct budget_meter meter = {.accounts = accounts,
		.shares = book->cluster ? limit_accounts_shares(&book->accounts, accounts) : NULL};
	const struct escrow_share *share = budget_share_of(&meter, window, period);

	all->spent_nusd = MAX(all->spent_nusd, budget_booked_nusd(&meter, window, first_day));
	all->reserved_nusd = account->period == period ? account->reserved_nusd : 0;
	all->unaccounted_nusd = MAX(all->unaccounted_nusd, budget_unaccounted_nusd(&meter, window, first_day));
	return share && share->attached;
}

/* Returns what resets have forgiven under a user's other ids, less what was carried there. */
static int64_t joined_reset_nusd(
	struct limit_book *book, struct user_bound whose, enum budget_window window, uint32_t first_day)
{
	struct user_id_walk walk = {&(struct limit_binding){.book = book}, whose.workspace, .user = whose.user};
	int64_t nusd = 0;

	for (uint64_t account; user_next_account(&walk, whose.match, &account);)
		nusd = add_nusd(nusd, budget_states_amounts(book, account, window, first_day).reset_nusd);
	return nusd;
}

/* `meter` is that of the account `hash`, or NULL. */
static struct user_standing standing_of(struct limit_book *book, struct user_bound whose,
	const struct budget_meter *meter, uint64_t hash, enum budget_window window, struct budget_span span,
	int64_t receipts_nusd)
{
	const struct budget_amounts known = budget_states_amounts(book, hash, window, span.first_day);
	const int64_t reset_nusd =
		meter ? budget_reset_nusd(meter, window, budget_period(window, span.first_day))
		      : add_nusd(known.reset_nusd, joined_reset_nusd(book, whose, window, span.first_day));
	struct user_standing all = {0};
	struct budget_accounts *accounts;

	/* The receipts lack those of a lost node, and have those of a copied one twice. The leases count each once. */
	all.spent_nusd = book->has_shared_receipts ? 0 : receipts_nusd;
	all.unaccounted_nusd = MAX(known.unaccounted_nusd, known.elsewhere.lost_nusd);
	accounts = meter ? meter->accounts : limit_accounts_find(&book->accounts, ACCOUNT_BUDGET, hash);
	/* `elsewhere` is not renewed once the share is attached, and may have counted a restored store twice. */
	if (!accounts || !add_accounts(book, accounts, window, span.first_day, &all))
		all.spent_nusd = MAX(all.spent_nusd, known.elsewhere.booked_nusd);
	all.spent_nusd = MAX(all.spent_nusd - reset_nusd, 0);
	all.unaccounted_nusd = MAX(all.unaccounted_nusd - known.released_nusd, 0);
	return all;
}

struct user_standing limit_user_standing(struct limit_book *book, const char *workspace, const char *name,
	enum budget_window window, struct budget_span span, int64_t receipts_nusd)
{
	const struct limit_entry *user = limit_user_find(book, workspace, name);
	uint64_t hash = user ? user->hash : 0;

	if (!user && !user_account(workspace, name, NULL, &hash))
		return (struct user_standing){.spent_nusd = receipts_nusd};
	return standing_of(book, (struct user_bound){.workspace = workspace, .user = name}, user ? user->budget : NULL,
		hash, window, span, receipts_nusd);
}

struct user_standing limit_user_bound_standing(struct limit_book *book, const struct store *store,
	struct user_bound bound, enum budget_window window, struct budget_span span)
{
	const struct limit_entry *user = limit_user_find(book, bound.workspace, bound.user);
	const struct limit_binding b = {.book = book, .settings = bound.settings, .store = store};
	struct bound_name name = {BUDGET_USER, bound.workspace, slice_of_string(bound.user), bound.match, 0};

	if (!user_account(bound.workspace, bound.user, bound.match, &name.account))
		return (struct user_standing){0};
	return standing_of(book, bound, user ? limit_find_bound(user->budget, bound.match) : NULL, name.account, window,
		span,
		store ? limit_bound_spend_nusd(&b, &name, span.start, (uint32_t)(clock_wall_ns() / NS_PER_DAY)) : 0);
}
