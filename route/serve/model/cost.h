/*
 * What one attempt costs by its usage. The first of these that there is decides: the model's configured price, the cost
 * that the provider reported, the price of the model that the response names, the catalog's price of the model.
 */
#ifndef ROUTE_SERVE_MODEL_COST_H
#define ROUTE_SERVE_MODEL_COST_H

#include "route/serve/model/internal.h"

struct cost cost_of_usage(const struct model_call *call, const struct attempt *attempt);

/* The same, if `price` were that of the attempt's own model. Other models that it ran keep theirs. */
struct cost cost_at_price(
	const struct model_call *call, const struct attempt *attempt, const struct price_settings *price);

/* The tokens that receipts and limits count: the attempt's usage, and what it took to compact the prompt. */
struct usage cost_counted_usage(const struct attempt *attempt);

/* False: the attempt's tokens at its model's price are not all that a replay needs. */
bool cost_is_plain(const struct attempt *attempt);

/* Notes the rest, which holds in a replay that calls the same model. Any other costs `by_tokens`. */
void cost_note(const struct model_call *call, const struct attempt *attempt, struct fact_charge *fact);
struct cost cost_recall(const struct model_call *call, const struct candidate *candidate,
	const struct fact_charge *fact, struct cost by_tokens);

#endif
