/* Calls on one's own server cost time: each holds one of `gpu.max_concurrency` places of an hourly price. Pure. */
#ifndef ROUTE_MONEY_HOURLY_H
#define ROUTE_MONEY_HOURLY_H

#include "route/money/price.h"

bool hourly_replaces_price(const struct model_settings *model);

static inline bool hourly_applies(const struct provider_settings *provider, const struct model_settings *model)
{
	return provider->gpu_price_per_hour_nusd && hourly_replaces_price(model);
}

/* No more than the provider's total_ms is charged, so UINT64_MAX gives the most that a call can cost. */
struct cost hourly_cost(const struct provider_settings *provider, uint64_t took_ns, uint32_t fee_ppm);

#endif
