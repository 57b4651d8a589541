/*
 * Reserves the money of each attempt of an admitted call, by asking the run and the owner shard for extensions, one at
 * a time. The step is entered again after each reply, and enum reservation_state says what it has asked for.
 */
#include "route/serve/model/billing/billing.h"

#include "route/metering/money/hourly.h"
#include "route/serve/call/ahead.h"
#include "route/serve/model/billing/booking.h"
#include "route/serve/model/billing/estimate.h"
#include "route/serve/model/billing/output.h"
#include "route/serve/model/billing/reservation.h"
#include "route/serve/model/billing/sent_prompt.h"
#include "route/serve/model/state/wait.h"

#include <assert.h>
#include <sys/param.h>

/* ---- asking ---- */

static void add_to_reservation(struct model_call *call)
{
	const struct limit_extension *extension = &call->limits.extension;
	struct limit_ask *reserved = &call->base.limits.key.ask;

	reserved->nusd += extension->nusd;
	if (!extension->allowance)
		return;
	reserved->allowance = extension->allowance;
	reserved->allowance_tokens += extension->allowance_tokens;
	call->budget.drawn_nusd += call->budget.state == RESERVATION_LEAST ? 0 : extension->price_nusd;
	call->budget.growth.tokens = 0;
}

static void take_hedge_money(struct model_call *call);

static void take_decision(struct model_call *call, bool granted)
{
	call->budget.extending = false;
	call->limits.extension.granted = granted;
	if (granted && call->budget.hedge)
		take_hedge_money(call);
	else if (granted)
		add_to_reservation(call);
	call->budget.hedge = nullptr;
	if (call->base.run)
		call_run_trim(&call->base);
}

static void returned(struct limit_extension *extension)
{
	request_release(container_of(extension, struct model_call, limits.extension)->request);
}

/* Handles the owner shard's reply to an extension. A grant that arrives after the call was settled is given back. */
static void decided(struct limit_extension *extension)
{
	struct model_call *call = container_of(extension, struct model_call, limits.extension);

	if (call->base.limits.key.admitted) {
		take_decision(call, extension->granted);
		call_wake(&call->base, CALL_ATTEMPT);
	} else if (extension->granted && limit_extension_give_back(extension) == 0) {
		request_hold(call->request);
	}
	request_release(call->request);
}

/* If only the run or the cost per request is limited, no owner shard has to be asked. */
static void ask_budgets(struct model_call *call)
{
	struct limit_extension *extension = &call->limits.extension;

	extension->shard = call->request->worker->limits;
	extension->moment = call_moment(&call->base);
	extension->price_nusd = extension->nusd;
	extension->decided = decided;
	extension->returned = returned;
	if (!call->base.limits.key.admitted)
		take_decision(call, true);
	else if (limit_extension_start(extension) == 0)
		request_hold(call->request);
	else
		take_decision(call, extension->granted);
}

static bool narrow(struct model_call *call, int64_t nusd);

static void ask_within_run(struct model_call *call)
{
	struct limit_extension *extension = &call->limits.extension;
	int64_t spare_nusd = call_run_spare_nusd(&call->base);
	bool is_unreachable = extension->nusd > spare_nusd && call_run_is_unreachable(&call->base);

	if (is_unreachable)
		extension->refusal.cause = BUDGET_OUT_OF_REACH;
	call->budget.run_refused =
		is_unreachable || (extension->nusd > spare_nusd && !(extension->flexible && narrow(call, spare_nusd)));
	if (call->budget.run_refused)
		take_decision(call, false);
	else
		ask_budgets(call);
}

static void run_decided(struct call *base)
{
	ask_within_run(model_call_of(base));
	if (!model_call_of(base)->budget.extending)
		call_wake(base, CALL_ATTEMPT);
}

/* Asks the run, and then the budgets, for call->limits.extension. False: the reply will wake CALL_ATTEMPT. */
static bool extend(struct model_call *call)
{
	call->limits.extension.refusal = (struct budget_refusal){0};
	call->budget.extending = true;
	if (!call_run_has_budget(&call->base))
		ask_budgets(call);
	else if (call_run_extend(&call->base, &call->limits.extension, run_decided))
		ask_within_run(call);
	return !call->budget.extending;
}

