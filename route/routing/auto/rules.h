/*
 * The operator's rules of routing: the first whose conditions all hold says which model, or which priority, a request
 * gets. Pure.
 */
#ifndef ROUTE_ROUTING_AUTO_RULES_H
#define ROUTE_ROUTING_AUTO_RULES_H

#include "route/settings/settings.h"

#include "core/slice.h"

struct rule_facts {
	const struct model_index *models;
	struct slice model;  /* as asked for */
	struct slice region; /* this node's; empty: it has none */
	uint64_t input_tokens;
	int64_t monthly_spend_percent; /* of the tightest monthly budget; -1: there is none, and no condition on it
					  holds */
	bool has_schema, has_tools, has_images;
	enum route_bucket bucket;
	uint64_t wall_ns;
	const struct key_settings *key; /* whose tags and team count */
	uint32_t place;                 /* from rules_place(); only rules with `percent` read it */
};

/* The places that earlier rules with `percent` have taken, also those of an earlier list. Zeroed: none. */
struct rule_shares {
	unsigned count;
	uint32_t taken[2]; /* from the first place up, and from the last down */
};

/*
 * A number from 1 to RULE_PLACES, for a model's id. Releases and nodes must agree on it, or callers would change their
 * model.
 */
uint32_t rules_place(struct slice model, struct slice caller);

/* NULL: no rule matches. */
const struct rule_settings *rules_match(
	const struct rule_settings *rules, unsigned count, const struct rule_facts *facts, struct rule_shares *shares);

/* Whether a rule asks for the bucket, so that a request has to be scored. */
bool rules_need_score(const struct rule_settings *rules, unsigned count);
bool rules_need_place(const struct rule_settings *rules, unsigned count);
bool rules_need_spend(const struct rule_settings *rules, unsigned count);
bool rules_need_shape(const struct rule_settings *rules, unsigned count); /* a schema, tools or images */

#endif
