/*
 * A model that is faster at another provider. That is one of its own deployments, or another model with the same
 * upstream name. Waits are geometric means, which a few outliers do not skew.
 */
#include "route/admin/recommendations/rules_substitute.h"

#include "route/admin/what_if/outcome.h"

#include <inttypes.h>
#include <math.h>

enum { REQUESTS_MIN = 10, SAVED_US_MIN = 20000, SAVED_PERCENT_MIN = 15, STANDARD_ERRORS_MIN = 3 };
enum { BEFORE_WAIT_US, BEFORE_STREAM };

struct speedup {
	const struct model_settings *model, *other; /* the same, if only the weights change */
	const struct model_traffic *asked;
	const struct deployment_settings *fast;
	bool stream;
	uint64_t slow_requests, fast_requests;
	double wait_us, saved_us; /* for each request */
};

static const struct deployment_traffic *record_of(
	const struct traffic *traffic, const struct model_settings *model, const struct deployment_settings *deployment)
{
	static const struct deployment_traffic none;
	char memory[ROW_NAME_BYTES];
	const struct deployment_traffic *record = trie_get(&traffic->deployments,
		row_name(memory, slice_of_string(model->id), slice_of_string(deployment->provider_name)));

	return record ? record : &none;
}

static double mean_log(const struct wait_traffic *wait)
{
	return wait->log_wait / (double)wait->requests;
}

static double variance_of_mean(const struct wait_traffic *wait)
{
	return fmax(wait->log_wait_squared / (double)wait->requests - mean_log(wait) * mean_log(wait), 0) /
	       (double)(wait->requests - 1);
}

/* How much longer the slow deployment takes, after allowing for larger requests; 0 if that may be chance. */
static double gap_us(const struct wait_traffic *slow, const struct wait_traffic *fast)
{
	double larger, log_gap;

	if (slow->requests < REQUESTS_MIN || fast->requests < REQUESTS_MIN)
		return 0;
	larger = fmax((double)(slow->tokens / slow->requests + 1) / (double)(fast->tokens / fast->requests + 1), 1);
	log_gap = mean_log(slow) - mean_log(fast) - log(larger);
	if (fabs(log_gap) < STANDARD_ERRORS_MIN * sqrt(variance_of_mean(slow) + variance_of_mean(fast)))
		return 0;
	return expm1(mean_log(slow)) - larger * expm1(mean_log(fast));
}

/* Averages over the requests that the change would route. */
static void weigh(const struct traffic *traffic, struct speedup *speedup)
{
	const struct wait_traffic *fast = &record_of(traffic, speedup->other, speedup->fast)->waits[speedup->stream];
	const struct model_settings *model = speedup->model;
	uint64_t movable = 0;

	speedup->fast_requests = fast->requests;
	for (unsigned i = 0; i < model->deployment_count; i++) {
		const struct wait_traffic *wait =
			&record_of(traffic, model, &model->deployments[i])->waits[speedup->stream];

		if (!wait->movable)
			continue;
		movable += wait->movable;
		speedup->wait_us += (double)wait->movable * expm1(mean_log(wait));
		if (wait == fast || !model->deployments[i].weight_milli)
			continue;
		speedup->slow_requests += wait->movable;
		speedup->saved_us += (double)wait->movable * gap_us(wait, fast);
	}
	speedup->wait_us /= (double)MAX(movable, 1);
	speedup->saved_us /= (double)MAX(movable, 1);
}

/* Receipts tell deployments apart by their provider, and self-hosted ones are filled first whatever their weight. */
static bool has_plain_deployments(const struct settings *settings, const struct model_settings *model)
{
	for (unsigned i = 0; i < model->deployment_count; i++) {
		if (settings->providers[model->deployments[i].provider].has_gpu)
			return false;
		for (unsigned k = 0; k < i; k++)
			if (model->deployments[k].provider == model->deployments[i].provider)
				return false;
	}
	return true;
}

static bool is_twin(const struct traffic *traffic, const struct speedup *speedup)
{
	const struct model_settings *model = speedup->model, *other = speedup->other;

	return other->deployment_count == 1 && other->deployments[0].provider != model->deployments[0].provider &&
	       strcmp(other->deployments[0].upstream_model, model->deployments[0].upstream_model) == 0 &&
	       slice_equal(slice_of_string(other->defaults.written), slice_of_string(model->defaults.written)) &&
	       other->price.known == model->price.known && other->price.input_pusd <= model->price.input_pusd &&
	       other->price.output_pusd <= model->price.output_pusd &&
	       (other->fallback.count || !model->fallback.count) && speedup->asked->served &&
	       substitute_is_as_able(model, other, speedup->asked->longest_tokens) &&
	       substitute_is_sound(traffic, model, other);
}

/* Keeps in `best` what saves most time in all, and in `nearest` what came closest to enough requests. */
static void consider(
	const struct traffic *traffic, struct speedup speedup, struct speedup *best, struct speedup *nearest)
{
	weigh(traffic, &speedup);
	if (!speedup.slow_requests)
		return;
	if (!nearest->fast ||
		MIN(speedup.slow_requests, speedup.fast_requests) > MIN(nearest->slow_requests, nearest->fast_requests))
		*nearest = speedup;
	if (speedup.saved_us >= fmax(SAVED_US_MIN, speedup.wait_us * SAVED_PERCENT_MIN / 100) &&
		speedup.saved_us * (double)speedup.slow_requests > best->saved_us * (double)best->slow_requests &&
		!substitute_fails_often(record_of(traffic, speedup.other, speedup.fast)) &&
		substitute_is_open_to_all(
			traffic, speedup.model, speedup.asked, speedup.other, speedup.fast->provider_name))
		*best = speedup;
}

