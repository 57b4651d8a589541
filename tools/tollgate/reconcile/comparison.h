/* The two sides of a reconciliation: USD by day, tokens by day and model, and where they differ. Pure. */
#ifndef TOOLS_TOLLGATE_RECONCILE_COMPARISON_H
#define TOOLS_TOLLGATE_RECONCILE_COMPARISON_H

#include "core/zone.h"

enum side { SIDE_PROVIDER, SIDE_RECEIPTS, SIDES };
enum reconcile_token_kind { TOKENS_PROMPT, TOKENS_CACHED /* a part of the prompt */, TOKENS_COMPLETION, TOKEN_KINDS };
enum { DAY_S = 86400, DAY_TEXT_BYTES = sizeof("2026-01-31"), MODEL_BYTES = 256, COMPARISON_DAYS_MAX = 3660 };

struct model_row {
	char model[MODEL_BYTES];
	int64_t tokens[SIDES][TOKEN_KINDS];
	bool belongs_in_report; /* the report has it, or should: not so for embeddings, images and speech */
};

struct day {
	int64_t nusd[SIDES];
	struct model_row *rows;
	size_t row_count, row_capacity;
};

/* Receipts that can explain a difference, with what they add to our side. */
struct doubt {
	uint64_t count;
	int64_t nusd;
};

struct comparison {
	uint32_t first_day, day_count; /* days since 1970 */
	struct zone zone;              /* of those days */
	const char *zone_name;         /* NULL: UTC */
	int64_t tolerance_ppm;
	struct day *days;
	int64_t nusd[SIDES];
	int64_t volume; /* of all that was added, without signs: while it fits, so does every sum and difference */

	struct doubt incomplete, free_tokens;
	uint64_t account_count, expired_count;      /* of receipts */
	unsigned empty_row_count, first_empty_line; /* of a bill's rows that have a day but no amount */
	int64_t tax_nusd;                           /* of a bill's rows without a day, which are left out */
	bool bill_has_times, lacks_nodes;
};

bool comparison_allocate(struct comparison *c);                   /* for day_count days; false when out of memory */
bool comparison_set_zone(struct comparison *c, const char *name); /* false: this machine has no such zone */
void comparison_fini(struct comparison *c);

struct day *comparison_day(struct comparison *c, uint64_t unix_s); /* NULL: outside the range */
const char *comparison_day_text(const struct comparison *c, uint32_t index, char text[static DAY_TEXT_BYTES]);

/* The days in UTC that cover the range, for the gateway, whose totals know no others. */
struct utc_days {
	char first[DAY_TEXT_BYTES], last[DAY_TEXT_BYTES], after[DAY_TEXT_BYTES];
};
struct utc_days comparison_utc_days(const struct comparison *c);

/* A model's dated names share its row. Both return false if memory is out or a sum would overflow. */
bool comparison_add_usd(struct comparison *c, struct day *day, enum side side, int64_t nusd);
bool comparison_add_tokens(struct comparison *c, struct day *day, enum side side, struct slice model,
	const int64_t tokens[static TOKEN_KINDS], bool belongs_in_report);

/* Sorts the rows by name, and drops those that do not belong in the provider's report. */
void comparison_finish(struct comparison *c);

bool comparison_row_differs(const struct comparison *c, const struct model_row *row);
bool comparison_day_differs(const struct comparison *c, const struct day *day); /* in USD */

/* The days' differences add up without their signs, so that two errors cannot hide each other. */
int64_t comparison_difference_nusd(const struct comparison *c);
bool comparison_is_within_tolerance(const struct comparison *c);
bool comparison_is_complete(const struct comparison *c); /* no receipts are known to be missing */

#endif
