/*
 * Looks for recommendations once a week, and keeps the number of open ones for the status and the metrics. The run has
 * a thread of its own for as long as it takes. Its time and the numbers are stored, so they outlive a restart.
 */
#ifndef ROUTE_ADMIN_RECOMMENDATIONS_WEEKLY_H
#define ROUTE_ADMIN_RECOMMENDATIONS_WEEKLY_H

#include "core/log.h"
#include "core/shard.h"
#include "route/admin/recommendations/recommendation.h"

struct weekly;

/* `log` may be NULL. Returns 0, -ENOMEM or -EIO; *weekly has to be closed in every case. */
int weekly_open(struct weekly **weekly, struct store *store, struct log *log, bool in_cluster);

/* Starts a run that is due, and ends one that is done. Every call comes from the thread of the same `shard`. */
void weekly_tick(struct weekly *weekly, struct shard *shard, struct snapshot *snapshot);

/* Both accept NULL. */
void weekly_stop(struct weekly *weekly);  /* after that thread has ended, and before the store closes */
void weekly_close(struct weekly *weekly); /* after the store has closed */

/* For any thread. These accept NULL, for a node that makes no weekly run. */
struct shelf *weekly_shelf(struct weekly *weekly); /* for the reviews of requests; the ticks keep it tidy */
void weekly_set_counts(struct weekly *weekly, const unsigned counts[static RECOMMENDATION_TYPES]);
void weekly_count_decision(struct weekly *weekly, enum recommendation_type type, bool reopens);
void weekly_print_status(const struct weekly *weekly, struct text *json); /* a member of an object */
void weekly_print_metrics(const struct weekly *weekly, struct text *text);

#endif
