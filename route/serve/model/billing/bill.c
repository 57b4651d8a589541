/* The usage and cost of a call over all its charged attempts. */
#include "route/serve/model/state/cache.h"
#include "route/serve/model/billing/billing.h"

#include "route/outputs/telemetry/telemetry.h"
#include "route/serve/attempt/upstream_model.h"
#include "route/serve/model/billing/cost.h"
#include "route/serve/model/billing/service_tier.h"
#include "route/serve/model/billing/unaccounted.h"
#include "route/metering/money/hourly.h"

const struct allowance *bill_allowance(const struct model_call *call, const struct model_settings *model)
{
	const struct limit_request *key = &call->base.limits.key;
	const struct allowance *reserved = key->admitted ? key->ask.allowance : NULL;

	return reserved && limit_allowance_of(key->subject, model) == reserved ? reserved : NULL;
}

/* Makes up to `reserved_tokens` of the usage free, lowers the cost in proportion, and returns the free tokens. */
static uint64_t draw_allowance(
	const struct usage *usage, uint64_t reserved_tokens, struct cost *cost, struct cost_items *items)
{
	int64_t whole_nusd = cost->provider_nusd;
	uint64_t tokens = usage->prompt_tokens + usage->completion_tokens;
	uint64_t free_tokens = reserved_tokens < tokens ? reserved_tokens : tokens;

	if (tokens == 0)
		return 0;
	cost->total_nusd = allowance_rest_nusd(cost->total_nusd, tokens, free_tokens);
	cost->provider_nusd = allowance_rest_nusd(cost->provider_nusd, tokens, free_tokens);
	cost->fee_nusd = cost->total_nusd - cost->provider_nusd;
	cost_items_add(items, COST_FREE_TOKENS, free_tokens, (uint64_t)(whole_nusd - cost->provider_nusd));
	return free_tokens;
}

struct cost bill_cost(const struct model_call *call, struct attempt *attempt, struct cost_items *items)
{
	const struct candidate *candidate = attempt->candidate;
	const struct limit_request *key = &call->base.limits.key;
	struct cost cost;

	if (!hourly_applies(candidate->provider, candidate->model))
		return cost_of_usage(call, attempt, items);
	if (!attempt->whole.ended_ns) /* fixed once, so the cost in the response is final */
		attempt->whole.ended_ns = request_now_ns(call->request);
	cost = hourly_cost(
		candidate->provider, attempt->whole.ended_ns - attempt->whole.begun_ns, call_fee_ppm(&call->base));
	hourly_itemize(candidate->provider, attempt->whole.ended_ns - attempt->whole.begun_ns, items);
	return key->ask.price_count ? hourly_cap(cost, key->subject->per_request_nusd, items) : cost;
}

/* Returns what the provider's prompt cache has saved. Free tokens lower the savings as they lower the cost. */
static int64_t prompt_cache_savings_nusd(
	const struct model_call *call, const struct attempt *attempt, uint64_t tokens, uint64_t free_tokens)
{
	const struct candidate *candidate = attempt->candidate;
	int64_t nusd;

	if (!tokens || hourly_applies(candidate->provider, candidate->model))
		return 0;
	nusd = cost_saved_at_price_nusd(call, attempt, cost_own_price(attempt));
	return nusd < 0 ? -allowance_rest_nusd(-nusd, tokens, free_tokens)
			: allowance_rest_nusd(nusd, tokens, free_tokens);
}

void bill_sum(const struct model_call *call, const struct attempt *attempt, struct cost cost, struct charge *total,
	struct cost_items *items)
{
	const struct charge *earlier = &call->bill.earlier;
	const struct usage usage = cost_counted_usage(attempt);

	*total = *earlier;
	usage_add_tokens(&total->usage, &usage);
	if (call_is_paid_by_caller(call)) {
		total->list_nusd = add_nusd(total->list_nusd, cost.provider_nusd);
		cost_add(&total->cost, (struct cost){.incomplete = cost.incomplete, .source = cost.source});
		return;
	}
	if (bill_allowance(call, attempt->candidate->model))
		total->free_tokens += draw_allowance(&usage, call->base.limits.key.ask.allowance_tokens, &cost, items);
	cost_add(&total->cost, cost);
	total->cost.source = cost.source; /* each earlier attempt has noted its own */
	if (attempt->notes.uses_prompt_cache)
		total->prompt_cache_savings_nusd = add_nusd(earlier->prompt_cache_savings_nusd,
			prompt_cache_savings_nusd(call, attempt, usage.prompt_tokens + usage.completion_tokens,
				total->free_tokens - earlier->free_tokens));
}

void bill_add(struct model_call *call, struct attempt *attempt, struct cost cost)
{
	bill_sum(call, attempt, cost, &call->base.charge, &call->base.receipt.items);
}

void bill_price(struct model_call *call, struct attempt *attempt)
{
	struct receipt *receipt = &call->base.receipt;

	cost_items_take_back(&receipt->items);
	bill_add(call, attempt, bill_cost(call, attempt, &receipt->items));
	if (receipt->items.count > receipt->items.kept_count)
		receipt->service_tier = price_tier_name(cost_own_price(attempt), attempt->usage.way.tier);
}

/* Time on a GPU is charged exactly, whatever the tokens are. */
void bill_mark_incomplete(struct model_call *call, const struct attempt *attempt)
{
	call->base.charge.cost.incomplete |= !hourly_applies(attempt->candidate->provider, attempt->candidate->model);
}

