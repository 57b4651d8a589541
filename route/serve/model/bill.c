/* The usage and cost of a call over all its charged attempts, and the summary that reports them to the client. */
#include "route/serve/model/internal.h"

#include "core/clock.h"
#include "route/serve/model/cache.h"
#include "route/serve/model/cost.h"
#include "route/serve/model/output.h"
#include "route/serve/model/recall.h"
#include "route/serve/model/replayed.h"
#include "route/serve/model/savings.h"
#include "route/metering/money/hourly.h"

const struct allowance *bill_allowance(const struct model_call *call, const struct model_settings *model)
{
	const struct limit_request *key = &call->base.limits.key;
	const struct allowance *reserved = key->admitted ? key->ask.allowance : NULL;

	return reserved && limit_allowance_of(key->subject, model) == reserved ? reserved : NULL;
}

/* Tokens are free up to the amount reserved from the allowance, and the cost falls in proportion. */
static uint64_t draw_allowance(const struct usage *usage, uint64_t reserved_tokens, struct cost *cost)
{
	uint64_t tokens = usage->prompt_tokens + usage->completion_tokens;
	uint64_t free_tokens = reserved_tokens < tokens ? reserved_tokens : tokens;

	if (tokens == 0)
		return 0;
	cost->total_nusd = allowance_rest_nusd(cost->total_nusd, tokens, free_tokens);
	cost->provider_nusd = allowance_rest_nusd(cost->provider_nusd, tokens, free_tokens);
	cost->fee_nusd = cost->total_nusd - cost->provider_nusd;
	return free_tokens;
}

struct cost bill_cost(const struct model_call *call, struct attempt *attempt)
{
	const struct candidate *candidate = attempt->candidate;
	const struct limit_request *key = &call->base.limits.key;
	struct cost cost;

	if (!hourly_applies(candidate->provider, candidate->model))
		return cost_of_usage(call, attempt);
	if (!attempt->whole.ended_ns) /* fixed once, so the cost in the response is final */
		attempt->whole.ended_ns = request_now_ns(call->request);
	cost = hourly_cost(
		candidate->provider, attempt->whole.ended_ns - attempt->whole.begun_ns, call_fee_ppm(&call->base));
	return key->ask.price_count ? hourly_cap(cost, key->subject->per_request_nusd) : cost;
}

/* Free tokens lower the savings as they lower the cost. */
static int64_t prompt_cache_savings_nusd(
	const struct model_call *call, const struct attempt *attempt, uint64_t tokens, uint64_t free_tokens)
{
	const struct candidate *candidate = attempt->candidate;
	int64_t nusd;

	if (!tokens || hourly_applies(candidate->provider, candidate->model))
		return 0;
	nusd = cost_saved_by_prompt_cache_nusd(call, attempt);
	return nusd < 0 ? -allowance_rest_nusd(-nusd, tokens, free_tokens)
			: allowance_rest_nusd(nusd, tokens, free_tokens);
}

void bill_add(struct model_call *call, struct attempt *attempt, struct cost cost)
{
	const struct charge *earlier = &call->bill.earlier;
	const struct usage usage = cost_counted_usage(attempt);
	struct charge *total = &call->base.charge;

	*total = *earlier;
	usage_add_tokens(&total->usage, &usage);
	if (bill_allowance(call, attempt->candidate->model))
		total->free_tokens += draw_allowance(
			&usage, call->base.limits.key.ask.allowance_tokens - earlier->free_tokens, &cost);
	cost_add(&total->cost, cost);
	if (attempt->notes.uses_prompt_cache)
		total->prompt_cache_savings_nusd = add_nusd(earlier->prompt_cache_savings_nusd,
			prompt_cache_savings_nusd(call, attempt, usage.prompt_tokens + usage.completion_tokens,
				total->free_tokens - earlier->free_tokens));
}

void bill_charge(struct model_call *call, struct attempt *attempt)
{
	attempt_count_usage(attempt);
	bill_add(call, attempt, bill_cost(call, attempt));
	call->bill.charged = attempt;
}

void bill_charge_earlier(struct model_call *call, struct attempt *attempt)
{
	bill_charge(call, attempt);
	recall_note_charge(call, FACT_EARLIER_CHARGE, attempt);
	if (attempt->state != ATTEMPT_FAILED) /* it lost a hedge */
		call->base.receipt.routing_cost_nusd +=
			savings_unmarked_nusd(&call->base.charge) - savings_unmarked_nusd(&call->bill.earlier);
	call->bill.charged = NULL;
	call->bill.earlier = call->base.charge;
}

static void print_usage(const struct usage *usage, struct text *json)
{
	text_literal(json, ",\"usage\":{\"prompt_tokens\":");
	text_u64(json, usage->prompt_tokens);
	text_literal(json, ",\"completion_tokens\":");
	text_u64(json, usage->completion_tokens);
	text_literal(json, ",\"total_tokens\":");
	text_u64(json, usage->prompt_tokens + usage->completion_tokens);
	text_literal(json, ",\"cached_tokens\":");
	text_u64(json, usage->cached_tokens);
	text_literal(json, ",\"reasoning_tokens\":");
	text_u64(json, usage->reasoning_tokens);
	if (usage->estimated)
		text_literal(json, ",\"estimated\":true}");
	else
		text_literal(json, ",\"estimated\":false}");
}

static void print_output_cap(const struct attempt *attempt, struct text *json)
{
	uint64_t tokens = output_cap_told(attempt);

	if (!tokens)
		return;
	text_literal(json, ",\"output_cap\":");
	text_u64(json, tokens);
}

void bill_print_summary(const struct model_call *call, const struct attempt *attempt, struct text *json)
{
	const struct request *request = call->request;

	text_literal(json, "{\"request_id\":\"");
	text_add(json, request_id(request));
	text_literal(json, "\",\"routing_decision\":\"");
	text_add(json, choice_strategy(call));
	text_literal(json, "\",\"cost_usd\":");
	text_usd(json, call->base.charge.cost.total_nusd);
	if (call->base.charge.cost.incomplete)
		text_literal(json, ",\"cost_incomplete\":true");
	text_literal(json, ",\"latency_ms\":");
	text_milli(json, (request_now_ns(request) - request->received_ns) / NS_PER_US);
	text_add(json, call_used_fallback(call) ? SLICE(",\"fallback_used\":true") : SLICE(",\"fallback_used\":false"));
	if (call->payload.stream) { /* a stream's headers were sent before these were known */
		text_literal(json, ",\"model\":");
		text_add(json, attempt ? attempt->model_json : call->cache->model_json);
		print_usage(&call->base.charge.usage, json);
		print_output_cap(attempt, json);
	}
	text_literal(json, "}");
}
