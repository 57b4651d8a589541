/*
 * What statements, breakdowns and histograms need of receipts that have expired. Retention adds each receipt that it
 * erases to a summary, in the same batch, so a receipt is either there or summed. Rows of KV_INDEX:
 *
 *   'z' be32 day, 'c', u8 quarter, workspace NUL team NUL key NUL user NUL model NUL provider NUL credential
 *                                                                     ->  struct summary_sum
 *   'z' be32 day, 's', u8 quarter, the same, and NUL tag for each tag  ->  likewise, for a statement by tag with `then`
 *   'z' be32 day, 't', u8 quarter, workspace NUL tag                   ->  likewise
 *   'z' be32 day, 'n', 'c', 's' or 't', workspace  ->  u64: how many such rows it has asked for; a long one counts more
 *
 * In any time zone, a month begins on a quarter of an hour within the first or the last day of a month in UTC. Only
 * those days are summed by the quarter, and only they have 't' rows. A workspace gets a bounded number of rows a
 * day, and they go after SUMMARY_DAYS. A statement that needs a missing row is refused, as for missing receipts.
 */
#ifndef STORE_SEARCH_SUMMARIES_H
#define STORE_SEARCH_SUMMARIES_H

#include "store/export/figures.h"
#include "store/search/edges.h"

enum { SUMMARY_DAYS = 430 }; /* 13 months from the end of a month, for its first day */

struct summary_sum {
	struct figure_sums figures;
	uint64_t first_ns, last_ns; /* when the first and the last of the calls began */
};

/* Sums that are not in a batch yet; zeroed: none. */
struct summaries {
	struct names keys;
	struct summary_sum *sums; /* by a key's number minus one */
	size_t capacity;
	int error;
};

void summaries_add(struct summaries *summaries, const struct receipt *receipt, uint64_t now_ns);
/* 0, -EIO or -ENOMEM. */
[[nodiscard]] int summaries_put(const struct summaries *summaries, struct kv *kv, struct kv_batch *batch);
void summaries_clear(struct summaries *summaries); /* frees its memory */

/* Adds the removal of some old rows to the batch. Returns how many, or -EIO. */
int summaries_expire(struct kv *kv, struct kv_batch *batch, uint64_t now_ns);

/* A row of calls, taken apart. */
struct summary {
	struct slice values[DIMENSION_NONE + 1]; /* of the dimensions that summaries have */
	struct figure_sums sum;
	uint64_t first_ns, last_ns;
};

bool summaries_have(enum dimension dimension);

/* Visits the rows of calls of one day in UTC, until a visit fails. 0 or -errno. */
typedef int summary_visit(void *context, const struct summary *summary);
int summaries_each(struct kv *kv, uint32_t day, summary_visit *visit, void *context);

/*
 * Adds to `edges` the expired calls of one day in UTC that lie within the search's bounds and began in [since_ns,
 * until_ns), and takes all that it can place, within that time or not, off *missing. It is only for statements.
 * Call it before any receipt is read, or one that expires meanwhile would count twice. 0, -ENODATA or another -errno.
 */
int summaries_read(const struct search *search, uint32_t day, uint64_t since_ns, uint64_t until_ns, struct edges *edges,
	uint64_t *missing);

#endif
