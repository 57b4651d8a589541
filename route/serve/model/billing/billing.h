/* What a model call reserves before each attempt, and what it is charged afterwards. */
#ifndef ROUTE_SERVE_MODEL_BILLING_BILLING_H
#define ROUTE_SERVE_MODEL_BILLING_BILLING_H

#include "route/serve/call/estimates.h"
#include "route/serve/model/state/queries.h"

/* Whether a candidate may be called. */
enum admission {
	ADMITTED,
	ADMISSION_PENDING, /* CALL_ATTEMPT is woken */
	ADMISSION_REFUSED,
	ADMISSION_CROWDED, /* other calls have reserved its money, and it is to wait for them */
};

/* bill.c */
const struct allowance *bill_allowance(
	const struct model_call *call, const struct model_settings *model);        /* NULL: none */
void bill_charge(struct model_call *call, struct attempt *attempt);                /* replaces the previous charge */
void bill_mark_incomplete(struct model_call *call, const struct attempt *attempt); /* it may be billed otherwise */
void bill_keep_charge(struct model_call *call); /* as its attempt's own: later charges add to it */
void bill_list_charge(const struct model_call *call, const struct attempt *attempt, const struct limit_request *key,
	const struct charge *all, struct slice *list); /* adds what `all` has gained to a receipt's earlier charges */
struct series_figures *bill_count_usage(const struct model_call *call, const struct attempt *attempt); /* since then */
void bill_note_charge(struct model_call *call, enum input_kind kind, const struct attempt *attempt); /* for a replay */

/*
 * bill_price() charges an attempt whose usage is complete: bill_cost() computes the cost, and bill_add() adds it to the
 * call's charge. A replay calls those two itself.
 */
void bill_price(struct model_call *call, struct attempt *attempt);
struct cost bill_cost(const struct model_call *call, struct attempt *attempt, struct cost_items *items);
void bill_add(struct model_call *call, struct attempt *attempt, struct cost cost);
void bill_sum(const struct model_call *call, const struct attempt *attempt, struct cost cost, struct charge *total,
	struct cost_items *items); /* as bill_add(), into a charge that is not the call's */

/* limits.c */
void limits_settle_credential(struct model_call *call, const struct limit_use *use);
uint64_t model_tokens(const struct call *base, const struct limit_request *limit);
unsigned call_caller_slot(const struct model_call *call); /* by its key and signed-in person; callers may share one */
/* Takes one of the `burst` uses that the caller has in `slots`. One comes back every `each_s`. False: none is left. */
bool call_take_ration(const struct model_call *call, _Atomic uint32_t *slots, uint32_t each_s, uint32_t burst);
void model_skip_prices(struct call *base, unsigned count);
void model_settle(struct call *base, struct limit_use *use);

/* credential.c */
const struct limit_subject *credential_subject(
	const struct model_call *call, const struct candidate *candidate); /* or NULL */
enum admission credential_admit(struct model_call *call, const struct candidate *candidate);

/* price.c */
call_step_function step_price;
bool price_is_hosted(const struct model_call *call, const struct candidate *candidate); /* true: the balance pays */
/*
 * price_tokens_nusd() returns the most that a request of so many tokens costs, with its search. price_most_nusd() adds
 * the costs that the request's output limit does not bound. Some of those are no part of a likely cost, so it adds
 * them only if worst_case_matters(). price_worst_nusd() always does.
 */
int64_t price_tokens_nusd(const struct model_call *call, const struct candidate *candidate, uint64_t prompt_tokens,
	uint64_t output_tokens);
uint64_t price_window_tokens(
	const struct model_call *call, const struct candidate *candidate); /* bound of any prompt */
int64_t price_most_nusd(const struct model_call *call, const struct candidate *candidate, uint64_t prompt_tokens,
	uint64_t output_tokens);
int64_t price_worst_nusd(const struct model_call *call, const struct candidate *candidate, uint64_t prompt_tokens,
	uint64_t output_tokens);

static inline const struct limit_subject *price_subject(
	const struct model_call *call, const struct candidate *candidate)
{
	return call->budget.bounded ? candidate->subject : call->base.limits.key.subject;
}

/* Whether a budget or a balance pays for the candidate. */
static inline bool price_applies(const struct model_call *call, const struct candidate *candidate)
{
	return price_subject(call, candidate)->has_budget || price_is_hosted(call, candidate);
}

/* Returns the allowance whose tokens are free for the candidate, or NULL. They would cover other models' cost too. */
static inline const struct allowance *price_allowance(const struct model_call *call, const struct candidate *candidate)
{
	return call->body.side.nusd || call->body.side.growing
		       ? nullptr
		       : limit_allowance_of(call->base.limits.key.subject, candidate->model);
}

/* budget.c */
enum admission budget_admit(struct model_call *call, const struct candidate *candidate);

/* Lets the next candidate ask from the start, even if it has asked before. */
static inline void budget_ask_anew(struct model_call *call)
{
	call->budget.asked_for = nullptr;
	call->budget.ample_for = nullptr;
}

/* Calls start(), now or later, if all of a hedge's money is free. It returns whether the hedge runs. */
typedef bool hedge_start(struct model_call *call, const struct candidate *candidate);
void budget_reserve_hedge(struct model_call *call, const struct candidate *candidate, hedge_start *start);

/* Asks the cluster early for the money of a priced call's expected output: see route/serve/call/ahead.h. */
void budget_ask_ahead(struct model_call *call);

/* For a long answer: charges the requests so far, and prices the next one for budget_admit(). */
void budget_price_further(struct model_call *call, struct attempt *attempt);

/*
 * Sets call->base.error and returns true if the last candidate was skipped or capped for money that is out of reach, or
 * that the call could not wait for.
 */
bool budget_refuse_unreachable(struct model_call *call);

/* Reserves free tokens for an output of `output_tokens`. A replay never caps an output. */
void budget_draw_replayed(struct model_call *call, const struct candidate *candidate, uint64_t output_tokens);

/* bounds.c */
bool bounds_find(struct model_call *call); /* sets budget.bounded and each candidate's subject; false: out of memory */
/* These need budget.bounded. The second takes a call that has ended out of the bounds of an advisor that was not asked.
 */
bool bounds_cover_other_model(const struct model_call *call, const struct candidate *candidate);
void bounds_leave_unused(struct model_call *call);

/* Returns the extra amount that a call reserves if its cost has no bound. 0: such a call is refused. */
static inline int64_t call_unbounded_reserve_nusd(const struct model_call *call)
{
	return limit_unbounded_reserve_nusd(
		call->base.limits.key.subject, default_reserve_nusd(call->request->settings, call->budget.estimates));
}

#endif