void bill_charge(struct model_call *call, struct attempt *attempt)
{
	attempt_count_usage(attempt);
	bill_price(call, attempt);
	call->bill.charged = attempt;
	if (attempt->usage.estimated && attempt->usage.cost != USAGE_COST_REPORTED) {
		bill_mark_incomplete(call, attempt);
		unaccounted_keep(call, attempt);
	}
	if ((way_pack(attempt->usage.way) || attempt->usage.cache_write_12h_tokens) && attempt->candidate->most_nusd)
		service_tier_note_served(call, attempt);
}

/* Returns the tokens that have come since the last attempt was kept. */
static struct usage own_usage(const struct model_call *call, const struct usage *all)
{
	const struct usage *earlier = &call->bill.earlier.usage;

#define OWN(kind) .kind = all->kind - earlier->kind
	return (struct usage){OWN(prompt_tokens), OWN(completion_tokens), OWN(cached_tokens), OWN(cache_write_tokens),
		OWN(reasoning_tokens)};
}

struct series_figures *bill_count_usage(const struct model_call *call, const struct attempt *attempt)
{
	const struct worker *worker = call->request->worker;
	const struct candidate *candidate = attempt->candidate;
	const struct series_key key = {candidate->model->id, candidate->provider->name,
		provider_telemetry_name(candidate->provider), call->payload.api};
	struct series_figures *figures =
		model_series_find(worker->services->telemetry->series, worker->shard->index, &key);
	const struct usage usage = own_usage(call, &call->base.charge.usage);

	series_count_usage(figures, &usage, call->base.charge.cost.total_nusd - call->bill.earlier.cost.total_nusd);
	return figures;
}

/* Without room in the list, the attempt's charge counts for the last attempt there. */
void bill_list_charge(const struct model_call *call, const struct attempt *attempt, const struct limit_request *key,
	const struct charge *all, struct slice *list)
{
	const struct charge *earlier = &call->bill.earlier;
	const struct candidate *candidate = attempt->candidate;
	const struct usage usage = own_usage(call, &all->usage);
	uint64_t accounts[LIMIT_BUDGETS_MAX];
	const struct receipt_charge charge = {.provider = slice_of_string(candidate->provider->name),
		.model = slice_of_string(candidate->model->id),
		.upstream_model = attempt_upstream_model(attempt),
		.credential = candidate->credential ? slice_of_nonempty(candidate->credential->name) : SLICE_NONE,
		.accounts = key->admitted ? limit_subject_accounts(key->subject, accounts) : SLICE_NONE,
		.prompt_tokens = usage.prompt_tokens,
		.completion_tokens = usage.completion_tokens,
		.cached_tokens = usage.cached_tokens,
		.cache_write_tokens = usage.cache_write_tokens,
		.free_tokens = all->free_tokens - earlier->free_tokens,
		.provider_cost_nusd = all->cost.provider_nusd - earlier->cost.provider_nusd,
		.platform_fee_nusd = all->cost.fee_nusd - earlier->cost.fee_nusd,
		.cost_source = all->cost.source,
		.hosted = candidate->model->hosted,
		.cost_incomplete = all->cost.incomplete};
	char memory[RECEIPT_CHARGES_BYTES_MAX];
	struct packer p = PACKER(memory);
	struct slice longer;

	if (call_is_paid_by_caller(call) ||
		!(charge.provider_cost_nusd || usage.prompt_tokens || usage.completion_tokens))
		return;
	if (list->size)
		pack_slice(&p, *list);
	receipt_pack_charge(&p, &charge);
	longer = p.full ? SLICE_NONE : arena_copy(&call->request->arena, packed(&p));
	if (longer.data)
		*list = longer;
}

void bill_keep_charge(struct model_call *call)
{
	if (call->bill.charged) {
		bill_list_charge(call, call->bill.charged, &call->base.limits.key, &call->base.charge,
			&call->base.receipt.earlier_charges);
		if (call->request->worker->services->telemetry)
			bill_count_usage(call, call->bill.charged);
	}
	call->bill.charged = NULL;
	call->bill.earlier = call->base.charge;
	cost_items_keep(&call->base.receipt.items);
}

void bill_note_charge(struct model_call *call, enum input_kind kind, const struct attempt *attempt)
{
	const struct usage counted = cost_counted_usage(attempt), *usage = &counted;
	struct input_charge input = {.deployment = plan_attempt_name(attempt->candidate),
		.prompt_tokens = usage->prompt_tokens,
		.completion_tokens = usage->completion_tokens,
		.took_ns = attempt->whole.ended_ns ? attempt->whole.ended_ns - attempt->whole.begun_ns
						   : request_now_ns(call->request) - attempt->whole.begun_ns,
		.cached_tokens = usage->cached_tokens,
		.cache_write_tokens = usage->cache_write_tokens,
		.reasoning_tokens = usage->reasoning_tokens,
		.cache_write_1h_tokens = usage->cache_write_1h_tokens,
		.cache_write_12h_tokens = usage->cache_write_12h_tokens,
		.way = way_pack(usage->way),
		.web_searches = usage->web_searches,
		.images = usage->images,
		.characters = usage->characters,
		.audio_ms = usage->audio_ms,
		.searches = usage->searches,
		.audio = {usage->audio.prompt_tokens, usage->audio.cached_tokens, usage->audio.completion_tokens},
		.image = {usage->image.prompt_tokens, usage->image.cached_tokens, usage->image.completion_tokens}};

	cost_note(call, attempt, &input);
	INPUTS_NOTE(&call->inputs, kind, &input);
}
