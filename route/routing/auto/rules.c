/* Matching: see rules.h. */
#include "route/routing/auto/rules.h"

#include "core/clock.h"
#include "route/settings/rule_conditions.h"

/* A value below 0 is none: no comparison lets it through. */
static bool compares(const struct comparison_settings *c, int64_t value)
{
	struct comparison_range range = comparison_range(c);

	return !comparison_is_set(c) || (value >= range.least && value <= range.most);
}

static bool in_span(const struct day_span *span, uint64_t wall_ns)
{
	int64_t unix_s = (int64_t)(wall_ns / NS_PER_S);
	int64_t local_s = unix_s + (span->zone ? zone_ahead_s(span->zone, unix_s) : 0);
	unsigned minute = (unsigned)((local_s / 60 % DAY_MINUTES + DAY_MINUTES) % DAY_MINUTES);

	if (span->from_minute < span->to_minute)
		return minute >= span->from_minute && minute < span->to_minute;
	return minute >= span->from_minute || minute < span->to_minute;
}

static bool matches(const struct rule_settings *rule, const struct rule_facts *facts)
{
	if (rule->model && !slice_equal(slice_of_string(rule->model), facts->model))
		return false;
	if ((rule->has_schema >= 0 && rule->has_schema != facts->has_schema) ||
		(rule->has_tools >= 0 && rule->has_tools != facts->has_tools) ||
		(rule->has_images >= 0 && rule->has_images != facts->has_images))
		return false;
	if (rule->region && !slice_equal(slice_of_string(rule->region), facts->region))
		return false;
	if (rule->bucket >= 0 && (enum route_bucket)rule->bucket != facts->bucket)
		return false;
	if (!compares(&rule->input_tokens, (int64_t)facts->input_tokens) ||
		!compares(&rule->monthly_spend_percent, facts->monthly_spend_percent))
		return false;
	if (rule->has_time_of_day && !in_span(&rule->time_of_day, facts->wall_ns))
		return false;
	return rule_tags_match(facts->key, rule);
}

const struct rule_settings *rules_match(
	const struct rule_settings *rules, unsigned count, const struct rule_facts *facts)
{
	for (unsigned i = 0; i < count; i++)
		if (matches(&rules[i], facts))
			return &rules[i];
	return NULL;
}

bool rules_need_score(const struct rule_settings *rules, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		if (rules[i].bucket >= 0)
			return true;
	return false;
}

bool rules_need_spend(const struct rule_settings *rules, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		if (comparison_is_set(&rules[i].monthly_spend_percent))
			return true;
	return false;
}

bool rules_need_shape(const struct rule_settings *rules, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		if (rules[i].has_schema >= 0 || rules[i].has_tools >= 0 || rules[i].has_images >= 0)
			return true;
	return false;
}