/* A candidate asks for each thing at most once, and in this order. */
static void move_to(struct model_call *call, enum reservation_state state)
{
	static constexpr uint8_t next[] = {[RESERVATION_NEW] = 1 << RESERVATION_LEAST | 1 << RESERVATION_REST,
		[RESERVATION_LEAST] = 1 << RESERVATION_REST,
		[RESERVATION_REST] = 1 << RESERVATION_ALL | 1 << RESERVATION_UNPAID,
		[RESERVATION_ALL] = 1 << RESERVATION_UNPAID,
		[RESERVATION_UNPAID] = 0};

	assert(next[call->budget.state] >> state & 1 && !call->budget.extending);
	call->budget.state = state;
}

/* ---- what a candidate has ---- */

/* A long answer's further request draws no further free tokens. */
static const struct allowance *allowance_of(const struct model_call *call, const struct candidate *candidate)
{
	if (!candidate->model->hosted || (call->attempts.latest && attempt_waits_to_go_on(call->attempts.latest)))
		return nullptr;
	return price_allowance(call, candidate);
}

/* Returns what the attempt holds. Free tokens count at their price. */
static int64_t held_nusd(const struct model_call *call, const struct candidate *candidate)
{
	const struct limit_ask *reserved = &call->base.limits.key.ask;

	return reserved->allowance && allowance_of(call, candidate) ? candidate->most_nusd + call->budget.drawn_nusd
								    : reserved->nusd;
}

/* Sets the extension to all of `nusd` or nothing. Of so many tokens, those that are left of an allowance are free. */
static void ask_for(struct model_call *call, const struct candidate *candidate, uint64_t tokens, int64_t nusd)
{
	struct limit_extension *more = &call->limits.extension;

	more->subject = price_subject(call, candidate);
	more->nusd = nusd;
	more->balance_nusd = price_is_hosted(call, candidate) ? nusd : 0;
	more->held_nusd = call->base.limits.key.ask.nusd;
	more->allowance = allowance_of(call, candidate);
	more->allowance_tokens = tokens;
	more->flexible = false;
	more->lone = nullptr;
}

static enum admission skip(struct model_call *call, const struct candidate *candidate)
{
	call_skip(call, candidate, VERDICT_OVER_BUDGET);
	return ADMISSION_REFUSED;
}

/* ---- the least price ---- */

/* Makes sure that what the call holds lies in the candidate's accounts. False: out of memory. */
static bool turn_to_accounts(struct model_call *call, const struct candidate *candidate)
{
	const struct limit_request *key = &call->base.limits.key;

	if (key->ask.hosted != price_is_hosted(call, candidate) ||
		key->ask.allowance != allowance_of(call, candidate) ||
		(call->budget.bounded && limit_subjects_differ(key->subject, candidate->subject)))
		return booking_move(call, candidate);
	return !call->attempts.count || booking_catch_up(call);
}

/* Sets the extension to what the attempt lacks of its least price, and returns whether that is anything. */
static bool lacks_least(struct model_call *call, const struct candidate *candidate)
{
	const struct call_budget *budget = &call->budget;
	const struct limit_ask *reserved = &call->base.limits.key.ask;
	uint64_t output_tokens =
		budget->open_ended ? budget->least_tokens * budget->answer_count : budget->output_tokens;

	if (reserved->allowance && allowance_of(call, candidate)) { /* it has all but what its body has grown by */
		ask_for(call, candidate, budget->growth.tokens, budget->growth.nusd);
		return budget->growth.of == candidate && budget->growth.tokens;
	}
	if (candidate->most_nusd <= reserved->nusd)
		return false;
	ask_for(call, candidate, budget->prompt_tokens + output_tokens, candidate->most_nusd - reserved->nusd);
	return true;
}

/*
 * Makes the refusal for a request that translation has made too large. The client hears what it would have heard, had
 * the call been admitted at this price.
 */
static void refuse_growth(struct model_call *call, const struct candidate *candidate)
{
	struct call *base = &call->base;

	if (reservation_allowed_nusd(call, candidate) < 0)
		limit_refuse_per_request(base, candidate->most_nusd + candidate->unreserved_nusd);
	else if (call->budget.run_refused)
		call_run_refuse(base, candidate->most_nusd);
	else
		limit_refuse_extension(base, &call->limits.extension);
	sent_prompt_keep_refusal(call);
}

