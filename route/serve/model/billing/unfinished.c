#include "route/serve/model/billing/unfinished.h"

#include "route/serve/model/billing/booking.h"
#include "route/serve/model/billing/estimate.h"
#include "route/serve/model/state/cache.h"
#include "route/serve/model/billing/billing.h"
#include "route/serve/model/billing/cost.h"
#include "route/serve/attempt/trace.h"
#include "route/serve/attempt/upstream_model.h"
#include "route/serve/model/billing/prompt_count.h"
#include "route/serve/model/billing/prompt_guess.h"
#include "route/serve/model/billing/prompt_turn.h"
#include "route/serve/model/billing/reservation.h"
#include "route/serve/model/billing/savings.h"
#include "route/serve/model/billing/service_tier.h"
#include "route/serve/model/billing/unaccounted.h"
#include "route/metering/money/hourly.h"
#include "route/content/stored/idempotency.h"
#include "route/serve/attempt/timeouts.h"
#include "route/serve/call/interim.h"

#include <sys/param.h>

/* ---- the estimate ---- */

/* Caps an estimate at the worst case, unless the client received the content: that is charged in full. */
static void cap_estimate(
	const struct model_call *call, const struct attempt *attempt, struct cost *cost, struct cost_items *items)
{
	int64_t most_nusd = call->bill.earlier.cost.total_nusd + call->base.limits.key.ask.nusd +
			    attempt->candidate->unreserved_nusd;
	bool delivered = attempt->committed && !(attempt->state == ATTEMPT_FAILED && attempt->failure.too_large);

	if (attempt->usage.estimated && !delivered && attempt->candidate->most_nusd && worst_case_matters(call))
		*cost = hourly_cap(*cost, most_nusd, items);
}

/* Prefers the provider's earlier count to an estimate. A file that has come since is bounded only by the window. */
static void use_earlier_count(const struct model_call *call, struct attempt *attempt)
{
	const struct counted_bound *counted = &call->budget.counted;
	uint64_t *tokens = &attempt->notes.prompt_estimate;

	if (attempt->usage.present || attempt->notes.items || attempt->long_answer ||
		!prompt_is_counted_for(call, attempt->candidate))
		return;
	attempt_count_usage(attempt); /* makes the estimate, from which the charge counts again */
	if (*tokens < counted->likely_tokens || counted->tokens < price_window_tokens(call, attempt->candidate))
		*tokens = MIN(counted->likely_tokens, attempt->candidate->bound_tokens);
}

/* Gives an attempt without usage the tier, speed and place of its request, since it was most likely served as asked. */
static void assume_asked_way(const struct model_call *call, struct attempt *attempt)
{
	const struct way asked =
		way_or(call->body.prompt.way, call->body.turn ? call->body.turn->way : (struct way){0});

	if (!attempt->usage.present && way_pack(asked))
		attempt->usage.way = way_or(attempt->usage.way, service_tier_as_sent(call, attempt->candidate, asked));
}

static void estimate_usage(const struct model_call *call, struct attempt *attempt)
{
	assume_asked_way(call, attempt);
	use_earlier_count(call, attempt);
	attempt_count_unfinished_usage(attempt);
}

void unfinished_charge(struct model_call *call, struct attempt *attempt)
{
	estimate_usage(call, attempt);
	if (call->body.turn)
		prompt_guess_usage(call, attempt);
	bill_charge(call, attempt);
	cap_estimate(call, attempt, &call->base.charge.cost, &call->base.receipt.items);
}

void unfinished_charge_earlier(struct model_call *call, struct attempt *attempt)
{
	unfinished_charge(call, attempt);
	bill_note_charge(call, INPUT_EARLIER_CHARGE, attempt);
	if (call->request->trace)
		trace_note_cost(attempt, call->base.charge.cost.total_nusd - call->bill.earlier.cost.total_nusd);
	if (attempt->state != ATTEMPT_FAILED) /* it lost a hedge */
		call->base.receipt.routing_cost_nusd +=
			savings_unmarked_nusd(&call->base.charge) - savings_unmarked_nusd(&call->bill.earlier);
	bill_keep_charge(call);
}

