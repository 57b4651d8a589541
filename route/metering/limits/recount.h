/*
 * Raises accounts to what their receipts say, where they may have missed some: after a budget was first set, since the
 * calls that were under way do not know it, and after the clock has stepped into another day. For the thread that
 * binds limits.
 *
 * Receipts less the account is exact only while nothing is reserved. So for as long as a first budget is watched, the
 * receipts of the calls that know it name its account. All others are what it has missed, under any load.
 */
#ifndef ROUTE_METERING_LIMITS_RECOUNT_H
#define ROUTE_METERING_LIMITS_RECOUNT_H

#include "route/metering/limits/table.h"

struct limit_entry;

/* Has the entry's budget recounted from receipts from now on, for as long as a call can take. */
void limit_recount_add(struct limit_book *book, const struct settings *settings, struct limit_entry *entry);

/* The same for a user who has got a further id, with their model budgets. The first recount is made at once. */
void limit_recount_user(const struct limit_binder *binder, struct limit_entry *user);

/*
 * Recounts a few budgets from their receipts, and in a cluster reports some users' spend. Call it several times a
 * second, with the current table.
 */
void limit_recount(const struct limit_binder *binder, struct shard *thread);

#endif
