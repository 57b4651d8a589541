/*
 * How waiting meets money that other calls have reserved. Each budget, balance and run is a line. A call waits there
 * for its floor, and then as long again if it does not fit at all (enum money_stage).
 */
#include "route/serve/model/queue/queue.h"

#include "core/seeded_hash.h"
#include "route/content/stored/conversation.h"
#include "route/serve/call/revocation.h"
#include "route/serve/model/billing/billing.h"
#include "route/serve/model/billing/floor.h"
#include "route/serve/model/queue/tools.h"
#include "route/serve/model/routing/capacity.h"

enum { FLOOR_HELD_MINUTES = 120 }; /* as long as a stream lasts by default */
#define PAUSE_NS (250 * NS_PER_MS)

/* ---- lines ---- */

static uint64_t line_of_budget(const struct budget_scope *scope)
{
	return scope->balance ? (uintptr_t)scope->balance : (uintptr_t)scope->meter;
}

static uint64_t line_of_run(const struct model_call *call)
{
	return call_run_hash(&call->base) >> 2 | 1; /* see board.h */
}

static uint64_t line_of_refusal(const struct model_call *call, const struct budget_refusal *refusal)
{
	const struct limit_subject *subject = call->base.limits.key.subject;

	return refusal->place == BUDGET_BALANCE ? line_of_budget(&subject->budgets[subject->budget_count])
						: (uintptr_t)refusal->meter;
}

unsigned money_lines(const struct model_call *call, uint64_t lines[static MONEY_LINES])
{
	const struct limit_request *key = &call->base.limits.key;
	unsigned count = 0;

	if (!key->subject || !key->ask.price_count)
		return 0;
	for (; count < key->subject->budget_count + key->ask.hosted; count++)
		lines[count] = line_of_budget(&key->subject->budgets[count]);
	if (call_run_has_budget(&call->base))
		lines[count++] = line_of_run(call);
	return count;
}

uint32_t money_taken_entries(const struct model_call *call)
{
	const struct queue_ticket *ticket = &call->wait->ticket;
	uint64_t lines[MONEY_LINES];
	uint32_t entries = 0;

	for (unsigned count = money_lines(call, lines); count--;)
		for (unsigned i = 0; i < ticket->entry_count; i++)
			entries |= (uint32_t)(ticket->entries[i].line == lines[count]) << i;
	return entries;
}

/* ---- who waits ---- */

static uint32_t minute_of(const struct call *call)
{
	return (uint32_t)(request_now_ns(call->request) / LIMIT_MINUTE_NS);
}

/* The first shard keeps these times for the node, once it has started. */
static _Atomic uint32_t *floors_end_minute(const struct call *call)
{
	const struct services *services = call->request->worker->services;
	struct worker *first = atomic_load(&services->workers[0]);
	uint64_t hash = seeded_hash(services->sketch_seed, slice_of_string(call->request->key->workspace));

	return &(first ? call_shard_of(first) : call->shard)->models->floors_end_minute[hash % MODEL_RATION_SLOTS];
}

static void note_floor(const struct call *call)
{
	_Atomic uint32_t *end_minute = floors_end_minute(call);

	if (*end_minute < minute_of(call) + FLOOR_HELD_MINUTES)
		*end_minute = minute_of(call) + FLOOR_HELD_MINUTES;
}

static bool floors_may_be_held(const struct call *call)
{
	return minute_of(call) < *floors_end_minute(call);
}

/*
 * A call with a fixed price, or whose client expects an id at once, is told at once that it does not fit, unless floors
 * may have taken its room.
 */
static bool waits_to_fit(const struct model_call *call)
{
	const struct conversation *conversation = call->payload.conversation;
	bool is_patient = call->budget.open_ended && !(conversation && conversation->background);

	return call_may_queue_for_money(call) && (is_patient || floors_may_be_held(&call->base));
}

/* ---- waiting outside the queue ---- */

/* The provider's timeouts keep running, so at least half of their time is left for the attempt. */
static bool has_paused_enough(const struct model_call *call)
{
	uint64_t waited_ns = request_now_ns(call->request) - call->wait->money.since_ns;
	uint64_t left_ns = attempt_time_left_ns(&call->payload, call_next_candidate(call)->provider);

	return waited_ns >= MIN(MONEY_STAGE_NS, left_ns) || atomic_load(&call->request->worker->services->draining);
}

static void end_money_pause(struct timer *timer)
{
	struct model_call *call = container_of(timer, struct call_wait, money_pause)->call;

	if (request_postpones(call->request, timer))
		return;
	call->base.receipt.queued_ns += PAUSE_NS;
	call->budget.asked_for = call->budget.widened_for = NULL;
	if (has_paused_enough(call))
		call->wait->money.stage = MONEY_NOT_AT_ALL;
	revocation_check(&call->base);
	call_wake(&call->base, CALL_ATTEMPT);
}

/* The call keeps what it has reserved, and asks for the rest again. */
static enum call_step pause_for_money(struct model_call *call)
{
	struct call_wait *wait = call->wait;

	wait->call = call;
	timer_init(&wait->money_pause, end_money_pause);
	timer_arm(request_timers(call->request), &wait->money_pause, request_now_ns(call->request) + PAUSE_NS);
	return CALL_WAIT;
}

/* ---- joining a line ---- */

