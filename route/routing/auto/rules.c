/* Matching: see rules.h. */
#include "route/routing/auto/rules.h"

#include "core/clock.h"
#include "core/trie.h"
#include "route/settings/model_index.h"
#include "route/settings/rule_conditions.h"

#include <xxhash.h>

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

uint32_t rules_place(struct slice model, struct slice caller)
{
	return (uint32_t)(XXH64(caller.data, caller.size, XXH64(model.data, model.size, 0)) % RULE_PLACES) + 1;
}

/* Shares grow from both ends in turn, so that raising one of two leaves the other's callers where they are. */
static bool takes_place(const struct rule_settings *rule, uint32_t place, struct rule_shares *shares)
{
	unsigned end = shares->count++ % 2;
	uint32_t from_end = end ? RULE_PLACES + 1 - place : place, before = shares->taken[end];

	shares->taken[end] += (uint32_t)rule->percent_centi;
	return from_end > before && from_end <= shares->taken[end];
}

/* A rule takes its share even if a later condition fails. Those may differ from turn to turn, and would move others. */
static bool matches(const struct rule_settings *rule, const struct rule_facts *facts, struct rule_shares *shares)
{
	if (rule->model && !model_index_means(facts->models, rule->model, facts->model))
		return false;
	if (rule->team && !(facts->key->team && strcmp(rule->team, facts->key->team) == 0))
		return false;
	if (rule->has_percent && !takes_place(rule, facts->place, shares))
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
	return !rule->has_time_of_day || in_span(&rule->time_of_day, facts->wall_ns);
}

static bool index_tags(struct trie *index, const struct named_value *tags, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		if (!trie_put(index, slice_of_string(tags[i].name), tags[i].value, NULL))
			return false;
	return true;
}

/* Both sides may have thousands of tags, so a key with many gets an `index` of them, as far as memory lasts. */
static bool has_tags(const struct rule_settings *rule, const struct key_settings *key, struct trie *index)
{
	enum { SEARCHED_TAGS_MAX = 64 };
	const struct team_settings *team = key->team_rules;

	if (key->tag_count + (team ? team->tag_count : 0) <= SEARCHED_TAGS_MAX)
		return rule_tags_match(key, rule);
	if (!index->count && (!index_tags(index, key->tags, key->tag_count) ||
				     (team && !index_tags(index, team->tags, team->tag_count)))) {
		trie_fini(index);
		*index = (struct trie){0};
		return rule_tags_match(key, rule);
	}
	for (unsigned i = 0; i < rule->tag_count; i++) {
		const char *value = trie_get(index, slice_of_string(rule->tags[i].name));

		if (!value || strcmp(value, rule->tags[i].value) != 0)
			return false;
	}
	return true;
}

const struct rule_settings *rules_match(
	const struct rule_settings *rules, unsigned count, const struct rule_facts *facts, struct rule_shares *shares)
{
	const struct rule_settings *found = NULL;
	struct trie tags = {0};

	for (unsigned i = 0; i < count && !found; i++)
		if (matches(&rules[i], facts, shares) &&
			(!rules[i].tag_count || has_tags(&rules[i], facts->key, &tags)))
			found = &rules[i];
	trie_fini(&tags);
	return found;
}

bool rules_need_score(const struct rule_settings *rules, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		if (rules[i].bucket >= 0)
			return true;
	return false;
}

bool rules_need_place(const struct rule_settings *rules, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		if (rules[i].has_percent)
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
