/*
 * Extends the reservation of an admitted call before an attempt: for a more expensive candidate, and for the rest that
 * the rule asks for (reservation.h). Only one extension is in flight at a time.
 */
#include "route/serve/model/billing/billing.h"

#include "route/serve/call/ahead.h"
#include "route/serve/model/billing/estimate.h"
#include "route/serve/model/billing/output.h"
#include "route/serve/model/billing/reservation.h"
#include "route/serve/model/billing/sent_prompt.h"
#include "route/serve/model/state/wait.h"

#include <sys/param.h>

static void add_to_reservation(struct model_call *call)
{
	const struct limit_extension *extension = &call->limits.extension;
	struct limit_ask *reserved = &call->base.limits.key.ask;
	struct call_budget *budget = &call->budget;
	int64_t balance_nusd = limit_ask_balance_nusd(reserved) + extension->balance_nusd;

	reserved->nusd += extension->nusd;
	reserved->hosted |= extension->balance_nusd > 0;
	reserved->unhosted_nusd = reserved->nusd - balance_nusd;
	if (extension->allowance) {
		reserved->allowance_tokens += extension->allowance_tokens;
		budget->drawn_nusd += budget->growth.tokens ? 0 : extension->price_nusd;
		budget->growth.tokens = 0;
	}
}

static enum admission take_decision(struct model_call *call, bool granted)
{
	call->budget.extending = false;
	if (granted)
		add_to_reservation(call);
	if (call->base.run)
		call_run_trim(&call->base);
	return granted ? ADMITTED : ADMISSION_REFUSED;
}

static void go_on(struct model_call *call, enum admission admission)
{
	if (admission != ADMISSION_PENDING)
		call_wake(&call->base, CALL_ATTEMPT);
}

static void returned(struct limit_extension *extension)
{
	request_release(container_of(extension, struct model_call, limits.extension)->request);
}

/* Handles the owner shard's reply to an extension. A grant that arrives after the call was settled is given back. */
static void decided(struct limit_extension *extension)
{
	struct model_call *call = container_of(extension, struct model_call, limits.extension);

	if (call->base.limits.key.admitted)
		go_on(call, take_decision(call, extension->granted));
	else if (extension->granted && limit_extension_give_back(extension) == 0)
		request_hold(call->request);
	request_release(call->request);
}

/*
 * Asks the owner shard for the extension. If only the run or the cost per request is limited, no owner shard has to be
 * asked.
 */
static enum admission ask_budgets(struct model_call *call)
{
	struct limit_extension *extension = &call->limits.extension;

	extension->subject = call->base.limits.key.subject;
	extension->shard = call->request->worker->limits;
	extension->moment = call_moment(&call->base);
	extension->price_nusd = extension->nusd;
	extension->decided = decided;
	extension->returned = returned;
	if (!call->base.limits.key.admitted) {
		extension->granted = true;
	} else if (limit_extension_start(extension) == 0) {
		call->budget.extending = true;
		request_hold(call->request);
		return ADMISSION_PENDING;
	}
	return take_decision(call, extension->granted);
}

static bool narrow(struct model_call *call, int64_t nusd);

static enum admission ask_within_run(struct model_call *call)
{
	struct limit_extension *extension = &call->limits.extension;
	int64_t spare_nusd = call_run_spare_nusd(&call->base);

	if (extension->nusd > spare_nusd && call_run_is_unreachable(&call->base)) {
		extension->refusal.cause = BUDGET_OUT_OF_REACH;
		call->budget.run_refused = true;
		return take_decision(call, false);
	}

	call->budget.run_refused = extension->nusd > spare_nusd && !(extension->flexible && narrow(call, spare_nusd));
	return call->budget.run_refused ? take_decision(call, false) : ask_budgets(call);
}

static void run_decided(struct call *base)
{
	go_on(model_call_of(base), ask_within_run(model_call_of(base)));
}

/* Asks the run, and then the budgets, for call->limits.extension. The caller has set the amounts. */
static enum admission extend(struct model_call *call)
{
	call->limits.extension.refusal = (struct budget_refusal){0};
	if (!call_run_has_budget(&call->base))
		return ask_budgets(call);
	if (call_run_extend(&call->base, &call->limits.extension, run_decided))
		return ask_within_run(call);
	call->budget.extending = true;
	return ADMISSION_PENDING;
}

/* ---- what a candidate has ---- */