void unfinished_leave_uncharged(struct model_call *call, const struct attempt *attempt)
{
	if (!attempt_may_be_billed(attempt) && !attempt_was_hung_up_on(attempt))
		return;
	call->base.charge = call->bill.earlier;
	cost_items_take_back(&call->base.receipt.items);
	bill_mark_incomplete(call, attempt);
	bill_keep_charge(call);
}

/* ---- a crash ---- */

/* Every call pays for this estimate, so it reads none of the prompt. 0: the prompt is light, and has to be read. */
static uint64_t quick_prompt_tokens(const struct model_call *call)
{
	const struct prompt_bound *prompt = &call->body.prompt;

	if (call->body.turn && !prompt->unbounded.data)
		return MAX(call->body.turn->tokens, 1);
	if ((prompt->files || prompt->unbounded.data) && payload_is_light(&call->payload))
		return 0;
	return prompt->messages ? prompt_bound_estimate(prompt) : call->payload.body.size / USAGE_BYTES_PER_TOKEN + 1;
}

/* Works out what unfinished_charge() would charge now, and leaves the attempt as it was. */
static void charge_so_far(
	const struct model_call *call, struct attempt *attempt, struct charge *charge, struct receipt *receipt)
{
	const struct usage usage = attempt->usage;
	const struct usage_notes notes = attempt->notes;
	const uint64_t ended_ns = attempt->whole.ended_ns;
	const uint64_t most_tokens = attempt->candidate->bound_tokens ? attempt->candidate->bound_tokens : UINT64_MAX;

	if (!notes.prompt_estimate)
		attempt->notes.prompt_estimate = MIN(quick_prompt_tokens(call), most_tokens);
	estimate_usage(call, attempt);
	if (call->body.turn)
		prompt_guess_usage_so_far(call, attempt);
	attempt_count_usage(attempt);
	cost_items_take_back(&receipt->items);
	bill_sum(call, attempt, bill_cost(call, attempt, &receipt->items), charge, &receipt->items);
	if (receipt->items.count)
		receipt->service_tier = price_tier_name(cost_own_price(attempt), attempt->usage.way.tier);
	attempt->usage = usage;
	attempt->notes = notes;
	attempt->whole.ended_ns = ended_ns;
}

static bool has_ended(const struct attempt *attempt)
{
	return attempt->state == ATTEMPT_FAILED || attempt->state == ATTEMPT_CANCELLED;
}

/* During a hedge, the other attempt counts as an earlier one that is booked, for this receipt alone. */
static void keep_interim(struct model_call *call, struct attempt *attempt)
{
	const struct candidate *candidate = attempt->candidate;
	struct attempt *other = attempt == call->attempts.latest ? call->attempts.rival : call->attempts.latest;
	const struct charge earlier = call->bill.earlier;
	struct charge charge = call->base.charge;
	struct receipt receipt;

	call_begin_interim(&call->base, &receipt);
	if (call->base.receipt.items.kept_count || has_ended(attempt))
		receipt.items = call->base.receipt.items;
	if (other && attempt_is_running(other) && attempt_may_be_billed(other) && !has_ended(attempt)) {
		charge_so_far(call, other, &charge, &receipt);
		bill_list_charge(call, other,
			call->bill.rival ? &call->bill.rival->held.request : &call->base.limits.key, &charge,
			&receipt.earlier_charges);
		cost_items_keep(&receipt.items);
		call->bill.earlier = charge;
	}
	if (!has_ended(attempt)) {
		charge_so_far(call, attempt, &charge, &receipt);
		cap_estimate(call, attempt, &charge.cost, &receipt.items);
	}
	receipt.stream = call->payload.stream;
	receipt.requested_model = call->model_name;
	receipt.provider = slice_of_string(candidate->provider->name);
	receipt.model = slice_of_string(candidate->model->id);
	receipt.upstream_model = attempt_upstream_model(attempt);
	receipt.credential = candidate->credential ? slice_of_nonempty(candidate->credential->name) : SLICE_NONE;
	receipt.provider_request_id = attempt->from_head.request_id;
	receipt.hosted = candidate->model->hosted;
	receipt.paid_by_caller = call_is_paid_by_caller(call);
	receipt.list_nusd = charge.list_nusd;
	call_keep_interim(&call->base, &receipt, &charge);
	call->bill.earlier = earlier;
}

