/* Ways to pay less for the same responses: a cheaper model, and a provider's prompt cache. */
#include "route/admin/recommendations/rules.h"

#include "route/serve/model/recall.h"
#include "route/admin/what_if/outcome.h"

enum { SHADOWS_MIN = 20, AGREED_PERCENT_MIN = 90, REPEATS_MIN = 5, CACHED_PERCENT_MAX = 10 };

static const struct model_settings *priced_model(
	const struct review *review, const struct recommendation *r, unsigned word)
{
	const struct model_settings *model = traffic_model(&review->traffic, recommendation_word(r, word));

	return model && model->price.known ? model : NULL;
}

static int64_t monthly_savings(struct review *review, const struct recommendation *applied)
{
	return review_monthly(review, applied->sum, applied->decided_ns);
}

/* ---- a cheaper model ---- */

/* Prices the mean request, since the sum of all prompts would be charged at the long-context price. */
static double savings_nusd(
	const struct review *review, const struct simple_traffic *simple, const struct model_settings *small)
{
	const struct usage mean = {.prompt_tokens = howmany(simple->prompt_tokens, simple->requests),
		.completion_tokens = howmany(simple->completion_tokens, simple->requests)};
	int64_t each_nusd = price_charge(&small->price, &mean, review->coverage.until_ns, 0).total_nusd;

	return (double)simple->cost_nusd - (double)each_nusd * (double)simple->requests;
}

static void judge_cheaper(struct review *review, struct slice subject, const struct shadow_traffic *shadows)
{
	const struct model_settings *small, *large;
	const struct simple_traffic *simple;
	struct recommendation draft;
	struct text evidence;

	recommendation_begin(&draft, RECOMMEND_CHEAPER_MODEL, subject);
	small = priced_model(review, &draft, 0);
	large = priced_model(review, &draft, 1);
	simple = trie_get(&review->traffic.simple, recommendation_word(&draft, 1));
	if (!small || !large || !simple)
		return;
	draft.estimate = review_monthly(review, savings_nusd(review, simple, small), review->traffic.first_ns);
	WRITE(draft.title, "Send simple requests for %s to %s", large->id, small->id);
	WRITE(draft.description,
		"The two gave much the same responses in shadow calls. Add to routing.rules: { when: { model: \"%s\", "
		"bucket: simple }, use: { model: \"%s\" } }",
		large->id, small->id);
	evidence = TEXT_OF(draft.evidence);
	json_put_u64(&evidence, "shadows_compared", shadows->compared);
	json_put_u64(&evidence, "shadows_agreed", shadows->agreed);
	json_put_u64(&evidence, "simple_requests", simple->requests);
	json_put_usd(&evidence, "simple_spend_usd", simple->cost_nusd);
	if (draft.estimate > 0)
		review_offer(review, &draft);
}

static void find_cheaper(struct review *review)
{
	for (const struct trie_entry *at = NULL; row_next(&review->traffic.shadows, &at);) {
		const struct shadow_traffic *shadows = at->value;

		if (shadows->compared >= SHADOWS_MIN && shadows->agreed * 100 >= shadows->compared * AGREED_PERCENT_MIN)
			judge_cheaper(review, at->name, shadows);
	}
}

static bool count_cheaper(const struct review *review, struct recommendation *applied, const struct receipt *receipt)
{
	const struct model_settings *large = priced_model(review, applied, 1);

	if (!large || !receipt->decision.rule || !receipt_was_bought(receipt) ||
		traffic_model(&review->traffic, receipt->requested_model) != large)
		return false;
	applied->sum += (double)traffic_cost_nusd(large, receipt) - (double)receipt->provider_cost_nusd;
	return true;
}

const struct recommendation_rule rule_cheaper_model = {
	"cheaper_model", "cost", "monthly_savings_usd", text_usd, .find = find_cheaper, count_cheaper, monthly_savings};

/* ---- a prefix to cache ---- */

/* Compares with sending the same tokens without a cache. */
static double cache_savings_nusd(
	const struct model_settings *model, uint64_t read_tokens, uint64_t written_tokens, uint64_t wall_ns)
{
	const struct usage plain = {.prompt_tokens = read_tokens + written_tokens};
	const struct usage cached = {.prompt_tokens = plain.prompt_tokens,
		.cached_tokens = read_tokens,
		.cache_write_tokens = written_tokens};

	return (double)(price_charge(&model->price, &plain, wall_ns, 0).total_nusd -
			price_charge(&model->price, &cached, wall_ns, 0).total_nusd);
}

static void judge_prefix(struct review *review, struct slice subject, const struct prefix_traffic *prefix)
{
	uint64_t now_ns = review->coverage.until_ns;
	const struct model_settings *model;
	const struct key_settings *key;
	struct recommendation draft;
	struct text evidence;
	double sample_nusd;

	recommendation_begin(&draft, RECOMMEND_PROMPT_CACHE, subject);
	key = key_find_by_id(review->traffic.snapshot->keys, recommendation_word(&draft, 0));
	model = priced_model(review, &draft, 1);
	if (!key || !model)
		return;
	sample_nusd = (double)prefix->repeats * cache_savings_nusd(model, PREFIX_TOKENS, 0, now_ns) +
		      (double)(prefix->samples - prefix->repeats) * cache_savings_nusd(model, 0, PREFIX_TOKENS, now_ns);
	draft.estimate = review_monthly(review, sample_nusd * PREFIX_ONE_IN, review->traffic.first_ns);
	WRITE(draft.title, "Let %s cache the prompts of the key %s", model->id, key->name);
	WRITE(draft.description,
		"Its prompts begin alike, and the provider reads hardly any from its cache. Mark the end of the common "
		"part, as with cache_control. The estimate is for the first %d tokens alone.",
		PREFIX_TOKENS);
	evidence = TEXT_OF(draft.evidence);
	json_put_u64(&evidence, "sampled_requests", prefix->samples);
	json_put_u64(&evidence, "with_repeated_prefix", prefix->repeats);
	json_put_u64(&evidence, "with_cached_tokens", prefix->cached);
	if (draft.estimate > 0)
		review_offer(review, &draft);
}

static void find_prefixes(struct review *review)
{
	for (const struct trie_entry *at = NULL; row_next(&review->traffic.prefixes, &at);) {
		const struct prefix_traffic *prefix = at->value;

		if (prefix->repeats >= MAX(REPEATS_MIN, prefix->samples / 2) &&
			prefix->cached * 100 <= prefix->samples * CACHED_PERCENT_MAX)
			judge_prefix(review, at->name, prefix);
	}
}

static bool count_cached(const struct review *review, struct recommendation *applied, const struct receipt *receipt)
{
	const struct model_settings *model = priced_model(review, applied, 1);
	struct fact_charge charge = {0};
	struct facts facts;

	if (!model || !receipt_was_bought(receipt) || !slice_equal(receipt->model, recommendation_word(applied, 1)))
		return false;
	facts_load(&facts, receipt->facts);
	FACTS_FIRST(&facts, FACT_CHARGE, &charge);
	applied->sum += cache_savings_nusd(model, receipt->cached_tokens, charge.cache_write_tokens, receipt->wall_ns);
	return true;
}

const struct recommendation_rule rule_prompt_cache = {
	"prompt_cache", "cost", "monthly_savings_usd", text_usd, .find = find_prefixes, count_cached, monthly_savings};
