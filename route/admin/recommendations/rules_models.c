/*
 * Simple requests that name an expensive model. A trial of shadow calls comes before the rule that moves them.
 *
 * A routing rule applies to all keys. So none is recommended while any key may use the old model but not the new one,
 * since that key would get 403.
 */
#include "route/admin/recommendations/rules_savings.h"
#include "route/admin/recommendations/rules_substitute.h"

#include "route/routing/auto/rank.h"
#include "route/serve/model/routing/sample.h"
#include "route/admin/what_if/outcome.h"

#include <inttypes.h>
#include <math.h>

enum { SIMPLE_MIN = 30, SIMPLE_IF_VERIFIED_MIN = 5, SAVED_PERCENT_MIN = 20 };
enum { SHADOWS_MIN = 20, AGREED_PERCENT_MIN = 90, TRIAL_DAYS = 14 };

enum quality { QUALITY_REFUTED, QUALITY_UNVERIFIED, QUALITY_VERIFIED };

struct move {
	const struct model_settings *large, *small; /* small is NULL if no model fits */
	const struct model_traffic *asked;
	struct simple_sums simple;
	struct shadow_traffic shadows;
	enum quality quality;
	bool on_trial;
	double saved_nusd;
};

/* A trial shadows the large model on the small one, and `auto` does the reverse. */
static struct shadow_traffic shadows_of(const struct traffic *traffic, const struct move *move)
{
	const struct slice ids[] = {slice_of_string(move->small->id), slice_of_string(move->large->id)};
	struct shadow_traffic sum = {0};
	char memory[ROW_NAME_BYTES];

	for (unsigned i = 0; i < 2; i++) {
		const struct shadow_traffic *shadows = trie_get(&traffic->shadows, row_name(memory, ids[i], ids[!i]));

		sum.compared += shadows ? shadows->compared : 0;
		sum.agreed += shadows ? shadows->agreed : 0;
	}
	return sum;
}

static enum quality quality_of(struct shadow_traffic shadows)
{
	if (shadows.compared < SHADOWS_MIN)
		return QUALITY_UNVERIFIED;
	return shadows.agreed * 100 >= shadows.compared * AGREED_PERCENT_MIN ? QUALITY_VERIFIED : QUALITY_REFUTED;
}

static bool is_on_trial(const struct review *review, const struct move *move)
{
	const struct traffic *traffic = &review->traffic;
	const struct routing_features *routing = &traffic->snapshot->settings->routing.more;

	for (unsigned i = 0; i < routing->trial_count; i++)
		if (routing->trials[i].until_ns > review->coverage.until_ns &&
			traffic_model(traffic, slice_of_string(routing->trials[i].model)) == move->large &&
			traffic_model(traffic, slice_of_string(routing->trials[i].shadow_model)) == move->small)
			return true;
	return false;
}

/* Prices the mean request, since the sum of all prompts would be charged at the long-context price. */
static double savings_nusd(const struct review *review, const struct move *move)
{
	enum { SCALE = 16 }; /* a mean of a few tokens must not be rounded to a whole one */
	const struct simple_sums *simple = &move->simple;
	const struct usage mean = {.prompt_tokens = (uint64_t)llround(SCALE * simple->prompt_tokens / simple->requests),
		.completion_tokens = (uint64_t)llround(SCALE * simple->completion_tokens / simple->requests)};
	int64_t scaled_nusd = price_charge(&move->small->price, &mean, review->coverage.until_ns, 0).total_nusd;

	return simple->cost_nusd - (double)scaled_nusd / SCALE * simple->requests;
}

