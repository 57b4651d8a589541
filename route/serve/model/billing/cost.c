#include "route/serve/model/billing/cost.h"

#include "route/metering/money/budget.h"
#include "route/metering/money/hourly.h"
#include "route/metering/money/price_names.h"
#include "route/metering/money/sale.h"

#include <sys/param.h>

static bool is_configured(const struct candidate *candidate)
{
	const struct price_settings *price = deployment_price(candidate->model, candidate->deployment);

	return price->known && !price->from_catalog;
}

static struct cost charge(const struct model_call *call, const struct price_settings *price, const struct usage *usage)
{
	return price_charge(price, usage, call->request->received_wall_ns, call_fee_ppm(&call->base));
}

struct usage cost_counted_usage(const struct attempt *attempt)
{
	return sale_counted_usage(&attempt->usage, attempt->notes.items);
}

struct attempt_sale {
	struct sale sale;
	const struct settings *settings;
	const struct candidate *candidate;
};

/*
 * Returns the price of the model that an item of the usage names. An advisor keeps its price where the sale has another
 * model's, even if it is the attempt's own model.
 */
static const struct price_settings *price_of_item(struct sale *sale, const struct usage_item *item)
{
	const struct attempt_sale *of = container_of(sale, struct attempt_sale, sale);
	const struct candidate *candidate = of->candidate;
	bool is_own = price_name_is_own(candidate->deployment, item->model);

	if (is_own && item->kind != USAGE_ITEM_ADVICE)
		return sale->price;
	if (is_own && candidate->model->price.known)
		return deployment_price(candidate->model, candidate->deployment);
	return price_of_name(of->settings, candidate->deployment, item->model);
}

static struct cost bill_at_price(const struct model_call *call, const struct attempt *attempt,
	const struct price_settings *price, struct cost_items *billed)
{
	struct attempt_sale of = {.settings = call->request->settings,
		.candidate = attempt->candidate,
		.sale = {.usage = &attempt->usage,
			.items = attempt->notes.items,
			.traits = &attempt->candidate->deployment->traits,
			.price = price,
			.price_of_item = price_of_item,
			.wall_ns = call->request->received_wall_ns,
			.fee_ppm = call_fee_ppm(&call->base)}};

	return sale_cost(&of.sale, billed);
}

struct cost cost_at_price(
	const struct model_call *call, const struct attempt *attempt, const struct price_settings *price)
{
	return bill_at_price(call, attempt, price, NULL);
}

/*
 * Returns the price of the model that the response names, or else the deployment's. Items name their models themselves:
 * the response's name may be that of a fallback.
 */
const struct price_settings *cost_own_price(const struct attempt *attempt)
{
	const struct price_settings *price =
					    deployment_price(attempt->candidate->model, attempt->candidate->deployment),
				    *answered = attempt->notes.answered_price;

	return !answered || (attempt->notes.items && !attempt->notes.items->of_tools && price->known) ? price
												      : answered;
}

static struct cost cost_as_reported(const struct model_call *call, int64_t provider_nusd)
{
	struct cost cost = price_with_fee(provider_nusd, call_fee_ppm(&call->base));

	cost.source = COST_SOURCE_PROVIDER;
	return cost;
}

struct cost cost_of_usage(const struct model_call *call, const struct attempt *attempt, struct cost_items *billed)
{
	enum usage_cost told = is_configured(attempt->candidate) ? USAGE_COST_UNTOLD : attempt->usage.cost;
	struct cost cost;

	if (told == USAGE_COST_REPORTED) {
		cost_items_add(billed, COST_REPORTED, 1, (uint64_t)attempt->usage.reported_nusd);
		return cost_as_reported(call, attempt->usage.reported_nusd);
	}
	cost = bill_at_price(call, attempt, cost_own_price(attempt), billed);
	cost.incomplete |= told == USAGE_COST_ABSURD;
	return cost;
}

int64_t cost_saved_at_price_nusd(
	const struct model_call *call, const struct attempt *attempt, const struct price_settings *price)
{
	struct usage uncached = attempt->usage;

	uncached.cached_tokens = uncached.cache_write_tokens = 0;
	uncached.cache_write_1h_tokens = uncached.cache_write_12h_tokens = 0;
	uncached.audio.cached_tokens = uncached.image.cached_tokens = 0;
	return charge(call, price, &uncached).total_nusd - charge(call, price, &attempt->usage).total_nusd;
}

/* ---- for a replay ---- */

bool cost_is_plain(const struct attempt *attempt)
{
	return attempt->usage.cost != USAGE_COST_REPORTED && !attempt->notes.items && !attempt->usage.search_maps &&
	       !attempt->usage.waived &&
	       !(attempt->usage.search_preview && attempt->candidate->deployment->traits.dearer_search_preview) &&
	       cost_own_price(attempt) == deployment_price(attempt->candidate->model, attempt->candidate->deployment);
}

void cost_note(const struct model_call *call, const struct attempt *attempt, struct input_charge *input)
{
	const struct model_settings *model = attempt->candidate->model;
	const struct usage counted = cost_counted_usage(attempt);
	uint64_t nusd;

	if (cost_is_plain(attempt))
		return;
	nusd = (uint64_t)cost_at_price(call, attempt, cost_own_price(attempt)).provider_nusd;
	input->model = input_name(slice_of_string(model->id));
	if (attempt->usage.cost == USAGE_COST_REPORTED)
		input->told_nusd = (uint64_t)attempt->usage.reported_nusd + 1;
	else if (!attempt->notes.items)
		input->told_nusd = nusd + 1;
	if (!attempt->notes.items)
		return;
	input->items_nusd = nusd + 1;
	input->by_tokens_nusd =
		(uint64_t)charge(call, deployment_price(model, attempt->candidate->deployment), &counted).provider_nusd;
}

/* Limits an amount to the most that a request can cost. Stored inputs may hold any number. */
static int64_t bounded_nusd(uint64_t nusd)
{
	return (int64_t)MIN(nusd, (uint64_t)BUDGET_REQUEST_MAX_NUSD);
}

/* Returns a replayed attempt's cost. Items add to the tokens' new cost what they added to the old one. */
struct cost cost_recall(const struct model_call *call, const struct candidate *candidate,
	const struct input_charge *input, struct cost by_tokens)
{
	const struct model_settings *model = candidate->model;
	int64_t nusd;

	if (!input->model || input->model != input_name(slice_of_string(model->id)) ||
		hourly_applies(candidate->provider, model))
		return by_tokens;
	if (input->told_nusd && !is_configured(candidate))
		return cost_as_reported(call, bounded_nusd(input->told_nusd - 1));
	if (!input->items_nusd)
		return by_tokens;
	nusd = add_nusd(
		by_tokens.provider_nusd, bounded_nusd(input->items_nusd - 1) - bounded_nusd(input->by_tokens_nusd));
	return price_with_fee(MAX(nusd, 0), call_fee_ppm(&call->base));
}