/* Whether only other calls' reservations keep a call from its next attempt after a failure. */
static bool is_retry_crowded(const struct model_call *call, const struct candidate *candidate)
{
	const struct budget_refusal *refusal = &call->limits.extension.refusal;

	return call->attempts.failure && !attempt_waits_to_go_on(call->attempts.latest) && call_awaits_money(call) &&
	       refusal->cause == BUDGET_SPENT && candidate->most_nusd <= reservation_room(call, candidate).idle_nusd &&
	       (call->budget.run_refused || candidate->most_nusd <= budget_refusal_idle_nusd(refusal));
}

static enum admission reserve_least(struct model_call *call, const struct candidate *candidate)
{
	struct call_budget *budget = &call->budget;
	bool is_allowed = reservation_allowed_nusd(call, candidate) >= 0;

	if (budget->asked_for != candidate) {
		if (is_allowed && !(call->attempts.latest && attempt_waits_to_go_on(call->attempts.latest)) &&
			!turn_to_accounts(call, candidate))
			return skip(call, candidate);
		budget->asked_for = candidate;
		budget->state = RESERVATION_NEW;
		if (is_allowed && lacks_least(call, candidate)) {
			move_to(call, RESERVATION_LEAST);
			if (!extend(call))
				return ADMISSION_PENDING;
		}
	}
	if (is_allowed && (budget->state != RESERVATION_LEAST || call->limits.extension.granted))
		return ADMITTED;
	if (is_allowed && is_retry_crowded(call, candidate))
		return ADMISSION_CROWDED;
	if (budget->growth.of == candidate && call->attempts.withdrawn && !call->attempts.failure)
		refuse_growth(call, candidate);
	return skip(call, candidate);
}

/* ---- the rest of the reservation ---- */

static uint64_t tokens_paid_by(const struct candidate_terms *terms, int64_t nusd)
{
	return rule_most_tokens(&terms->rule, terms->rule.cost_nusd, terms->rule.whole_tokens, nusd);
}

/* Sets the extension to what the call lacks for answers of `tokens`, or to less. False: it lacks nothing. */
static bool ask_for_rest(struct model_call *call, const struct candidate_terms *terms, uint64_t tokens)
{
	struct limit_extension *more = &call->limits.extension;
	int64_t has_nusd = held_nusd(call, terms->candidate),
		nusd = rule_reserved_nusd(&terms->rule, tokens) - has_nusd;
	uint64_t paid_tokens;

	if (nusd <= 0)
		return false;
	paid_tokens = allowance_of(call, terms->candidate) ? tokens_paid_by(terms, has_nusd) : tokens;
	ask_for(call, terms->candidate, (tokens - paid_tokens) * call->budget.answer_count, nusd);
	more->flexible = true;
	more->has_token_limit = call->payload.counts.output_bounded;
	/* Only the first answer's finish is watched. */
	more->takes_what_is_near = call->budget.open_ended && call->budget.answer_count == 1;
	return true;
}

/* Lowers the extension to so much money. Free tokens go with their price. */
static bool narrow(struct model_call *call, int64_t nusd)
{
	const struct candidate_terms terms = reservation_terms(call, call->budget.asked_for);
	struct limit_extension *more = &call->limits.extension;

	if (more->allowance)
		return ask_for_rest(call, &terms, tokens_paid_by(&terms, held_nusd(call, terms.candidate) + nusd));
	more->nusd = nusd;
	more->balance_nusd = MIN(more->balance_nusd, nusd);
	return nusd > 0;
}

static bool is_out_of_reach(const struct model_call *call)
{
	return call->limits.extension.refusal.cause != BUDGET_SPENT;
}

/* What an exact limit has granted is paid for, also where it is free tokens. */
static int64_t unspent_nusd(const struct model_call *call, const struct candidate *candidate)
{
	int64_t idle_nusd = reservation_room(call, candidate).idle_nusd;

	idle_nusd = MIN(idle_nusd, call->limits.extension.reachable_nusd);
	return call->budget.estimates ? idle_nusd : MAX(idle_nusd, held_nusd(call, candidate));
}

/* Returns the output to ask for. Only the owner shard knows how many tokens are free, so an exact limit asks for all.
 */
static uint64_t wanted_tokens(const struct model_call *call, const struct candidate_terms *terms)
{
	const struct candidate *candidate = terms->candidate;
	int64_t nusd;

	if (!call->budget.open_ended)
		return terms->rule.whole_tokens;
	nusd = candidate->most_nusd + reservation_allowed_nusd(call, candidate);
	return tokens_paid_by(terms, call->budget.estimates ? MIN(nusd, unspent_nusd(call, candidate)) : nusd);
}

