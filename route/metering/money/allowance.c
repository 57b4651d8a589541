/* See allowance.h. */
#include "route/metering/money/allowance.h"

#include "route/metering/money/budget.h"

/* That of the day's month; it begins at nothing. A late call does not open an old one again. */
static unsigned account_of(struct allowance_meter *meter, uint32_t moment)
{
	uint32_t month = budget_period(BUDGET_MONTHLY, budget_utc_day(moment));
	unsigned i = month & 1;
	uint32_t begun = meter->accounts[i].month;

	if (begun < month || (begun > month && budget_is_future(BUDGET_MONTHLY, begun))) {
		meter->accounts[i].used_tokens = meter->accounts[i].reserved_tokens = 0;
		meter->accounts[i].month = month;
	}
	return i;
}

uint64_t allowance_left(const struct allowance *allowance, uint32_t moment)
{
	struct allowance_meter *meter = allowance->meter;
	unsigned i = account_of(meter, moment);
	uint64_t taken = meter->accounts[i].used_tokens + meter->accounts[i].reserved_tokens;

	return taken < allowance->tokens_a_month ? allowance->tokens_a_month - taken : 0;
}

void allowance_reserve(const struct allowance *allowance, uint32_t moment, uint64_t tokens)
{
	allowance->meter->accounts[account_of(allowance->meter, moment)].reserved_tokens += tokens;
}

void allowance_settle(const struct allowance *allowance, uint32_t moment, uint64_t reserved_tokens, uint64_t used_tokens)
{
	struct allowance_meter *meter = allowance->meter;
	unsigned i = account_of(meter, moment);
	uint64_t reserved = meter->accounts[i].reserved_tokens;

	meter->accounts[i].used_tokens += used_tokens; /* first, so that another thread never misses them */
	meter->accounts[i].reserved_tokens -= reserved_tokens < reserved ? reserved_tokens : reserved;
}

void allowance_bring_back(struct allowance_meter *meter, uint32_t moment, uint64_t used_tokens)
{
	unsigned i = account_of(meter, moment);
	uint64_t counted = meter->accounts[i].used_tokens;

	if (used_tokens > counted)
		meter->accounts[i].used_tokens += used_tokens - counted;
}

int64_t allowance_rest_nusd(int64_t nusd, uint64_t tokens, uint64_t free_tokens)
{
	if (free_tokens >= tokens)
		return tokens ? 0 : nusd;
	return (int64_t)(((unsigned __int128)nusd * (tokens - free_tokens) + tokens - 1) / tokens);
}
