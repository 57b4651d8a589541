/* A replay's attempts: a deployment fails if it failed that call in the past, and otherwise serves it. */
#include "route/admin/what_if/replay.h"

#include "route/serve/model/billing/booking.h"
#include "route/serve/model/billing/cost.h"
#include "route/serve/model/replay/levels.h"
#include "route/serve/model/replay/recall.h"
#include "route/serve/model/billing/billing.h"
#include "route/serve/model/routing/routing.h"
#include "route/serve/model/steps.h"
#include "route/metering/limits/book.h"

#include <sys/param.h>

enum { FAILURES_MAX = 40 }; /* the most attempts of a call, and the pauses between them */

struct trial {
	struct what_if_replay *replay;
	struct model_call *call;
	const struct receipt *receipt;
	struct replay_result *result;
	struct input_failure failures[FAILURES_MAX]; /* `deployment` becomes 0 once the failure is replayed */
	unsigned failure_count;
	uint64_t charged[FAILURES_MAX]; /* the deployments whose earlier charges were replayed */
	unsigned charged_count;
	bool unanswered;                /* The past call was rejected, or providers failed it. */
	uint64_t past_lost_ns, lost_ns; /* time lost to failures */
	const struct candidate *latest;
	bool repeats; /* The next candidate is a repeat that the past call made. */
};

static uint64_t billed_tokens(const struct receipt *receipt, enum cost_kind kind)
{
	uint64_t tokens = 0;

	for (unsigned i = 0; i < receipt->items.count; i++)
		tokens += receipt->items.list[i].kind == kind ? receipt->items.list[i].quantity : 0;
	return tokens;
}

struct input_charge replay_charge_of(const struct receipt *receipt)
{
	return (struct input_charge){.prompt_tokens = receipt->prompt_tokens,
		.completion_tokens = receipt->completion_tokens,
		.cached_tokens = receipt->cached_tokens,
		.cache_write_tokens = receipt->cache_write_tokens,
		.cache_write_1h_tokens = billed_tokens(receipt, COST_CACHE_WRITE_1H),
		.cache_write_12h_tokens = billed_tokens(receipt, COST_CACHE_WRITE_12H),
		.web_searches = billed_tokens(receipt, COST_WEB_SEARCHES),
		.way = way_pack((struct way){.tier = way_tier_of(receipt->service_tier)}),
		.reasoning_tokens = receipt->reasoning_tokens,
		.took_ns = receipt->latency_ns};
}

static struct attempt *make_attempt(struct model_call *call, const struct candidate *candidate)
{
	struct attempt *attempt = &call->first_attempt;

	memset(attempt, 0, offsetof(struct attempt, failure));
	attempt->candidate = candidate;
	call->attempts.latest = attempt;
	return attempt;
}

void replay_charge(struct model_call *call, const struct candidate *candidate, const struct input_charge *charge)
{
	struct attempt *attempt = make_attempt(call, candidate);

	attempt->usage = recall_usage(charge);
	attempt->whole.begun_ns = request_now_ns(call->request);
	attempt->whole.ended_ns = attempt->whole.begun_ns + charge->took_ns;
	budget_draw_replayed(call, candidate, charge->completion_tokens);
	bill_add(call, attempt, cost_recall(call, candidate, charge, bill_cost(call, attempt, NULL)));
}

void replay_guess_output(const struct model_call *call, const struct limit_subject *subject, uint64_t deployment)
{
	struct input_guess guess = {.deployment = deployment};

	if (subject && subject->debtors && INPUTS_FIND(&call->inputs, INPUT_GUESS, &guess))
		subject->debtors[0].learned_output = guess.tokens;
}

/* ---- failures ---- */

/* An attempt that was outrun ran in parallel with the winner, so it cost no time. */
static uint64_t lost_ns(const struct input_failure *failure)
{
	return failure->flags & FAILED_OUTRUN ? 0 : failure->took_ns;
}

/* A 4xx such as 409, which another deployment need not give. A 404 may be for an object that the request names. */
static bool is_deployments_4xx(const struct input_failure *failure)
{
	unsigned status = (unsigned)failure->status;

	return status / 100 == 4 && status != 404 && failure_kind_of_status(status) == FAILURE_STATUS;
}

