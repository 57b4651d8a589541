#include "route/content/cache/policy.h"

#include "route/settings/model_index.h"

static void override(struct cache_settings *settings, const struct cache_overrides *overrides)
{
	if (overrides->enabled >= 0)
		settings->enabled = overrides->enabled;
	if (overrides->ttl_s >= 0)
		settings->ttl_s = (uint64_t)overrides->ttl_s;
	if (overrides->semantic >= 0)
		settings->semantic = overrides->semantic;
	if (overrides->similarity_threshold_ppm >= 0)
		settings->similarity_threshold_ppm = overrides->similarity_threshold_ppm;
	if (overrides->verify_percent >= 0)
		settings->verify_percent = (uint32_t)overrides->verify_percent;
	if (overrides->embedding_model)
		settings->embedding_model = overrides->embedding_model;
}

void cache_policy_resolve(struct cache_policy *policy)
{
	policy->share_level = CACHE_LEVELS;
	policy->share_bytes = policy->settings.max_bytes;
	for (unsigned level = 0; level < CACHE_LEVELS; level++) {
		const struct cache_overrides *overrides = policy->overrides[level];

		if (!overrides || !overrides->given) {
			policy->overrides[level] = NULL;
			continue;
		}
		override(&policy->settings, overrides);
		if (overrides->max_bytes < 0)
			continue;
		policy->share_level = level;
		policy->share_bytes = (uint64_t)overrides->max_bytes;
	}
	if (policy->share_bytes > policy->settings.max_bytes)
		policy->share_bytes = policy->settings.max_bytes;
	policy->max_age_s = policy->settings.ttl_s;
}

static struct slice trim(struct slice text)
{
	return slice_strip(text, " \t\"");
}

/* An invalid number counts as 0, as RFC 9111 section 4.2.1 advises for responses. */
static uint64_t read_seconds(struct slice digits, uint64_t max_s)
{
	uint64_t seconds = 0;

	for (size_t i = 0; i < digits.size; i++) {
		if (digits.data[i] < '0' || digits.data[i] > '9')
			return 0;
		seconds = 10 * seconds + (uint64_t)(digits.data[i] - '0');
		if (seconds > max_s)
			seconds = max_s;
	}
	return seconds;
}

void cache_policy_restrict(struct cache_policy *policy, struct slice directives)
{
	while (directives.size) {
		struct slice value = slice_cut(&directives, ','), name = trim(slice_cut(&value, '='));

		if (slice_equal_nocase(name, SLICE("no-store")))
			policy->settings.enabled = false;
		else if (slice_equal_nocase(name, SLICE("no-cache")))
			policy->max_age_s = 0;
		else if (slice_equal_nocase(name, SLICE("max-age")))
			policy->max_age_s = read_seconds(trim(value), policy->max_age_s);
	}
}

static uint64_t lowered(uint64_t seconds, const struct json_parser *json, json_ref controls, struct slice name)
{
	json_ref value = json_member(json, controls, name);
	double given;

	if (value == JSON_NONE || !json_number(json, value, &given) || given >= (double)seconds)
		return seconds;
	return given > 0 ? (uint64_t)given : 0;
}

bool cache_policy_control(struct cache_policy *policy, const struct json_parser *json, json_ref controls)
{
	policy->settings.ttl_s = lowered(policy->settings.ttl_s, json, controls, SLICE("ttl"));
	policy->max_age_s = lowered(policy->max_age_s, json, controls, SLICE("s-maxage"));
	policy->max_age_s = lowered(policy->max_age_s, json, controls, SLICE("s-max-age"));
	if (json_is(json, json_member(json, controls, SLICE("no-cache")), JSON_TRUE))
		policy->max_age_s = 0;
	return policy->settings.ttl_s && !json_is(json, json_member(json, controls, SLICE("no-store")), JSON_TRUE);
}

static bool lists_model(const struct model_index *index, const struct strings *list, const struct model_settings *model)
{
	return list->count && model_globs_cover_any(index, list, model);
}

bool cache_policy_excludes(
	const struct cache_policy *policy, const struct settings *settings, const struct model_settings *model)
{
	for (unsigned level = 0; level < CACHE_LEVELS; level++)
		if (policy->overrides[level] &&
			lists_model(settings->model_index, &policy->overrides[level]->exclude_models, model))
			return true;
	return lists_model(settings->model_index, &policy->settings.exclude_models, model);
}
