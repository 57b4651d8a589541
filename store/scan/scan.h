/*
 * Reads many receipts on the caller's own thread, so that no query waits. A scan holds the database only while it
 * copies a few blocks. All functions return 0, -ENOMEM, -EBADMSG or -EIO. They also return -EIO once an upgrade has
 * taken the database away.
 */
#ifndef STORE_SCAN_SCAN_H
#define STORE_SCAN_SCAN_H

#include "store/store.h"

struct scan {
	const struct store *store;
	uint64_t first_block, end_block;
};

/* Selects the blocks that were committed in that period. Commits after this call are not included. */
int scan_open(struct scan *scan, const struct store *store, uint64_t since_ns, uint64_t until_ns);

/* The record and the receipt are valid during the call. Any result but 0 ends the scan, which returns it. */
typedef int scan_visit(void *context, uint64_t block, struct slice record, const struct receipt *receipt);
int scan_run(const struct scan *scan, bool backwards, scan_visit *visit, void *context);

/* The same without decoding. */
typedef int scan_visit_record(void *context, uint64_t block, struct slice record);
int scan_records(const struct scan *scan, bool backwards, scan_visit_record *visit, void *context);

struct scan_counter {
	enum counter_dimension dimension;
	struct slice first, second;
};

/* These read a stored total, which may lack the last seconds: for all time, or for the days before `end_day`. */
int scan_total(const struct store *store, struct scan_counter name, struct counter *sum);
int scan_days(
	const struct store *store, struct scan_counter name, uint32_t first_day, uint32_t end_day, struct counter *sum);

#endif
