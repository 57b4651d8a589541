/*
 * More money for a call that was admitted: for a candidate that is dearer than the one that was reserved for, and for a
 * stream, which reserves as it goes and ends where nothing more is to be had. One extension is under way at a time.
 */
#include "route/call/internal.h"

#include "route/money/hourly.h"

static void add_to_reservation(struct call *call)
{
	const struct limit_extension *extension = &call->limits.extension;
	struct limit_ask *reserved = &call->limits.key.ask;

	reserved->nusd += extension->nusd;
	reserved->hosted |= extension->balance_nusd > 0;
	reserved->allowance_tokens += extension->allowance ? extension->allowance_tokens : 0;
	call->budget.output_tokens += call->budget.asked_tokens;
	call->budget.extend_at_bytes += call->budget.asked_tokens;
}

static void let_stream_go_on(const struct call *call, struct attempt *attempt)
{
	attempt->options.meter_from_bytes = call->budget.extend_at_bytes;
	attempt_resume(attempt, PAUSE_BUDGET);
}

static void take_decision(struct call *call, bool granted)
{
	struct attempt *attempt = call->attempts.latest;

	call->budget.extending = false;
	if (granted)
		add_to_reservation(call);
	if (!attempt || attempt->state != ATTEMPT_STREAMING)
		call_wake(call, CALL_ATTEMPT);
	else if (granted)
		let_stream_go_on(call, attempt);
	else
		attempt_cut(attempt);
}

static void returned(struct limit_extension *extension)
{
	request_release(container_of(extension, struct call, limits.extension)->request);
}

/* What is granted to a call that was settled meanwhile goes back. */
static void decided(struct limit_extension *extension)
{
	struct call *call = container_of(extension, struct call, limits.extension);

	if (call->limits.key.admitted)
		take_decision(call, extension->granted);
	else if (extension->granted && limit_extension_give_back(extension) == 0)
		request_hold(call->request);
	request_release(call->request);
}

/* The extension's amounts are set. Where only the cost of a single request is bounded, nobody has to be asked. */
static enum admission extend(struct call *call)
{
	struct limit_extension *extension = &call->limits.extension;

	extension->subject = call->limits.key.subject;
	extension->shard = call->request->worker->limits;
	extension->day = call_day(call);
	extension->decided = decided;
	extension->returned = returned;
	if (!call->limits.key.admitted) {
		extension->granted = true;
	} else if (limit_extension_start(extension) == 0) {
		call->budget.extending = true;
		request_hold(call->request);
		return ADMISSION_PENDING;
	}
	if (!extension->granted)
		return ADMISSION_REFUSED;
	add_to_reservation(call);
	return ADMITTED;
}

/* ---- another candidate ---- */

/* What is reserved stays so until the end, so a cheaper candidate needs nothing. */
static bool needs_more(const struct call *call, const struct candidate *candidate, struct limit_extension *more)
{
	const struct limit_ask *reserved = &call->limits.key.ask;

	if (bill_allowance(call, candidate->model))
		return false; /* the same model: what is free of it is reserved, and the rest */
	more->allowance = NULL;
	more->nusd = candidate->most_nusd > reserved->nusd ? candidate->most_nusd - reserved->nusd : 0;
	if (reserved->hosted)
		more->balance_nusd = more->nusd;
	else
		more->balance_nusd = price_is_hosted(call, candidate) ? reserved->nusd + more->nusd : 0;
	return more->nusd || more->balance_nusd;
}

enum admission budget_admit(struct call *call, const struct candidate *candidate)
{
	struct call_budget *budget = &call->budget;
	enum admission admission;

	if (!call->limits.key.admitted || call->limits.key.ask.price_count == 0)
		return ADMITTED;
	if (budget->extending)
		return ADMISSION_PENDING;
	if (!needs_more(call, candidate, &call->limits.extension))
		return ADMITTED;
	budget->asked_tokens = 0;
	admission = budget->asked_for == candidate ? ADMISSION_REFUSED : extend(call);
	budget->asked_for = candidate;
	if (admission == ADMISSION_REFUSED)
		call_skip(call, candidate, VERDICT_OVER_BUDGET);
	return admission;
}

/* ---- a stream ---- */

/* A token has at least a byte. In whole steps, so that one is left beyond what has come. */
static uint64_t wanted_tokens(const struct call_budget *budget, uint64_t output_bytes)
{
	uint64_t wanted = output_bytes + BUDGET_STEP_TOKENS, have = budget->output_tokens;
	uint64_t steps = wanted > have ? (wanted - have + BUDGET_STEP_TOKENS - 1) / BUDGET_STEP_TOKENS : 1;

	return steps * BUDGET_STEP_TOKENS;
}

static int64_t extension_nusd(const struct call *call, const struct candidate *candidate)
{
	const struct model_settings *model = candidate->model;
	const struct call_budget *budget = &call->budget;

	if (hourly_applies(candidate->provider, model))
		return 0; /* all of its time is reserved */
	return price_most_nusd(call, model, budget->prompt_tokens, budget->output_tokens + budget->asked_tokens) -
	       price_most_nusd(call, model, budget->prompt_tokens, budget->output_tokens);
}

static enum admission extend_stream(struct call *call, const struct attempt *attempt)
{
	const struct model_settings *model = attempt->candidate->model;
	const struct limit_request *key = &call->limits.key;
	struct limit_extension *more = &call->limits.extension;
	struct call_budget *budget = &call->budget;

	budget->asked_tokens = wanted_tokens(budget, attempt->output_bytes);
	more->nusd = extension_nusd(call, attempt->candidate);
	if (key->subject->per_request_nusd >= 0 && key->ask.nusd + more->nusd > key->subject->per_request_nusd)
		return ADMISSION_REFUSED;
	more->balance_nusd = key->ask.hosted ? more->nusd : 0;
	more->allowance = bill_allowance(call, model);
	more->allowance_tokens = budget->asked_tokens;
	return extend(call);
}

bool budget_meter_stream(struct call *call, struct attempt *attempt)
{
	enum admission admission = call->budget.extending ? ADMISSION_PENDING : extend_stream(call, attempt);

	if (admission == ADMITTED)
		let_stream_go_on(call, attempt);
	else if (admission == ADMISSION_PENDING && attempt->output_bytes >= call->budget.output_tokens)
		attempt_pause(attempt, PAUSE_BUDGET); /* what was read may be all that is reserved */
	return admission != ADMISSION_REFUSED;
}