/* Returns the allowance that the call was admitted with, unless an earlier attempt may have used it. */
static const struct allowance *allowance_of(const struct model_call *call, const struct candidate *candidate)
{
	const struct charge *earlier = &call->bill.earlier;

	if (earlier->cost.total_nusd || earlier->free_tokens ||
		(call->attempts.latest && call->attempts.latest->long_answer))
		return NULL;
	return bill_allowance(call, candidate->model);
}

static int64_t least_nusd(const struct model_call *call, const struct candidate *candidate)
{
	return add_nusd(call->bill.earlier.cost.total_nusd, candidate->most_nusd);
}

int64_t budget_allowed_nusd(const struct model_call *call, const struct candidate *candidate)
{
	int64_t per_request_nusd = call->base.limits.key.subject->per_request_nusd;

	return per_request_nusd < 0 ? BUDGET_REQUEST_MAX_NUSD
				    : per_request_nusd - least_nusd(call, candidate) - candidate->unreserved_nusd;
}

/* Returns what is reserved beyond the candidate's least price. */
static int64_t spare_nusd(const struct model_call *call, const struct candidate *candidate)
{
	const struct limit_ask *reserved = &call->base.limits.key.ask;
	int64_t nusd = price_is_hosted(call, candidate) ? limit_ask_balance_nusd(reserved) : reserved->nusd;

	return allowance_of(call, candidate) ? call->budget.drawn_nusd : nusd - least_nusd(call, candidate);
}

static void ask_for_tokens(struct model_call *call, const struct candidate *candidate, uint64_t tokens, int64_t nusd)
{
	struct limit_extension *more = &call->limits.extension;

	more->nusd = nusd;
	more->balance_nusd = price_is_hosted(call, candidate) ? nusd : 0;
	more->allowance = allowance_of(call, candidate);
	more->allowance_tokens = tokens;
	more->flexible = false;
	more->lone = NULL;
}

/* ---- another candidate ---- */

/*
 * Sets the extension to what the candidate lacks, and returns whether that is anything. A reservation is held until the
 * call ends, so a cheaper candidate needs nothing more.
 */
static bool needs_more(struct model_call *call, const struct candidate *candidate)
{
	struct limit_extension *more = &call->limits.extension;
	const struct limit_ask *reserved = &call->base.limits.key.ask;
	int64_t needed_nusd = least_nusd(call, candidate);

	if (call->budget.growth.of != candidate || !allowance_of(call, candidate))
		call->budget.growth.tokens = 0;
	if (allowance_of(
		    call, candidate)) { /* the same model: its free and its paid part are reserved, but for growth */
		ask_for_tokens(call, candidate, call->budget.growth.tokens, call->budget.growth.nusd);
		return call->budget.growth.tokens > 0;
	}
	more->allowance = NULL;
	more->flexible = false;
	more->lone = NULL;
	more->nusd = MAX(needed_nusd - reserved->nusd, 0);
	more->balance_nusd =
		price_is_hosted(call, candidate) ? MAX(needed_nusd - limit_ask_balance_nusd(reserved), 0) : 0;
	return more->nusd || more->balance_nusd;
}

/*
 * Whether an earlier attempt's charge rules the candidate out. A receipt has one payer, one set of bounds and free
 * tokens of one model, so an earlier charge restricts later attempts.
 */
static bool changes_payer(const struct model_call *call, const struct candidate *candidate)
{
	const struct charge *earlier = &call->bill.earlier;

	if (bounds_differ(call, candidate) && (earlier->cost.total_nusd || earlier->free_tokens))
		return true;
	if (earlier->free_tokens)
		return !bill_allowance(call, candidate->model);
	return earlier->cost.total_nusd &&
	       price_is_hosted(call, candidate) != price_is_hosted(call, call->attempts.latest->candidate);
}

/*
 * Makes the refusal for a request that translation has made too large. The client hears what it would have heard, had
 * the call been admitted at this price.
 */
static void refuse_growth(struct model_call *call, const struct candidate *candidate)
{
	struct call *base = &call->base;

	if (budget_allowed_nusd(call, candidate) < 0)
		limit_refuse_per_request(base, least_nusd(call, candidate) + candidate->unreserved_nusd);
	else if (call->budget.run_refused)
		call_run_refuse(base, least_nusd(call, candidate));
	else
		limit_refuse_extension(base, &call->limits.extension);
	sent_prompt_keep_refusal(call);
}

