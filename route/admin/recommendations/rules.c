/* The rule of each kind: see kinds.h. */
#include "route/admin/recommendations/rules.h"

const struct recommendation_rule *const recommendation_rules[RECOMMENDATION_KINDS] = {
	[RECOMMEND_CHEAPER_MODEL] = &rule_cheaper_model,
	[RECOMMEND_IDLE_KEY] = &rule_idle_key,
	[RECOMMEND_WIDE_KEY] = &rule_wide_key,
	[RECOMMEND_PROMPT_CACHE] = &rule_prompt_cache,
	[RECOMMEND_SLOW_HOURS] = &rule_slow_hours,
	[RECOMMEND_BUDGET] = &rule_budget,
	[RECOMMEND_GPU] = &rule_gpu,
	[RECOMMEND_FASTER_DEPLOYMENT] = &rule_faster_deployment,
	[RECOMMEND_FALLBACK] = &rule_fallback,
	[RECOMMEND_CACHE] = &rule_cache,
};

void review_print_milli(struct text *json, int64_t thousandths)
{
	text_string(json, thousandths < 0 ? "-" : "");
	text_milli(json, thousandths < 0 ? -(uint64_t)thousandths : (uint64_t)thousandths);
}
