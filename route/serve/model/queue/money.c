/*
 * How waiting meets money that other calls have reserved. Each budget, balance and run has up to three lines. Most
 * calls wait in the first, where small calls may pass them. A call that needs most of the account waits in the second,
 * which no call passes, or it would never fit. Other nodes' later calls wait for it too (lone_waits.h). While some node
 * does not hear of that, it waits in the third, which all calls pass. A call holds no money while it waits, and no seat
 * in its other accounts' lines.
 */
#include "route/serve/model/queue/queue.h"

#include "route/cluster/lone_waits.h"
#include "route/metering/limits/accounts.h"
#include "route/serve/call/revocation.h"
#include "route/serve/model/billing/billing.h"
#include "route/serve/model/billing/booking.h"
#include "route/serve/model/billing/reservation.h"
#include "route/serve/model/routing/capacity.h"
#include "route/serve/attempt/timeouts.h"

/* ---- lines ---- */

static uint64_t line_of_budget(const struct budget_scope *scope)
{
	return scope->balance ? (uintptr_t)scope->balance : (uintptr_t)scope->meter;
}

static uint64_t line_of_run(const struct model_call *call)
{
	return call_run_hash(&call->base) >> 2 | 1; /* see board.h */
}

/* Returns the line of the account that has the least left. 0: no budget, balance or run pays for the candidate. */
static uint64_t line_of_tightest(const struct model_call *call, const struct budget_room *room)
{
	if (room->tightest)
		return line_of_budget(room->tightest);
	return call_run_has_budget(&call->base) ? line_of_run(call) : 0;
}

static uint64_t second_line(uint64_t line)
{
	return line ^ 2; /* addresses are aligned, and a run's line is odd */
}