/* Whether only other calls' reservations keep a call from its next attempt after a failure. */
static bool is_retry_crowded(const struct model_call *call, const struct candidate *candidate)
{
	const struct budget_refusal *refusal = &call->limits.extension.refusal;
	int64_t nusd = least_nusd(call, candidate);

	return call->attempts.failure && !attempt_waits_to_go_on(call->attempts.latest) && call_awaits_money(call) &&
	       refusal->cause == BUDGET_SPENT && nusd <= reservation_room(call, candidate).idle_nusd &&
	       (call->budget.run_refused || nusd <= budget_refusal_idle_nusd(refusal));
}

static enum admission reserve_least(struct model_call *call, const struct candidate *candidate)
{
	struct call_budget *budget = &call->budget;
	enum admission admission = ADMISSION_REFUSED;
	bool may_pay = !changes_payer(call, candidate) && budget_allowed_nusd(call, candidate) >= 0;

	if (may_pay && bounds_differ(call, candidate))
		may_pay = bounds_move(call, candidate);
	if (may_pay && !needs_more(call, candidate))
		return ADMITTED;
	if (may_pay && budget->asked_for != candidate)
		admission = extend(call);
	budget->asked_for = candidate;
	if (admission != ADMISSION_REFUSED)
		return admission;
	if (may_pay && is_retry_crowded(call, candidate))
		return ADMISSION_CROWDED;
	if (budget->growth.of == candidate && call->attempts.withdrawn && !call->attempts.failure)
		refuse_growth(call, candidate);
	call_skip(call, candidate, VERDICT_OVER_BUDGET);
	return ADMISSION_REFUSED;
}

/* ---- the rest of the reservation ---- */

/* Sets the extension to what the call lacks for answers of `tokens`. False: it lacks nothing. */
static bool ask_for_rest(struct model_call *call, const struct candidate *candidate, uint64_t tokens)
{
	struct limit_extension *more = &call->limits.extension;
	int64_t reserved_nusd = spare_nusd(call, candidate);
	int64_t nusd = reservation_rest_nusd(call, candidate, tokens) - reserved_nusd;
	uint64_t paid_tokens;

	if (nusd <= 0)
		return false;
	paid_tokens = allowance_of(call, candidate) ? output_paid_tokens(call, candidate, reserved_nusd) : tokens;
	ask_for_tokens(call, candidate, (tokens - paid_tokens) * call->budget.answer_count, nusd);
	more->flexible = true;
	more->held_nusd = call->base.limits.key.ask.nusd;
	more->has_token_limit = call->payload.counts.output_bounded;
	/* Only the first answer's finish is watched. */
	more->takes_what_is_near = call->budget.open_ended && call->budget.answer_count == 1;
	return true;
}

/* Lowers the extension to so much money. Free tokens go with their price. */
static bool narrow(struct model_call *call, int64_t nusd)
{
	const struct candidate *candidate = call->budget.widened_for;
	struct limit_extension *more = &call->limits.extension;

	if (more->allowance)
		return ask_for_rest(
			call, candidate, output_paid_tokens(call, candidate, spare_nusd(call, candidate) + nusd));
	more->nusd = nusd;
	more->balance_nusd = MIN(more->balance_nusd, nusd);
	return nusd > 0;
}

static bool is_out_of_reach(const struct model_call *call)
{
	return call->limits.extension.refusal.cause != BUDGET_SPENT;
}

static bool took_what_is_near(const struct model_call *call)
{
	const struct limit_extension *more = &call->limits.extension;

	return !call->budget.run_refused && !call->budget.insisted && more->takes_what_is_near &&
	       more->rights.stays_out_of_reach;
}

/* Returns what the unspent money pays beyond the candidate's least price, whatever other calls have reserved. */
static int64_t payable_nusd(const struct model_call *call, const struct candidate *candidate)
{
	const struct limit_ask *reserved = &call->base.limits.key.ask;
	int64_t idle_nusd = reservation_room(call, candidate).idle_nusd;

	idle_nusd = MIN(idle_nusd, call->limits.extension.reachable_nusd);
	if (call->budget.estimates)
		return idle_nusd - least_nusd(call, candidate);
	if (allowance_of(call, candidate)) /* No call waits for more because some of its tokens are free. */
		return MAX(
			idle_nusd - least_nusd(call, candidate) - reserved->unhosted_nusd, spare_nusd(call, candidate));
	return add_nusd(MAX(idle_nusd - reserved->nusd, 0), spare_nusd(call, candidate));
}

