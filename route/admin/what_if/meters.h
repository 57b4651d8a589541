/*
 * Keeps a replay's limits and budgets true to the past. A "line" is one limit or budget, whose meter counts what the
 * replay admits. Its drift is that amount minus what the past admitted, so its level minus its drift is the past's
 * level, as far as receipts show. If a call recorded another level (route/serve/model/replay/levels.h), usage that
 * receipts do not show took the difference, which is added during that call's admission. The ordinary limit code then
 * decides.
 */
#ifndef ROUTE_ADMIN_WHAT_IF_METERS_H
#define ROUTE_ADMIN_WHAT_IF_METERS_H

#include "route/serve/model/state/call.h"
#include "route/admin/what_if/outcome.h"
#include "route/admin/what_if/row_table.h"

struct meters {
	const struct store *store;
	uint32_t first_day, today; /* spend before first_day comes from the store's totals */
	struct row_table drifts;   /* by their meter's address */
	int err;                   /* the first error; later results are meaningless */
};

/* At most one of `rate`, `budget` and `allowance` is set. A balance has none. */
struct what_if_line {
	const struct line_type *type;
	uint64_t name;
	void *meter;
	const struct limit_scope *rate;
	const struct budget_scope *budget;
	const struct allowance *allowance;
	unsigned measure; /* enum limit_kind, or enum budget_window */
	struct drift *drift;
	struct input_level noted; /* the call's record of this level; its `line` is `name` unless there is none */
	int64_t shift;
	uint64_t first_slot; /* a sliding window's first slot, before the shift */
};

/* The limits and budgets that apply to one call. Their list is in the arena of the call that lines_of() got. */
struct lines {
	const struct model_call *call;
	struct what_if_line *list;
	unsigned count;
};

/* `subject` may be NULL. `attempt` is as in level_at_attempt(). */
struct lines lines_of(
	struct meters *meters, const struct model_call *call, const struct limit_subject *subject, uint64_t attempt);

void lines_pass_to(struct lines *lines, const struct model_call *call); /* a later call with the same subject */

/* Gives each line the first level that the call recorded for it. Returns whether any line has one. */
bool lines_find_notes(const struct lines *lines);
void lines_shift(const struct lines *lines);
void lines_shift_back(const struct lines *lines);

void lines_book(const struct lines *lines, const struct outcome *outcome); /* for a call that skips admission */

/* `sign` is 1 for a replay's outcome and -1 for the past's. Call lines_drift_ended() at the time that call ends. */
void lines_drift(const struct lines *lines, const struct outcome *outcome, int sign);
void lines_drift_ended(const struct lines *lines, const struct outcome *outcome, int sign);

#endif
