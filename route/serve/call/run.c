/* Holds a call to the bounds of its run. The run is asked before the key's limits, and holds at least what they do. */
#include "route/serve/call/shared.h"

#include "core/kconfig.h"
#include "route/metering/escrow/service.h"
#include "route/metering/runs/claim.h"
#include "route/serve/call/ahead.h"
#include "route/serve/call/money_wait.h"
#include "route/serve/call/refusal_text.h"

#include <sys/param.h>

struct call_run {
	struct run_claim claim;
	struct call *call;
	void (*decided)(struct call *call); /* of the ask that is under way */
	int64_t output_nusd;                /* these two are from call_run_expect() */
	int64_t budgets_output_nusd;
};

static void on_done(struct run_claim *claim)
{
	const struct call_run *run = container_of(claim, struct call_run, claim);
	struct request *request = run->call->request;

	if (!claim->settled)
		run->decided(run->call);
	request_release(request);
}

static void note_release(struct call_run *run)
{
	const struct request *request = run->call->request;

	run->claim.exchange.id.released_s = limit_runs_released_s(request->snapshot->limits, request->key->workspace);
}

bool call_open_run(struct call *call)
{
	struct request *request = call->request;
	const struct services *services = request->worker->services;
	struct slice person = slice_of_string(request->person ? request->person->user : NULL);
	struct call_run *run = arena_alloc(&request->arena, sizeof(*run));

	if (!run)
		return false;
	*run = (struct call_run){.call = call,
		.claim = {.exchange = {.cluster = services->cluster,
				  .table = services->runs,
				  .shard = request->worker->shard},
			.bounds = &request->key->runs,
			.done = on_done}};
	if (!run_id_of(slice_of_string(request->key->id), person, call->receipt.run, &run->claim.exchange.id))
		return false;
	run->claim.exchange.id.team = run_team_of(request->key->workspace, request->key->team);
	if (CONFIG(CLUSTER) && services->cluster)
		run->claim.exchange.workspace = escrow_workspace_hash(slice_of_string(request->key->workspace));
	note_release(run);
	call->run = run;
	return true;
}

/* False: decided() follows, unless the call is settled first. */
static bool ask_run(struct call *call, const struct run_ask *ask, void (*decided)(struct call *call))
{
	call->run->decided = decided;
	if (run_claim_ask(&call->run->claim, ask))
		return true;
	request_hold(call->request);
	return false;
}

/* ---- refusals ---- */

static void print_money(const struct call *call, int64_t most_nusd, struct text *message)
{
	const struct run_claim *claim = &call->run->claim;
	const struct run_totals *totals = &claim->totals;

	limit_add_usd(message, " has too little left for this call in its budget of ", claim->bounds->budget_nusd);
	limit_add_most_usd(message, ". The call may cost up to ", most_nusd);
	limit_add_usd(message, ", ", totals->used.nusd - MIN(totals->unaccounted_nusd, totals->used.nusd));
	limit_add_usd(message, " are spent and ", totals->taken.nusd - totals->used.nusd);
	text_literal(message, " are reserved for calls in flight.");
	if (!totals->unaccounted_nusd)
		return;
	limit_add_usd(message, " Another ", totals->unaccounted_nusd);
	text_literal(message, " are unaccounted, for calls that were cut off. An operator can free them with POST "
			      "/admin/budgets/release.");
}

/* Returns the name of the bound's setting. */
static const char *print_bound(const struct call *call, int64_t most_nusd, struct text *message)
{
	const struct run_claim *claim = &call->run->claim;

	if (claim->verdict == RUN_OUT_OF_MONEY) {
		print_money(call, most_nusd, message);
		return "budget_usd";
	}
	if (claim->verdict == RUN_OUT_OF_CALLS) {
		text_append(message, " has reached its limit of ", claim->bounds->calls_max);
		text_string(message, claim->bounds->calls_max == 1 ? " call." : " calls.");
		return "max_calls";
	}
	text_literal(message, " has reached its limit of ");
	text_usd(message, (int64_t)claim->bounds->minutes_max_milli * 1000000); /* without zeros at the end */
	text_string(message, claim->bounds->minutes_max_milli == 1000 ? " minute." : " minutes.");
	return "max_minutes";
}

static enum call_step refuse_exceeded(struct call *call, int64_t most_nusd)
{
	struct text message = arena_text(&call->request->arena, REFUSAL_BYTES);
	bool later = call->run->claim.may_fit_later;
	const char *bound;

	text_append(&message, "The run '", call->receipt.run, "'");
	bound = print_bound(call, most_nusd, &message);
	text_string(&message, later ? " Try again when its other calls have ended" : " Begin a new run");
	text_string(&message,
		call->request->key->people ? ", or raise your team's people_key." : ", or raise this virtual key's ");
	text_append(&message, "runs.", bound, ".");
	return call_refuse(call,
		(struct api_error){.status = 402,
			.type = SLICE("run_exceeded"),
			.code = SLICE("run_exceeded"),
			.message = limit_end_message(call, &message, SLICE("This call's run has reached a limit.")),
			.kind = slice_of_string(bound),
			.scope = "run",
			.retry_after_s = later,
			.headers = later ? SLICE("x-should-retry: true\r\n") : SLICE_NONE,
			.final = !later});
}