static uint64_t tokens_paid_by(const struct model_call *call, const struct candidate *candidate, int64_t nusd)
{
	int64_t allowed_nusd = budget_allowed_nusd(call, candidate);

	return output_paid_tokens(call, candidate, MIN(nusd, allowed_nusd));
}

/* Returns the output to ask for. Only the owner shard knows how many tokens are free, so an exact limit asks for all.
 */
static uint64_t wanted_tokens(const struct model_call *call, const struct candidate *candidate)
{
	return tokens_paid_by(call, candidate, call->budget.estimates ? payable_nusd(call, candidate) : INT64_MAX);
}

static bool covers(const struct model_call *call, const struct candidate *candidate, uint64_t tokens)
{
	return reservation_rest_nusd(call, candidate, tokens) <= spare_nusd(call, candidate);
}

/* Admits the call with as many of `tokens` as its reservation covers. */
static enum admission admit_with(struct model_call *call, const struct candidate *candidate, uint64_t tokens)
{
	if (call->budget.open_ended)
		output_limit(call, candidate,
			reservation_covered_tokens(call, candidate, tokens, spare_nusd(call, candidate)));
	return ADMITTED;
}

static enum admission skip(struct model_call *call, const struct candidate *candidate)
{
	call_skip(call, candidate, VERDICT_OVER_BUDGET);
	return ADMISSION_REFUSED;
}

/*
 * Money that is only out of reach shortens no answer: a client repeats a 503, but goes on with half an answer. Where no
 * takeover can bring that money back, the 503 is left for the answer that does reach its cap. A budget that is low with
 * or without that money counts as spent.
 */
static enum admission admit_within_reach(struct model_call *call, const struct candidate *candidate)
{
	if (!took_what_is_near(call) || !covers(call, candidate, call->budget.least_tokens))
		return skip(call, candidate);
	call->limits.extension.reachable_nusd = INT64_MAX;
	admit_with(call, candidate, wanted_tokens(call, candidate));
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

/* Whether the reservation for `tokens` takes all of the call's smallest account, or more. */
static bool has_to_run_alone(const struct model_call *call, const struct candidate *candidate, uint64_t tokens)
{
	int64_t least = least_nusd(call, candidate);

	return call->budget.estimates && least + reservation_rest_nusd(call, candidate, tokens) >
						 budget_nearly_all_nusd(least + payable_nusd(call, candidate));
}

/* Asks for all of the rest or nothing, so that a refusal names the account that is in the way. */
static enum admission insist(struct model_call *call, const struct candidate *candidate, uint64_t tokens)
{
	struct model_limits *limits = &call->limits;

	if (call->budget.estimates && !limits->lone)
		limits->lone = arena_zalloc(&call->request->arena, sizeof(*limits->lone));
	call->budget.insisted = true;
	ask_for_rest(call, candidate, tokens);
	limits->extension.flexible = limits->extension.granted = false;
	if (call->budget.estimates && limits->lone) /* without memory, it has to fit */
		limits->extension.lone = limits->lone;
	return extend(call);
}

static bool has_insisted_in_vain(const struct model_call *call)
{
	return call->budget.insisted && (call->budget.run_refused || !call->limits.extension.granted);
}

/*
 * The unspent money may have shrunk since the call was priced, and this call's token limit cannot be lowered. Returns
 * what it then lacks of its price with all of its output, or else 0.
 */
static int64_t unpaid_nusd(const struct model_call *call, const struct candidate *candidate)
{
	const struct call_budget *budget = &call->budget;
	uint64_t likely_tokens;
	int64_t beyond_nusd, whole_nusd;

	if (!budget->estimates || budget->open_ended || !payload_wants_text(&call->payload))
		return 0;
	likely_tokens = estimate_output_tokens(call, budget->output_tokens);
	if (likely_tokens == budget->output_tokens) /* it has reserved all of its output */
		return 0;
	beyond_nusd = price_most_nusd(call, candidate, budget->prompt_tokens, budget->output_tokens) -
		      price_most_nusd(call, candidate, budget->prompt_tokens, likely_tokens);
	whole_nusd = candidate->most_nusd + MIN(beyond_nusd, candidate->unreserved_nusd);
	if (whole_nusd <= reservation_room(call, candidate).idle_nusd)
		return 0;
	return MAX(whole_nusd - call->base.limits.key.ask.nusd, 0);
}

/* Asks for that without running alone, so that the refusal names the account that cannot pay. */
static enum admission insist_on_whole(struct model_call *call, const struct candidate *candidate, int64_t nusd)
{
	if (!has_insisted_in_vain(call) || call->limits.extension.lone) {
		call->budget.insisted = true;
		ask_for_tokens(call, candidate, 0, nusd);
		if (extend(call) == ADMISSION_PENDING)
			return ADMISSION_PENDING;
	}
	return has_insisted_in_vain(call) ? skip(call, candidate) : ADMITTED;
}

/* Decides on a call that has what was left for it. It goes on with the output that the unspent money pays for. */
static enum admission admit_or_wait(struct model_call *call, const struct candidate *candidate)
{
	int64_t nusd = payable_nusd(call, candidate), lacking_nusd = unpaid_nusd(call, candidate);
	uint64_t tokens = tokens_paid_by(call, candidate, nusd);
	bool waits;

