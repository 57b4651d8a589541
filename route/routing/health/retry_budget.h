/*
 * How many calls may be tried again after a failure: a share of the requests of the last ten seconds, and a few where
 * that is less, so that a gateway with little to do is not left without any. When everything fails, upstreams get that
 * share more than what clients send. The retries of the workspace or person that has taken most do not count against
 * the others, so nobody can use up theirs. A person takes at most the share, a workspace twice the share, and all
 * together three times. One a shard; pure.
 */
#ifndef ROUTE_ROUTING_HEALTH_RETRY_BUDGET_H
#define ROUTE_ROUTING_HEALTH_RETRY_BUDGET_H

#include <stdbool.h>
#include <stdint.h>

enum { RETRY_BUDGET_SECONDS = 10, RETRY_BUDGET_FLOOR = 10 /* in as many seconds */ };

enum retry_scope { RETRY_WORKSPACE, RETRY_PERSON, RETRY_SCOPES };

/* Any numbers that tell the parties of a scope apart. */
struct retrier {
	uint32_t parties[RETRY_SCOPES];
};

struct retry_budget { /* zeroed: nothing happened yet */
	struct retry_second {
		uint64_t second;
		uint32_t requests, retries;
		struct retry_vote {
			uint32_t leader, lead; /* a majority vote: that party has taken at least `lead` of the retries */
		} votes[RETRY_SCOPES];
	} seconds[RETRY_BUDGET_SECONDS];
};

void retry_budget_request(struct retry_budget *budget, uint64_t now_ns);

/* False: no more now. True: one was taken. */
bool retry_budget_take(struct retry_budget *budget, struct retrier retrier, uint32_t percent, uint64_t now_ns);

#endif
