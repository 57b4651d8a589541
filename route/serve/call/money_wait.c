#include "route/serve/call/money_wait.h"

#include "route/serve/call/changes.h"
#include "route/serve/call/revocation.h"
#include "route/serve/call/shared.h"

/* ---- refusals ---- */

bool money_is_refused_by_run(const struct call *call)
{
	return slice_equal(call->error.code, SLICE("run_exceeded"));
}

bool money_is_refused_for_now(const struct call *call)
{
	const struct api_error *error = &call->error;

	if (error->final || !call->limits.asked || call->limits.only_counted)
		return false;
	if (money_is_refused_by_run(call))
		return slice_equal(error->kind, SLICE("budget_usd"));
	return slice_equal(error->code, SLICE("budget_exceeded")) ||
	       slice_equal(error->code, SLICE("insufficient_balance"));
}

static enum call_step refuse(const struct call *call, const struct limit_request *limit)
{
	if (!money_is_refused_by_run(call) && limit->answer.over_budget)
		limit_count_over_budget(limit);
	return CALL_REFUSE;
}

/* ---- pausing ---- */

uint64_t money_draw_pause_ns(const struct call *call, uint64_t most_ns)
{
	return most_ns - rand_below(&call->request->worker->shard->rand, most_ns / 2);
}

void money_note_wait(struct call *call, const char *scope, int64_t reservation_nusd, uint32_t fitting_tokens)
{
	if (!call->receipt.money_wait.scope.data)
		call->receipt.money_wait =
			(struct receipt_wait){slice_of_string(scope), reservation_nusd, fitting_tokens};
}

struct money_pause {
	struct timer timer;
	struct call *call;
	enum call_step paused_at;
	const struct limit_request *limit;
	call_step_function *ask_again;
	uint64_t until_ns;
};

/* Batches, idle sessions and lost nodes do not give their money back in time. */
static bool fits_when_idle(const struct call *call, const struct limit_request *limit)
{
	const struct limit_subject *subject = limit->subject;
	unsigned count = subject->budget_count + limit->ask.hosted;

	if (money_is_refused_by_run(call))
		return limit->ask.nusd <= call_run_room(call).idle_nusd;
	return limit->ask.nusd <= budget_refusal_idle_nusd(&limit->answer.budget) &&
	       limit->ask.nusd <= budget_room_of(subject->budgets, count, call_moment(call)).idle_nusd;
}

static bool is_still_wanted(const struct call *call)
{
	return !call->kind->may_wait_for_money || call->kind->may_wait_for_money(call);
}

static bool may_pause(const struct call *call)
{
	const struct request *request = call->request;

	if (call->limits.pause && request_now_ns(request) >= call->limits.pause->until_ns)
		return false;
	return !atomic_load(&request->worker->services->draining) && is_still_wanted(call);
}

static void on_undone(struct limit_request *limit)
{
	request_release(container_of(limit, struct rare_limit, request)->call->request);
}

/* Nothing waits for the reply: the owner shard reads this before the call's next question. */
static void undo(struct call *call, struct limit_request *limit, struct quota_claim *claim)
{
	limit->settled = on_undone;
	if (limit->admitted)
		limits_settle_one(call, limit, claim, &(struct limit_use){.undone = true});
}

/* Gives back all that the call was granted before its key's money, and asks for it again under the present settings. */
static enum call_step admit_anew(struct call *call)
{
	struct call_limits *limits = &call->limits;
	enum call_step next;

	if (call->run)
		call_run_settle(call);
	if (limits->address)
		undo(call, limits->address, nullptr);
	if (limits->uncached)
		undo(call, &limits->uncached->rare.request, limits->uncached->claim);
	call->run = nullptr;
	limits->address = nullptr;
	limits->uncached = nullptr;
	next = changes_take(call);
	return next == CALL_NEXT ? CALL_PRICE : next;
}

/* A batch and a realtime response cannot be cut, so they learn here that their key has ended. */
static enum call_step step_after_pause(struct call *call)
{
	const struct money_pause *pause = call->limits.pause;

	if (revocation_refuses(call))
		return CALL_REFUSE;
	if (!is_still_wanted(call))
		return refuse(call, pause->limit);
	call->error = (struct api_error){0};
	return call->step == CALL_LIMIT_KEY && changes_are_due(call) ? admit_anew(call) : pause->ask_again(call);
}

static void end_pause(struct timer *timer)
{
	const struct money_pause *pause = container_of(timer, struct money_pause, timer);
	struct call *call = pause->call;

	if (call->step == pause->paused_at)
		call_resume(call, step_after_pause);
	request_release(call->request);
}

/* NULL: out of memory. */
static struct money_pause *pause_of(struct call *call)
{
	struct money_pause *pause = call->limits.pause;

	if (pause)
		return pause;
	pause = call->limits.pause = arena_alloc(&call->request->arena, sizeof(*pause));
	if (pause) {
		*pause = (struct money_pause){.call = call, .until_ns = request_now_ns(call->request) + MONEY_STAGE_NS};
		timer_init(&pause->timer, end_pause);
	}
	return pause;
}

enum call_step money_pause_or_refuse(
	struct call *call, const struct limit_request *limit, call_step_function *ask_again)
{
	struct money_pause *pause = NULL;
	uint64_t pause_ns;

	if (!limit->ask.may_wait_for_money || call->kind->steps[CALL_QUEUE].run)
		return CALL_REFUSE;
	/* The key may have ended while the call asked again. */
	if (call->limits.pause && revocation_refuses(call))
		return CALL_REFUSE;
	if (money_is_refused_for_now(call) && may_pause(call) && fits_when_idle(call, limit))
		pause = pause_of(call);
	if (!pause)
		return refuse(call, limit);
	money_note_wait(call, money_is_refused_by_run(call) ? "run" : budget_scope_name(limit->answer.budget.place),
		limit->ask.nusd, 0);
	pause_ns = money_draw_pause_ns(call, MONEY_PAUSE_NS);
	call->receipt.queued_ns += pause_ns;
	pause->paused_at = call->step;
	pause->limit = limit;
	pause->ask_again = ask_again;
	request_hold(call->request);
	timer_arm(request_timers(call->request), &pause->timer, request_now_ns(call->request) + pause_ns);
	return CALL_WAIT;
}
