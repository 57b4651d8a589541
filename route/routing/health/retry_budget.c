/* Requests and retries by the second: see retry_budget.h. */
#include "route/routing/health/retry_budget.h"

#include <sys/param.h>

#define SECOND_NS UINT64_C(1000000000)

static struct retry_second *second_of(struct retry_budget *budget, uint64_t now_ns)
{
	uint64_t second = now_ns / SECOND_NS;
	struct retry_second *slot = &budget->seconds[second % RETRY_BUDGET_SECONDS];

	if (slot->second != second)
		*slot = (struct retry_second){.second = second};
	return slot;
}

void retry_budget_request(struct retry_budget *budget, uint64_t now_ns)
{
	second_of(budget, now_ns)->requests++;
}

static bool is_recent(const struct retry_second *slot, const struct retry_second *now)
{
	return slot->second + RETRY_BUDGET_SECONDS > now->second;
}

/* The most retries that one other party of the scope is known to have taken. */
static uint64_t greatest_other(
	const struct retry_budget *budget, struct retrier retrier, enum retry_scope scope, const struct retry_second *now)
{
	const struct retry_second *end = budget->seconds + RETRY_BUDGET_SECONDS;
	uint64_t greatest = 0;

	for (const struct retry_second *one = budget->seconds; one < end; one++) {
		uint32_t leader = one->votes[scope].leader;
		uint64_t sum = 0;

		for (const struct retry_second *slot = one; leader != retrier.parties[scope] && slot < end; slot++)
			if (slot->votes[scope].leader == leader && is_recent(slot, now))
				sum += slot->votes[scope].lead;
		greatest = sum > greatest ? sum : greatest;
	}
	return greatest;
}

static void count_vote(struct retry_vote *vote, uint32_t party)
{
	if (!vote->lead)
		vote->leader = party;
	vote->lead = vote->leader == party ? vote->lead + 1 : vote->lead - 1;
}

bool retry_budget_take(struct retry_budget *budget, struct retrier retrier, uint32_t percent, uint64_t now_ns)
{
	struct retry_second *slot = second_of(budget, now_ns);
	uint64_t requests = 0, retries = 0, excused = 0;

	for (unsigned i = 0; i < RETRY_BUDGET_SECONDS; i++) {
		if (!is_recent(&budget->seconds[i], slot))
			continue;
		requests += budget->seconds[i].requests;
		retries += budget->seconds[i].retries;
	}
	for (enum retry_scope scope = 0; scope < RETRY_SCOPES; scope++) {
		uint64_t greatest = greatest_other(budget, retrier, scope, slot);

		excused = MAX(excused, greatest);
	}
	if (retries - excused >= MAX(requests * percent / 100, RETRY_BUDGET_FLOOR))
		return false;
	slot->retries++;
	for (enum retry_scope scope = 0; scope < RETRY_SCOPES; scope++)
		count_vote(&slot->votes[scope], retrier.parties[scope]);
	return true;
}
