/*
 * What was spent under a bound by model. Receipts name the accounts of the bounds that their calls knew. But a bound
 * counts all that its scope has spent on its models in the window, also before it was set or got its `match`. Private
 * to route/metering/limits; for any thread but a shard's.
 */
#ifndef ROUTE_METERING_LIMITS_BOUND_SPEND_H
#define ROUTE_METERING_LIMITS_BOUND_SPEND_H

#include "core/trie.h"
#include "route/metering/money/scopes.h"

#include <pthread.h>

struct limit_binding;
struct limit_entry;

/* The sums that were lately asked for. */
struct bound_sums {
	pthread_mutex_t lock;
	struct trie by_scope;      /* by workspace and kind of scope */
	uint32_t day;              /* on which they were made */
	_Atomic uint64_t asked_ns; /* monotonic; 0: there are none, which an idle tick reads without the lock */
};

void bound_sums_init(struct bound_sums *sums);
void bound_sums_fini(struct bound_sums *sums);
void bound_sums_free_if_idle(struct bound_sums *sums, uint64_t now_ns);

struct bound_name {
	enum budget_place place;
	const char *workspace;
	struct slice scope; /* the id of the key, team or workspace, or the user's name */
	const char *match;
	uint64_t account;
};

struct bound_name bound_name_of(const struct limit_entry *entry);

/* From the quarter `start` to the end of `day` in UTC. The binding needs its book, its settings and its store. */
int64_t limit_bound_spend_nusd(
	const struct limit_binding *binding, const struct bound_name *bound, uint32_t start, uint32_t day);

#endif
