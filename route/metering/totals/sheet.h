/*
 * A sheet is what one node's counters (store/counters.h) say about one UTC day, packed for the other nodes. Pure.
 *
 *   sheet   receipts, base_receipts, end_s and lacking as varints; then each dimension's rows as a string
 *   row     its name as a string; its figures as a string of varints, without the zeros at their end
 */
#ifndef ROUTE_METERING_TOTALS_SHEET_H
#define ROUTE_METERING_TOTALS_SHEET_H

#include "core/pack.h"
#include "store/counters.h"
#include "store/kv.h"

enum {
	SHEET_BYTES_MAX = 3 << 20,
	SHEET_DIMENSION_BYTES_MAX = 1 << 20,
	SHEET_FRAME_BYTES = (4 + COUNTER_DIMENSIONS) * PACK_VARINT_BYTES_MAX,
	/* Sets of dimensions have a bit for each. */
	SHEET_BRIEF = 1 << COUNTER_DAY | 1 << COUNTER_WORKSPACE | 1 << COUNTER_TEAM,
	SHEET_FULL = SHEET_BRIEF | 1 << COUNTER_KEY | 1 << COUNTER_PROVIDER | 1 << COUNTER_MODEL | 1 << COUNTER_TAG |
		     1 << COUNTER_ENDPOINT | 1 << COUNTER_PROJECT | 1 << COUNTER_USER | 1 << COUNTER_TAG_OVERLAP |
		     1 << COUNTER_ERROR_CODE,
};

struct sheet { /* zeroed: no calls */
	uint64_t receipts;
	uint64_t base_receipts;                /* in a sheet of changes: the receipts of the sheet that it changes */
	uint64_t end_s;                        /* all its calls began before this Unix second */
	uint32_t lacking;                      /* the dimensions of which rows are left out */
	struct slice rows[COUNTER_DIMENSIONS]; /* sorted by name */
};

struct sheet sheet_read(struct slice bytes); /* points into the bytes; a malformed one is empty */
size_t sheet_bytes(const struct sheet *sheet, uint32_t dimensions); /* at most */
void sheet_write(const struct sheet *sheet, uint32_t dimensions, struct packer *writer);

/* Reads a day's rows of these dimensions into `memory`, which has SHEET_BYTES_MAX. 0, -EIO or -EBADMSG. */
int sheet_scan(struct kv *kv, uint32_t day, uint32_t dimensions, char *memory, struct sheet *sheet);

/* The rows of `now` that differ from those of `base`. `memory` has room for all rows of `now`. */
struct sheet sheet_changes(const struct sheet *base, const struct sheet *now, char *memory);

/* A node's share of a day: its sheet and the changes to that, less the same of another node that counts those calls. */
struct day_share {
	uint32_t day;
	struct sheet base, changes, counted_base, counted_changes;
	uint64_t late_heir; /* that other node, if it has yet to say which of the day's calls it counts; else 0 */
};

/* Visits the share's rows of a dimension that have calls, until `visit` returns another value than 0. Returns that. */
typedef int share_visit(void *context, struct slice name, const struct counter *counter);
int day_share_each(const struct day_share *share, enum counter_dimension dimension, share_visit *visit, void *context);
bool day_share_has_calls(const struct day_share *share);

void counter_subtract(struct counter *rest, const struct counter *part); /* counts may wrap */

#endif