enum call_step money_keep_behind(struct model_call *call)
{
	uint64_t lines[MONEY_LINES];
	unsigned count = call_busy_queue(call) && call_may_queue_for_money(call) ? money_lines(call, lines) : 0;

	note_floor(&call->base);
	for (unsigned i = 0; i < count; i++)
		if (capacity_money_is_taken(call, lines[i]) && capacity_open_money_wait(call))
			return capacity_note_money(call, lines[i], NEED_TURN);
	return CALL_NEXT;
}

/* In a cluster only a refusal tells which account other nodes have filled. */
enum call_step money_wait_for_floor(struct model_call *call, const struct candidate *candidate)
{
	uint64_t line = line_of_refusal(call, &call->limits.extension.refusal);
	const struct budget_scope *tightest = floor_room(call, candidate).tightest;

	if (call->limits.credential_busy) /* its reply brings the call back here */
		return CALL_WAIT;
	if (!capacity_open_money_wait(call))
		return call_fail(&call->base, failure_error(&(struct failure){.kind = FAILURE_NO_MEMORY}));
	if (call->request->head_sent && call->attempts.count == call->wait->throttled_count)
		call->wait->money.keeps_alive = true; /* a keep-alive went out before it knew that it has to wait */
	if (!call_may_queue_for_money(call))
		return pause_for_money(call);
	if (!line)
		line = tightest ? line_of_budget(tightest) : line_of_run(call);
	return capacity_note_money(call, line, NEED_ROOM);
}

static bool is_refused_by_run(const struct call *call)
{
	return slice_equal(call->error.code, SLICE("run_exceeded"));
}

/* Whether the call's error is a refusal for money that invites a retry. */
static bool is_refused_for_now(const struct call *call)
{
	const struct api_error *error = &call->error;

	if (error->final || !call->limits.asked || call->limits.only_counted)
		return false;
	if (is_refused_by_run(call))
		return slice_equal(error->kind, SLICE("budget_usd"));
	return slice_equal(error->code, SLICE("budget_exceeded")) ||
	       slice_equal(error->code, SLICE("insufficient_balance"));
}

static void count_refusal(const struct call *call)
{
	const struct limit_request *key = &call->limits.key;

	if (key->asked && !call->limits.is_undecided && key->answer.over_budget)
		limit_count_over_budget(key);
}

/* 0: the call is not refused for now. */
static uint64_t refusing_line(const struct model_call *call)
{
	const struct limit_request *key = &call->base.limits.key;

	if (!is_refused_for_now(&call->base))
		return 0;
	if (is_refused_by_run(&call->base))
		return line_of_run(call);
	return line_of_refusal(call, key->admitted ? &call->limits.extension.refusal : &key->answer.budget);
}

static bool fits_when_idle(const struct model_call *call)
{
	for (unsigned i = 0; i < call->plan.candidate_count; i++)
		if (call->plan.candidates[i].most_nusd <= floor_room(call, &call->plan.candidates[i]).idle_nusd)
			return true;
	return false;
}

enum call_step money_wait_or_refuse(struct model_call *call)
{
	uint64_t line = refusing_line(call);

	if (line && waits_to_fit(call) && fits_when_idle(call) && capacity_open_money_wait(call))
		return capacity_note_money(call, line, NEED_ROOM);
	count_refusal(&call->base);
	return CALL_REFUSE;
}

/* ---- tools, which have no queue ---- */

struct tool_pause {
	struct timer timer;
	struct call *call;
	call_step_function *ask_again;
};

static void end_tool_pause(struct timer *timer)
{
	const struct tool_pause *pause = container_of(timer, struct tool_pause, timer);
	struct call *call = pause->call;

	if (call->step == CALL_LIMIT_KEY)
		revocation_check(call);
	if (call->step == CALL_LIMIT_KEY)
		call_resume(call, pause->ask_again);
	request_release(call->request);
}

/* The call keeps what its run has granted. */
static enum call_step pause_tool(struct call *call)
{
	struct tool_pause *pause = arena_alloc(&call->request->arena, sizeof(*pause));

	if (!pause)
		return call_refuse_memory(call);
	*pause = (struct tool_pause){
		.call = call, .ask_again = is_refused_by_run(call) ? step_limit_run : limits_ask_key};
	call->error = (struct api_error){0};
	request_hold(call->request);
	timer_init(&pause->timer, end_tool_pause);
	timer_arm(request_timers(call->request), &pause->timer, request_now_ns(call->request) + PAUSE_NS);
	return CALL_WAIT;
}

enum call_step step_tool_limit_key(struct call *call)
{
	call->limits.key.ask.may_wait_for_money = true;
	return is_refused_for_now(call) ? pause_tool(call) : step_limit_key(call);
}

/* A call keeps the settings that it began with, so a change of them ends its wait. */
static bool tool_may_wait(const struct call *call)
{
	const struct request *request = call->request;
	const struct snapshot *current = call->shard->revocation.current;

	return request_now_ns(request) < request->received_ns + MONEY_STAGE_NS && floors_may_be_held(call) &&
	       (!current || current == request->snapshot) && !atomic_load(&request->worker->services->draining);
}

enum call_step step_tool_wait_or_refuse(struct call *call)
{
	if (is_refused_for_now(call) && tool_may_wait(call))
		return CALL_LIMIT_KEY;
	count_refusal(call);
	return step_refuse(call);
}
