/*
 * Recommendations from recent receipts: docs/receipts.md. Open ones are worked out for each question, and only
 * decided ones are stored. The rules are in rules.h.
 */
#ifndef ROUTE_ADMIN_RECOMMENDATIONS_RECOMMENDATIONS_H
#define ROUTE_ADMIN_RECOMMENDATIONS_RECOMMENDATIONS_H

#include "route/admin/recommendations/recommendation.h"
#include "route/admin/recommendations/traffic.h"
#include "route/admin/what_if/coverage.h"
#include "store/scan/scan.h"

/* The caller sets traffic.snapshot, the coverage and what it needs of the next four; the rest is zero. */
struct review {
	struct traffic traffic;
	struct coverage coverage;
	struct slice wanted; /* an id; NULL data: all */
	const struct store *store;
	const atomic_bool *cancelled;
	/* Of the days before `end_day`; with both 0, of all time. review_run() reads the store's. */
	struct counter (*total)(struct review *review, struct scan_counter name, uint32_t first_day, uint32_t end_day);
	struct trie all;     /* by id */
	struct trie applied; /* by the subject's first word and the id */
	unsigned open_count; /* of the rule that runs */
	bool cut_short;      /* there were too many receipts to read all */
	bool has_more;
	int err; /* the first */
};

/* Blocks. 0, -ECANCELED, or as store/scan/scan.h. */
int review_run(struct review *review);

/* Its parts, which are pure, in their order. */
void review_add_decided(struct review *review, struct slice record);
void review_add_receipt(struct review *review, const struct receipt *receipt); /* the newest first */
void review_conclude(struct review *review);

/* With RECOMMENDATION_STATUSES, all. The JSON is from malloc(). 0 or -ENOMEM. */
int review_print(const struct review *review, enum recommendation_status status, struct text *json);
void review_fini(struct review *review);

#endif
