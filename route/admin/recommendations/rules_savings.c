#include "route/admin/recommendations/rules_savings.h"

#include <math.h>

enum { BEFORE_MONTHLY_REQUESTS }; /* 0 in a decision that a release stored */

void savings_estimate(const struct review *review, struct recommendation *draft, double saved_nusd, uint64_t requests)
{
	uint64_t first_ns = review->traffic.first_ns, now_ns = MAX(review->coverage.until_ns, first_ns);
	struct text description = TEXT_OF(draft->description), evidence = TEXT_OF(draft->evidence);
	char sentence[160];

	draft->estimate = review_monthly(review, saved_nusd, first_ns);
	draft->before[BEFORE_MONTHLY_REQUESTS] = review_monthly(review, (double)requests, first_ns);
	if (now_ns - first_ns < LIMIT_DAY_NS && !review->reading.cut_short)
		WRITE(sentence, " The receipts cover less than a day, so the estimate assumes that each day brings as "
				"many requests as they show.");
	else
		WRITE(sentence, " The estimate scales %.1f days of traffic to 30 days.",
			(double)(now_ns - first_ns) / LIMIT_DAY_NS);
	description.size = strlen(draft->description);
	text_string(&description, sentence);
	evidence.size = strlen(draft->evidence);
	json_put_time(&evidence, "first_receipt_at", first_ns);
	json_put_u64(&evidence, "assumed_monthly_requests", (uint64_t)draft->before[BEFORE_MONTHLY_REQUESTS]);
}

int64_t savings_outcome(struct review *review, const struct recommendation *applied)
{
	int64_t monthly_requests = applied->before[BEFORE_MONTHLY_REQUESTS];

	if (!monthly_requests || !applied->requests)
		return review_monthly(review, applied->sum, applied->decided_ns);
	return llround(applied->sum / (double)applied->requests * (double)monthly_requests);
}

const struct model_settings *savings_model(const struct review *review, const struct recommendation *r, unsigned word)
{
	const struct model_settings *model = traffic_model(&review->traffic, recommendation_word(r, word));

	return model && model->price.known ? model : NULL;
}
