/* CALL_QUEUE: parks a call that lacks room, and sends it back to its plan at its turn. */
#include "route/serve/model/queue/queue.h"

#include "core/seeded_hash.h"
#include "route/content/stored/conversation.h"
#include "route/serve/call/changes.h"
#include "route/serve/call/revocation.h"
#include "route/serve/model/billing/prompt_count.h"
#include "route/serve/model/response/response.h"
#include "route/serve/model/routing/capacity.h"
#include "route/serve/request/held.h"

#include <errno.h>

/* The real tokens replace the estimate, so it only has to keep a key from taking all free places at once. */
enum { ESTIMATED_OUTPUT_TOKENS = 256 };

/* ---- parking ---- */

static bool can_be_kept_alive(const struct model_call *call)
{
	const struct conversation *conversation = call->payload.conversation;

	return call->payload.stream && call->request->settings->http.keepalive_ns &&
	       !(conversation && conversation->background);
}

/*
 * Returns when to wake a waiting call: at its deadline, or earlier for the first keep-alive while it waits for money.
 */
static uint64_t next_alarm_ns(const struct model_call *call)
{
	const struct call_wait *wait = call->wait;
	uint64_t silence_ns = MAX(MONEY_STAGE_NS, call->request->settings->http.keepalive_ns);

	if (!wait->money.is_lacking || wait->money.keeps_alive || !can_be_kept_alive(call))
		return wait->ticket.deadline_ns;
	return MIN(wait->money.since_ns + silence_ns, wait->ticket.deadline_ns);
}

/* Lets the call sleep until its turn or its deadline. Its bytes go on counting in request->held. */
static void park(struct model_call *call)
{
	struct call_wait *wait = call->wait;

	wait->parked_ns = request_now_ns(call->request);
	if (!call->attempts.count)
		call->base.overhead_ns += wait->parked_ns - call->payload.complete_ns;
	wait->parked = true;
	if (list_empty(&wait->link)) {
		list_append(&call->shard->waits, &wait->link);
		metric_add(&call->shard->metrics.queued, 1);
	}
	timer_arm(request_timers(call->request), &wait->deadline, next_alarm_ns(call));
	if (call->payload.json != call->request->worker->json)
		payload_close_parser(&call->payload);
	if (!wait->money.keeps_alive)
		client_stream_pause(call); /* a keep-alive would take the status from the refusal */
}

/* Ends the call's sleep, and adds the time to its receipt. The provider's timeouts count from here. */
static void unpark(struct model_call *call)
{
	struct call_wait *wait = call->wait;

	if (!wait->parked)
		return;
	wait->parked = false;
	call->payload.complete_ns = request_now_ns(call->request);
	call->base.receipt.queued_ns += call->payload.complete_ns - wait->parked_ns;
	timer_disarm(request_timers(call->request), &wait->deadline);
}

/* Stops counting the call as waiting. A call is shown as waiting also while it tries, since most tries find no room. */
static void unlist(struct model_call *call)
{
	if (list_empty(&call->wait->link))
		return;
	list_remove(&call->wait->link);
	metric_add(&call->shard->metrics.queued, (uint64_t)-1);
}

/* ---- joining ---- */

static void on_deadline(struct timer *timer)
{
	struct call_wait *wait = container_of(timer, struct call_wait, deadline);

	if (request_postpones(wait->call->request, timer))
		return;
	if (next_alarm_ns(wait->call) < wait->ticket.deadline_ns) {
		wait->money.keeps_alive = true;
		timer_arm(request_timers(wait->call->request), timer, wait->ticket.deadline_ns);
		client_stream_keep_alive(wait->call);
		return;
	}
	wait->over = true;
	call_wake(&wait->call->base, CALL_QUEUE);
}

/* Wakes the call with its turn or its refusal. A key may have ended since the shard last checked its calls. */
static void on_replied(struct call_wait *wait)
{
	struct call *base = &wait->call->base;
	uint64_t now_ns = shard_now_ns(wait->home);

	if (wait->over || base->step != CALL_QUEUE)
		return;
	wait->has_turn = wait->turn_entry >= 0;
	wait->over = !wait->has_turn;
	if (wait->over && wait->room_ns > now_ns)
		base->error.retry_after_s = (uint32_t)((wait->room_ns - now_ns + NS_PER_S - 1) / NS_PER_S);
	revocation_check(base);
	call_wake(base, CALL_QUEUE);
}

