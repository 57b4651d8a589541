/* What a node tells the cluster of its users' spend, besides their calls' claims: see user_spend.h. */
#include "route/metering/limits/terms.h"
#include "store/counters.h"

#include <errno.h>

/* The most work in one turn. A report writes a durable record, and a new meter reads up to 39 days. */
enum { REPORTS_A_TURN = 64, BINDS_A_TURN = 256 };

/* Returns a binding for the workspace with that id. Its `workspace` is NULL if that is gone. */
static struct limit_binding binding_in(const struct limit_binder *binder, const char *workspace)
{
	const struct key_settings anybody = {.workspace = (char *)(uintptr_t)workspace};
	struct limit_binding b = limit_binding_of(binder);

	b.workspace = limit_subject_of(binder->table, &anybody)->workspace;
	return b;
}

/* ---- what is watched ---- */

static struct slice person_name(
	char memory[static NAME_BYTES_MAX], const char *workspace, const char *user, const char *team)
{
	struct text name = text_over(memory, NAME_BYTES_MAX);

	text_string(&name, workspace);
	text_char(&name, '\0');
	text_string(&name, user);
	text_char(&name, '\0');
	text_string(&name, team ? team : "*"); /* which is no team's id */
	return text_slice(&name);
}

unsigned user_own_windows(const struct limit_book *book, const char *workspace, const char *name)
{
	char memory[NAME_BYTES_MAX];
	struct slice prefix = person_name(memory, workspace, name, "");
	unsigned bits = 0;

	trie_for_each_under (at, &book->user_spend.people, prefix)
		bits |= (unsigned)(uintptr_t)at->value;
	return bits;
}

/* Tells what this node has spent under the user's bounds by model, in windows that may be newly limited. */
static bool report_bounds(const struct limit_binding *b, const struct limit_entry *user, unsigned bits)
{
	for (struct budget_meter *meter = user->budget->bounds; meter; meter = meter->bounds)
		if (!limit_report_spend(b, meter, bits & USER_WINDOWS))
			return false;
	return true;
}

static bool notify_user(const struct limit_binding *b, const struct limit_entry *user)
{
	const struct budget_scope scope = limit_user_scope(user, &b->workspace->users.budget);

	return limit_notify_budget(b, &scope, false);
}

/*
 * Makes a user's meters, which tells the cluster of their spend. A user for whom there is no room is reported with
 * their next call here. False: out of memory.
 */
static bool bind_and_notify(const struct limit_binding *b, const char *name)
{
	const struct user_settings *users = &b->workspace->users;
	struct limit_user_binding binding = {.book = b->book,
		.store = b->store,
		.workspace = b->workspace,
		.name = name,
		.settings = b->settings,
		.terms = {.budget = users->budget, .limits = users->limits}};

	limit_user_bind(&binding);
	return binding.result != -ENOMEM;
}

struct slice user_match_name(char *memory, const char *workspace, const char *user, const char *match)
{
	return person_name(memory, workspace, user, match);
}

/* Returns whether the budget has a match that was not watched for `user` yet, or -ENOMEM. */
static int watch_matches(const struct limit_binding *b, const char *user, const struct budget_settings *budget)
{
	struct trie *matches = &b->book->user_spend.matches;
	char memory[NAME_BYTES_MAX];
	bool has_new = false;

	for (unsigned i = 0; i < budget->model_count; i++) {
		const struct slice name = user_match_name(memory, b->workspace->id, user, budget->models[i].match);
		const uintptr_t bits = (uintptr_t)trie_get(matches, name);

		has_new |= !bits;
		if (!trie_put(matches, name, (void *)(bits | user_windows_of(budget->models[i].nusd)), NULL))
			return -ENOMEM;
	}
	return has_new;
}

/*
 * Starts reporting the spend of the workspace's users to the cluster. `budget` is a default for them, which
 * `varies` if it is a team's. Users are bound only once, so a change of a default is reported from here.
 * Returns false if memory is out.
 */
