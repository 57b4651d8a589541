/*
 * The last refusal of each key by each budget, until that budget admits a call of the key again. It is for admins to
 * see, and decides no call. A node has only its own, in memory. Any thread.
 */
#ifndef ROUTE_METERING_LIMITS_REFUSALS_H
#define ROUTE_METERING_LIMITS_REFUSALS_H

#include "core/ulid.h"
#include "route/metering/money/budget.h"

struct limit_subject;

enum { REFUSAL_SETS = 128, REFUSAL_WAYS = 8, REFUSAL_OWNER_BYTES = 256 };

struct kept_refusal {
	char key[sizeof((struct key_settings){}.id)];
	char owner[REFUSAL_OWNER_BYTES]; /* the user, the tag or the route whose budget it is; else empty */
	enum budget_place place;
	enum budget_window window;        /* BUDGET_WINDOWS: the limit for one request, or the balance */
	const struct budget_meter *meter; /* only to compare; of a user's limit for one request, that user's; or NULL */
	int64_t needed_nusd;
	uint64_t first_ns, last_ns; /* wall */
	struct ulid request;
};

struct refusals { /* zeroed: empty */
	atomic_bool is_used;
	struct refusal_set {
		_Atomic uint64_t names[REFUSAL_WAYS]; /* hashes, whose upper half is that of the key; 0: free */
		atomic_bool busy;                     /* as in core/latest.h, for `ways` */
		struct kept_refusal ways[REFUSAL_WAYS];
	} sets[REFUSAL_SETS];
};

void refusals_note(struct refusals *refusals, const struct kept_refusal *refusal); /* It sets `first_ns` itself. */
void refusals_end(struct refusals *refusals, const char *key, const struct limit_subject *admitted);

/* Copies the next one from `*at` on, which begins at 0. False: there is none left. */
bool refusals_next(struct refusals *refusals, unsigned *at, struct kept_refusal *refusal);

#endif
