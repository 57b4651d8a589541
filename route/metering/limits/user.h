/*
 * End users. Clients name them, so their meters are made on first sight, by the thread that binds limits. A user then
 * lives as long as the book, and shards find it without a message.
 *
 * A workspace has `users.max` places for the names that requests bring, and as many for the people whom issuers name.
 * When the first are taken, a quarter more is left for the keys that have brought few, in shares by team and key.
 */
#ifndef ROUTE_METERING_LIMITS_USER_H
#define ROUTE_METERING_LIMITS_USER_H

#include "route/metering/limits/limits.h"

#define TOO_MANY_USERS "This workspace accepts no more users. Raise its users.max, or the gateway's memory limit."

/* Any thread. NULL: the user was not seen lately, so the caller needs limit_user_bind(). */
struct limit_entry *limit_user_find(const struct limit_book *book, const char *workspace, const char *name);

/* Users may take half of so much memory, in shares by workspace. Without this call, they may take any amount. */
void limit_users_fit_memory(struct limit_book *book, uint64_t memory_bytes);

/*
 * The binding thread. Finds or makes the user, with what `store` has counted. `key` is that of the request which names
 * them, or NULL for a person. 0; -EDQUOT: too many; -ENOMEM.
 */
int limit_user_bind(struct limit_book *book, const struct store *store, const struct workspace_settings *workspace,
	const struct key_settings *key, const char *name, struct limit_entry **user);

bool limit_users_are_bounded(const struct user_settings *settings); /* by a limit or a budget */

/* Holds the requests of `subject` against the user's limits and budget too. */
void limit_user_join(struct limit_subject *subject, struct limit_entry *user, const struct user_settings *settings);

#endif