bool user_reports_watch_default(const struct limit_binding *b, const struct budget_settings *budget, bool varies)
{
	const unsigned bits = user_windows_of_budget(budget) | (varies ? USER_VARIES : 0);
	const int has_new_match = watch_matches(b, "", budget);
	char memory[NAME_BYTES_MAX];
	struct slice prefix = limit_name(memory, LIMIT_USER, slice_of_string(b->workspace->id), "");
	struct limit_entry *all = bits ? limit_entry_of(b->book, NULL, LIMIT_USER, b->workspace->id, "") : NULL;
	unsigned new_bits;

	if ((bits && !all) || has_new_match < 0)
		return false;
	new_bits = all ? bits & ~(unsigned)atomic_fetch_or(&all->user.watched, (uint8_t)bits) : 0;
	if (new_bits || has_new_match)
		b->book->user_spend.sweep.is_due = true;
	else if (bits & USER_VARIES)
		return true;
	trie_for_each_under (at, &b->book->entries, prefix) {
		const struct limit_entry *user = at->value;

		if (user->budget && !user->budget->match &&
			(!notify_user(b, user) || !report_bounds(b, user, new_bits) ||
				(has_new_match && !bind_and_notify(b, limit_entry_id(user)))))
			return false;
	}
	return true;
}

/*
 * Starts reporting a person's spend to the cluster in the windows that their own budget limits. A person without a
 * meter waits for a sweep if a whole configuration is bound, which may have very many, or if names come from the body,
 * since their latest receipts may not be counted yet.
 */
bool user_reports_watch_person(const struct limit_binder *binder, const struct person_settings *person, bool is_set)
{
	const struct limit_binding b = binding_in(binder, person->workspace);
	struct user_spend *spend = &b.book->user_spend;
	unsigned bits = USER_VARIES | user_windows_of_budget(&person->budget);
	char memory[NAME_BYTES_MAX];
	struct slice name = person_name(memory, person->workspace, person->user, person->team);
	const struct limit_entry *user;
	int has_new_match;

	if (!is_set || !person_budget_is_given(&person->budget))
		return trie_remove(&spend->people, name);
	has_new_match = b.workspace ? watch_matches(&b, person->user, &person->budget) : 0;
	if (!b.workspace || (!has_new_match && bits == (uintptr_t)trie_get(&spend->people, name)))
		return true;
	if (has_new_match < 0 || !trie_put(&spend->people, name, (void *)(uintptr_t)bits, NULL))
		return false;
	user = limit_user_find(b.book, person->workspace, person->user);
	if (user)
		return bind_and_notify(&b, person->user) && report_bounds(&b, user, bits);
	if (binder->table->is_change && !b.workspace->users.from_body)
		return !user_has_spent(&b, person->user) || bind_and_notify(&b, person->user);
	spend->sweep.is_due = true;
	return true;
}

/* ---- calls that spend in a watched window without a claim ---- */

void user_reports_note_spend(struct limit_book *book, struct limit_entry *user)
{
	if (atomic_exchange(&user->user.is_due, true))
		return;
	user->user.next_due = book->user_spend.due;
	while (!atomic_compare_exchange_weak(&book->user_spend.due, &user->user.next_due, user))
		;
}

/*
 * Reports the spend of the next users who are due. If memory runs out, the user's next call is reported with this one.
 */
static void report_due(const struct limit_binder *binder)
{
	struct user_spend *spend = &binder->book->user_spend;

	if (!spend->reporting)
		spend->reporting = atomic_exchange(&spend->due, NULL);
	for (unsigned i = 0; spend->reporting && i < REPORTS_A_TURN; i++) {
		struct limit_entry *user = spend->reporting;
		const struct limit_binding b = binding_in(binder, limit_entry_workspace(user));

		spend->reporting = user->user.next_due;
		user->user.is_due = false;
		if (b.workspace && limit_report_spend(&b, user->budget, limit_user_watched(user) & USER_WINDOWS))
			report_bounds(&b, user, limit_user_watched(user));
	}
}

/* ---- the sweep ---- */

