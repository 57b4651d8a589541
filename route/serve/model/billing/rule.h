/* The rule of docs/budgets.md: what an attempt reserves, and how long its answer may be. Pure. */
#ifndef ROUTE_SERVE_MODEL_BILLING_RULE_H
#define ROUTE_SERVE_MODEL_BILLING_RULE_H

#include <stdint.h>

struct rule_terms;
typedef int64_t rule_price(const struct rule_terms *terms, uint64_t tokens); /* of output; it rises with them */

/* One request at one deployment. A token limit that cannot be lowered is both the least and the whole. */
struct rule_terms {
	uint64_t least_tokens, likely_tokens, whole_tokens;
	bool is_exact;
	rule_price *cost_nusd; /* with the likely prompt, or under an exact limit with its bound */
	rule_price *half_nusd; /* of the worst case */
};

struct rule_money {
	int64_t unspent_nusd; /* in the smallest account, whatever running calls have reserved */
	int64_t free_nusd;    /* what the attempt can have now */
	int64_t allowed_nusd; /* by per_request_usd */
};

enum rule_verdict : uint8_t {
	RULE_GO,
	RULE_WAIT,  /* other calls have reserved the money */
	RULE_ALONE, /* it reserves more than the account has, so it goes when no other call runs there */
	RULE_REFUSE /* `nusd` is the cost that the unspent money does not pay */
};

struct rule_decision {
	enum rule_verdict verdict;
	int64_t nusd;
	uint64_t tokens; /* the limit of the answer */
};

[[nodiscard]] struct rule_decision rule_decide(const struct rule_terms *terms, struct rule_money money);

rule_price rule_reserved_nusd; /* for an answer with that limit */

/* Returns the most tokens up to `most_tokens` whose price is at most `nusd`, and never less than the least. */
uint64_t rule_most_tokens(const struct rule_terms *terms, rule_price *price, uint64_t most_tokens, int64_t nusd);

#endif
