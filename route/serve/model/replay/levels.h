/*
 * How full a call found its limits. Receipts alone cannot show that: shards race and hold leases, restarts lose the
 * per-minute counts, and other nodes take their share. But each decision of a limit bounds what other calls had taken
 * of it, and the call notes those bounds. A limit that is far from full gets no note.
 */
#ifndef ROUTE_SERVE_MODEL_REPLAY_LEVELS_H
#define ROUTE_SERVE_MODEL_REPLAY_LEVELS_H

#include "route/serve/model/state/call.h"

/* A line is one measure of one scope. Receipts keep these numbers. */
enum level_measure {
	LEVEL_BUDGET, /* + enum budget_window */
	LEVEL_BALANCE = 3,
	LEVEL_ALLOWANCE,
	LEVEL_MONTH_SPENT, /* as routing rules see it: without reservations */
	LEVEL_RATE,        /* + 2 * enum limit_kind, + 1 for a pace, whose level is in nanoseconds */

};

static_assert(LEVEL_RATE + 2 * LIMIT_KINDS <= 31, "a measure has five bits, and stored inputs use 31 otherwise");

static inline uint64_t level_line(unsigned measure, unsigned place, uint64_t name)
{
	return measure | place << 5 | name << 9;
}

/* The line of a limit that is checked again for an attempt. `attempt` is its plan_attempt_name(), or 0 at admission. */
static inline uint64_t level_at_attempt(uint64_t line, uint64_t attempt)
{
	return line ^ level_line(0, 0, attempt);
}

/* Stands in for an attempt's name, which is always odd, when admission skipped the candidate at `index`. */
static inline uint64_t level_turn(unsigned index)
{
	return 2 * (index + 1);
}

static inline uint64_t level_budget_line(unsigned measure, const struct budget_scope *scope)
{
	const char *name = scope->place == BUDGET_TAG ? scope->name : scope->meter->match;

	return level_line(measure, scope->place, name ? input_name(slice_of_string(name)) : 0);
}

static inline uint64_t level_allowance_line(const struct allowance *allowance)
{
	return level_line(LEVEL_ALLOWANCE, 0, input_name(slice_of_string(allowance->model)));
}

static inline bool level_is_paced(const struct limit_scope *scope, enum limit_kind kind)
{
	return scope->limits.smooth && limit_kinds[kind].span == LIMIT_SLIDING;
}

static inline uint64_t level_rate_line(const struct limit_scope *scope, enum limit_kind kind, uint64_t attempt)
{
	return level_at_attempt(
		level_line(LEVEL_RATE + 2 * kind + level_is_paced(scope, kind), scope->place, 0), attempt);
}

/* Call these after the limits have decided. */
void levels_note_rates(struct model_call *call, const struct limit_request *limit, uint64_t attempt);
void levels_note_extension(struct model_call *call, uint64_t attempt); /* for a refused extension */
void levels_note_money(struct model_call *call);                       /* call before settling */

int64_t levels_month_percent(struct model_call *call); /* as budget_month_percent() of the key's and the user's */

#endif
