/* What an attempt used: the provider's word, or the gateway's estimate. */
#ifndef ROUTE_SERVE_ATTEMPT_USAGE_H
#define ROUTE_SERVE_ATTEMPT_USAGE_H

#include "proto/llm/chat/usage_items.h"

struct attempt;
struct price_settings;

/* What its bill may need besides attempt->usage. */
struct usage_notes {
	struct usage_items *items; /* NULL: the usage is all */
	/* Of the model that the response names, or else of the attempt's own. NULL: no name was read. */
	const struct price_settings *answered_price;
	uint64_t prompt_estimate; /* tokens; 0: not made yet */
	bool error_body;          /* its whole response has a 2xx status, and an error instead of a result */
	bool with_error;          /* the event that ended its stream with an error had the usage */
	bool interrupted;         /* the provider gave up a whole answer, which its translation does not tell */
};

/* These complete attempt->usage by estimates where the provider reported nothing. */
void attempt_count_usage(struct attempt *attempt);
void attempt_count_partial_usage(struct attempt *attempt);    /* of a stream that stops before its last report */
void attempt_count_unfinished_usage(struct attempt *attempt); /* adds what the provider did beyond what was read */

/* Whether the provider may be working on its request, or has done so, and bills that. */
bool attempt_may_be_billed(const struct attempt *attempt);

/* Of one that failed before any content. */
bool attempt_failure_is_billed(const struct attempt *attempt);

#endif
