/* Requests and retries by the second: see retry_budget.h. */
#include "route/routing/health/retry_budget.h"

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

/* The most retries that one other caller is known to have taken. */
static uint64_t greatest_other(const struct retry_budget *budget, uint32_t caller, const struct retry_second *now)
{
	const struct retry_second *end = budget->seconds + RETRY_BUDGET_SECONDS;
	uint64_t greatest = 0;

	for (const struct retry_second *one = budget->seconds; one < end; one++) {
		uint64_t sum = 0;

		for (const struct retry_second *slot = one; one->leader != caller && slot < end; slot++)
			if (slot->leader == one->leader && is_recent(slot, now))
				sum += slot->lead;
		greatest = sum > greatest ? sum : greatest;
	}
	return greatest;
}

static void count_retry(struct retry_second *slot, uint32_t caller)
{
	slot->retries++;
	if (!slot->lead)
		slot->leader = caller;
	slot->lead = slot->leader == caller ? slot->lead + 1 : slot->lead - 1;
}

bool retry_budget_take(struct retry_budget *budget, uint32_t caller, uint32_t percent, uint64_t now_ns)
{
	struct retry_second *slot = second_of(budget, now_ns);
	uint64_t requests = 0, retries = 0, most;

	for (unsigned i = 0; i < RETRY_BUDGET_SECONDS; i++) {
		if (!is_recent(&budget->seconds[i], slot))
			continue;
		requests += budget->seconds[i].requests;
		retries += budget->seconds[i].retries;
	}
	most = requests * percent / 100;
	if (retries - greatest_other(budget, caller, slot) >= (most > RETRY_BUDGET_FLOOR ? most : RETRY_BUDGET_FLOOR))
		return false;
	count_retry(slot, caller);
	return true;
}
