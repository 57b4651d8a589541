/*
 * Routing saves nothing if the request fails, its client leaves or a price is missing. savings_vs_default_usd is
 * another figure: it compares any request that a provider served with the baseline, and is 0 for images and audio, and
 * if the caller paid. If the cache serves a request that the gateway itself made, the amount is both a saving and a
 * cost, so the two cancel. Of embeddings that are cached in part, the cached texts count as saved.
 */
#include "route/serve/model/billing/savings.h"

#include "route/serve/model/billing/cost.h"
#include "route/serve/model/billing/billing.h"
#include "route/serve/model/state/shadow.h"
#include "store/savings.h"

/*
 * Books a shadow call as a cost of routing or of the cache. Its savings are added to that cost and so cancel out, since
 * no client asked for the call.
 */
static void fill_shadow(const struct shadow *shadow, struct receipt *receipt)
{
	int64_t nusd = add_nusd(receipt_total_nusd(receipt), receipt_savings_nusd(receipt));

	if (shadow->kind->for_cache)
		receipt->cache_cost_nusd = nusd;
	else
		receipt->routing_cost_nusd = nusd;
}

/*
 * Returns the model that would have served without the gateway's choice. NULL: there is none, or the gateway chose
 * nothing.
 */
static const struct model_settings *reference_model(const struct model_call *call)
{
	const struct model_index *index = call->request->snapshot->model_index;
	const char *baseline = call->request->settings->routing.baseline_model;
	const struct model_settings *asked;
	bool hedged = call->base.receipt.routing_cost_nusd != 0;

	if (slice_equal(call->model_name, SLICE("auto")))
		return baseline ? model_index_find(index, slice_of_string(baseline)) : NULL;
	asked = model_index_find(index, call->model_name);
	if (asked != call->choice.named) /* a rule replaced it */
		return asked;
	return hedged && call->first_attempt.candidate->model == asked ? asked : NULL;
}

/*
 * Returns how much more the reference model would have cost. Both sides are priced before free tokens and without the
 * gateway's cache marks, since routing did not bring those.
 */
static int64_t routing_savings_nusd(
	const struct model_call *call, struct attempt *attempt, const struct price_settings *reference)
{
	struct cost chosen = bill_cost(call, attempt, NULL), other = cost_at_price(call, attempt, reference);

	if (chosen.incomplete || other.incomplete)
		return 0;
	if (attempt->notes.uses_prompt_cache) {
		chosen.total_nusd =
			add_nusd(chosen.total_nusd, cost_saved_at_price_nusd(call, attempt, cost_own_price(attempt)));
		other.total_nusd = add_nusd(other.total_nusd, cost_saved_at_price_nusd(call, attempt, reference));
	}
	return add_nusd(other.total_nusd, -chosen.total_nusd);
}

void savings_fill_receipt(struct model_call *call)
{
	struct receipt *receipt = &call->base.receipt;
	struct attempt *attempt = call->attempts.latest;
	const struct model_settings *reference;

	if (call->shadow) {
		fill_shadow(call->shadow, receipt);
		return;
	}
	reference = attempt ? reference_model(call) : NULL;
	if (!reference)
		return;
	receipt->routing_cost_nusd = savings_unmarked_nusd(&call->bill.earlier); /* lost hedges are among these */
	if (call->base.outcome == OUTCOME_SERVED && reference != attempt->candidate->model)
		receipt->routing_savings_nusd = routing_savings_nusd(call, attempt, &reference->price);
}