/* Returns the queue's id for a name, or 0 for NULL. The kind is hashed too, since different kinds may share a name. */
static uint64_t id_in_queue(const struct services *services, enum tenant_kind kind, const char *name)
{
	return name ? seeded_hash(services->sketch_seed + kind, slice_of_string(name)) | 1 : 0;
}

/* Fills in the call's ticket for the queue. False: the owner shard has not started yet. */
static bool join(struct model_call *call)
{
	struct request *request = call->request;
	const struct services *services = request->worker->services;
	struct call_wait *wait = call->wait;
	struct queue_ticket *ticket = &wait->ticket;

	wait->owner = atomic_load(&services->workers[0]);
	if (!wait->owner)
		return false;
	wait->call = call;
	wait->home = request->worker->shard;
	wait->replied = on_replied;
	wait->joined = true;
	list_init(&wait->link);
	timer_init(&wait->deadline, on_deadline);
	ticket->workspace = id_in_queue(services, TENANT_WORKSPACE, request->key->workspace);
	ticket->team = id_in_queue(services, TENANT_TEAM, request->key->team);
	ticket->team ^= ticket->team ? ticket->workspace << 1 : 0; /* an id may be taken again in another workspace */
	ticket->key = id_in_queue(services, TENANT_KEY, request->key->id);
	ticket->person = id_in_queue(services, TENANT_PERSON, request->person ? request->person->user : NULL);
	ticket->granted_weight = key_granted_weight(request->key);
	ticket->weight = MAX(request->key->queue_weight, 1);
	/* The other half is for the caller's colleagues. */
	ticket->caller_bytes_max = held_bytes_share(services->held, team_held_owner(services, request->key).id) / 2;
	ticket->arrived_ns = request->received_ns;
	ticket->estimated_tokens = payload_tokens_by_size(&call->payload) +
				   (payload_wants_text(&call->payload) ? ESTIMATED_OUTPUT_TOKENS : 0);
	request_hold(request);
	return true;
}

static bool room_comes_in_time(const struct queue_ticket *ticket, uint64_t now_ns)
{
	for (const struct queue_entry *entry = ticket->entries; entry < ticket->entries + ticket->entry_count; entry++)
		if (entry->need != NEED_NONE && MAX(entry->room_ns, now_ns) < ticket->deadline_ns)
			return true;
	return false;
}

static bool can_start_over(const struct model_call *call)
{
	return call_can_start_over(call) &&
	       call->attempts.count - call->wait->throttled_count < call->request->settings->routing.max_attempts;
}

/*
 * Gives earlier attempts their own copies of their candidates. The next plan takes the place of the one that earlier
 * attempts point into. False: out of memory.
 */
static bool keep_candidates(struct model_call *call)
{
	for (struct attempt *attempt = call->payload.attempts; attempt; attempt = attempt->earlier) {
		struct candidate *copy;

		if ((uintptr_t)attempt->candidate - (uintptr_t)&call->plan >= sizeof(call->plan))
			break; /* it and those before it have their copies */
		copy = arena_alloc(&call->request->arena, sizeof(*copy));
		if (!copy)
			return false;
		*copy = *attempt->candidate;
		attempt->candidate = copy;
	}
	return true;
}

static enum call_step refuse(struct model_call *call)
{
	struct call_wait *wait = call->wait;

	wait->over = true;
	if (wait->joined)
		unpark(call);
	return wait->refusal;
}

static enum call_step refuse_draining(struct model_call *call)
{
	return call_refuse(&call->base, api_error_draining());
}

static enum call_step wait_in_line(struct model_call *call)
{
	limits_give_back(call);
	park(call);
	if (!call->wait->ticket.bytes) /* Parking has freed its parser, and the owner has yet to see the ticket. */
		call->wait->ticket.bytes = call->request->held.bytes;
	call->wait->has_turn = false;
	owner_ask_turn(call->wait);
	return CALL_WAIT;
}

static void leave_queue(struct model_call *call, uint64_t used_tokens)
{
	unpark(call);
	unlist(call);
	call->wait->over = true;
	call->wait->used_tokens = used_tokens;
	owner_tell_left(call->wait);
}

