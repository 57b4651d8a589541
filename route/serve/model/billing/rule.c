#include "route/serve/model/billing/rule.h"

#include "route/metering/money/room.h"

#include <sys/param.h>

int64_t rule_reserved_nusd(const struct rule_terms *terms, uint64_t tokens)
{
	int64_t likely_nusd, half_nusd;

	if (terms->is_exact)
		return terms->cost_nusd(terms, tokens);
	likely_nusd = terms->cost_nusd(terms, MIN(tokens, terms->likely_tokens));
	half_nusd = terms->half_nusd(terms, tokens);
	return MAX(likely_nusd, half_nusd);
}

uint64_t rule_most_tokens(const struct rule_terms *terms, rule_price *price, uint64_t most_tokens, int64_t nusd)
{
	uint64_t paid = terms->least_tokens, too_many = most_tokens;

	if (paid == too_many || price(terms, too_many) <= nusd)
		return too_many;
	while (paid + 1 < too_many) {
		uint64_t middle = paid + (too_many - paid) / 2;

		if (price(terms, middle) <= nusd)
			paid = middle;
		else
			too_many = middle;
	}
	return paid;
}

struct rule_decision rule_decide(const struct rule_terms *terms, struct rule_money money)
{
	const int64_t least_nusd = terms->cost_nusd(terms, terms->least_tokens);
	const int64_t unspent_nusd = MAX(money.unspent_nusd, least_nusd);
	const int64_t nearly_all_nusd = least_nusd + budget_nearly_all_nusd(unspent_nusd - least_nusd);
	uint64_t tokens, fewer_tokens;
	int64_t nusd;

	if (least_nusd > MAX(money.unspent_nusd, money.free_nusd))
		return (struct rule_decision){RULE_REFUSE, least_nusd, terms->least_tokens};

	/* Only the unspent money shortens an answer. What other calls have reserved does not. */
	tokens = rule_most_tokens(terms, terms->cost_nusd, terms->whole_tokens, MIN(unspent_nusd, money.allowed_nusd));
	nusd = rule_reserved_nusd(terms, tokens);
	if (nusd <= money.free_nusd)
		return (struct rule_decision){RULE_GO, nusd, tokens};

	/* But no call waits for the last hundredth of that money. */
	fewer_tokens = rule_most_tokens(terms, terms->cost_nusd, tokens, nearly_all_nusd);
	if (rule_reserved_nusd(terms, fewer_tokens) <= money.free_nusd) {
		tokens = rule_most_tokens(terms, rule_reserved_nusd, tokens, money.free_nusd);
		return (struct rule_decision){RULE_GO, rule_reserved_nusd(terms, tokens), tokens};
	}
	return (struct rule_decision){
		!terms->is_exact && nusd > budget_nearly_all_nusd(unspent_nusd) ? RULE_ALONE : RULE_WAIT, nusd, tokens};
}
