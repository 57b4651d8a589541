/*
 * What meters held before this process started: from its predecessor in a hand-over, or else from the last minute's
 * receipts. One thread fills and sorts it. After that, any thread may read it.
 */
#ifndef ROUTE_METERING_LIMITS_HISTORY_H
#define ROUTE_METERING_LIMITS_HISTORY_H

#include "route/metering/limits/meter.h"

#include <stdatomic.h>

struct store;

enum { LIMIT_HISTORY_METER_ROWS = LIMIT_KINDS * (LIMIT_SLOTS + 1) }; /* the most that one meter gives */

/* Rows pass between the processes of a host as raw bytes. */
struct limit_history_row {
	uint64_t meter; /* the hash of its name */
	uint16_t kind;
	_Atomic uint16_t skips_cached; /* in a meter's first row: see limit_history_note_limits() */
	uint32_t cached; /* the part of `amount` that providers read from their caches; 0 in a row of a meter */
	uint64_t at;     /* monotonic nanoseconds; of LIMIT_RPD, the day */
	uint64_t amount; /* 0: the pace is busy until `at` */
};

struct limit_history { /* zeroed: empty */
	struct limit_history_row *rows;
	size_t count, capacity;
};

void limit_history_fini(struct limit_history *history);
/* Adds room. False: out of memory. */
[[nodiscard]] bool limit_history_reserve(struct limit_history *history, size_t rows);

/* Appends a meter's current counts to the history, which must have room for LIMIT_HISTORY_METER_ROWS. */
void limit_history_add(
	struct limit_history *history, uint64_t id, struct limit_meter *meter, const struct limit_time *time);

/* Adds the meters that only `earlier` has, such as an idle user's, and sorts. False: out of memory. */
bool limit_history_complete(
	struct limit_history *history, const struct limit_history *earlier, const struct limit_time *time);

/*
 * Fills an empty history from the last minute's receipts, and sorts it. After an error (store/scan/scan.h), it holds
 * what was read until then.
 */
int limit_history_read_receipts(
	struct limit_history *history, const struct store *store, const struct limit_time *time);

/* Notes whether a meter's token limit skips cache reads, which receipts do not say. Until then, all tokens count. */
void limit_history_note_limits(struct limit_history *history, uint64_t id, const struct limit_settings *limits);

/* Merges the history's rows for that id into `meter`. */
void limit_history_restore(
	const struct limit_history *history, uint64_t id, struct limit_meter *meter, const struct limit_time *time);

#endif
