/* See hourly.h. */
#include "route/money/hourly.h"

#include "core/clock.h"
#include "route/money/budget.h"

#include <sys/param.h>

/* What the operator charges for a model stands. A catalog's price is that of somebody else's service. */
bool hourly_replaces_price(const struct model_settings *model)
{
	const struct price_settings *price = &model->price;
	bool charges = price->input_pusd || price->output_pusd || price->image_nusd || price->per_minute_nusd ||
		       price->per_million_chars_nusd || price->has_above || price->variant_count;

	return !model->hosted && (price->from_catalog || !charges);
}

static int64_t divide_up(unsigned __int128 amount, unsigned __int128 divisor)
{
	return (int64_t)MIN((amount + divisor - 1) / divisor, BUDGET_REQUEST_MAX_NUSD);
}

struct cost hourly_cost(const struct provider_settings *provider, uint64_t took_ns, uint32_t fee_ppm)
{
	enum { WHOLE_PPM = 1000000 };
	unsigned __int128 amount =
		(unsigned __int128)provider->gpu_price_per_hour_nusd * MIN(took_ns, provider->total_ns);
	unsigned __int128 divisor = (unsigned __int128)3600 * NS_PER_S * MAX(provider->gpu_max_concurrency, 1);
	struct cost cost = {.provider_nusd = divide_up(amount, divisor),
		.total_nusd = divide_up(amount * (WHOLE_PPM + fee_ppm), divisor * WHOLE_PPM)};

	cost.fee_nusd = cost.total_nusd - cost.provider_nusd;
	return cost;
}
