/*
 * What users have spent, or left unaccounted, where no call of theirs brings it up. Private to route/metering/limits.
 *
 * A cluster learns of a node's spend through the calls that claim rights in a window. But a user's budget depends on
 * the call's team and time, so a window may be limited for one call and not for another. A node therefore *watches*
 * every window that some budget of the user has had, and reports the spend that no claim has covered. Users who have no
 * meter yet get one from a sweep over the store's counters. Likewise it watches every `match` of a bound by model.
 *
 * A crash may leave a slot of reservations for a user who has no receipt, and so no known name. Such a *leftover* gets
 * a meter without a name, which the user adopts with their next call.
 */
#ifndef ROUTE_METERING_LIMITS_USER_SPEND_H
#define ROUTE_METERING_LIMITS_USER_SPEND_H

#include "core/trie.h"
#include "route/metering/limits/user.h"
#include "store/work.h"

#include <pthread.h>

/* A bit for each watched window, and one that says that the workspace's default need not be the user's budget. */
enum { USER_WINDOWS = (1 << BUDGET_WINDOWS) - 1, USER_VARIES = 1 << BUDGET_WINDOWS };

/* A user's part of its entry. The workspace's user without a name has the bits of the defaults in `watched`. */
struct limit_user {
	_Atomic(struct limit_entry *) next; /* in its bucket */
	const struct limit_entry *all;      /* the user without a name */
	_Atomic enum limit_user_stage stage;
	_Atomic uint8_t watched; /* bits are only added */
	uint8_t reported;        /* those under which the cluster was last told */
	atomic_bool is_due;      /* it is listed for a report */
	bool first_signed_in;    /* an issuer named it in its first call; set before `stage` */
	struct limit_entry *next_due;
	char *first_team;             /* set before `stage` */
	struct latest_caller *caller; /* owns that of the budget's meter */
};

struct user_leftover {
	uint64_t name;
	uint32_t workspace;         /* limit_workspace_tag(); 0: not known */
	struct budget_meter *meter; /* owned; NULL: none yet */
};

/* The binding thread's, except for `due`. */
struct user_spend {
	struct trie leftovers; /* by name */
	struct trie people; /* by workspace, user and team: the bits of a person's own budget, in place of a pointer */
	struct trie
		matches; /* by user_match_name(): the windows that such bounds have limited, in place of a pointer */
	struct trie linked, members; /* user_ids.c: by id, and the same by user and id */
	pthread_mutex_t linking;     /* of those two, for a thread that walks them */
	_Atomic(struct limit_entry *) due;
	struct limit_entry *reporting; /* taken from `due` */
	struct {
		bool is_due;
		enum { SWEEP_IDLE, SWEEP_READING, SWEEP_BINDING } state;
		struct store_work work; /* it has the next two while it runs */
		struct trie names;      /* by limit_name() */
		uint64_t room;          /* for further names */
	} sweep;
};

struct limit_binding;

static inline unsigned user_windows_of(const int64_t limits_nusd[static BUDGET_WINDOWS])
{
	return (unsigned)((limits_nusd[BUDGET_DAILY] >= 0) << BUDGET_DAILY |
			  (limits_nusd[BUDGET_WEEKLY] >= 0) << BUDGET_WEEKLY |
			  (limits_nusd[BUDGET_MONTHLY] >= 0) << BUDGET_MONTHLY);
}

/* The windows that the budget or any of its bounds by model limits. */
static inline unsigned user_windows_of_budget(const struct budget_settings *budget)
{
	unsigned windows = user_windows_of(budget->nusd);

	for (unsigned i = 0; i < budget->model_count; i++)
		windows |= user_windows_of(budget->models[i].nusd);
	return windows;
}

/* The functions that return a bool return false when out of memory. */

constexpr uint32_t USER_SPEND_DAYS = 32; /* a month, and a day for time zones */

/*
 * user_ids.c: walks the names under which a user may have receipts. It starts with the first three members set, and the
 * binding needs its book, and its store for other spellings. Any thread but a shard's.
 */
struct user_id_walk {
	const struct limit_binding *binding;
	const char *workspace, *user;
	uint32_t first_day; /* of the name at hand, whose earlier receipts are somebody else's */
	bool has_begun;
	char member[STORE_SPELLING_BYTES]; /* empty: the user themselves */
	char spelling[STORE_SPELLING_BYTES];
};

const char *user_id_next(struct user_id_walk *walk); /* `user` itself comes first; NULL at the end */
bool user_has_spent(const struct limit_binding *binding, const char *user); /* lately, in the binding's workspace */
/* Finds the name of a user's account, or with a `match` that of their bound by model. */
bool user_account(const char *workspace, const char *user, const char *match, uint64_t *account);
/* Finds the next such account of their other ids. That of an address which has changed hands is somebody else's. */
bool user_next_account(struct user_id_walk *walk, const char *match, uint64_t *account);
/* Gives a user's budget the resets, carried spend and unaccounted money of their other ids. */
bool user_join_accounts(const struct limit_binding *binding, const struct limit_entry *entry);
const char *user_of_id(const struct limit_book *book, const char *id, char memory[static 512]);

/* user_leftovers.c */
uint32_t limit_workspace_tag(const char *workspace); /* never 0 */
uint32_t limit_workspace_tag_of(uint64_t hash);      /* from escrow_workspace_hash() */
bool user_leftovers_load(struct limit_book *book, const struct store *store);
bool user_leftovers_bind(const struct limit_binding *binding);               /* those of its workspace get meters */
bool user_leftover_bind(const struct limit_binding *binding, uint64_t name); /* this one does, if there is one */
bool user_has_leftover(const struct limit_book *book, uint64_t name);
struct budget_meter *user_leftover_take(struct limit_book *book, uint64_t name); /* NULL: it has no meter */

/* user_reports.c: only in a cluster. */
unsigned user_own_windows(const struct limit_book *book, const char *workspace, const char *name);
/* `user` is empty for a default of the workspace or of one of its teams. `memory` has NAME_BYTES_MAX. */
struct slice user_match_name(char *memory, const char *workspace, const char *user, const char *match);
bool user_reports_watch_default(const struct limit_binding *binding, const struct budget_settings *budget, bool varies);
bool user_reports_watch_person(const struct limit_binder *binder, const struct person_settings *person, bool is_set);
void user_reports_note_spend(struct limit_book *book, struct limit_entry *user); /* any thread */
void user_reports_tick(const struct limit_binder *binder, struct shard *thread);

#endif