/* The pauses grow by a sixteenth of the attempt's time, so a long call costs few more writes than a short one. */
static void renew_interim(struct timer *timer)
{
	struct model_call *call = container_of(timer, struct model_call, bill.interim_timer);
	const uint64_t now_ns = request_now_ns(call->request);
	struct attempt *attempt;

	if (request_postpones(call->request, timer) || !call_is_open(&call->base))
		return;
	attempt = call->attempts.latest;
	if (!attempt || !attempt_is_running(attempt))
		return;
	if (attempt_may_be_billed(attempt))
		keep_interim(call, attempt);
	timer_arm(
		request_timers(call->request), timer, now_ns + MAX((now_ns - attempt->whole.begun_ns) / 16, NS_PER_S));
}

void unfinished_note_start(struct model_call *call, struct attempt *attempt)
{
	struct timer *timer = &call->bill.interim_timer;

	attempt->whole.begun_ns = request_now_ns(call->request);
	call->bill.interim_bytes = 0;
	if (api_traits[call->payload.api].counts)
		return;
	keep_interim(call, attempt);
	if (!timer_armed(timer))
		timer_init(timer, renew_interim);
	timer_arm(request_timers(call->request), timer, attempt->whole.begun_ns + 2 * NS_PER_S);
}

void unfinished_note_output(struct model_call *call, struct attempt *attempt)
{
	enum { STEP_BYTES_MIN = 2048, STEP_PARTS = 16 };

	call->bill.interim_bytes = attempt->output_bytes + MAX(attempt->output_bytes / STEP_PARTS, STEP_BYTES_MIN);
	if (attempt->usage.present || attempt->output_bytes >= STEP_BYTES_MIN)
		keep_interim(call, attempt);
}

void unfinished_note_now(struct model_call *call)
{
	struct attempt *attempt = call->attempts.latest;

	if (call->inputs.replayed || api_traits[call->payload.api].counts)
		return;
	if (attempt && (!has_ended(attempt) || call->bill.earlier.cost.total_nusd))
		keep_interim(call, attempt);
	else
		call_drop_interim(&call->base);
}

/* ---- the wait ---- */

/*
 * A model that has sent nothing, and is not known to reason for minutes, gets only the usual timeouts, and a stop waits
 * for no call that is read on. A call that is in the way of others is ended after WAIT_IN_THE_WAY_NS. A key or a person
 * gets that three times in a row, and then once in eight hours.
 */
#define WAIT_MAX_NS (3600 * NS_PER_S)
#define WAIT_IN_THE_WAY_NS (5 * NS_PER_S)

/* The wait pins the request's head and body, which the attempt still reads. */
struct usage_wait {
	struct list link; /* in shard->usage_waits */
	struct timer timer;
	struct model_call *call;
	bool (*is_awaited)(const struct model_call *call);
	uint64_t begun_ns;
	uint64_t written_tokens, unseen_tokens; /* of the attempt, when its client left */
	_Atomic uint8_t *aside_count;           /* its caller's; NULL: the call counts in its limits of concurrency */
	_Atomic int64_t *abandoned_nusd; /* what such calls hold of its tightest account; NULL: it never gives way */
	int64_t held_nusd;               /* its own part of that */
	bool is_due;                     /* the timer ends the wait */
	bool is_over;                    /* the gateway hangs up */
	bool ended;                      /* the call no longer needs the pin */
};

/*
 * Whether to hang up for calls that wait for money, since abandoned calls hold over half of it. A node of a cluster
 * sees only its own part of those. An estimate may be far too low, and here the caller can bring it about, so it has a
 * ration.
 */
static bool gives_way(const struct usage_wait *wait)
{
	enum { RATION_S = 8 * 3600, RATION_BURST = 3 };
	struct model_call *call = wait->call;
	const int parts = call->request->settings->cluster.enabled ? 8 : 2;

	return wait->abandoned_nusd && request_now_ns(call->request) >= wait->begun_ns + WAIT_IN_THE_WAY_NS &&
	       *wait->abandoned_nusd > reservation_room(call, call->attempts.latest->candidate).idle_nusd / parts &&
	       wait->is_awaited(call) &&
	       call_take_ration(call, call_first_shard(&call->base)->models->hang_ups_paid_s, RATION_S, RATION_BURST);
}

