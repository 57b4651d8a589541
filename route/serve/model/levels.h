/*
 * How full a call found its limits. Receipts alone cannot tell that: shards race and hold leases, restarts forget
 * minutes, and other nodes take their share. But each answer of a limit bounds what others had taken of it, and the
 * call notes those bounds. A limit that is far from full gets no note.
 */
#ifndef ROUTE_SERVE_MODEL_LEVELS_H
#define ROUTE_SERVE_MODEL_LEVELS_H

#include "route/serve/model/call.h"

/* A line is one measure of one scope. Receipts keep these numbers. */
enum level_measure {
	LEVEL_BUDGET, /* + enum budget_window */
	LEVEL_BALANCE = 3,
	LEVEL_ALLOWANCE,
	LEVEL_MONTH_SPENT, /* as rules read it, without what is reserved */
	LEVEL_RATE,        /* + 2 * enum limit_kind, + 1 for a pace, whose level is in nanoseconds */
};

static inline uint64_t level_line(unsigned measure, unsigned place, uint64_t name)
{
	return measure | place << 5 | name << 9;
}

/* A line that is asked again for an attempt, whose plan_attempt_name() this is; 0: at the call's admission. */
static inline uint64_t level_at_attempt(uint64_t line, uint64_t attempt)
{
	return line ^ level_line(0, 0, attempt);
}

/* In place of an attempt's name, which is odd: for the candidate at that index, which the admission skipped. */
static inline uint64_t level_turn(unsigned index)
{
	return 2 * (index + 1);
}

static inline uint64_t level_budget_line(unsigned measure, const struct budget_scope *scope)
{
	return level_line(
		measure, scope->place, scope->place == BUDGET_TAG ? facts_name(slice_of_string(scope->name)) : 0);
}

static inline uint64_t level_allowance_line(const struct allowance *allowance)
{
	return level_line(LEVEL_ALLOWANCE, 0, facts_name(slice_of_string(allowance->model)));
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

/* The limits have answered. */
void levels_note_rates(struct model_call *call, const struct limit_request *limit, uint64_t attempt);
void levels_note_extension(struct model_call *call, uint64_t attempt); /* that was refused */
void levels_note_money(struct model_call *call);                       /* before it is settled */

int64_t levels_month_percent(struct model_call *call); /* as budget_month_percent() of the key's budgets */

#endif