/* Leaves the queue and gives the call a new ticket, since the owner still uses the old one. False: out of memory. */
static bool renew_ticket(struct model_call *call)
{
	const struct call_wait *old = call->wait;
	struct call_wait *wait = arena_zalloc(&call->request->arena, sizeof(*wait));

	if (!wait)
		return false;
	wait->throttled_count = old->throttled_count;
	wait->room_deadline_ns = old->room_deadline_ns;
	wait->money = old->money;
	if (old->joined)
		leave_queue(call, 0);
	call->wait = wait;
	return true;
}

/*
 * Takes a call that lacks money out of its other lines. There it would hold back the caller's later calls, which may be
 * of users or runs that have money. False: out of memory.
 */
static bool leave_other_lines(struct model_call *call)
{
	const struct queue_ticket *old = &call->wait->ticket;

	if (old->entry_count == 1)
		return true;
	if (!renew_ticket(call))
		return false;
	for (const struct queue_entry *entry = old->entries; entry < old->entries + old->entry_count; entry++)
		if (entry->need != NEED_NONE)
			capacity_note_money(call, entry->line, entry->need);
	return true;
}

static enum call_step wait_for_money(struct model_call *call)
{
	struct call_wait *wait = call->wait;
	uint64_t first_stage_ns = can_be_kept_alive(call) ? MONEY_STREAM_STAGE_NS : MONEY_STAGE_NS;

	if (wait->money.is_behind_lone_call)
		first_stage_ns = MONEY_WAIT_NS;
	wait->ticket.deadline_ns =
		wait->money.since_ns + (wait->money.stage == MONEY_FOR_MODEL ? first_stage_ns : MONEY_WAIT_NS);
	wait->refusal = CALL_REFUSE;
	if (atomic_load(&call->request->worker->services->draining))
		return refuse_draining(call);
	if (!keep_candidates(call))
		return call_refuse_memory(&call->base);
	if (!wait->joined && !join(call))
		return limits_refuse_unasked(&call->base, -EAGAIN);
	call->base.error = (struct api_error){0}; /* it tries once more before it is refused */
	return wait_in_line(call);
}

enum call_step step_queue(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct call_wait *wait = call->wait;
	const struct request *request = call->request;

	if (!capacity_is_lacking(call))
		return CALL_NEXT; /* on its way from the caches to its plan */
	if (wait->money.is_lacking)
		return leave_other_lines(call) ? wait_for_money(call) : call_refuse_memory(base);
	if (!wait->room_deadline_ns)
		wait->room_deadline_ns = request_now_ns(request) + request_max_wait_ms(request) * NS_PER_MS;
	wait->ticket.deadline_ns = wait->room_deadline_ns;
	if (!room_comes_in_time(&wait->ticket, request_now_ns(request)) || !can_start_over(call) ||
		atomic_load(&request->worker->services->draining) || !keep_candidates(call))
		return refuse(call);
	if (!wait->joined && !join(call))
		return refuse(call);
	return wait_in_line(call);
}

/* ---- the turn ---- */

/* Clears what the plan, the price and the limits of the last try have left. */
static void start_over(struct model_call *call)
{
	const struct call_budget *budget = &call->budget;
	uint64_t cap_tokens = budget->answer_count && payload_wants_text(&call->payload) ? budget->endpoint_cap_tokens
											 : budget->output_cap_tokens;
	struct money_wait *money = &call->wait->money;

	money->try_count += money->is_lacking;
	money->is_lacking = money->is_behind_lone_call = false;
	money->skipped_line = 0;
	money->earlier_attempts = call->attempts.count;
	money->has_queried |= money->since_ns && call->body.count && call->body.count->query;
	call->budget = (struct call_budget){.output_cap_tokens = cap_tokens,
		.counted = money->has_queried ? budget->counted : (struct counted_bound){0}};
	call->body.prompt = (struct prompt_bound){0};
	call->body.side = (struct side_bound){0};
	call->body.count = NULL;
	call->choice.ranked_count = 0;
	call->attempts.next_candidate = 0;
	call->attempts.excused_count = call->wait->throttled_count;
	call->attempts.repeat = NULL;
	call->base.limits.key.asked = false;
	call->base.limits.address = NULL;
	call->base.limits.uncached = NULL;
	capacity_forget(call);
}

enum call_step wait_take_settings(struct model_call *call)
{
	enum call_step next;

