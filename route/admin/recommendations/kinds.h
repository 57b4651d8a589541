/* The kinds of recommendations. A new one is a value here, a rule (rules.h), and a row in rules.c. */
#ifndef ROUTE_ADMIN_RECOMMENDATIONS_KINDS_H
#define ROUTE_ADMIN_RECOMMENDATIONS_KINDS_H

/* The values are stored, so they must not change. */
enum recommendation_kind {
	RECOMMEND_CHEAPER_MODEL,
	RECOMMEND_IDLE_KEY,
	RECOMMEND_WIDE_KEY,
	RECOMMEND_PROMPT_CACHE,
	RECOMMEND_SLOW_HOURS,
	RECOMMEND_BUDGET,
	RECOMMEND_GPU,
	RECOMMEND_FASTER_DEPLOYMENT,
	RECOMMEND_FALLBACK,
	RECOMMEND_CACHE,
	RECOMMENDATION_KINDS
};

extern const struct recommendation_rule *const recommendation_rules[RECOMMENDATION_KINDS];
extern const struct recommendation_rule rule_cheaper_model, rule_idle_key, rule_wide_key, rule_prompt_cache,
	rule_slow_hours, rule_budget, rule_gpu, rule_faster_deployment, rule_fallback, rule_cache;

#endif
