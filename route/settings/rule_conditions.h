/* What the conditions of a routing rule accept. Matching and the check for unreachable rules share this. Pure. */
#ifndef ROUTE_RULE_CONDITIONS_H
#define ROUTE_RULE_CONDITIONS_H

#include "route/settings/features.h"
#include "route/types/tenant.h"

#include <string.h>
#include <sys/param.h>

struct model_index;

enum { DAY_MINUTES = 24 * 60, RULE_PLACES = 10000 /* one for each hundredth of a percent */ };

/* The values that a comparison accepts; none if least > most. */
struct comparison_range {
	int64_t least, most;
};

static inline struct comparison_range comparison_range(const struct comparison_settings *c)
{
	struct comparison_range range = {0, INT64_MAX};

	if (c->gt >= 0)
		range.least = MAX(range.least, c->gt + 1);
	if (c->gte >= 0)
		range.least = MAX(range.least, c->gte);
	if (c->lt >= 0)
		range.most = MIN(range.most, c->lt - 1);
	if (c->lte >= 0)
		range.most = MIN(range.most, c->lte);
	if (c->eq >= 0)
		range = (struct comparison_range){MAX(range.least, c->eq), MIN(range.most, c->eq)};
	return range;
}

static inline bool comparison_is_set(const struct comparison_settings *c)
{
	return c->gt >= 0 || c->gte >= 0 || c->lt >= 0 || c->lte >= 0 || c->eq >= 0;
}

static inline bool key_has_tag(const struct key_settings *key, const struct named_value *tag)
{
	const struct team_settings *team = key->team_rules;

	for (unsigned i = 0; team && i < team->tag_count; i++)
		if (strcmp(team->tags[i].name, tag->name) == 0)
			return strcmp(team->tags[i].value, tag->value) == 0;
	for (unsigned i = 0; i < key->tag_count; i++)
		if (strcmp(key->tags[i].name, tag->name) == 0 && strcmp(key->tags[i].value, tag->value) == 0)
			return true;
	return false;
}

static inline bool rule_tags_match(const struct key_settings *key, const struct rule_settings *rule)
{
	for (unsigned i = 0; i < rule->tag_count; i++)
		if (!key_has_tag(key, &rule->tags[i]))
			return false;
	return true;
}

/* Returns the first rule whose `percent` takes the shares of some model and team beyond 100, or else `count`. */
unsigned rules_oversubscribed(const struct model_index *models, const struct rule_settings *rules, unsigned count);

/*
 * Returns the first unreachable rule at or after `from`, or `count` if there is none. *shadowed_by is an earlier rule
 * that matches all of its requests, or the rule itself if its conditions exclude each other.
 */
unsigned rules_unreachable(const struct model_index *models, const struct rule_settings *rules, unsigned count,
	unsigned from, unsigned *shadowed_by);

#endif