static bool goes_on(const struct usage_wait *wait)
{
	const struct model_call *call = wait->call;
	const struct attempt *attempt = call->attempts.latest;

	if (wait->is_due || request_now_ns(call->request) >= wait->begun_ns + WAIT_MAX_NS)
		return false;
	if (call->base.step != CALL_AWAIT || !attempt_is_running(attempt))
		return true;
	if (attempt_stops_when_cut(attempt) && !call_is_followed(call) && !unfinished_is_worth_waiting(call, attempt))
		return false;
	return !gives_way(wait);
}

static void watch_wait(struct usage_wait *wait)
{
	const uint64_t now_ns = request_now_ns(wait->call->request);

	timer_arm(request_timers(wait->call->request), &wait->timer,
		now_ns + (now_ns < wait->begun_ns + WAIT_IN_THE_WAY_NS ? NS_PER_S / 8 : NS_PER_S));
}

/* Ends the wait for an attempt's usage. Runs from a timer, since interrupting or unpinning may free the call. */
static void end_wait(struct timer *timer)
{
	struct usage_wait *wait = container_of(timer, struct usage_wait, timer);
	struct model_call *call = wait->call;

	if (request_postpones(call->request, timer))
		return;
	if (goes_on(wait)) {
		watch_wait(wait);
		return;
	}
	if (wait->abandoned_nusd)
		*wait->abandoned_nusd -= wait->held_nusd;
	wait->abandoned_nusd = nullptr;
	if (!wait->ended) { /* a call that has its usage ends by itself */
		wait->is_over = true;
		if (call->base.step == CALL_AWAIT)
			call_interrupt(&call->base, CALL_ABANDON);
		return;
	}
	if (wait->aside_count)
		--*wait->aside_count;
	list_remove(&wait->link);
	http_unpin(call->request->http);
}

static void end_wait_soon(struct usage_wait *wait)
{
	wait->is_due = true;
	timer_arm(request_timers(wait->call->request), &wait->timer, request_now_ns(wait->call->request));
}

void unfinished_end(struct model_call *call)
{
	timer_disarm(request_timers(call->request), &call->bill.interim_timer);
	if (!call->body.usage_wait)
		return;
	call->body.usage_wait->ended = true;
	end_wait_soon(call->body.usage_wait);
}

void unfinished_abort(struct model_shard *shard)
{
	list_for_each (wait, &shard->usage_waits, struct usage_wait, link)
		end_wait_soon(wait);
}

unsigned unfinished_count(const struct model_shard *shard)
{
	unsigned count = 0;

	list_for_each (wait, &shard->usage_waits, struct usage_wait, link)
		count++;
	return count;
}

static bool is_paid_by_the_token(const struct candidate *candidate)
{
	const struct price_settings *price = model_covering_price(candidate->model);

	return price->known && (price->input_pusd || price->output_pusd || candidate->most_nusd) &&
	       !hourly_applies(candidate->provider, candidate->model);
}

void unfinished_look_for_files(struct model_call *call)
{
	struct payload *payload = &call->payload;

	if (call->attempts.latest && payload->json != call->request->worker->json)
		return; /* The request's own parser holds a response that another job has yet to write. */
	if (call->body.prompt.messages || !payload->body.data || payload->body.size >= PROMPT_TURN_BYTES_MIN ||
		!payload_is_chat(payload) || payload_view(payload) < 0)
		return;
	prompt_bound_read(payload->json, payload->api, payload_document(payload).size, &call->body.prompt);
}

static bool has_file(const struct model_call *call)
{
	const struct prompt_bound *prompt = &call->body.prompt;

	return prompt->files || prompt->images || prompt->unbounded.data ||
	       (call->body.turn && call->body.turn->has_file);
}

static bool is_small(const struct model_call *call)
{
	return call->payload.body.size < PROMPT_TURN_BYTES_MIN && !has_file(call);
}

/*
 * Returns how many tokens of the prompt an estimate could miss, or take for cached. Only the window bounds a file, and
 * what the provider's own tools find after its first count.
 */
