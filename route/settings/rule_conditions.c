/* Finds the rules that no request can reach, or fewer than they ask for. */
#include "route/settings/rule_conditions.h"

#include "route/settings/model_index.h"

/* True if `earlier` accepts every value that `later` does. */
static bool covers_range(const struct comparison_settings *earlier, const struct comparison_settings *later)
{
	struct comparison_range outer = comparison_range(earlier), inner = comparison_range(later);

	return !comparison_is_set(earlier) ||
	       (comparison_is_set(later) && outer.least <= inner.least && outer.most >= inner.most);
}

static bool is_empty(const struct comparison_settings *c)
{
	struct comparison_range range = comparison_range(c);

	return range.least > range.most;
}

/* Spans are comparable only within one time zone: the clocks of two zones may diverge on any day. */
static bool same_clock(const struct zone *a, const struct zone *b)
{
	return a == b || (a && b && a->rules == b->rules);
}

static unsigned span_minutes(const struct day_span *span)
{
	return (span->to_minute + DAY_MINUTES - span->from_minute) % DAY_MINUTES;
}

static bool covers_span(const struct day_span *earlier, const struct day_span *later)
{
	unsigned offset = (later->from_minute + DAY_MINUTES - earlier->from_minute) % DAY_MINUTES;
	unsigned minutes = span_minutes(earlier);

	if (minutes == 0) /* 00:00-24:00 */
		return true;
	return same_clock(earlier->zone, later->zone) && span_minutes(later) && offset + span_minutes(later) <= minutes;
}

static bool covers_text(const char *earlier, const char *later)
{
	return !earlier || (later && strcmp(earlier, later) == 0);
}

static bool covers_model(const struct model_index *models, const char *earlier, const char *later)
{
	return !earlier || (later && model_index_means(models, earlier, slice_of_string(later)));
}

static bool covers_choice(int8_t earlier, int8_t later)
{
	return earlier < 0 || earlier == later;
}

/* True if `earlier` matches every request that `later` does. */
static bool covers(
	const struct model_index *models, const struct rule_settings *earlier, const struct rule_settings *later)
{
	const struct key_settings tags = {.tag_count = later->tag_count, .tags = later->tags};

	if (!covers_model(models, earlier->model, later->model) || !covers_text(earlier->region, later->region))
		return false;
	if (earlier->has_percent || !covers_text(earlier->team, later->team))
		return false;
	if (!covers_choice(earlier->has_schema, later->has_schema) ||
		!covers_choice(earlier->has_tools, later->has_tools) ||
		!covers_choice(earlier->has_images, later->has_images) ||
		!covers_choice(earlier->bucket, later->bucket))
		return false;
	if (!covers_range(&earlier->input_tokens, &later->input_tokens) ||
		!covers_range(&earlier->monthly_spend_percent, &later->monthly_spend_percent))
		return false;
	if (earlier->has_time_of_day &&
		(!later->has_time_of_day || !covers_span(&earlier->time_of_day, &later->time_of_day)))
		return false;
	return rule_tags_match(&tags, earlier);
}

unsigned rules_unreachable(const struct model_index *models, const struct rule_settings *rules, unsigned count,
	unsigned from, unsigned *shadowed_by)
{
	for (unsigned i = from; i < count; i++)
		for (unsigned k = 0; k <= i; k++)
			if (k < i ? covers(models, &rules[k], &rules[i])
				  : is_empty(&rules[i].input_tokens) || is_empty(&rules[i].monthly_spend_percent)) {
				*shadowed_by = k;
				return i;
			}
	return count;
}

static int64_t shares_of(const struct model_index *models, const struct rule_settings *rules, unsigned count,
	const char *model, const char *team)
{
	int64_t sum_centi = 0;

	for (const struct rule_settings *rule = rules; rule < rules + count; rule++)
		if (rule->has_percent && covers_model(models, rule->model, model) && covers_text(rule->team, team))
			sum_centi += rule->percent_centi;
	return sum_centi;
}

/* A rule for any model or team shares callers with each that names one. */
static bool is_oversubscribed(
	const struct model_index *models, const struct rule_settings *rules, const struct rule_settings *last)
{
	unsigned count = (unsigned)(last - rules) + 1;

	for (const struct rule_settings *of_model = last->model ? last : rules; of_model <= last; of_model++)
		for (const struct rule_settings *of_team = last->team ? last : rules;
			of_model->has_percent && of_team <= last; of_team++)
			if (of_team->has_percent &&
				shares_of(models, rules, count, of_model->model, of_team->team) > RULE_PLACES)
				return true;
	return false;
}

unsigned rules_oversubscribed(const struct model_index *models, const struct rule_settings *rules, unsigned count)
{
	unsigned i = 0;

	while (i < count && !(rules[i].has_percent && is_oversubscribed(models, rules, &rules[i])))
		i++;
	return i;
}
