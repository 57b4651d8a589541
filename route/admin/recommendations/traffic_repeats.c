/* Plays the cache and a provider's prompt cache on the sketches of receipts: see traffic.h. */
#include "route/admin/recommendations/traffic.h"

#include "route/content/cache/policy.h"
#include "route/serve/model/replay/recall.h"
#include "route/admin/what_if/rows.h"

#include <xxhash.h>

#define PROMPT_CACHE_NS (5 * LIMIT_MINUTE_NS)

/* 12 MiB. A sighting replaces the one in its slot, so with more requests in a lifetime the savings come out too low. */
enum { SIGHTINGS = 1 << 19 };

enum sighting_kind { SEEN_END, SEEN_END_OF_SAMPLE, SEEN_WHOLE, SEEN_TURN, SEEN_NEXT_TURN, SIGHTING_KINDS };

/* A call that another may match. */
struct sighting {
	uint64_t name, wall_ns, prompt_tokens;
};

/* Returns the sighting of that key and model, which is zeroed but for its name if there is none. */
static struct sighting *sighting_of(
	struct traffic *traffic, const struct receipt *receipt, enum sighting_kind kind, uint64_t hash)
{
	uint64_t name = XXH3_64bits_withSeed(receipt->key_id.data, receipt->key_id.size, hash * SIGHTING_KINDS + kind);
	struct sighting *sighting;

	name = XXH3_64bits_withSeed(receipt->model.data, receipt->model.size, name);
	sighting = &traffic->sightings[name % SIGHTINGS];
	if (sighting->name != name)
		*sighting = (struct sighting){.name = name};
	return sighting;
}

/* ---- the cache ---- */

/* Returns 0 if the cache is on already, was turned off on purpose, or would not take the model. */
static uint64_t possible_ttl_ns(
	const struct traffic *traffic, const struct traffic_call *call, const struct model_settings *model)
{
	struct cache_policy policy = {.settings = traffic->snapshot->settings->cache,
		.overrides = {[CACHE_OF_WORKSPACE] = &call->workspace->cache, [CACHE_OF_KEY] = &call->key->cache}};

	if (policy.settings.enabled || !call->workspace->conversation_store)
		return 0;
	cache_policy_resolve(&policy);
	for (unsigned level = 0; level < CACHE_LEVELS; level++)
		if (policy.overrides[level] && policy.overrides[level]->enabled >= 0)
			return 0;
	return policy.share_bytes && !cache_policy_excludes(&policy, traffic->snapshot->settings, model)
		       ? policy.settings.ttl_s * NS_PER_S
		       : 0;
}

/* Equal requests need one miss for each lifetime of an entry, and as many whichever way time is read. */
static bool is_repeat(
	struct traffic *traffic, const struct receipt *receipt, enum sighting_kind kind, uint64_t hash, uint64_t ttl_ns)
{
	struct sighting *sighting = sighting_of(traffic, receipt, kind, receipt->prompt_tokens << 32 | hash);

	if (sighting->wall_ns && traffic_are_near(sighting->wall_ns, receipt->wall_ns, ttl_ns))
		return true;
	sighting->wall_ns = receipt->wall_ns;
	return false;
}

static void count_if(bool condition, struct repeat_sums *sums, const struct receipt *receipt)
{
	sums->requests += condition;
	sums->cost_nusd += condition ? (double)receipt_total_nusd(receipt) : 0;
}

static bool would_be_stored(const struct receipt *receipt)
{
	return receipt->status == 200 && !receipt->fallback_served &&
	       !slice_equal(receipt->finish_reason, SLICE("length")) &&
	       !slice_equal(receipt->finish_reason, SLICE("content_filter"));
}

static void add_repeat(
	struct traffic *traffic, const struct receipt *receipt, const struct input_sketch *sketch, uint64_t ttl_ns)
{
	bool alike = is_repeat(traffic, receipt, SEEN_END, sketch->end, ttl_ns);
	bool sample_alike = sketch->whole && is_repeat(traffic, receipt, SEEN_END_OF_SAMPLE, sketch->end, ttl_ns);
	bool sample_equal =
		sketch->whole > SKETCH_UNCACHED && is_repeat(traffic, receipt, SEEN_WHOLE, sketch->whole, ttl_ns);
	struct repeat_traffic *repeats =
		alike ? traffic_row(traffic, &traffic->repeats, receipt->key_id, sizeof(*repeats)) : NULL;

	if (!repeats)
		return;
	count_if(true, &repeats->alike, receipt);
	count_if(sample_alike, &repeats->samples_alike, receipt);
	count_if(sample_alike && sample_equal, &repeats->samples_equal, receipt);
}