static uint64_t doubted_tokens(const struct model_call *call, const struct attempt *attempt)
{
	enum { UNKNOWN_WINDOW_TOKENS = 1000000 };
	const uint64_t window_tokens = attempt->candidate->model->context_window;
	const bool is_counted = attempt->usage.present && attempt->usage.prompt_tokens;

	if (attempt->notes.provider_tools == PROVIDER_TOOLS_BEGUN || (has_file(call) && !is_counted))
		return window_tokens ? window_tokens : UNKNOWN_WINDOW_TOKENS;
	return is_counted || is_small(call) ? 0 : call->payload.body.size / USAGE_BYTES_PER_TOKEN;
}

static int64_t usage_nusd(const struct model_call *call, const struct attempt *attempt, struct usage usage)
{
	return price_charge(cost_own_price(attempt), &usage, call->request->received_wall_ns, 0).total_nusd;
}

/* Without a budget, a model of which nothing is known gets no such doubt: it may be on a server of one's own. */
static bool may_have_reasoned(const struct attempt *attempt)
{
	const struct candidate *candidate = attempt->candidate;

	return !attempt_shows_output(attempt) &&
	       (candidate->most_nusd || candidate->deployment->traits.thinking != THINKING_UNKNOWN ||
		       candidate_reasons_for_minutes(candidate));
}

/*
 * Whether the output that nobody reads has so far cost less than an estimate could be wrong: by the doubted prompt, and
 * by half of the output that was unseen when the client left. Where output may be unseen, that is at least a second's
 * worth, for a second. A response in the background never had a reader.
 */
static bool is_doubt_dearer(const struct model_call *call, const struct attempt *attempt)
{
	enum { SECOND_TOKENS = 50 };
	const struct usage_wait *wait = call->body.usage_wait;
	const uint64_t written_tokens = attempt_written_tokens(attempt);
	uint64_t unseen_tokens = attempt_unseen_tokens(attempt), unread_tokens = call->background ? written_tokens : 0;

	if (wait) {
		unread_tokens = written_tokens - MIN(wait->written_tokens, written_tokens);
		unseen_tokens = MIN(unseen_tokens, wait->unseen_tokens);
	}
	if (may_have_reasoned(attempt) && unread_tokens < SECOND_TOKENS &&
		(wait ? request_now_ns(call->request) < wait->begun_ns + NS_PER_S : !call->background))
		return true;
	return usage_nusd(call, attempt, (struct usage){.completion_tokens = unread_tokens}) <
	       usage_nusd(call, attempt,
		       (struct usage){
			       .prompt_tokens = doubted_tokens(call, attempt), .completion_tokens = unseen_tokens / 2});
}

static bool exact_limit_pays(const struct model_call *call, const struct candidate *candidate)
{
	return price_is_hosted(call, candidate) ||
	       (candidate->most_nusd && !settings_estimate(call->request->settings));
}

/*
 * Whether to read on for the usage after the client has left. That is free where the provider bills on. An exact limit
 * would keep more as unaccounted than the further output costs. Speech is priced by its request, and translated
 * embeddings would send further requests.
 */
bool unfinished_is_worth_waiting(const struct model_call *call, const struct attempt *attempt)
{
	const struct payload *payload = &call->payload;
	const struct candidate *candidate = attempt->candidate;

	if (payload->stream && call_is_paid_by_caller(call))
		return false; /* reading on would spend the caller's money, to count what no budget needs */
	if (!attempt_is_running(attempt) || !attempt_may_be_billed(attempt) || !is_paid_by_the_token(candidate))
		return false;
	if (payload_wants_binary(payload) || payload->upload || (attempt->vectors && attempt->translates))
		return false;
	return attempt_has_finished(attempt) || !attempt_stops_when_cut(attempt) || exact_limit_pays(call, candidate) ||
	       is_doubt_dearer(call, attempt);
}

void unfinished_look_again(struct model_call *call, const struct attempt *attempt)
{
	if (attempt_is_running(attempt) && !unfinished_is_worth_waiting(call, attempt))
		end_wait_soon(call->body.usage_wait);
}

/*
 * Whether the workspace may have one more call that waits for its usage. Only calls without a reservation are limited
 * here, since neither connections nor money bound their number.
 */