static struct speedup best_speedup(const struct traffic *traffic, struct speedup speedup, struct speedup *nearest)
{
	const struct settings *settings = traffic->snapshot->settings;
	struct speedup best = {0};

	for (unsigned i = 0; i < settings->model_count; i++) {
		speedup.other = &settings->models[i];
		if (speedup.other != speedup.model && !is_twin(traffic, &speedup))
			continue;
		for (unsigned k = 0; k < 2 * speedup.other->deployment_count; k++) {
			speedup.fast = &speedup.other->deployments[k / 2];
			speedup.stream = k % 2;
			consider(traffic, speedup, &best, nearest);
		}
	}
	return best;
}

static void change_weights(struct recommendation *draft, const struct speedup *speedup)
{
	const struct model_settings *model = speedup->model;
	char path[128];

	recommendation_target(draft, TARGET_MODEL, model->id);
	for (const struct deployment_settings *d = model->deployments; d < model->deployments + model->deployment_count;
		d++) {
		WRITE(path, "deployments provider=%s weight", d->provider_name);
		if ((d == speedup->fast) != (d->weight_milli > 0))
			recommendation_set(draft, path, "%d", d == speedup->fast);
	}
}

static void offer(struct review *review, const struct speedup *speedup)
{
	const char *provider = speedup->fast->provider_name;
	bool own = speedup->other == speedup->model;
	char memory[ROW_NAME_BYTES];
	struct recommendation draft;
	struct text evidence;

	recommendation_begin(&draft, RECOMMEND_FASTER_DEPLOYMENT,
		row_name(memory, slice_of_string(speedup->model->id), slice_of_string(provider)));
	WRITE(draft.title, "Send requests for %s to %s, which is faster", speedup->model->id, provider);
	WRITE(draft.description, "%s sooner there, after allowing for the size of requests. %s%s.",
		speedup->stream ? "A stream's first token arrives" : "A whole response arrives",
		own ? "The other deployments then serve only when it cannot" : "A routing rule sends them to ",
		own ? "" : speedup->other->id);
	draft.estimate = llround(speedup->saved_us);
	draft.before[BEFORE_WAIT_US] = llround(speedup->wait_us);
	draft.before[BEFORE_STREAM] = speedup->stream;
	evidence = TEXT_OF(draft.evidence);
	json_put_u64(&evidence, "slow_requests", speedup->slow_requests);
	json_put_u64(&evidence, "fast_requests", speedup->fast_requests);
	review_print_milli(json_put(&evidence, "present_ms"), draft.before[BEFORE_WAIT_US]);
	review_print_milli(json_put(&evidence, "expected_ms"), draft.before[BEFORE_WAIT_US] - draft.estimate);
	if (own)
		change_weights(&draft, speedup);
	else
		substitute_by_rules(&draft, speedup->asked, "", speedup->other);
	review_offer(review, &draft);
}

static void report_nearest(struct review *review, const struct speedup *nearest)
{
	if (!nearest->fast)
		review_lacks(review, "No model that was called has a second deployment to compare with.");
	else if (MIN(nearest->slow_requests, nearest->fast_requests) >= REQUESTS_MIN)
		review_lacks(review,
			"No deployment of %s is clearly faster, as reliable, and allowed to all its callers.",
			nearest->model->id);
	else
		review_lacks(review,
			"The receipts show %" PRIu64 " of %d requests to %s at %s, and %" PRIu64 " of %d elsewhere.",
			nearest->fast_requests, REQUESTS_MIN, nearest->model->id, nearest->fast->provider_name,
			nearest->slow_requests, REQUESTS_MIN);
}

static void find_faster(struct review *review)
{
	const struct traffic *traffic = &review->traffic;
	struct speedup nearest = {0}, best;
	bool found = false;

	for (const struct trie_entry *at = NULL; row_next(&traffic->models, &at) && review_goes_on(review);) {
		const struct model_settings *model = traffic_model(traffic, at->name);

		if (!has_plain_deployments(traffic->snapshot->settings, model))
			continue;
		best = best_speedup(traffic, (struct speedup){model, .asked = at->value}, &nearest);
		found |= best.fast != NULL;
		if (best.fast && (best.other == model || !substitute_is_ruled(traffic, model)))
			offer(review, &best);
	}
	if (!found)
		report_nearest(review, &nearest);
}

/* Counts the kind of request that the estimate was about, whichever provider serves it now. */
static bool count_wait(const struct review *review, struct recommendation *applied, const struct receipt *receipt)
{
	const struct model_settings *asked = traffic_asked(&review->traffic, receipt);
	struct replay_inputs inputs;

	if (!asked || !slice_equal(slice_of_string(asked->id), recommendation_word(applied, 0)) ||
		!receipt_was_bought(receipt) || receipt->stream != applied->before[BEFORE_STREAM])
		return false;
	inputs_load(&inputs, receipt->facts);
	if (inputs_have(&inputs, INPUT_PROVIDER_HINT))
		return false;
	applied->sum += traffic_log_wait(receipt);
	return true;
}

int64_t review_wait_saved_us(struct review *, const struct recommendation *applied)
{
	if (!applied->requests)
		return 0;
	return applied->before[BEFORE_WAIT_US] - llround(expm1(applied->sum / (double)applied->requests));
}

const struct recommendation_rule rule_faster_deployment = {"faster_deployment", "performance", "latency_saved_ms",
	review_print_milli, .find = find_faster, count_wait, review_wait_saved_us, .type = RECOMMENDATION_PERFORMANCE,
	.counts_all = true};