static void read_failures(struct trial *trial)
{
	unsigned status = trial->receipt->status;
	struct input_failure failure;
	size_t at = 0;

	trial->unanswered = !trial->result->past.admitted || receipt_is_cached(trial->receipt);
	while (trial->failure_count < FAILURES_MAX && INPUTS_NEXT(&trial->call->inputs, INPUT_FAILURE, &failure, &at)) {
		if (failure.flags & FAILED_OUTRUN && !trial->call->request->settings->routing.more.hedge)
			continue;
		trial->failures[trial->failure_count++] = failure;
		trial->past_lost_ns += lost_ns(&failure);
		trial->unanswered |=
			failure.status == status && (status >= 500 || status == 429 || is_deployments_4xx(&failure));
	}
}

/* Takes the candidate's next past failure that has `flags`; a pause only if they ask for one. NULL: there was none. */
static const struct input_failure *take_failure(struct trial *trial, const struct candidate *candidate, uint64_t flags)
{
	uint64_t name = trial->failure_count ? plan_attempt_name(candidate) : 0;

	for (unsigned i = 0; i < trial->failure_count; i++) {
		struct input_failure *failure = &trial->failures[i];

		if (failure->deployment != name || (failure->flags & (flags | FAILED_PAUSE)) != flags)
			continue;
		failure->deployment = 0;
		trial->lost_ns += lost_ns(failure);
		return failure;
	}
	return NULL;
}

/* A deployment that was called again may have several charges. */
static bool take_earlier_charge(struct trial *trial, struct input_charge *charge)
{
	struct input_charge found;
	unsigned taken = 0;

	for (unsigned i = 0; i < trial->charged_count; i++)
		taken += trial->charged[i] == charge->deployment;
	for (size_t at = 0; INPUTS_NEXT(&trial->call->inputs, INPUT_EARLIER_CHARGE, &found, &at);) {
		if (found.deployment != charge->deployment || taken-- > 0)
			continue;
		trial->charged[trial->charged_count++] = found.deployment;
		*charge = found;
		return true;
	}
	return false;
}

/* The call's last charge belongs to a repeat, if one followed. */
static bool is_last_charged(const struct trial *trial, const struct input_failure *failure, uint64_t deployment)
{
	while (++failure < trial->failures + trial->failure_count)
		if (failure->deployment == deployment && failure->flags & FAILED_PAUSE)
			return false;
	return true;
}

/* Replays such a failure with its charge. */
static const struct input_failure *meet_failure(struct trial *trial, const struct candidate *candidate, uint64_t flags)
{
	const struct input_failure *failure = take_failure(trial, candidate, flags);
	struct model_call *call = trial->call;
	struct input_charge charge;

	if (!failure)
		return NULL;
	charge = (struct input_charge){.deployment = plan_attempt_name(candidate)};
	if (failure->flags & (FAILED_OUTRUN | FAILED_MIDSTREAM | FAILED_BILLED) &&
		take_earlier_charge(trial, &charge)) {
		replay_charge(call, candidate, &charge);
		bill_keep_charge(call);
	} else if (is_last_charged(trial, failure, charge.deployment) &&
		   INPUTS_FIND(&call->inputs, INPUT_CHARGE, &charge)) {
		replay_charge(call, candidate, &charge);
	}
	return failure;
}

/* Only the past's repeats are made: nothing tells whether a deployment that failed would have served a moment later. */
static const struct candidate *next_candidate(struct trial *trial)
{
	struct model_call *call = trial->call;
	const struct candidate *candidate = call_next_candidate(call);

	trial->repeats = trial->latest && repeat_may_stay(call) &&
			 take_failure(trial, trial->latest, FAILED_PAUSE | FAILED_TRY_SAME);
	if (trial->repeats) {
		repeat_stay(call);
		repeat_count_stay(call);
		return trial->latest;
	}
	if (candidate || !trial->latest || call_attempts_left(call) <= 0)
		return candidate;
	for (unsigned i = call->plan.candidate_count; i-- > 0;) {
		if (!take_failure(trial, &call->plan.candidates[i], FAILED_PAUSE))
			continue;
		repeat_rewind(call, &call->plan.candidates[i]);
		trial->repeats = true;
		return &call->plan.candidates[i];
	}
	return NULL;
}

