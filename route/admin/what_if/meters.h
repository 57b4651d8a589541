/*
 * Keeps a replay's limits and budgets true to the past. Their meters count what the replay admits. A line's drift is
 * how much more that is than the past admitted, so its level less its drift is the past's level, as far as receipts
 * tell. Where a call noted another level (route/serve/model/levels.h), the difference was taken by what receipts do not
 * show, and it is added while that call asks. The limits then decide by themselves.
 */
#ifndef ROUTE_ADMIN_WHAT_IF_METERS_H
#define ROUTE_ADMIN_WHAT_IF_METERS_H

#include "route/serve/model/call.h"
#include "route/admin/what_if/outcome.h"

struct meters {
	const struct store *store;
	uint32_t first_day, today; /* what was spent before the first day comes from the store's totals */
	struct trie drifts;
	int err; /* the first; what follows it means nothing */
};

/* A balance has neither of the three scopes. */
struct line {
	const struct line_type *type;
	uint64_t name;
	void *meter;
	const struct limit_scope *rate;
	const struct budget_scope *budget;
	const struct allowance *allowance;
	unsigned measure; /* enum limit_kind, or enum budget_window */
	struct drift *drift;
	int64_t shift;
	uint64_t first_slot; /* of a window, before the shift */
};

/* What holds one call. It lives in that call's arena. */
struct lines {
	const struct model_call *call;
	struct line *list;
	unsigned count;
};

/* `subject` may be NULL. `attempt` is as in level_at_attempt(). */
struct lines lines_of(
	struct meters *meters, const struct model_call *call, const struct limit_subject *subject, uint64_t attempt);

bool lines_are_noted(const struct lines *lines); /* the call noted a level of any */
void lines_shift(const struct lines *lines);
void lines_shift_back(const struct lines *lines);

void lines_book(const struct lines *lines, const struct outcome *outcome); /* of a call that does not ask */

/* `sign` is 1 for a replay's outcome and -1 for the past's. The second is for the time at which that call ends. */
void lines_drift(const struct lines *lines, const struct outcome *outcome, int sign);
void lines_drift_ended(const struct lines *lines, const struct outcome *outcome, int sign);

#endif