static enum call_step refuse_unreachable(struct call *call)
{
	call->error = api_error_overloaded(SLICE("budget_unreachable"),
		SLICE("This node cannot reach enough of the others to know what this call's run has used. Try again."));
	call->error.scope = "run";
	return CALL_REFUSE;
}

enum call_step call_run_refuse(struct call *call, int64_t most_nusd)
{
	return call_run_is_unreachable(call) ? refuse_unreachable(call) : refuse_exceeded(call, most_nusd);
}

/* ---- admission ---- */

struct budget_room call_run_room(const struct call *call)
{
	return run_claim_room(&call->run->claim);
}

uint64_t call_run_hash(const struct call *call)
{
	return call->run->claim.exchange.id.place;
}

/* The key's budgets may choose only among prices that the run holds. A dearer candidate can still ask later. */
static void narrow_prices(struct call *call)
{
	const struct run_claim *claim = &call->run->claim;
	struct limit_ask *ask = &call->limits.key.ask;
	unsigned count = 1, left = ask->price_count - claim->chosen;

	if (claim->chosen)
		call->kind->skip_prices(call, claim->chosen);
	ask->prices += claim->chosen;
	while (count < left && ask->prices[count].nusd <= claim->held.nusd)
		count++;
	ask->price_count = count;
	ask->nusd = ask->prices[0].nusd;
	ask->hosted = ask->prices[0].hosted;
}

static enum call_step step_run_decided(struct call *call)
{
	const struct run_claim *claim = &call->run->claim;

	if (claim->verdict != RUN_GRANTED) {
		ahead_drop_limits(call);
		call_run_refuse(call, call->limits.key.ask.nusd);
		return money_pause_or_refuse(call, &call->limits.key, step_limit_run);
	}
	if (claim->ask.price_count)
		narrow_prices(call);
	return limits_ask_key(call);
}

/* A call that is on its way out gives back what it was granted at its receipt. */
static void on_admission(struct call *call)
{
	if (call->step == CALL_LIMIT_KEY)
		call_resume(call, step_run_decided);
}

void call_run_expect(struct call *call, int64_t output_nusd, int64_t budgets_nusd)
{
	call->run->output_nusd = output_nusd;
	call->run->budgets_output_nusd = budgets_nusd;
}

/* An agent that loops at the end of its run takes nothing from its key's other runs, not even for a moment. */
static void ask_others_ahead(struct call *call)
{
	const struct call_run *run = call->run;

	if (!run_claim_is_likely(&run->claim))
		return;
	ahead_ask_limits(call);
	ahead_lease_money(call, run_claim_lacks_output(&run->claim) ? 0 : run->budgets_output_nusd);
}

enum call_step step_limit_run(struct call *call)
{
	const struct limit_ask *key = &call->limits.key.ask;
	const struct run_ask ask = {.prices = key->prices,
		.price_count = call_run_has_budget(call) ? key->price_count : 0,
		.output_nusd = call_run_has_budget(call) ? call->run->output_nusd : 0};

	if (!run_table_is_mapped(call->run->claim.exchange.table))
		return call_refuse(
			call, api_error_overloaded(SLICE("store_not_writable"),
				      SLICE("The gateway cannot count runs at the moment. Its log says why.")));
	if (ask_run(call, &ask, on_admission))
		return step_run_decided(call);
	ask_others_ahead(call);
	return CALL_WAIT;
}

/* ---- after admission ---- */

static int64_t needed_nusd(const struct call *call)
{
	return call->limits.key.ask.nusd + call->rival_nusd + call->booked.nusd + call->booked.unaccounted_nusd;
}

int64_t call_run_spare_nusd(const struct call *call)
{
	return call->run->claim.held.nusd - needed_nusd(call);
}

bool call_run_is_unreachable(const struct call *call)
{
	return call->run->claim.verdict == RUN_UNREACHABLE;
}

bool call_run_extend(struct call *call, const struct limit_extension *more, void (*decided)(struct call *call))
{
	const struct run_ask ask = {.nusd = more->nusd - call_run_spare_nusd(call),
		.is_flexible = more->flexible,
		.may_run_alone = more->lone};

	return ask.nusd <= 0 || ask_run(call, &ask, decided);
}

void call_run_trim(struct call *call)
{
	run_claim_keep(&call->run->claim, needed_nusd(call));
}

void call_run_trim_to_expected(struct call *call)
{
	int64_t output_nusd = call->run->output_nusd;

	if (!output_nusd || call_run_spare_nusd(call) != output_nusd)
		call_run_trim(call);
}

void call_run_settle(struct call *call)
{
	struct run_claim *claim = &call->run->claim;
	const struct run_amount used = {.nusd = MAX(call->charge.cost.total_nusd, 0),
		.calls = call->kind->work(call) == WORK_UPSTREAM ? claim->held.calls : 0};

	ahead_drop_limits(call);
	if (!claim->settled && call->charge.unaccounted_nusd && !settings_estimate(call->request->settings))
		run_claim_lose(claim, call->charge.unaccounted_nusd);
	if (!claim->settled && !run_claim_settle(claim, used))
		request_hold(call->request);
}