/* Replays a hedge that was outrun. A hedge that won or failed is replayed as the next attempt. */
static void hedge(struct trial *trial)
{
	struct model_call *call = trial->call;
	uint64_t name = inputs_have(&call->inputs, INPUT_HEDGED) ? plan_attempt_name(trial->latest) : 0;
	const struct candidate *second;

	if (!call->request->settings->routing.more.hedge || !INPUTS_FIND(&call->inputs, INPUT_HEDGED, &name))
		return;
	plan_other_provider_first(&call->plan, call->attempts.next_candidate - 1, call->attempts.next_candidate);
	second = call_next_candidate(call);
	if (second && meet_failure(trial, second, FAILED_OUTRUN)) {
		call->attempts.next_candidate++;
		call->attempts.count++;
	}
}

/* Returns false if no other attempt follows. */
static bool go_on_after(struct trial *trial, const struct input_failure *input)
{
	const struct failure failure = {
		.provider_fault = input->flags & FAILED_BY_PROVIDER, .try_same_again = input->flags & FAILED_TRY_SAME};
	struct model_call *call = trial->call;
	uint64_t count = call->attempts.count;

	if (call->choice.is_share)
		plan_leave_share(call, trial->latest, input->flags & FAILED_FOR_GOOD);
	if (input->flags & FAILED_FOR_GOOD && !call->choice.leaves_share)
		return false;
	limits_settle_credential(call, &(struct limit_use){.undone = input->flags & FAILED_UNWRITTEN});
	attempts_reorder(call, trial->latest, &failure);
	if (input->flags & FAILED_MIDSTREAM &&
		!(call->request->settings->routing.more.stream_recovery_continue && attempts_keep_prefill(call)))
		return false;
	return !INPUTS_FIND(&call->inputs, INPUT_NO_RETRY, &count);
}

/* ---- responses ---- */

static struct input_charge guess_charge(struct trial *trial, const struct speeds_sums *sums)
{
	struct model_call *call = trial->call;
	const struct usage media = recall_media_most(call);
	uint64_t usual = speeds_answer_tokens(sums ? sums : &trial->replay->speeds.all);
	uint64_t most = payload_output_tokens(&call->payload) * payload_answer_count(&call->payload);
	struct input_charge charge = {
		.prompt_tokens = recall_prompt_tokens(call), .images = media.images, .characters = media.characters};

	if (payload_wants_text(&call->payload))
		charge.completion_tokens = most ? MIN(most, usual) : usual;
	call->inputs.assumed = true;
	return charge;
}

/* A call that its client ended, or whose request no provider accepts, ends the same way on any deployment. */
static void serve(struct trial *trial)
{
	const struct outcome *past = &trial->result->past;
	struct outcome *outcome = &trial->result->what_if;
	struct input_charge charge = replay_charge_of(trial->receipt);
	bool noted = INPUTS_FIRST(&trial->call->inputs, INPUT_CHARGE, &charge);
	bool moved = trial->unanswered || (past->status == 200 && !outcome_same_place(past, outcome));
	const struct speeds_sums *sums = moved ? speeds_of(&trial->replay->speeds, trial->latest->option) : NULL;
	const uint64_t window = trial->latest->model->context_window;

	if (moved && !trial->unanswered && window && charge.prompt_tokens > window &&
		!slice_equal(trial->receipt->model, slice_of_string(trial->latest->model->id))) {
		outcome->status = 400;
		outcome->latency_ns = trial->lost_ns;
		return;
	}
	if (trial->unanswered)
		charge = guess_charge(trial, sums);
	else if (!noted)
		charge.took_ns -= MIN(trial->past_lost_ns, charge.took_ns);
	if (sums)
		charge.took_ns = speeds_took_ns(sums, charge.completion_tokens);
	if (noted || trial->unanswered || trial->receipt->winner.data)
		replay_charge(trial->call, trial->latest, &charge);
	outcome->status = trial->unanswered ? 200 : past->status;
	trial->result->without_history = moved && !sums;
	if (moved)
		outcome->latency_ns = trial->lost_ns + charge.took_ns;
	else if (inputs_have(&trial->call->inputs, INPUT_HEDGED))
		outcome->latency_ns = past->latency_ns;
	else
		outcome->latency_ns = past->latency_ns - MIN(trial->past_lost_ns - trial->lost_ns, past->latency_ns);
}

/* ---- the sequence of attempts ---- */

