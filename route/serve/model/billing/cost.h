/*
 * What one attempt costs by its usage. The first available source decides: the model's configured price, the cost that
 * the provider reported, the price of the model that the response names, the catalog's price of the model.
 */
#ifndef ROUTE_SERVE_MODEL_BILLING_COST_H
#define ROUTE_SERVE_MODEL_BILLING_COST_H

#include "route/serve/model/state/queries.h"

struct cost cost_of_usage(const struct model_call *call, const struct attempt *attempt, struct cost_items *billed);

const struct price_settings *cost_own_price(const struct attempt *attempt); /* of the model that answered */

/* As cost_of_usage(), with `price` for the attempt's own model. Other models that it ran keep their prices. */
struct cost cost_at_price(
	const struct model_call *call, const struct attempt *attempt, const struct price_settings *price);

/* Returns how much more the attempt would cost, with the fee, had the provider not used its prompt cache. */
int64_t cost_saved_at_price_nusd(
	const struct model_call *call, const struct attempt *attempt, const struct price_settings *price);

/* Returns the tokens that receipts and limits count: the attempt's usage, and what it took to compact the prompt. */
struct usage cost_counted_usage(const struct attempt *attempt);

/* Whether the attempt's tokens and its model's price are all that a replay needs to compute the cost. */
bool cost_is_plain(const struct attempt *attempt);

/*
 * These record and recall a cost that tokens and price alone do not give. A replay of the same model uses that cost,
 * and a replay of another is priced `by_tokens`.
 */
void cost_note(const struct model_call *call, const struct attempt *attempt, struct input_charge *input);
struct cost cost_recall(const struct model_call *call, const struct candidate *candidate,
	const struct input_charge *input, struct cost by_tokens);

#endif