/* Admits the call with as many of `tokens` as its reservation covers. */
static enum admission admit_with(struct model_call *call, const struct candidate_terms *terms, uint64_t tokens)
{
	if (call->budget.open_ended)
		output_limit(call, terms->candidate,
			rule_most_tokens(&terms->rule, rule_reserved_nusd, tokens, held_nusd(call, terms->candidate)));
	return ADMITTED;
}

/*
 * Money that is only out of reach shortens no answer: a client repeats a 503, but goes on with half an answer. Where no
 * takeover can bring that money back, the 503 is left for the answer that does reach its cap. A budget that is low with
 * or without that money counts as spent.
 */
static enum admission admit_within_reach(struct model_call *call, const struct candidate_terms *terms)
{
	struct limit_extension *more = &call->limits.extension;

	call->budget.lacks_rest = true;
	if (call->budget.run_refused || call->budget.state != RESERVATION_REST || !more->takes_what_is_near ||
		!more->rights.stays_out_of_reach ||
		rule_reserved_nusd(&terms->rule, terms->rule.least_tokens) > held_nusd(call, terms->candidate))
		return skip(call, terms->candidate);
	more->reachable_nusd = INT64_MAX;
	admit_with(call, terms, wanted_tokens(call, terms));
	call->payload.fails_at_cap = true;
	return ADMITTED;
}

/* A call waits for its model only during the first stage, if it has a fallback to take. */
static bool waits_for_candidate(const struct model_call *call, const struct candidate *candidate)
{
	const struct candidate *last = &call->plan.candidates[call->plan.candidate_count - 1];

	return call_awaits_money(call) &&
	       (call_money_stage(call) == MONEY_FOR_MODEL || candidate->model == last->model);
}

/*
 * Asks for all that the decision names or nothing, so that a refusal names the account that is in the way. What the
 * unspent money does not pay for gets no leave to run alone.
 */
static void ask_for_all(struct model_call *call, const struct candidate_terms *terms, struct rule_decision decision)
{
	struct model_limits *limits = &call->limits;

	if (decision.verdict == RULE_REFUSE) {
		move_to(call, RESERVATION_UNPAID);
		ask_for(call, terms->candidate, 0, decision.nusd - held_nusd(call, terms->candidate));
		return;
	}
	move_to(call, RESERVATION_ALL);
	ask_for_rest(call, terms, decision.tokens);
	limits->extension.flexible = false;
	if (call->budget.estimates && !limits->lone) /* without memory, it has to fit */
		limits->lone = arena_zalloc(&call->request->arena, sizeof(*limits->lone));
	limits->extension.lone = limits->lone;
}

/* Decides on a call that holds what was left for it. */
static enum admission admit_or_wait(struct model_call *call, const struct candidate_terms *terms)
{
	const struct candidate *candidate = terms->candidate;
	const enum reservation_state state = call->budget.state;
	const struct rule_decision decision =
		reservation_decide(terms, unspent_nusd(call, candidate), held_nusd(call, candidate));
	bool waits;

	if (is_out_of_reach(call))
		return admit_within_reach(call, terms);
	if (decision.verdict == RULE_GO) {
		if (call->budget.open_ended)
			output_limit(call, candidate, decision.tokens);
		return ADMITTED;
	}
	waits = decision.verdict != RULE_REFUSE && waits_for_candidate(call, candidate);
	if (decision.verdict == RULE_REFUSE ? state != RESERVATION_UNPAID
					    : state == RESERVATION_REST && (decision.verdict == RULE_ALONE || !waits)) {
		ask_for_all(call, terms, decision);
		return extend(call) ? admit_or_wait(call, terms) : ADMISSION_PENDING;
	}
	if (state != RESERVATION_REST && call->limits.extension.granted)
		return admit_with(call, terms, decision.tokens);
	call->budget.lacks_rest = state != RESERVATION_REST;
	return waits ? ADMISSION_CROWDED : skip(call, candidate);
}

static enum admission reserve_rest(struct model_call *call, const struct candidate *candidate)
{
	struct call_budget *budget = &call->budget;
	struct limit_extension *more = &call->limits.extension;
	struct candidate_terms terms;

