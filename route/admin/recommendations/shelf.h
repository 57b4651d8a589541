/*
 * Keeps the sums of the last review, so that the next one reads only the receipts that have come since. Sums cannot
 * lose their oldest receipts, and they point into a snapshot, so they last for an hour of one configuration.
 */
#ifndef ROUTE_ADMIN_RECOMMENDATIONS_SHELF_H
#define ROUTE_ADMIN_RECOMMENDATIONS_SHELF_H

#include "route/admin/recommendations/recommendations.h"

/* Zeroed: empty. Any thread may use it. A review takes the sums away, so one that runs meanwhile reads all receipts. */
struct shelf {
	_Atomic(struct shelved *) sums;
};

/* If the sums suit the review, it gets them, and `scan` is narrowed to the blocks that they lack. */
bool shelf_take(struct shelf *shelf, struct review *review, struct scan *scan);

/* Takes the traffic of a review that has concluded. */
void shelf_put(struct shelf *shelf, struct review *review);

/* Frees sums that are too old, or of another snapshot than this one, which may be NULL. */
void shelf_tidy(struct shelf *shelf, const struct snapshot *snapshot, uint64_t now_ns);

#endif
