/* A rule finds recommendations of one kind, and measures those that were applied. kinds.h lists the rules. */
#ifndef ROUTE_ADMIN_RECOMMENDATIONS_RULES_H
#define ROUTE_ADMIN_RECOMMENDATIONS_RULES_H

#include "route/metering/limits/window.h"
#include "route/admin/recommendations/recommendations.h"
#include "route/admin/what_if/rows.h"

#include <stdio.h>
#include <sys/param.h>

struct recommendation_rule {
	const char *name, *category, *metric;
	void (*print)(struct text *json, int64_t value);
	bool needs_all_nodes; /* one node's receipts would mislead it */
	void (*find)(struct review *review);
	/* Counts a later receipt that has the subject's first word. Returns false if the receipt is irrelevant. */
	bool (*count)(const struct review *review, struct recommendation *applied, const struct receipt *receipt);
	int64_t (*outcome)(struct review *review, const struct recommendation *applied);
	enum recommendation_type type;
	bool counts_all; /* count() gets every receipt, as if the subject began with "*" */
};

void review_offer(struct review *review, const struct recommendation *draft); /* copies the draft */
bool review_goes_on(struct review *review); /* false: the rule has found enough, or something failed */

/* Says in a sentence what evidence the running rule lacks. It is shown if the rule's type has nothing open. */
void review_lacks(struct review *review, const char *format, ...) __attribute__((format(printf, 2, 3)));

bool review_key_is_active(const struct review *review, const struct key_settings *key); /* false for NULL */

void review_print_milli(struct text *json, int64_t thousandths);

/* The outcome of a rule whose before[0] is the earlier wait, and whose count() adds traffic_log_wait() to `sum`. */
int64_t review_wait_saved_us(struct review *review, const struct recommendation *applied);
/* Scales an amount accrued since `since_ns` to 30 days. Less than a day counts as a day. */
int64_t review_monthly(const struct review *review, double amount, uint64_t since_ns);

/* These write the text fields of a draft. */
#define WRITE(field, ...) snprintf(field, sizeof(field), __VA_ARGS__)
#define TEXT_OF(field) text_over(field, sizeof(field) - 1)

#endif