	if (!output_is_priced(call, candidate)) {
		if (budget->open_ended)
			output_leave_open(call);
		return ADMITTED;
	}
	if (budget->ample_for == candidate->deployment && !call->attempts.count) {
		if (budget->open_ended)
			output_limit(call, candidate, output_whole_tokens(call, candidate->model));
		return ADMITTED;
	}
	terms = reservation_terms(call, candidate);
	if (budget->state < RESERVATION_REST) {
		move_to(call, RESERVATION_REST);
		budget->lacks_rest = false;
		more->refusal = (struct budget_refusal){0}; /* it may be another candidate's */
		more->reachable_nusd = INT64_MAX;
		if (ask_for_rest(call, &terms, wanted_tokens(call, &terms)) && !extend(call))
			return ADMISSION_PENDING;
	}
	return admit_or_wait(call, &terms);
}

bool budget_refuse_unreachable(struct model_call *call)
{
	if (!call->budget.lacks_rest || (call->limits.extension.granted && !is_out_of_reach(call)))
		return false;
	if (call->budget.run_refused) {
		call_run_refuse(&call->base, call->base.limits.key.ask.nusd + call->limits.extension.nusd);
		return true;
	}
	limit_count_over_budget(&(struct limit_request){
		.shard = call->request->worker->limits, .answer.budget = call->limits.extension.refusal});
	limit_refuse_extension(&call->base, &call->limits.extension);
	return true;
}

enum admission budget_admit(struct model_call *call, const struct candidate *candidate)
{
	struct call_budget *budget = &call->budget;
	enum admission admission;

	if (call->base.limits.key.ask.price_count == 0)
		return ADMITTED;
	if (budget->extending)
		return ADMISSION_PENDING;
	if (call->wait && call->wait->money.skipped_line && call_may_queue_for_money(call))
		return ADMISSION_CROWDED;
	admission = reserve_least(call, candidate);
	if (admission != ADMITTED || !(budget->open_ended || budget->estimates) || call->inputs.replayed ||
		(call->attempts.latest && attempt_waits_to_go_on(call->attempts.latest)))
		return admission;
	admission = reserve_rest(call, candidate);
	if (call->base.run && admission == ADMITTED) /* it may hold the output of a candidate that was skipped */
		call_run_trim(&call->base);
	return admission;
}

/* ---- a hedge ---- */

struct hedge_ask {
	struct rival_money money;
	const struct candidate *candidate;
	hedge_start *start;
};

/* The first attempt's money steps aside. If the hedge does not start after all, it comes back at once. */
static void take_hedge_money(struct model_call *call)
{
	struct hedge_ask *hedge = call->budget.hedge;
	const struct limit_extension *granted = &call->limits.extension;
	struct limit_request *held = &hedge->money.held.request;

	*held = call->base.limits.key;
	held->subject = granted->subject;
	held->ask.nusd = granted->nusd;
	held->ask.hosted = price_is_hosted(call, hedge->candidate);
	held->ask.allowance = granted->allowance;
	held->ask.allowance_tokens = granted->allowance ? granted->allowance_tokens : 0;
	call->bill.rival = &hedge->money;
	booking_swap(call);
	if (call->budget.open_ended)
		output_limit(call, hedge->candidate, output_whole_tokens(call, hedge->candidate->model));
	if (!hedge->start(call, hedge->candidate))
		booking_take_rival(call);
}

/* Whether the candidate's whole answer is paid for beside the first attempt's, and no other call is in its way. */
static bool is_hedge_free(const struct model_call *call, const struct candidate_terms *terms)
{
	const struct candidate *candidate = terms->candidate, *first = call->attempts.latest->candidate;
	const struct budget_room room = reservation_room(call, candidate);
	int64_t allowed_nusd = reservation_allowed_nusd(call, candidate) + candidate->most_nusd;
	struct rule_decision decision;

	if (call->base.limits.key.subject->per_request_nusd >= 0)
		allowed_nusd -= price_worst_nusd(call, first, first->bound_tokens, call->budget.output_tokens);
	decision = rule_decide(&terms->rule, (struct rule_money){room.idle_nusd, room.left_nusd, allowed_nusd});
	return decision.verdict == RULE_GO && decision.tokens == terms->rule.whole_tokens &&
	       candidate->most_nusd <= allowed_nusd && !call->payload.fails_at_cap;
}