	if (is_out_of_reach(call))
		return admit_within_reach(call, candidate);
	if (lacking_nusd)
		return insist_on_whole(call, candidate, lacking_nusd);
	if (covers(call, candidate, tokens) ||
		covers(call, candidate, tokens_paid_by(call, candidate, budget_nearly_all_nusd(nusd))))
		return admit_with(call, candidate, tokens);
	waits = waits_for_candidate(call, candidate);
	if (!call->budget.insisted && (!waits || has_to_run_alone(call, candidate, tokens)) &&
		insist(call, candidate, tokens) == ADMISSION_PENDING)
		return ADMISSION_PENDING;
	if (call->budget.insisted && !has_insisted_in_vain(call))
		return admit_with(call, candidate, tokens);
	return waits && !is_out_of_reach(call) ? ADMISSION_CROWDED : skip(call, candidate);
}

static enum admission reserve_rest(struct model_call *call, const struct candidate *candidate)
{
	struct call_budget *budget = &call->budget;
	struct limit_extension *more = &call->limits.extension;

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
	if (budget->widened_for != candidate) {
		budget->insisted = false;
		budget->widened_for = candidate;
		more->refusal = (struct budget_refusal){0}; /* it may be another candidate's */
		more->reachable_nusd = INT64_MAX;
		if (ask_for_rest(call, candidate, wanted_tokens(call, candidate)) && extend(call) == ADMISSION_PENDING)
			return ADMISSION_PENDING;
	}
	return admit_or_wait(call, candidate);
}

bool budget_refuse_unreachable(struct model_call *call)
{
	if (!call->budget.widened_for || !(is_out_of_reach(call) || has_insisted_in_vain(call)))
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
	if (admission != ADMITTED || !(budget->open_ended || budget->estimates) || call->inputs.replayed)
		return admission;
	admission = reserve_rest(call, candidate);
	if (call->base.run && admission == ADMITTED) /* it may hold the output of a candidate that was skipped */
		call_run_trim(&call->base);
	return admission;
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
	budget->asked_for = NULL;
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

enum admission budget_admit_further(struct model_call *call, const struct candidate *candidate)
{
	if (call->base.limits.key.ask.price_count == 0)
		return ADMITTED;
	return call->budget.extending ? ADMISSION_PENDING : reserve_least(call, candidate);
}

/* ---- a replay ---- */

void budget_draw_replayed(struct model_call *call, const struct candidate *candidate, uint64_t output_tokens)
{
	struct call_budget *budget = &call->budget;
	int64_t per_request_nusd, nusd;

	if (!budget->open_ended || output_tokens <= budget->output_tokens || !allowance_of(call, candidate))
		return; /* also for a receipt that is only priced anew, which has no subject */
	per_request_nusd = call->base.limits.key.subject->per_request_nusd;
	nusd = price_most_nusd(call, candidate, budget->prompt_tokens, output_tokens) -
	       price_most_nusd(call, candidate, budget->prompt_tokens, budget->output_tokens);
	if (per_request_nusd >= 0 && call->base.limits.key.ask.nusd + nusd > per_request_nusd)
		return;
	ask_for_tokens(call, candidate, output_tokens - budget->output_tokens, nusd);
	if (extend(call) == ADMITTED)
		budget->output_tokens = output_tokens;
}