/* No call keeps behind it, and no call's end wakes it, so it is not one of money_lines(). */
static uint64_t third_line(uint64_t line)
{
	return line ^ 4;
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
	for (unsigned i = 0; i < key->subject->budget_count + key->ask.hosted; i++, count += 2)
		lines[count] = line_of_budget(&key->subject->budgets[i]);
	if (call_run_has_budget(&call->base)) {
		lines[count] = line_of_run(call);
		count += 2;
	}
	for (unsigned i = 0; i < count; i += 2)
		lines[i + 1] = second_line(lines[i]);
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

/* Returns the budget or balance whose first line this is. NULL: it is the run's, or that of another model's budget. */
static const struct budget_scope *scope_at(
	const struct model_call *call, const struct candidate *candidate, uint64_t line)
{
	const struct limit_subject *subject = price_subject(call, candidate);

	for (unsigned i = 0; i < subject->budget_count + price_is_hosted(call, candidate); i++)
		if (line_of_budget(&subject->budgets[i]) == line)
			return &subject->budgets[i];
	return NULL;
}

static bool is_line_of_run(const struct model_call *call, uint64_t line)
{
	return call_run_has_budget(&call->base) && line == line_of_run(call);
}

static int64_t wanted_nusd(const struct model_call *call, const struct candidate *candidate)
{
	return reservation_nusd(call, candidate, reservation_room(call, candidate).idle_nusd);
}

/* Tells the receipt of a wait at the account of `line`, where the call could have had `left_nusd` at once. */
static void note_wait(struct model_call *call, const struct candidate *candidate, uint64_t line, int64_t left_nusd)
{
	const struct budget_scope *scope = scope_at(call, candidate, line);

	if (!call->base.receipt.money_wait.scope.data && (scope || is_line_of_run(call, line)))
		money_note_wait(&call->base, scope ? budget_scope_name(scope->place) : "run",
			wanted_nusd(call, candidate), reservation_fitting_tokens(call, candidate, left_nusd));
}

/* ---- calls that wait at other nodes ---- */

static struct lone_waits *lone_waits_of(const struct model_call *call)
{
	return call->request->worker->services->lone_waits;
}

/* Returns the name that all nodes have for a budget or balance, or for the call's run if `scope` is NULL. */
static uint64_t account_in_cluster(const struct model_call *call, const struct budget_scope *scope)
{
	if (!scope)
		return call_run_hash(&call->base);
	return scope->balance ? limit_accounts_name(scope->balance) : limit_accounts_name(scope->meter->accounts);
}

/* Whether a call that came to another node before `before_ns` needs most of the account at `place` in money_lines(). */
static bool is_wanted_elsewhere(const struct model_call *call, unsigned place, uint64_t before_ns)
{
	const struct limit_request *key = &call->base.limits.key;
	bool is_run = place == key->subject->budget_count + key->ask.hosted;

	return CONFIG(CLUSTER) && lone_waits_of(call) &&
	       lone_waits_hold_back(lone_waits_of(call),
		       account_in_cluster(call, is_run ? NULL : &key->subject->budgets[place]), before_ns,
		       request_now_ns(call->request));
}

bool money_is_awaited(const struct model_call *call)
{
	struct node_queue *busy = call_busy_queue(call);
	uint64_t lines[MONEY_LINES];

	for (unsigned count = money_lines(call, lines); count--;)
		if ((busy && board_read(&busy->queue.board, lines[count]) == LINE_CONTENDED) ||
			is_wanted_elsewhere(call, count / 2, request_now_ns(call->request)))
			return true;
	return false;
}

/* Asks the other nodes to hold back their later calls. False: not all of them do. */
static bool tell_other_nodes(struct model_call *call, const struct budget_scope *scope)
{
	if (!CONFIG(CLUSTER) || !lone_waits_of(call))
		return true;
	call->wait->money.lone_account = account_in_cluster(call, scope);
	return lone_waits_tell(lone_waits_of(call), call->wait->money.lone_account, call->request->received_ns,
		call->request->worker->shard);
}

void money_end_wait(struct model_call *call)
{
	if (CONFIG(CLUSTER) && lone_waits_of(call) && call->wait->money.lone_account)
		lone_waits_end(lone_waits_of(call), call->wait->money.lone_account, call->request->worker->shard);
	call->wait->money.lone_account = 0;
}

/* ---- waiting outside the queue ---- */

/*
 * Whether a call that waits outside the queue has to stop waiting. The provider's timeouts keep running, so at least
 * half of their time is left for the attempt.
 */
static bool has_paused_enough(const struct model_call *call)
{
	uint64_t waited_ns = request_now_ns(call->request) - call->wait->money.since_ns;
	uint64_t left_ns = attempt_last_time_left_ns(&call->payload, call_next_candidate(call)->provider);

	return waited_ns >= MIN(MONEY_STAGE_NS, left_ns) || atomic_load(&call->request->worker->services->draining);
}

static void end_money_pause(struct timer *timer)
{
	struct model_call *call = container_of(timer, struct call_wait, money_pause)->call;

	if (request_postpones(call->request, timer))
		return;
	call->base.receipt.queued_ns += call->wait->money_pause_ns;
	budget_ask_anew(call);
	if (has_paused_enough(call))
		call->wait->money.stage = MONEY_NOT_AT_ALL;
	revocation_check(&call->base);
	call_wake(&call->base, CALL_ATTEMPT);
}

/*
 * Waits a moment outside the queue, and asks again. Calls that kept their money meanwhile would wait for each other, so
 * one whose attempts have failed gives it back.
 */
static enum call_step pause_for_money(struct model_call *call, const struct candidate *candidate)
{
	struct call_wait *wait = call->wait;

	if (call->attempts.failure && call->base.limits.key.ask.nusd)
		booking_move(call, candidate); /* without memory, it keeps the money */
	wait->call = call;
	wait->money_pause_ns = money_draw_pause_ns(&call->base, MONEY_PAUSE_NS);
	timer_init(&wait->money_pause, end_money_pause);
	timer_arm(request_timers(call->request), &wait->money_pause,
		request_now_ns(call->request) + wait->money_pause_ns);
	return CALL_WAIT;
}

/* ---- joining a line ---- */

/* Whether the call has little output. Such a call takes little from those that wait, so it tries at once. */
static bool has_small_output(const struct model_call *call)
{
	return !payload_wants_text(&call->payload) ||
	       (call->payload.counts.output_bounded && call->payload.counts.output_tokens <= RESERVED_ANSWER_TOKENS);
}

/* Whether some candidate would fit once all other calls have ended, and if at most `idle_nusd` are left then. */
static bool fits_when_idle(const struct model_call *call, int64_t idle_nusd)
{
	for (unsigned i = 0; i < call->plan.candidate_count; i++) {
		const struct candidate *candidate = &call->plan.candidates[i];

		if (candidate->most_nusd <= idle_nusd &&
			candidate->most_nusd <= reservation_room(call, candidate).idle_nusd)
			return true;
	}
	return false;
}

/* Whether the call fits the last hundredth of an account whose other money is reserved. No call waits for that part. */
static bool fits_last_hundredth(const struct model_call *call, const struct candidate *candidate)
{
	const struct budget_room room = reservation_room(call, candidate);

	return room.left_nusd <= room.idle_nusd - budget_nearly_all_nusd(room.idle_nusd) &&
	       wanted_nusd(call, candidate) <= room.left_nusd;
}

/* A call that costs nothing does not wait, and neither does one that is going to be refused. */
enum call_step money_keep_behind(struct model_call *call)
{
	const struct candidate *first = &call->plan.candidates[0];
	uint64_t lines[MONEY_LINES];
	unsigned count = 0;

	if (!call_busy_queue(call) && !(CONFIG(CLUSTER) && lone_waits_of(call) &&
					      lone_waits_exist(lone_waits_of(call), request_now_ns(call->request))))
		return CALL_NEXT;
	if (call->base.limits.key.ask.nusd && call_may_queue_for_money(call) && fits_when_idle(call, INT64_MAX) &&
		!fits_last_hundredth(call, first))
		count = money_lines(call, lines);
	for (unsigned i = 1; i < count; i += 2) {
		bool is_taken = capacity_money_is_taken(call, lines[i]);

		if ((is_taken || is_wanted_elsewhere(call, i / 2, call->request->received_ns)) &&
			capacity_open_money_wait(call)) {
			call->wait->money.is_behind_lone_call = true;
			note_wait(call, first, lines[i - 1], 0);
			return capacity_note_money(call, lines[i], is_taken ? NEED_TURN : NEED_ROOM);
		}
	}
	for (unsigned i = 0; i < count && !has_small_output(call); i += 2)
		if (capacity_money_is_taken(call, lines[i]) && capacity_open_money_wait(call)) {
			note_wait(call, first, lines[i], reservation_room(call, first).left_nusd);
			return capacity_note_money(call, lines[i], NEED_TURN);
		}
	return CALL_NEXT;
}

/*
 * Makes the call wait in one of the lines of the account that lacks the money for the candidate. `idle_nusd` is what
 * the cluster's answer has shown of that account's idle money, or INT64_MAX.
 */
static enum call_step wait_for_room(
	struct model_call *call, const struct candidate *candidate, uint64_t line, int64_t idle_nusd)
{
	const struct budget_scope *scope = scope_at(call, candidate, line);

	if (scope)
		idle_nusd = MIN(idle_nusd, budget_room_of(scope, 1, call_moment(&call->base)).idle_nusd);
	else
		idle_nusd = is_line_of_run(call, line) ? call_run_room(&call->base).idle_nusd : INT64_MAX;
	if (!budget_is_most_of(wanted_nusd(call, candidate), idle_nusd))
		return capacity_note_money(call, line, NEED_ROOM);
	return capacity_note_money(
		call, tell_other_nodes(call, scope) ? second_line(line) : third_line(line), NEED_ROOM);
}

/*
 * Notes a line to wait in if only other calls' reservations keep the candidate out. A fallback would change the model
 * and lose the prompt cache, so a call takes it only after the first stage of its wait.
 */
static void note_skipped(struct model_call *call, const struct candidate *candidate)
{
	const struct budget_refusal *refusal = &call->base.limits.key.answer.budget;
	struct budget_room room;

	if (call_money_stage(call) != MONEY_FOR_MODEL || !call_may_queue_for_money(call))
		return;
	/* In a cluster, only the refusal tells of money that is out of reach or in other nodes' batches. */
	if (refusal->cause != BUDGET_SPENT ||
		(refusal->batches_nusd && candidate->most_nusd > budget_refusal_idle_nusd(refusal)))
		return;
	room = reservation_room(call, candidate);
	if (!line_of_tightest(call, &room) || candidate->most_nusd > room.idle_nusd || !capacity_open_money_wait(call))
		return;
	call->wait->money.skipped_line = line_of_tightest(call, &room);
	note_wait(call, candidate, call->wait->money.skipped_line, MIN(room.left_nusd, candidate->most_nusd - 1));
}

void money_skip_prices(struct call *base, unsigned count)
{
	struct model_call *call = model_call_of(base);

	for (unsigned i = 0; i < count; i++)
		note_skipped(call, &call->plan.candidates[i]);
	model_skip_prices(base, count);
}

/*
 * Makes a call wait for the rest of its reservation, at the account that lacks the money. In a cluster only a refusal
 * tells which account other nodes have filled.
 */
enum call_step money_wait_for_rest(struct model_call *call, const struct candidate *candidate)
{
	const struct limit_extension *extension = &call->limits.extension;
	uint64_t line = line_of_refusal(call, &extension->refusal);
	const struct budget_room room = reservation_room(call, candidate);

	if (call->limits.credential_busy) /* its reply brings the call back here */
		return CALL_WAIT;
	if (!capacity_open_money_wait(call))
		return call_fail(&call->base, failure_error(&(struct failure){.kind = FAILURE_NO_MEMORY}));
	if (call->request->head_sent && call_loses_no_attempt(call))
		call->wait->money.keeps_alive = true; /* a keep-alive went out before it knew that it has to wait */
	/* It waits for an earlier candidate. This one has asked for nothing, and may have no budget at all. */
	if (call->wait->money.skipped_line && call_may_queue_for_money(call))
		return capacity_note_money(call, call->wait->money.skipped_line, NEED_ROOM);
	if (!line || (call->budget.state > RESERVATION_REST && call->budget.run_refused))
		line = call->budget.run_refused ? line_of_run(call) : line_of_tightest(call, &room);
	note_wait(call, candidate, line, call->base.limits.key.ask.nusd); /* it has taken what was left */
	if (!line || !call_may_queue_for_money(call))
		return pause_for_money(call, candidate);
	return wait_for_room(
		call, candidate, line, call->budget.state >= RESERVATION_REST ? extension->reachable_nusd : INT64_MAX);
}

static void count_refusal(const struct call *call)
{
	const struct limit_request *key = &call->limits.key;

	if (key->asked && !call->limits.is_undecided && key->answer.over_budget)
		limit_count_over_budget(key);
}

/* Returns the refusal of the call's budgets. NULL: its run has refused the call. */
static const struct budget_refusal *refusal_of(const struct model_call *call)
{
	const struct limit_request *key = &call->base.limits.key;

	if (money_is_refused_by_run(&call->base))
		return NULL;
	return key->admitted ? &call->limits.extension.refusal : &key->answer.budget;
}

/* Returns the queue's line for the budget or run that has refused the call, or 0 unless the refusal is temporary. */
static uint64_t refusing_line(const struct model_call *call)
{
	if (!money_is_refused_for_now(&call->base))
		return 0;
	return refusal_of(call) ? line_of_refusal(call, refusal_of(call)) : line_of_run(call);
}

/* Only a refusal tells of other nodes' batches. */
static int64_t idle_at_refusal_nusd(const struct model_call *call)
{
	const struct budget_refusal *refusal = refusal_of(call);

	return refusal && refusal->batches_nusd ? budget_refusal_idle_nusd(refusal) : INT64_MAX;
}

/* Returns what was left in the account that has refused the call. */
static int64_t left_at_refusal_nusd(const struct model_call *call)
{
	const struct budget_refusal *refusal = refusal_of(call);

	return refusal ? budget_refusal_unspent_nusd(refusal) - refusal->reserved_nusd
		       : call_run_room(&call->base).left_nusd;
}

enum call_step money_wait_or_refuse(struct model_call *call)
{
	const struct candidate *first = &call->plan.candidates[0];
	uint64_t line = refusing_line(call);

	if (!line || !call_may_queue_for_money(call) || !fits_when_idle(call, idle_at_refusal_nusd(call)) ||
		!capacity_open_money_wait(call)) {
		count_refusal(&call->base);
		return CALL_REFUSE;
	}
	note_wait(call, first, line, left_at_refusal_nusd(call));
	return wait_for_room(call, first, line, idle_at_refusal_nusd(call));
}
