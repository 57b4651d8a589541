#include "store/savings.h"

#include <stdckdint.h>

const struct savings_part_traits savings_parts[SAVINGS_PARTS] = {
	[SAVINGS_CACHE] = {"cache", false},
	[SAVINGS_CACHE_COST] = {"cache_cost", true},
	[SAVINGS_ROUTING] = {"routing", false},
	[SAVINGS_ROUTING_COST] = {"routing_cost", true},
	[SAVINGS_PROMPT_CACHE] = {"prompt_cache", false},
};

static int64_t subtract_nusd(int64_t a, int64_t b)
{
	int64_t rest;

	if (ckd_sub(&rest, a, b))
		return a < 0 ? INT64_MIN : INT64_MAX;
	return rest;
}

void savings_add(struct savings *sum, const struct savings *more)
{
	for (unsigned part = 0; part < SAVINGS_PARTS; part++)
		sum->nusd[part] = add_nusd(sum->nusd[part], more->nusd[part]);
}

void savings_subtract(struct savings *rest, const struct savings *less)
{
	for (unsigned part = 0; part < SAVINGS_PARTS; part++)
		rest->nusd[part] = subtract_nusd(rest->nusd[part], less->nusd[part]);
}

int64_t savings_total_nusd(const struct savings *savings)
{
	int64_t total = 0;

	for (unsigned part = 0; part < SAVINGS_PARTS; part++)
		total = (savings_parts[part].is_cost ? subtract_nusd : add_nusd)(total, savings->nusd[part]);
	return total;
}

int64_t receipt_savings_nusd(const struct receipt *receipt)
{
	const struct savings savings = receipt_savings(receipt);

	return savings_total_nusd(&savings);
}
