/* Models without a fallback, whose calls failed by a provider's fault. */
#include "route/admin/recommendations/rules_substitute.h"

#include "route/providers/dialects/dialect.h"
#include "route/routing/deployments/allowed.h"

#include <inttypes.h>

enum { FAILED_MIN = 5, FAILED_ONE_IN = 1000, QUALITY_PERCENT_MIN = 75, PRICE_TIMES_MAX = 3, PRICE_PERCENT_MIN = 25 };

struct rescue {
	const struct model_settings *model, *other;
	uint64_t failed; /* by callers that may use `other` */
	uint64_t served; /* by `other` */
	bool elsewhere;
};

static bool has_other_provider(const struct model_settings *model, const struct model_settings *other)
{
	for (unsigned k = 0; k < other->deployment_count; k++) {
		unsigned i = 0;

		while (i < model->deployment_count && model->deployments[i].provider != other->deployments[k].provider)
			i++;
		if (i == model->deployment_count)
			return true;
	}
	return false;
}

static uint64_t count_rescued(
	const struct traffic *traffic, const struct model_traffic *asked, const struct model_settings *other)
{
	static const struct key_settings no_preferences;
	uint64_t failed = 0;

	for (const struct caller_traffic *c = asked->callers; c < asked->callers + asked->caller_count; c++)
		if (routing_defaults(traffic->snapshot->settings, c->workspace, c->key ? c->key : &no_preferences)
				.fallback_enabled &&
			substitute_is_open_to(traffic, c, other, NULL))
			failed += c->failed;
	return failed;
}

static int64_t token_price_pusd(const struct model_settings *model)
{
	return model->price.input_pusd + model->price.output_pusd;
}

/* A budget skips a model without a price. New models have no quality yet, and then only a price tells their class. */
static bool is_comparable(const struct model_settings *model, const struct model_settings *other)
{
	if (other->quality_milli * 100 < model->quality_milli * QUALITY_PERCENT_MIN)
		return false;
	if (!model->has_quality && token_price_pusd(other) * 100 < token_price_pusd(model) * PRICE_PERCENT_MIN)
		return false;
	return !model->price.known ||
	       (other->price.known && token_price_pusd(other) <= PRICE_TIMES_MAX * token_price_pusd(model));
}

static bool reasons_alike(const struct rescue *rescue)
{
	return dialect_model_lists(rescue->model, "reasoning") == dialect_model_lists(rescue->other, "reasoning");
}

static int64_t price_gap_pusd(const struct rescue *rescue)
{
	return imaxabs(token_price_pusd(rescue->other) - token_price_pusd(rescue->model));
}

/* Prefers more rescues, then another provider, a model that is known to work, its quality, and last its price. */
static bool is_better(const struct rescue *a, const struct rescue *b)
{
	uint32_t enough = a->model->quality_milli;

	if (a->failed != b->failed || !b->other)
		return a->failed > b->failed;
	if (a->elsewhere != b->elsewhere)
		return a->elsewhere;
	if (!a->served != !b->served)
		return a->served > 0;
	if (MIN(a->other->quality_milli, enough) != MIN(b->other->quality_milli, enough))
		return a->other->quality_milli > b->other->quality_milli;
	if (!a->model->has_quality && reasons_alike(a) != reasons_alike(b))
		return reasons_alike(a);
	if (!a->model->has_quality)
		return price_gap_pusd(a) < price_gap_pusd(b);
	return token_price_pusd(a->other) < token_price_pusd(b->other);
}

/* A model at the same provider may have been down too, so it must have served requests. */
static struct rescue best_rescue(
	const struct traffic *traffic, const struct model_settings *model, const struct model_traffic *asked)
{
	const struct settings *settings = traffic->snapshot->settings;
	struct rescue best = {.model = model};

	for (unsigned i = 0; i < settings->model_count; i++) {
		const struct model_settings *other = &settings->models[i];
		struct rescue rescue;

		if (!is_comparable(model, other) || !substitute_is_as_able(model, other, asked->longest_tokens) ||
			!substitute_may_serve(traffic, model, other))
			continue;
		rescue = (struct rescue){model, other, count_rescued(traffic, asked, other),
			substitute_record(traffic, other).served, has_other_provider(model, other)};
		if ((rescue.elsewhere || rescue.served) && is_better(&rescue, &best))
			best = rescue;
	}
	return best;
}