	if (!changes_are_due(&call->base))
		return CALL_NEXT;
	next = changes_take(&call->base);
	if (!call_is_cached(call)) /* its plan chooses again */
		call->choice = (struct call_choice){.place = call->choice.place};
	return next;
}

/* Once a new day has begun in one of its budgets, the call counts as one of that day. */
static void follow_midnight(struct call *call)
{
	const struct limit_subject *subject = call->limits.key.subject;
	const uint64_t wall_ns = MAX(shard_wall_ns(call->request->worker->shard), call_wall_ns(call));

	for (unsigned i = 0; subject && i < subject->budget_count; i++)
		if (budget_day(subject->budgets[i].meter, BUDGET_DAILY, budget_moment(wall_ns)) !=
			budget_day(subject->budgets[i].meter, BUDGET_DAILY, call_moment(call)))
			call->postponed_ns = wall_ns - call->request->received_wall_ns;
}

static enum call_step try_again(struct model_call *call)
{
	enum call_step next;

	follow_midnight(&call->base);
	start_over(call);
	next = wait_take_settings(call);
	return next == CALL_NEXT && call_is_cached(call) ? CALL_PRICE : next;
}

static enum call_step end_money_stage(struct model_call *call)
{
	if (!renew_ticket(call))
		return call_refuse_memory(&call->base);
	call->wait->money.stage =
		call->wait->money.is_behind_lone_call ? MONEY_NOT_AT_ALL : call->wait->money.stage + 1;
	return try_again(call);
}

/*
 * Whether a call that has tried many times for money has to wait for its next retry time. Each try takes memory of the
 * request, and in a busy budget some call ends all the time.
 */
static bool tries_too_often(const struct model_call *call)
{
	enum { PROMPT_TRIES = 64 };
	const struct call_wait *wait = call->wait;

	return wait->money.is_lacking && wait->money.try_count > PROMPT_TRIES &&
	       request_now_ns(call->request) < wait->ticket.entries[wait->turn_entry].retry_ns;
}

enum call_step step_queue_woken(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct call_wait *wait = call->wait;

	if (wait->over && wait->money.is_lacking)
		return wait->returning_count ? CALL_WAIT : end_money_stage(call);
	if (wait->over)
		return refuse(call);
	if (!wait->has_turn || wait->returning_count)
		return CALL_WAIT;
	if (tries_too_often(call) || capacity_is_still_lacking(call, (unsigned)wait->turn_entry)) {
		wait->has_turn = false;
		owner_ask_turn(wait);
		return CALL_WAIT;
	}
	unpark(call);
	wait->entries[wait->turn_entry].had_turn = true;
	return try_again(call);
}

void wait_begin_call(struct model_call *call, const struct candidate *candidate)
{
	struct call_wait *wait = call->wait;

	money_end_wait(call);
	if (!wait->has_turn)
		return;
	wait->has_turn = false;
	unlist(call);
	wait->begun_entries = capacity_taken_entries(call, candidate) | money_taken_entries(call);
	wait->ticket.reserved_tokens = capacity_reserved_tokens(call);
	owner_tell_begun(wait);
	for (unsigned i = 0; i < wait->ticket.entry_count; i++)
		wait->entries[i].had_turn = false; /* a further attempt is a new claim on room */
}

/* ---- the end ---- */

/*
 * Takes the call out of the queue, and reports its tokens. A call without any, as for an image, reports its estimate.
 */
void wait_end(struct model_call *call)
{
	const struct usage *usage = &call->base.charge.usage;
	struct call_wait *wait = call->wait;
	uint64_t tokens = usage->prompt_tokens + usage->completion_tokens;

	timer_disarm(request_timers(call->request), &wait->money_pause);
	money_end_wait(call);
	if (wait->joined)
		leave_queue(call, tokens ? tokens : wait->ticket.estimated_tokens);
	if (wait->joined || wait->money.since_ns)
		histogram_record(&call->shard->metrics.queued_ns, call->base.receipt.queued_ns);
	if (wait->money.has_queried && call->base.outcome == OUTCOME_SERVED)
		count_query_refund(call);
}

void wait_drain(struct model_shard *shard)
{
	list_for_each_safe (wait, &shard->waits, struct call_wait, link) {
		if (!wait->parked) /* it will not park again */
			continue;
		refuse_draining(wait->call);
		wait->money.is_lacking = false;
		wait->over = true;
		call_wake(&wait->call->base, CALL_QUEUE);
	}
}