static bool has_room(const struct model_call *call)
{
	enum { WORKSPACE_WAITS_MAX = 256, WORKSPACE_BYTES_MAX = 64 << 20 }; /* on one shard */
	size_t count = 0, bytes = 0;

	if (call->attempts.latest->candidate->most_nusd)
		return true;
	list_for_each (wait, &call->shard->usage_waits, struct usage_wait, link) {
		if (strcmp(wait->call->request->key->workspace, call->request->key->workspace) != 0)
			continue;
		count++;
		bytes += wait->call->payload.body.size;
	}
	return count < WORKSPACE_WAITS_MAX && bytes < WORKSPACE_BYTES_MAX;
}

/* Counts the reservation as an abandoned call's. Accounts may share a slot, and then give way a little sooner. */
static void count_as_abandoned(struct model_call *call, struct usage_wait *wait)
{
	const struct budget_scope *tightest = reservation_room(call, call->attempts.latest->candidate).tightest;
	uint64_t account;

	if (!tightest && !call_run_has_budget(&call->base))
		return;
	account = tightest ? (uintptr_t)tightest->meter : call_run_hash(&call->base);
	wait->abandoned_nusd =
		&call_first_shard(&call->base)->models->abandoned_nusd[account % (MODEL_CALLER_SLOTS - 3)];
	wait->held_nusd = call->base.limits.key.ask.nusd;
	*wait->abandoned_nusd += wait->held_nusd;
}

static bool begin_wait(struct model_call *call, bool (*is_awaited)(const struct model_call *call))
{
	struct usage_wait *wait = has_room(call) ? arena_alloc(&call->request->arena, sizeof(*wait)) : NULL;

	if (!wait)
		return false;
	*wait = (struct usage_wait){.call = call,
		.is_awaited = is_awaited,
		.begun_ns = request_now_ns(call->request),
		.written_tokens = attempt_written_tokens(call->attempts.latest),
		.unseen_tokens = attempt_unseen_tokens(call->attempts.latest)};
	list_init(&wait->link);
	list_append(&call->shard->usage_waits, &wait->link);
	timer_init(&wait->timer, end_wait);
	call->body.usage_wait = wait;
	/* An exact limit needs the count, and a retry may want the response. */
	if (call->budget.estimates && !unfinished_keeps_replay(call))
		count_as_abandoned(call, wait);
	watch_wait(wait);
	http_pin(call->request->http);
	if (call->base.idempotency && call->payload.stream) /* it is not kept, so a retry need not wait for it */
		idempotency_close(call->base.idempotency);
	if (call->cache && !call->cache->lingers) { /* the response will be cached, and equal calls may follow */
		call->cache->lingers = true;
		http_pin(call->request->http);
	}
	return true;
}

bool unfinished_await_usage(struct model_call *call, bool (*is_awaited)(const struct model_call *call))
{
	struct attempt *attempt = call->attempts.latest;

	if (call->body.usage_wait) /* a keep-alive or content has overwritten the status */
		call->request->status = STATUS_CLIENT_GONE;
	if (!attempt || call->request->internal || call->shard->aborting || call->attempts.rival ||
		(call->body.usage_wait && call->body.usage_wait->is_over))
		return false;
	unfinished_look_for_files(call);
	if (!unfinished_is_worth_waiting(call, attempt) || (!call->body.usage_wait && !begin_wait(call, is_awaited)))
		return false;
	timer_disarm(request_timers(call->request), &call->attempts.hedge_timer);
	attempt_read_on(attempt);
	attempt_resume(attempt, PAUSE_CLIENT);
	return true;
}

bool unfinished_step_aside(struct model_call *call)
{
	enum { CALLER_ASIDE_MAX = 8 };
	_Atomic uint8_t *count = &call_first_shard(&call->base)->models->aside_counts[call_caller_slot(call)];
	uint8_t seen = *count;

	do {
		if (call->body.usage_wait->aside_count || seen == CALLER_ASIDE_MAX)
			return false;
	} while (!atomic_compare_exchange_weak(count, &seen, seen + 1));
	call->body.usage_wait->aside_count = count;
	return true;
}

bool unfinished_keeps_replay(const struct model_call *call)
{
	return call->body.usage_wait && call->base.idempotency && !call->payload.stream;
}

enum call_step unfinished_take_usage(struct model_call *call)
{
	if (call->cache || unfinished_keeps_replay(call))
		return CALL_NEXT;
	bill_charge(call, call->attempts.latest);
	return CALL_ABANDON;
}