void budget_reserve_hedge(struct model_call *call, const struct candidate *candidate, hedge_start *start)
{
	const struct call_budget *budget = &call->budget;
	struct candidate_terms terms;
	struct hedge_ask *hedge;
	int64_t nusd = candidate->most_nusd;

	if (call->base.limits.key.ask.price_count == 0) {
		start(call, candidate);
		return;
	}
	terms = reservation_terms(call, candidate);
	hedge = is_hedge_free(call, &terms) ? arena_alloc(&call->request->arena, sizeof(*hedge)) : nullptr;
	if (!hedge)
		return;
	*hedge = (struct hedge_ask){
		{.held.call = &call->base, .output_tokens = budget->output_tokens}, candidate, start};
	if (nusd && !hourly_applies(candidate->provider, candidate->model))
		nusd = rule_reserved_nusd(&terms.rule, terms.rule.whole_tokens);
	ask_for(call, candidate, budget->prompt_tokens + terms.rule.whole_tokens * budget->answer_count, nusd);
	budget_ask_anew(call);
	call->budget.hedge = hedge;
	extend(call);
}

/* ---- before the admission, in a cluster ---- */

/* Returns what reserve_rest() will ask for if the first candidate is admitted. */
static int64_t expected_rest_nusd(const struct model_call *call)
{
	const struct candidate *first = &call->plan.candidates[0];

	if (call->inputs.replayed || call->base.limits.key.ask.prices[0].allowance)
		return 0;
	return reservation_nusd(call, first, reservation_room(call, first).idle_nusd) - first->most_nusd;
}

void budget_ask_ahead(struct model_call *call)
{
	const struct limit_request *key = &call->base.limits.key;
	const struct budget_room room = budget_room_of(
		key->subject->budgets, key->subject->budget_count + key->ask.hosted, call_moment(&call->base));
	int64_t rest_nusd = expected_rest_nusd(call);
	int64_t budgets_nusd = MIN(rest_nusd, MAX(room.left_nusd - key->ask.nusd, 0));

	if (call->base.run)
		call_run_expect(&call->base, rest_nusd, budgets_nusd);
	else if (budgets_nusd || key->subject->scope_count)
		ahead_lease_money(&call->base, budgets_nusd);
}

/* ---- a long answer ---- */

/*
 * Prices the next request of a long answer. The next request has all that was written in its prompt. It names the whole
 * limit again, so the unspent money must pay for that.
 */
void budget_price_further(struct model_call *call, struct attempt *attempt)
{
	struct candidate *candidate = &call->plan.candidates[attempt->candidate - call->plan.candidates];
	const struct usage_items *requests = attempt->notes.items;
	struct call_budget *budget = &call->budget;
	const struct usage *last;
	int64_t half_nusd;

	bill_price(call, attempt);
	if (!candidate->most_nusd || !output_is_priced(call, candidate))
		return;
	attempt->long_answer->cost_nusd = call->base.charge.cost.total_nusd - call->bill.earlier.cost.total_nusd;
	last = &requests->list[requests->count - 1].usage;
	budget->prompt_tokens += last->completion_tokens;
	budget->output_tokens =
		attempt->whole.limit_tokens ? attempt->whole.limit_tokens : output_model_tokens(candidate->model);
	budget_ask_anew(call);
	candidate->most_nusd = add_nusd(attempt->long_answer->cost_nusd,
		price_most_nusd(call, candidate, budget->prompt_tokens, budget->output_tokens));
	candidate->unreserved_nusd = 0;
	if (!budget->estimates)
		return;
	estimate_lower_output(call, candidate, budget->prompt_tokens);
	half_nusd = reservation_half_nusd(
		call, candidate, last->prompt_tokens + last->completion_tokens, budget->output_tokens);
	candidate->most_nusd = MAX(candidate->most_nusd, add_nusd(attempt->long_answer->cost_nusd, half_nusd));
}

/* ---- a replay ---- */

void budget_draw_replayed(struct model_call *call, const struct candidate *candidate, uint64_t output_tokens)
{
	struct call_budget *budget = &call->budget;
	int64_t per_request_nusd, nusd;

	if (!budget->open_ended || output_tokens <= budget->output_tokens || !bill_allowance(call, candidate->model))
		return; /* also for a receipt that is only priced anew, which has no subject */
	per_request_nusd = call->base.limits.key.subject->per_request_nusd;
	nusd = price_most_nusd(call, candidate, budget->prompt_tokens, output_tokens) -
	       price_most_nusd(call, candidate, budget->prompt_tokens, budget->output_tokens);
	if (per_request_nusd >= 0 && call->base.limits.key.ask.nusd + nusd > per_request_nusd)
		return;
	ask_for(call, candidate, output_tokens - budget->output_tokens, nusd);
	if (extend(call) && call->limits.extension.granted)
		budget->output_tokens = output_tokens;
}
