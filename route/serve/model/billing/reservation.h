/*
 * A model call in the terms of the rule (rule.h). The call is admitted for candidate->most_nusd, its least price, which
 * decides the 402. The *rest* is what the rule adds to that. budget.c asks for it before each attempt.
 */
#ifndef ROUTE_SERVE_MODEL_BILLING_RESERVATION_H
#define ROUTE_SERVE_MODEL_BILLING_RESERVATION_H

#include "route/serve/model/billing/rule.h"
#include "route/serve/model/state/call.h"

struct candidate_terms {
	struct rule_terms rule; /* its tokens are those of one answer */
	const struct model_call *call;
	const struct candidate *candidate;
	int64_t least_output_nusd; /* output_price_nusd() of the least tokens */
};

struct candidate_terms reservation_terms(const struct model_call *call, const struct candidate *candidate);

/* Applies the rule to the candidate, within what the earlier attempts have left of per_request_usd. */
struct rule_decision reservation_decide(const struct candidate_terms *terms, int64_t unspent_nusd, int64_t free_nusd);

/* Returns what the budget for one request allows beyond the candidate's least output. */
int64_t reservation_allowed_nusd(const struct model_call *call, const struct candidate *candidate);

/* Returns the least room in the budgets, balance and run that pay for the candidate. `tightest` is NULL for the run. */
struct budget_room reservation_room(const struct model_call *call, const struct candidate *candidate);

/* Returns half of the worst case. `output_tokens` are a sum over all answers. */
int64_t reservation_half_nusd(const struct model_call *call, const struct candidate *candidate, uint64_t prompt_tokens,
	uint64_t output_tokens);

/* Returns all that the call reserves for the candidate if so much money is idle. */
int64_t reservation_nusd(const struct model_call *call, const struct candidate *candidate, int64_t idle_nusd);

/* Returns a lower token limit whose reservation is at most `left_nusd`, and which passes calls that wait. 0: none. */
uint32_t reservation_fitting_tokens(
	const struct model_call *call, const struct candidate *candidate, int64_t left_nusd);

/* Raises the least price of first candidates whose model budget would cut an answer that a fallback can pay for. */
void reservation_pass_over_remainders(struct model_call *call);

/* Returns the rest for the whole output if that is a tiny part of the budgets, and notes so in the call. Else 0. */
int64_t reservation_ample_nusd(struct model_call *call, const struct candidate *candidate);

#endif
