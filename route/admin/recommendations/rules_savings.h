/*
 * Savings in 30 days. An estimate scales the traffic that was seen. Its outcome is the saving for each request since
 * the change, times the requests that the estimate assumed, so the two compare whatever the length of their periods.
 */
#ifndef ROUTE_ADMIN_RECOMMENDATIONS_RULES_SAVINGS_H
#define ROUTE_ADMIN_RECOMMENDATIONS_RULES_SAVINGS_H

#include "route/admin/recommendations/rules.h"

/*
 * Sets the estimate, and adds how it was scaled to the description and the evidence, which must be written by now.
 * `requests` are those that the rule's count() would have counted.
 */
void savings_estimate(const struct review *review, struct recommendation *draft, double saved_nusd, uint64_t requests);

/* For a rule whose count() adds the nano-USD that a request saved to `sum`. */
int64_t savings_outcome(struct review *review, const struct recommendation *applied);

/* The model that a word of the subject names; NULL if it is gone, or has no price. */
const struct model_settings *savings_model(const struct review *review, const struct recommendation *r, unsigned word);

#endif