/* Without shadows, a model needs the quality that `auto` asks of one for simple requests. */
static bool fits(const struct review *review, const struct move *move)
{
	uint32_t threshold_milli = review->traffic.snapshot->settings->routing.more.quality_threshold_milli;
	const struct model_settings *small = move->small;

	if (move->quality == QUALITY_REFUTED || move->saved_nusd <= 0 ||
		move->saved_nusd * 100 < move->simple.cost_nusd * SAVED_PERCENT_MIN)
		return false;
	if (move->quality == QUALITY_UNVERIFIED &&
		small->quality_milli < rank_quality_milli(BUCKET_SIMPLE, threshold_milli))
		return false;
	return (!small->context_window || small->context_window > SAMPLE_SIMPLE_TOKENS_MAX) &&
	       substitute_is_sound(&review->traffic, move->large, small) &&
	       substitute_is_open_to_all(&review->traffic, move->large, move->asked, small, NULL);
}

static bool is_better(const struct move *a, const struct move *b)
{
	if (a->quality != b->quality)
		return a->quality > b->quality;
	return a->on_trial != b->on_trial ? a->on_trial : a->saved_nusd > b->saved_nusd;
}

static struct move best_move(
	const struct review *review, const struct model_settings *large, const struct model_traffic *asked)
{
	const struct settings *settings = review->traffic.snapshot->settings;
	struct move best = {large, .asked = asked, traffic_simple(&asked->simple)}, move = best;

	for (unsigned i = 0; asked->simple.samples && i < settings->model_count; i++) {
		move.small = &settings->models[i];
		if (!move.small->price.known)
			continue;
		move.shadows = shadows_of(&review->traffic, &move);
		move.quality = quality_of(move.shadows);
		move.on_trial = is_on_trial(review, &move);
		move.saved_nusd = savings_nusd(review, &move);
		if (is_better(&move, &best) && fits(review, &move))
			best = move;
	}
	return best;
}

static void draft_trial(const struct review *review, const struct move *move, struct recommendation *draft)
{
	char until[40] = "";
	struct text time = TEXT_OF(until);

	text_rfc3339(&time, (review->coverage.until_ns / LIMIT_DAY_NS + TRIAL_DAYS) * LIMIT_DAY_NS);
	WRITE(draft->title, "Try %s on simple requests for %s", move->small->id, move->large->id);
	WRITE(draft->description,
		"Simple requests go to %s, and %s would cost less. Its quality is unverified. A trial also sends a "
		"sample of them to it, at their workspace's cost, and compares the responses. Clients see no change. "
		"If %d %% of %d agree, you can move the requests.",
		move->large->id, move->small->id, AGREED_PERCENT_MIN, SHADOWS_MIN);
	draft->trial = true;
	recommendation_target(draft, TARGET_ROUTING, NULL);
	recommendation_append(draft, "trials", "{\"model\":\"%s\",\"shadow_model\":\"%s\",\"until\":\"%s\"}",
		move->large->id, move->small->id, until);
}

static void draft_rules(const struct move *move, struct recommendation *draft)
{
	char conditions[160];

	WRITE(draft->title, "Send simple requests for %s to %s", move->large->id, move->small->id);
	WRITE(draft->description,
		"The two gave much the same responses in shadow calls. A routing rule moves the short, simple requests "
		"that have no tools, images or schema.");
	WRITE(conditions,
		",\"bucket\":\"simple\",\"input_tokens\":{\"lte\":%d},\"has_tools\":false,\"has_images\":false,"
		"\"has_schema\":false",
		SAMPLE_SIMPLE_TOKENS_MAX);
	substitute_by_rules(draft, move->asked, conditions, move->small);
}

static void offer(struct review *review, const struct move *move)
{
	bool verified = move->quality == QUALITY_VERIFIED;
	struct recommendation draft;
	char subject[ROW_NAME_BYTES];
	struct text evidence;

	WRITE(subject, "%s %s%s", move->small->id, move->large->id, verified ? "" : " trial");
	recommendation_begin(&draft, RECOMMEND_CHEAPER_MODEL, slice_of_string(subject));
	if (verified)
		draft_rules(move, &draft);
	else
		draft_trial(review, move, &draft);
	if (substitute_is_ruled(&review->traffic, move->large))
		WRITE(draft.not_changed, "Nothing was changed, since a routing rule names %s already.",
			move->large->id);
	evidence = TEXT_OF(draft.evidence);
	json_put_u64(&evidence, "shadows_compared", move->shadows.compared);
	json_put_u64(&evidence, "shadows_agreed", move->shadows.agreed);
	json_put_u64(&evidence, "requests", move->asked->requests);
	json_put_u64(&evidence, "simple_requests", (uint64_t)llround(move->simple.requests));
	json_put_usd(&evidence, "simple_spend_usd", llround(move->simple.cost_nusd));
	savings_estimate(review, &draft, move->saved_nusd, move->asked->requests);
	review_offer(review, &draft);
}

