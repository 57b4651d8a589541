/*
 * What budgets keep across a crash: the reservations that are in flight, unaccounted money, and the spend that a start
 * reads back from the receipts. route/metering/README.md explains the amounts.
 */
#ifndef ROUTE_METERING_MONEY_BUDGET_RECOVERY_H
#define ROUTE_METERING_MONEY_BUDGET_RECOVERY_H

#include "route/metering/money/budget.h"

/* Marks `nusd` of the reserved money as not lost in a crash. A negative amount undoes that. Any thread. */
void budget_spare(const struct budget_scope *scopes, unsigned count, uint32_t moment, int64_t nusd);

/* The part of a reservation that a stream can spend only as time passes. */
struct stream_growth {
	int64_t nusd, nusd_per_ms;
	uint64_t from_ms; /* monotonic */
};

/*
 * These begin and end the record of a stream's growing cost. A crash between them loses only what the stream can have
 * cost by then. Any thread.
 */
void budget_begin_stream(struct budget_stream *stream, const struct budget_scope *scopes, unsigned count,
	const struct stream_growth *growth);
void budget_end_stream(struct budget_stream *stream, const struct budget_scope *scopes);

/*
 * Notes that a crash would book so much of a reservation by an interim receipt. `places` has a bit for each scope.
 * Returns those that have a slot, in which a negative amount undoes it. Any thread.
 */
uint32_t budget_note_interim(const struct budget_scope *scopes, uint32_t places, int64_t nusd);

/*
 * Frees what a crash has left reserved of a budget that is not exact, whose calls have got their receipts. Call it
 * before budget_keep(). `is_all_booked`: no receipt can be missing, so a cluster's node frees the margin of its lease
 * too.
 */
void budget_free_interrupted(struct budget_meter *meter, struct reservation *kept, bool is_all_booked);

/* Keeps `nusd` as unaccounted. Call it before budget_settle(), so that the money is never free. */
void budget_lose(const struct budget_scope *scope, uint32_t moment, int64_t nusd);

/* Moves what a meter holds as unaccounted to another. Both have a slot. False: it holds nothing. Any thread. */
bool budget_pass_lost(struct budget_meter *from, struct budget_meter *to, uint32_t moment);

/*
 * Raises an account that is in use to what its receipts come to. Some of those may be of calls that have not settled
 * yet, so what is reserved is left out. Returns what it has added. Any thread.
 */
int64_t budget_catch_up(struct budget_meter *meter, enum budget_window window, uint32_t moment, int64_t receipts_nusd);

/* Books the cost of calls that were admitted without this meter. Any thread. */
void budget_add_missed(struct budget_meter *meter, enum budget_window window, uint32_t moment, int64_t nusd);

/* Raises the spend in the window of `moment` to at least `used_nusd`, which was spent before the process started. */
void budget_bring_back(struct budget_meter *meter, enum budget_window window, uint32_t moment, int64_t used_nusd);

/*
 * Gives the meter a slot in which its reservations survive a crash, and counts what an earlier process left there as
 * lost, in the windows that it belongs to. Returns what is lost in the month of `moment`.
 */
int64_t budget_keep(struct budget_meter *meter, struct reservation *kept, uint32_t moment);
void budget_keep_late(struct budget_meter *meter, struct reservation *kept, uint32_t moment); /* in an empty slot */
void balance_keep(struct balance_meter *balance, struct reservation *kept, bool clustered);

/* Clears the amount in the meter's crash slot for each day that has nothing reserved. Any thread. */
void budget_clear_idle_slot(const struct budget_meter *meter);
void balance_clear_idle_slot(const struct balance_meter *balance, struct reservation *kept);

#endif
