/*
 * Recommendations from recent receipts: docs/receipts.md. Open ones are computed for each request and once a week
 * (weekly.h), and only decided ones are stored. The rules are in rules.h.
 */
#ifndef ROUTE_ADMIN_RECOMMENDATIONS_RECOMMENDATIONS_H
#define ROUTE_ADMIN_RECOMMENDATIONS_RECOMMENDATIONS_H

#include "route/admin/recommendations/recommendation.h"
#include "route/admin/recommendations/traffic.h"
#include "route/admin/what_if/coverage.h"
#include "store/scan/scan.h"

/* Which receipts a review's sums have. */
struct review_reading {
	uint64_t since_ns;
	uint64_t first_block, end_block; /* those of that time */
	uint64_t block_count;            /* that the first review has read */
	bool cut_short;                  /* there were too many receipts to read all */
};

/* The caller sets traffic.snapshot, `coverage`, and any of the next five members that it needs. The rest is zero. */
struct review {
	struct traffic traffic;
	struct coverage coverage;
	struct slice wanted; /* an id; NULL data: all */
	const struct store *store;
	const atomic_bool *cancelled;
	struct shelf *shelf;
	/* Sums the days from `first_day` until before `end_day`; all time if both are 0. review_run() sets it. */
	struct counter (*total)(struct review *review, struct scan_counter name, uint32_t first_day, uint32_t end_day);
	struct trie all;                        /* by id */
	struct trie applied;                    /* by the subject's first word and the id */
	const struct recommendation_rule *rule; /* the one that is running */
	unsigned open_count;                    /* found by that rule */
	unsigned open_counts[RECOMMENDATION_TYPES];
	char missing[RECOMMENDATION_TYPES][1024]; /* sentences about missing evidence */
	struct review_reading reading;
	uint64_t applied_hash; /* of their records */
	bool has_more;
	int err; /* the first error */
};

/* Blocks. Returns 0, -ECANCELED, or an error of store/scan/scan.h. */
int review_run(struct review *review);

/* The pure steps of review_run(), in order. */
void review_add_decided(struct review *review, struct slice record);
void review_add_receipt(struct review *review, const struct receipt *receipt); /* mostly the newest first */
void review_conclude(struct review *review);

/* RECOMMENDATION_STATUSES selects every status. The caller frees the JSON. Returns 0 or -ENOMEM. */
int review_print(const struct review *review, enum recommendation_status status, struct text *json);
void review_fini(struct review *review);

#endif