/* Writes why the move is not offered. Returns false if it is. */
static bool lacks(const struct move *move, char *why, size_t bytes)
{
	const struct simple_traffic *simple = &move->asked->simple;
	bool verified = move->quality == QUALITY_VERIFIED;
	unsigned needed = verified ? SIMPLE_IF_VERIFIED_MIN : SIMPLE_MIN;
	const char *large = move->large->id;

	if (simple->samples < needed)
		snprintf(why, bytes, "The receipts show %" PRIu64 " of %u simple requests to %s.", simple->samples,
			needed, large);
	else if (!move->small)
		snprintf(why, bytes,
			"Simple requests go to %s, but no cheaper model is good enough and allowed to every key that may use it.",
			large);
	else if (!verified && move->on_trial)
		snprintf(why, bytes, "The trial of %s for %s has compared %" PRIu64 " of %d responses.",
			move->small->id, large, move->shadows.compared, SHADOWS_MIN);
	else if (!verified && !simple->unary_samples)
		snprintf(why, bytes, "The simple requests to %s are all streams, which a trial cannot compare.", large);
	else
		return false;
	return true;
}

static void find_cheaper(struct review *review)
{
	char why[640], nearest_why[sizeof(why)] = "";
	double nearest_nusd = -1;
	const char *unpriced = NULL;

	for (const struct trie_entry *at = NULL; row_next(&review->traffic.models, &at) && review_goes_on(review);) {
		const struct model_settings *large = traffic_model(&review->traffic, at->name);
		struct move move;

		if (!large->price.known)
			unpriced = large->id;
		/* Whoever wrote the rule by hand can still apply the recommendation, to have it measured. */
		if (!large->price.known || (!review->wanted.data && substitute_is_ruled(&review->traffic, large)))
			continue;
		move = best_move(review, large, at->value);
		if (!lacks(&move, why, sizeof(why))) {
			offer(review, &move);
		} else if (move.simple.cost_nusd > nearest_nusd) {
			nearest_nusd = move.simple.cost_nusd;
			WRITE(nearest_why, "%s", why);
		}
	}
	if (nearest_why[0])
		review_lacks(review, "%s", nearest_why);
	else if (unpriced)
		review_lacks(review, "The model %s has no price, so no saving can be estimated.", unpriced);
	else if (!review->traffic.models.count)
		review_lacks(review, "No request names a model; %d simple ones are needed.", SIMPLE_MIN);
}

/* A trial saves nothing, so only its shadows are counted. */
static bool count_cheaper(const struct review *review, struct recommendation *applied, const struct receipt *receipt)
{
	const struct model_settings *large = savings_model(review, applied, 1);
	bool at_small = slice_equal(receipt->model, recommendation_word(applied, 0));

	if (recommendation_word(applied, 2).size)
		return at_small && receipt_is_shadow(receipt);
	if (!large || traffic_asked(&review->traffic, receipt) != large)
		return false;
	if (at_small && receipt->decision.rule && receipt_was_bought(receipt))
		applied->sum += (double)traffic_cost_nusd(large, receipt) - (double)receipt->provider_cost_nusd;
	return true;
}

const struct recommendation_rule rule_cheaper_model = {"cheaper_model", "cost", "monthly_savings_usd", text_usd,
	.find = find_cheaper, count_cheaper, savings_outcome, .type = RECOMMENDATION_COST, .counts_all = true};