/* Adds a user who has spent money to the sweep. The key is a workspace and a user. */
static int note_name(void *context, struct slice key, struct slice value)
{
	struct user_spend *spend = context;
	char memory[NAME_BYTES_MAX];
	struct text name = text_over(memory, sizeof(memory) - 1);
	struct counter counter;

	text_char(&name, '0' + LIMIT_USER);
	text_add(&name, key);
	if (name.full || counters_read_row(value, &counter) < 0 || counter.spend_nusd <= 0 ||
		trie_get(&spend->sweep.names, text_slice(&name)))
		return 0;
	if (spend->sweep.names.count == spend->sweep.room)
		return -EDQUOT;
	return trie_put(&spend->sweep.names, text_slice(&name), spend, NULL) ? 0 : -ENOMEM;
}

/* Reads the names of the users who have spent money lately. The latest days come first, since the room may run out. */
static void read_names(struct store_work *work, struct kv *kv)
{
	struct user_spend *spend = container_of(work, struct user_spend, sweep.work);
	uint32_t today = (uint32_t)(clock_wall_ns() / NS_PER_DAY);
	char key[COUNTER_KEY_BYTES_MAX];
	int rc = 0;

	for (uint32_t age = 0; rc == 0 && age < USER_SPEND_DAYS; age++)
		rc = kv_each(kv, KV_COUNTERS,
			slice_of(key, counters_day_key(key, COUNTER_USER, today - age, SLICE(""))), note_name, spend);
}

static void on_names(struct store_work *work)
{
	container_of(work, struct user_spend, sweep.work)->sweep.state = SWEEP_BINDING;
}

static void begin_sweep(const struct limit_binder *binder, struct shard *thread)
{
	struct user_spend *spend = &binder->book->user_spend;

	spend->sweep.is_due = false;
	spend->sweep.state = SWEEP_READING;
	spend->sweep.room = binder->book->places.max ? binder->book->places.max : UINT64_MAX;
	spend->sweep.work =
		(struct store_work){.shard = thread, .run = read_names, .done = on_names, .needs_counters = true};
	store_work_start((struct store *)(uintptr_t)binder->store, &spend->sweep.work);
}

/* Reports a user's spend if a budget watches it and they have no meter yet. False: out of memory. */
static bool sweep_user(const struct limit_binder *binder, struct slice name)
{
	char memory[NAME_BYTES_MAX] = "", folded[NAME_BYTES_MAX];
	const char *workspace = (char *)memcpy(memory, name.data, name.size) + 1;
	const char *user = user_of_id(binder->book, strchr(workspace, '\0') + 1, folded);
	const struct limit_entry *all = limit_entry_find(binder->book, LIMIT_USER, workspace, "");
	const struct limit_binding b = binding_in(binder, workspace);
	unsigned watched = (all ? all->user.watched : 0) | user_own_windows(b.book, workspace, user);

	if (!b.workspace || !user[0] || !(watched & USER_WINDOWS) || limit_user_find(b.book, workspace, user))
		return true;
	return bind_and_notify(&b, user);
}

/*
 * Binds each workspace's leftovers, and ends the sweep. A leftover's meter has no spend, so the users with receipts get
 * theirs first.
 */
static void end_sweep(const struct limit_binder *binder)
{
	const struct slice prefix = slice_of(&(char){'0' + LIMIT_WORKSPACE}, 1);
	struct limit_binding b = limit_binding_of(binder);

	trie_for_each_under (at, &binder->table->subjects, prefix) {
		b.workspace = ((const struct limit_subject *)at->value)->workspace;
		if (!user_leftovers_bind(&b))
			return;
	}
	b.book->user_spend.sweep.state = SWEEP_IDLE;
}

/* Sweeps the next few users. If memory runs out, the next turn goes on at the same name. */
static void sweep_some(const struct limit_binder *binder)
{
	struct trie *names = &binder->book->user_spend.sweep.names;
	const struct trie_entry *first;

	for (unsigned i = 0; i < BINDS_A_TURN && (first = trie_first(names)); i++)
		if (!sweep_user(binder, first->name) || !trie_remove(names, first->name))
			return;
	if (!names->count)
		end_sweep(binder);
}

void user_reports_tick(const struct limit_binder *binder, struct shard *thread)
{
	const struct user_spend *spend = &binder->book->user_spend;

	report_due(binder);
	if (spend->sweep.state == SWEEP_BINDING)
		sweep_some(binder);
	if (spend->sweep.state == SWEEP_IDLE && spend->sweep.is_due)
		begin_sweep(binder, thread);
}