/* ---- the provider's prompt cache ---- */

static const struct deployment_settings *claude_of(const struct model_settings *model, struct slice provider)
{
	for (unsigned i = 0; i < model->deployment_count; i++)
		if (model->deployments[i].traits.vendor == VENDOR_ANTHROPIC &&
			slice_equal(provider, slice_of_string(model->deployments[i].provider_name)))
			return &model->deployments[i];
	return NULL;
}

/* Marks are neither on, nor turned off on purpose, nor set by the client. */
static bool lacks_marks(const struct traffic_call *call, const struct model_settings *model)
{
	struct input_charge charge = {0};

	INPUTS_FIRST(&call->inputs, INPUT_CHARGE, &charge);
	return call->key->prompt_cache == PROMPT_CACHE_UNSET && call->workspace->prompt_cache == PROMPT_CACHE_UNSET &&
	       model->prompt_cache == PROMPT_CACHE_UNSET && !call->receipt->cached_tokens && !charge.cache_write_tokens;
}

/* The later turn was counted as writing all its prompt. It reads the earlier one's, if that is still in the cache. */
static void read_turn(struct turn_traffic *turns, const struct model_settings *model, const struct sighting *earlier,
	struct sighting *later)
{
	uint64_t read = earlier->prompt_tokens, all = later->prompt_tokens;

	if (!read || all <= read || !traffic_are_near(earlier->wall_ns, later->wall_ns, PROMPT_CACHE_NS))
		return;
	turns->read_turns++;
	turns->read_tokens += read;
	turns->savings_nusd += traffic_cache_savings_nusd(model, read, all - read, later->wall_ns) -
			       traffic_cache_savings_nusd(model, 0, all, later->wall_ns);
	later->prompt_tokens = 0;
}

/* `auto` marks each turn but the first. That turn writes its prompt, unless it can read it from the turn before. */
static void add_turn(struct traffic *traffic, const struct traffic_call *call, const struct model_settings *model,
	const struct input_sketch *sketch)
{
	const struct receipt *receipt = call->receipt;
	const struct deployment_settings *claude = claude_of(model, receipt->provider);
	uint64_t tokens = receipt->prompt_tokens;
	char memory[ROW_NAME_BYTES];
	struct turn_traffic *turns;
	struct sighting *as_earlier, *as_later;

	if (!claude || tokens < PREFIX_TOKENS)
		return;
	turns = traffic_row(
		traffic, &traffic->turns, row_name(memory, receipt->key_id, receipt->model), sizeof(*turns));
	if (!turns)
		return;
	turns->requests++;
	if (!sketch->previous_end || tokens < claude->traits.min_cache_tokens || !lacks_marks(call, model))
		return;
	turns->later_turns++;
	turns->savings_nusd += traffic_cache_savings_nusd(model, 0, tokens, receipt->wall_ns);
	/* Receipts are only roughly in order, so either of two turns may be the one that finds the other. */
	as_earlier = sighting_of(traffic, receipt, SEEN_TURN, sketch->end);
	as_earlier->wall_ns = receipt->wall_ns + receipt->latency_ns;
	as_earlier->prompt_tokens = tokens;
	read_turn(turns, model, as_earlier, sighting_of(traffic, receipt, SEEN_NEXT_TURN, sketch->end));
	as_later = sighting_of(traffic, receipt, SEEN_NEXT_TURN, sketch->previous_end);
	as_later->wall_ns = receipt->wall_ns;
	as_later->prompt_tokens = tokens;
	read_turn(turns, model, sighting_of(traffic, receipt, SEEN_TURN, sketch->previous_end), as_later);
}

void traffic_add_repeats(struct traffic *traffic, const struct traffic_call *call)
{
	const struct receipt *receipt = call->receipt;
	const struct model_settings *model = traffic_model(traffic, receipt->model);
	struct input_sketch sketch;
	uint64_t ttl_ns;

	if (!model || !call->workspace || !INPUTS_FIRST(&call->inputs, INPUT_SKETCH, &sketch))
		return;
	if (!traffic->sightings)
		traffic->sightings = calloc(SIGHTINGS, sizeof(*traffic->sightings));
	if (!traffic->sightings) {
		traffic->out_of_memory = true;
		return;
	}
	ttl_ns = possible_ttl_ns(traffic, call, model);
	if (ttl_ns && would_be_stored(receipt) && slice_equal(receipt->cache_status, SLICE("bypass")))
		add_repeat(traffic, receipt, &sketch, ttl_ns);
	add_turn(traffic, call, model, &sketch);
}
