#include "route/serve/model/billing/service_tier.h"

#include "proto/llm/fit/rules.h"
#include "route/serve/attempt/kept_tier.h"
#include "route/serve/model/billing/cost.h"
#include "route/serve/request/unpriced.h"

#define GAP_ROW(member, what, setting)                                                                                 \
	{SLICE_INIT(member),                                                                                           \
		SLICE_INIT("This virtual key has a budget, and this model has no price for that " what                 \
			   ". Leave out '" member "', or ask the gateway's operator to set " setting "."),             \
		setting}

static const struct {
	struct slice member, message;
	const char *setting;
} way_gaps[] = {
	[PRICE_GAP_TIER] = GAP_ROW("service_tier", "service tier", "price and price_variants[].service_tier"),
	[PRICE_GAP_SPEED] = GAP_ROW("speed", "speed", "price and price_variants[].speed"),
	[PRICE_GAP_PLACE] = GAP_ROW("inference_geo", "place", "price and price_variants[].inference_geo"),
	[PRICE_GAP_CACHE_12H] = GAP_ROW("prompt_cache_options.ttl", "time in the cache", "price.cache_write_12h"),
	[PRICE_GAP_CACHE] = GAP_ROW("prompt_cache_options.ttl", "time in the cache", "price.cache_write"),
};

/* ---- the request ---- */

void service_tier_choose(struct model_call *call)
{
	struct way way = call->body.prompt.way;

	for (unsigned i = 0; i < call->plan.candidate_count; i++) {
		const struct candidate *candidate = &call->plan.candidates[i];

		way = way_or(way, (struct way){.place = candidate->model->defaults.place});
		way = way_or(way,
			way_unpack(atomic_load_explicit(&candidate->option->of->unasked_way, memory_order_relaxed)));
	}
	call->budget.way = way;
}

/*
 * Whether the provider gets this member of the request. Translation, and some providers' rules, leave a member out. It
 * then asks for nothing.
 */
static bool member_reaches(const struct model_call *call, const struct candidate *candidate, struct slice name)
{
	const struct fit_rules *rules = provider_kind_of(candidate->provider, candidate->deployment)->rules;

	if (dialect_translates(call->request->dialect, candidate->dialect))
		return slice_is_among(name, rules->own_fields) ||
		       (slice_equal(name, SLICE("service_tier")) &&
			       budget_keeps_tier(&call->payload, candidate, call->body.prompt.way.tier));
	if (provider_filters_field(candidate->provider, candidate->dialect, name))
		return false;
	return !rules->fields || slice_is_among(name, rules->fields);
}

struct way service_tier_as_sent(const struct model_call *call, const struct candidate *candidate, struct way way)
{
	if (!member_reaches(call, candidate, SLICE("service_tier")))
		way.tier = 0;
	if (!member_reaches(call, candidate, SLICE("speed")))
		way.speed = 0;
	if (!member_reaches(call, candidate, SLICE("inference_geo")))
		way.place = 0;
	return way;
}

static enum price_gap gap_at_price(
	const struct model_call *call, const struct candidate *candidate, const struct price_settings *price)
{
	const struct prompt_bound *prompt = &call->body.prompt;
	const struct way way = service_tier_as_sent(call, candidate, prompt->way);
	enum price_gap gap = price_gap_of_way(price, way, call->request->received_wall_ns);

	if (gap || !member_reaches(call, candidate, SLICE("prompt_cache_options")))
		return gap;
	return price_gap_of_cache_time(price_at(price, call->request->received_wall_ns), prompt->cache_time);
}

/*
 * Returns which rate the request needs and the candidate lacks. A deployment also serves what only its model has a
 * price for. If it bills that, the receipt is incomplete.
 */
enum price_gap service_tier_gap_of_request(const struct model_call *call, const struct candidate *candidate)
{
	if (!gap_at_price(call, candidate, &candidate->model->price))
		return PRICE_GAP_NONE;
	return gap_at_price(call, candidate, deployment_price(candidate->model, candidate->deployment));
}

struct api_error service_tier_refusal(enum price_gap gap)
{
	return api_error_of(400, SLICE("price_unknown"), way_gaps[gap].message, way_gaps[gap].member);
}

/* ---- the response ---- */

/*
 * Remembers a tier or place that the deployment has used without being asked. An account at a provider can make a tier
 * or a place its default. Shards share this, so it is written only when new.
 */
static void learn_unasked_way(const struct model_call *call, const struct attempt *attempt)
{
	_Atomic uint64_t *known = &attempt->candidate->option->of->unasked_way;
	const struct way asked = call->body.prompt.way, served = attempt->usage.way;
	const struct way unasked = {.tier = asked.tier || !way_tier_may_cost_more(served.tier) ? 0 : served.tier,
		.place = asked.place ? 0 : served.place};
	uint64_t before = atomic_load_explicit(known, memory_order_relaxed);
	uint64_t after = way_pack(way_or(unasked, way_unpack(before)));

	if (after != before)
		atomic_store_explicit(known, after, memory_order_relaxed);
}

/*
 * Returns the tier, speed and place that an attempt is billed at. Anthropic's priority is capacity that was bought in
 * advance, and a request cannot ask for it.
 */
static struct way billed_way(const struct attempt *attempt)
{
	struct way way = attempt->usage.way;

	if (way.tier == WAY_TIER_PRIORITY && attempt->candidate->dialect->chat->read_event == chat_anthropic.read_event)
		way.tier = WAY_TIER_PREPAID;
	return way;
}

void service_tier_note_served(struct model_call *call, const struct attempt *attempt)
{
	const struct usage *usage = &attempt->usage;
	const struct price_settings *price;
	enum price_gap gap;

	learn_unasked_way(call, attempt);
	if (usage->cost == USAGE_COST_REPORTED)
		return;
	price = cost_own_price(attempt);
	gap = price_gap_of_way(price, billed_way(attempt), call->request->received_wall_ns);
	if (!gap && usage->cache_write_12h_tokens)
		gap = price_gap_of_cache_time(price_at(price, call->request->received_wall_ns), CACHE_TIME_12H);
	if (gap) {
		call->bill.unpriced.model = attempt->candidate->model;
		call->bill.unpriced.gap = gap;
	}
}

void service_tier_warn(const struct model_call *call)
{
	unpriced_warn_of_way(
		call->request->worker, call->bill.unpriced.model, way_gaps[call->bill.unpriced.gap].setting);
}