static bool ask(struct trial *trial, const struct candidate *candidate, const struct limit_subject *subject,
	enum admission (*decide)(struct model_call *call, const struct candidate *candidate))
{
	enum admission admission;
	struct lines lines;

	if (!subject)
		return decide(trial->call, candidate) == ADMITTED;
	lines = lines_of(&trial->replay->meters, trial->call, subject, plan_attempt_name(candidate));
	lines_shift(&lines);
	admission = decide(trial->call, candidate);
	lines_shift_back(&lines);
	return admission == ADMITTED;
}

/* A deployment can have several turns. If the past call made this attempt, a budget's refusal was of another turn. */
static bool was_made(const struct trial *trial, uint64_t deployment)
{
	for (unsigned i = 0; !trial->repeats && i < trial->failure_count; i++)
		if (trial->failures[i].deployment == deployment)
			return !(trial->failures[i].flags & FAILED_PAUSE);
	return trial->repeats;
}

/*
 * The past call may have held less than the replay does, since an exact limit keeps money for a failed attempt. So
 * where a budget refused the attempt, the replay gives back what it holds, and asks for the whole price.
 */
static bool fits_budgets(struct trial *trial, const struct candidate *candidate)
{
	struct model_call *call = trial->call;
	const uint64_t name = plan_attempt_name(candidate);
	struct lines lines;

	if (was_made(trial, name))
		return budget_admit(call, candidate) == ADMITTED;
	lines = lines_of(&trial->replay->meters, call, call->base.limits.key.subject, name);
	if (trial->latest && lines_find_notes(&lines) && !booking_move(call, candidate))
		return false;
	return ask(trial, candidate, call->base.limits.key.subject, budget_admit);
}

static bool admit(struct trial *trial, const struct candidate *candidate)
{
	struct model_call *call = trial->call;
	const struct limit_subject *subject = credential_subject(call, candidate);
	struct input_skip skip = {.deployment = plan_attempt_name(candidate)};

	if (INPUTS_FIND(&call->inputs, INPUT_SKIP, &skip) &&
		!(skip.verdict == VERDICT_OVER_BUDGET && was_made(trial, skip.deployment))) {
		call_skip(call, candidate, (enum receipt_verdict)(skip.verdict % VERDICT_COUNT));
		return false;
	}
	/* The budget for the first candidate's first attempt is already reserved. */
	if ((candidate != call->plan.candidates || trial->latest) && !fits_budgets(trial, candidate))
		return false;
	replay_guess_output(call, subject, skip.deployment);
	return ask(trial, candidate, subject, credential_admit);
}

static void launch(struct trial *trial, const struct candidate *candidate)
{
	trial->latest = candidate;
	trial->result->what_if = (struct outcome){.admitted = true,
		.hosted = candidate->model->hosted,
		.model = outcome_name(candidate->model->id),
		.provider = outcome_name(candidate->provider->name),
		.credential = outcome_name(candidate->credential ? candidate->credential->name : NULL)};
	if (trial->call->attempts.count++ == 0)
		hedge(trial);
	make_attempt(trial->call, candidate);
}

enum call_step replay_attempts(struct what_if_replay *replay, struct model_call *call, const struct receipt *receipt,
	struct replay_result *result)
{
	struct trial trial = {.replay = replay, .call = call, .receipt = receipt, .result = result};
	const struct input_failure *failure = NULL, *told = NULL;
	const struct candidate *candidate;

	read_failures(&trial);
	while ((candidate = next_candidate(&trial))) {
		call->attempts.next_candidate++;
		if (!admit(&trial, candidate))
			continue;
		launch(&trial, candidate);
		failure = meet_failure(&trial, candidate, 0);
		if (!failure || (failure->flags & FAILED_OUTRUN && !call_next_candidate(call))) {
			serve(&trial);
			return CALL_NEXT;
		}
		if (!told || !is_deployments_4xx(failure))
			told = failure;
		if (!go_on_after(&trial, failure))
			break;
	}
	if (!told)
		return plan_refuse_for_now(call);
	/* The client does not always get the status of the last failure. */
	result->what_if.status = receipt->status != 200 ? receipt->status : (unsigned)told->status;
	result->what_if.latency_ns = receipt->status != 200 ? receipt->latency_ns : trial.lost_ns;
	return CALL_NEXT;
}
