/*
 * End users. Clients name them, so their meters are made on first sight, by the thread that binds limits. A user then
 * lives as long as the book, and shards find it without a message. A user has one meter in a workspace, and each call
 * brings the budget and the limits that apply to it.
 *
 * A workspace has `users.max` places for the names that requests bring, and as many for the people whom issuers name.
 * When the first are taken, a quarter more is left for the keys that have brought few, in shares by team and key.
 */
#ifndef ROUTE_METERING_LIMITS_USER_H
#define ROUTE_METERING_LIMITS_USER_H

#include "route/metering/limits/limits.h"
#include "route/metering/money/calendar.h"
#include "store/records.h"

#define TOO_MANY_USERS "This workspace accepts no more users. Raise its users.max, or the gateway's memory limit."

/* Returns the user's entry, or NULL if the user has no meter. Any thread. */
struct limit_entry *limit_user_find(const struct limit_book *book, const char *workspace, const char *name);

/* A call needs limit_user_bind() until the user has a place, and under a budget also a slot for its reservations. */
enum limit_user_stage : uint8_t { LIMIT_USER_METERED, LIMIT_USER_PLACED, LIMIT_USER_KEPT };
enum limit_user_stage limit_user_stage(const struct limit_entry *user);                           /* any thread */
bool limit_user_has_bounds(const struct limit_entry *user, const struct budget_settings *budget); /* and for these */

/* Limits users' meters to half of `memory_bytes`, in shares by workspace. Without this call, they have no limit. */
void limit_users_fit_memory(struct limit_book *book, uint64_t memory_bytes);

/* What is given lives until the user is bound. */
struct limit_user_binding {
	struct limit_book *book;
	const struct store *store; /* the source of what was used before; may be NULL */
	const struct workspace_settings *workspace;
	const char *name;
	const struct key_settings *key;  /* of the request; NULL: the user makes none, and takes no place */
	bool is_person;                  /* an issuer names the user */
	struct person_terms terms;       /* with its models listed */
	const struct settings *settings; /* needed with a store */
	/* Out. */
	int result; /* 0; -EDQUOT: too many; -ENOMEM */
	struct limit_entry *user;
};

void limit_user_bind(struct limit_user_binding *binding); /* on the binding thread; finds or makes the user */

/* The same for a shard. */
struct limit_user_opening {
	struct limit_user_binding binding;
	struct shard *shard, *binding_thread;
	void (*done)(struct limit_user_opening *opening);
	bool is_shown; /* the meter first gets what a cluster's other nodes have told */
	struct letter message;
	struct records_work commit;
};

void limit_user_open(struct limit_user_opening *opening);

/* Returns the team of the key with which the user was first given a place, or NULL. Any thread. */
const char *limit_user_first_team(const struct limit_entry *user);
bool limit_user_first_signed_in(const struct limit_entry *user); /* whether an issuer named it then */

/* Remembers the team and name of the user's latest call, for budget alerts. Either may be NULL. Any thread. */
void limit_user_note_caller(const struct limit_entry *user, const char *team, const char *name);

/* The scope points to `budget`, if that has models. */
struct budget_scope limit_user_scope(const struct limit_entry *user, const struct budget_settings *budget);

/* Adds the user's limits and budget to `subject`, so that its requests count against them too. */
void limit_user_join(struct limit_subject *subject, struct limit_entry *user, const struct person_terms *terms);

/* Returns the span of the budget window at `moment`, which all users of a workspace share. Any thread. */
struct budget_span limit_user_span(const struct limit_table *table, const struct workspace_settings *workspace,
	enum budget_window window, uint32_t moment);

struct user_standing {
	int64_t spent_nusd, reserved_nusd, unaccounted_nusd;
};

/*
 * Returns a user's spent and unaccounted money in a window, given the sum of their receipts on all nodes. It makes no
 * meter. It takes a lock, so it is for any thread but a shard's.
 */
struct user_standing limit_user_standing(struct limit_book *book, const char *workspace, const char *name,
	enum budget_window window, struct budget_span span, int64_t receipts_nusd);

/* The same for one of their bounds by model. It reads this node's receipts from `store`, which may be NULL. */
struct user_bound {
	const struct settings *settings;
	const char *workspace, *user, *match;
};
struct user_standing limit_user_bound_standing(struct limit_book *book, const struct store *store,
	struct user_bound bound, enum budget_window window, struct budget_span span);

#endif