static int64_t millipercent(double part, uint64_t whole)
{
	return whole ? (int64_t)(part * 100000 / (double)whole) : 0;
}

static void offer(struct review *review, const struct rescue *rescue, const struct model_traffic *asked)
{
	const char *model = rescue->model->id, *other = rescue->other->id;
	char memory[ROW_NAME_BYTES];
	struct recommendation draft;
	struct text evidence;

	recommendation_begin(
		&draft, RECOMMEND_FALLBACK, row_name(memory, slice_of_string(model), slice_of_string(other)));
	WRITE(draft.title, "Let %s fall back on %s", model, other);
	WRITE(draft.description,
		"%" PRIu64 " of %" PRIu64
		" requests for %s failed by its provider's fault, and it has no fallback. %s %s.",
		asked->failed, asked->requests, model, other,
		rescue->served ? "has served other requests, and seldom failed"
			       : "is at another provider, but no request has tried it yet");
	evidence = TEXT_OF(draft.evidence);
	json_put_u64(&evidence, "requests", asked->requests);
	json_put_u64(&evidence, "failed_requests", asked->failed);
	json_put_u64(&evidence, "would_have_fallen_back", rescue->failed);
	json_put_u64(&evidence, "served_by_the_fallback", rescue->served);
	draft.estimate = millipercent((double)rescue->failed, asked->requests);
	recommendation_target(&draft, TARGET_MODEL, model);
	recommendation_append(&draft, "fallback", "\"%s\"", other);
	review_offer(review, &draft);
}

static void find_failures(struct review *review)
{
	const struct traffic *traffic = &review->traffic;
	char why[640] = "No request for a model without a fallback has failed by its provider's fault.";
	uint64_t nearest = 0;
	bool found = false;

	if (traffic->snapshot->settings->routing.fallback_chain.count)
		return;
	for (const struct trie_entry *at = NULL; row_next(&traffic->models, &at) && review_goes_on(review);) {
		const struct model_settings *model = traffic_model(traffic, at->name);
		const struct model_traffic *asked = at->value;
		uint64_t needed = MAX(FAILED_MIN, asked->requests / FAILED_ONE_IN);
		struct rescue rescue = {.model = model};

		if (model->fallback.count)
			continue;
		if (asked->failed >= needed)
			rescue = best_rescue(traffic, model, asked);
		if (rescue.failed >= needed) {
			offer(review, &rescue, asked);
			found = true;
			continue;
		}
		if (asked->failed <= nearest)
			continue;
		nearest = asked->failed;
		if (asked->failed < needed)
			WRITE(why, "The receipts show %" PRIu64 " of %" PRIu64 " failed requests to %s.", asked->failed,
				needed, model->id);
		else
			WRITE(why, "Requests to %s failed, but its callers may use no comparable model that works.",
				model->id);
	}
	if (nearest || !found)
		review_lacks(review, "%s", why);
}

static bool count_rescue(const struct review *review, struct recommendation *applied, const struct receipt *receipt)
{
	const struct model_settings *asked = traffic_asked(&review->traffic, receipt);

	if (!asked || !slice_equal(slice_of_string(asked->id), recommendation_word(applied, 0)))
		return false;
	applied->sum += receipt->fallback_served && receipt->status == 200 &&
			slice_equal(receipt->model, recommendation_word(applied, 1));
	return true;
}

static int64_t rescued_millipercent(struct review *, const struct recommendation *applied)
{
	return millipercent(applied->sum, applied->requests);
}

const struct recommendation_rule rule_fallback = {"fallback", "reliability", "requests_rescued_percent",
	review_print_milli, .find = find_failures, count_rescue, rescued_millipercent,
	.type = RECOMMENDATION_RELIABILITY, .counts_all = true};
