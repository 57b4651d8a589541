/* What has happened at a deployment lately, in all families of APIs, for operators. Routing reads none of it. */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_HISTORY_H
#define ROUTE_ROUTING_DEPLOYMENTS_HISTORY_H

#include "core/metrics.h"
#include "store/receipt_fields.h"

enum recent_count { RECENT_ATTEMPTS, RECENT_FAILED, RECENT_SERVED_ELSEWHERE, RECENT_COUNTS };

/* A period has 2^36 ns, which is 69 s. So the current one and the four before it are about five minutes. */
enum { RECENT_PERIODS = 5, RECENT_PERIOD_BITS = 36, DEPLOYMENT_ERROR_KIND_BYTES = 32 };
enum { DEPLOYMENT_ERROR_WORDS_BYTES = 640 };

/* One shard's, which alone writes it. */
struct recent_counts {
	struct recent_period {
		metric number, counts[RECENT_COUNTS];
	} periods[RECENT_PERIODS];
};

static inline void recent_counts_add(struct recent_counts *recent, enum recent_count count, uint64_t now_ns)
{
	uint64_t number = now_ns >> RECENT_PERIOD_BITS;
	struct recent_period *period = &recent->periods[number % RECENT_PERIODS];

	if (metric_get(&period->number) != number) {
		for (unsigned i = 0; i < RECENT_COUNTS; i++)
			metric_set(&period->counts[i], 0);
		metric_set(&period->number, number);
	}
	metric_add(&period->counts[count], 1);
}

/* Adds the counts to `sums`. Any thread. */
static inline void recent_counts_sum(
	const struct recent_counts *recent, uint64_t now_ns, uint64_t sums[static RECENT_COUNTS])
{
	for (const struct recent_period *period = recent->periods; period < recent->periods + RECENT_PERIODS; period++)
		if (metric_get(&period->number) + RECENT_PERIODS > now_ns >> RECENT_PERIOD_BITS)
			for (unsigned i = 0; i < RECENT_COUNTS; i++)
				sums[i] += metric_get(&period->counts[i]);
}

struct deployment_error {
	uint64_t at_ns;                         /* wall; 0: there has been none */
	char kind[DEPLOYMENT_ERROR_KIND_BYTES]; /* as an attempt's `error` in receipts */
	uint16_t status;                        /* 0: the provider did not answer */
	enum receipt_cause cause;
	bool lacks_credit;
	char words[DEPLOYMENT_ERROR_WORDS_BYTES]; /* the provider's, about a credential or a missing model; or empty */
};

/* All shards write it, but only at an error and at the first success after one. */
struct deployment_errors {
	metric since_ns;  /* wall, of the first error since the last success; 0: there is none */
	atomic_bool busy; /* core/latest.h, for `last` */
	struct deployment_error last;
};

#endif
