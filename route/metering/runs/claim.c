/*
 * A run's money must cover a call's reservation as if it had no free tokens. The model calls that the semantic cache
 * makes for a call count in max_calls, and MCP requests other than tool calls do not. A call takes a second round trip
 * if the run cannot pay for its whole output, or if its reservation grows later.
 */
#include "route/metering/runs/claim.h"

#include "core/kconfig.h"

#include <assert.h>
#include <sys/param.h>

enum { CONFLICTS_MAX = 8, MS_PER_MILLI_MINUTE = 60, MS_PER_S = 1000 };

#define PAUSE_MAX_NS NS_PER_S
#define TABLE_PAUSE_NS (500 * NS_PER_MS) /* while other nodes make their tables, which are large files */

static struct shard *shard_of(const struct run_claim *claim)
{
	return claim->exchange.shard;
}

static uint32_t now_s(const struct run_claim *claim)
{
	return (uint32_t)(shard_wall_ns(shard_of(claim)) / NS_PER_S);
}

static bool is_clustered(const struct run_claim *claim)
{
	return CONFIG(CLUSTER) && claim->exchange.cluster;
}

/* ---- judging ---- */

/* Reads the run's totals, without what this claim is trying. */
static void read_totals(struct run_claim *claim)
{
	struct run_totals *totals = &claim->totals;

	*totals = run_table_read(claim->exchange.table, &claim->exchange.id, now_s(claim));
	totals->taken.nusd = MAX(totals->taken.nusd - claim->tried.nusd, totals->used.nusd);
	totals->taken.calls = MAX(totals->taken.calls - claim->tried.calls, totals->used.calls);
}

/* What a dead node holds counts as spent: no call waits for it, so a token limit must not include it either. */
static struct budget_room room_beside(const struct run_claim *claim, int64_t taken_nusd)
{
	int64_t used_nusd = claim->totals.used.nusd, unspent_nusd = MAX(claim->bounds->budget_nusd - used_nusd, 0);
	int64_t reserved_nusd = taken_nusd - used_nusd;
	int64_t idle_nusd = MAX(unspent_nusd - MIN(claim->exchange.stranded_nusd, reserved_nusd), 0);

	return (struct budget_room){
		.left_nusd = MAX(unspent_nusd - reserved_nusd, 0), .idle_nusd = idle_nusd, .unspent_nusd = idle_nusd};
}

static int64_t left_nusd(const struct run_claim *claim)
{
	return room_beside(claim, claim->totals.taken.nusd).left_nusd;
}

struct budget_room run_claim_room(struct run_claim *claim)
{
	if (run_table_is_mapped(claim->exchange.table))
		read_totals(claim);
	return room_beside(claim, claim->totals.taken.nusd);
}

/*
 * Whether the run has passed its max_minutes. The start is known to the second, and the run gets the rest of that
 * second.
 */
static bool is_over(const struct run_claim *claim)
{
	int64_t age_ms = (int64_t)(shard_wall_ns(shard_of(claim)) / NS_PER_MS) -
			 ((int64_t)claim->totals.started_s + 1) * MS_PER_S;

	return claim->bounds->minutes_max_milli &&
	       age_ms >= (int64_t)claim->bounds->minutes_max_milli * MS_PER_MILLI_MINUTE;
}

static bool has_money(const struct run_claim *claim, int64_t taken_nusd, int64_t nusd)
{
	if (!nusd) /* A call that costs nothing does not wait for one that runs alone. */
		return claim->totals.used.nusd <= claim->bounds->budget_nusd;
	if (claim->ask.may_run_alone)
		nusd = budget_lone_claim_nusd(room_beside(claim, taken_nusd).idle_nusd, claim->held.nusd, nusd);
	return taken_nusd <= claim->bounds->budget_nusd - nusd;
}

/* Whether `amount` fits beside `taken`. A call that was admitted may go on past the run's time. */
static enum run_verdict judge(const struct run_claim *claim, struct run_amount taken, struct run_amount amount)
{
	const struct run_settings *bounds = claim->bounds;

	if (amount.calls && is_over(claim))
		return RUN_OUT_OF_TIME;
	if (amount.calls && bounds->calls_max && taken.calls + amount.calls > bounds->calls_max)
		return RUN_OUT_OF_CALLS;
	if (bounds->budget_nusd >= 0 && !has_money(claim, taken.nusd, amount.nusd))
		return RUN_OUT_OF_MONEY;
	return RUN_GRANTED;
}

static int64_t flexible_nusd(const struct run_claim *claim)
{
	const struct budget_room room = room_beside(claim, claim->totals.taken.nusd);

	if (is_clustered(claim) &&
		budget_waits_for_most(room.left_nusd, room.idle_nusd, claim->held.nusd, claim->ask.nusd))
		return 0;
	return MIN(claim->ask.nusd, room.left_nusd);
}

/* Sets what to claim, and returns the verdict that it would get beside `taken`. */
static enum run_verdict choose(struct run_claim *claim, struct run_amount taken, struct run_amount *amount)
{
	const struct run_ask *ask = &claim->ask;
	enum run_verdict verdict = RUN_GRANTED;

	*amount = (struct run_amount){ask->is_flexible ? flexible_nusd(claim) : ask->nusd, !claim->held.calls};
	if (!ask->price_count)
		return judge(claim, taken, *amount);
	for (claim->chosen = 0; claim->chosen < ask->price_count; claim->chosen++) {
		amount->nusd = ask->prices[claim->chosen].nusd;
		verdict = judge(claim, taken, *amount);
		if (verdict != RUN_OUT_OF_MONEY)
			break;
	}
	return verdict;
}

/* Returns all of the output if it fits beside the first price, and else 0. */
static int64_t whole_output_nusd(const struct run_claim *claim)
{
	const struct run_ask *ask = &claim->ask;

	if (!ask->output_nusd || claim->chosen)
		return 0;
	return ask->output_nusd <= left_nusd(claim) - ask->prices[0].nusd ? ask->output_nusd : 0;
}

/* ---- the steps of an ask: each returns true when it is decided, and false while it waits ---- */

static bool try_claim(struct run_claim *claim);
static bool conclude(struct run_claim *claim, bool reached);

static bool exchange(struct run_claim *claim, bool waits_for_all, void (*done)(struct run_exchange *exchange))
{
	claim->exchange.waits_for_all = waits_for_all;
	claim->exchange.done = done;
	if (CONFIG(CLUSTER))
		run_exchange_start(&claim->exchange);
	return false;
}

static void withdraw(struct run_claim *claim)
{
	run_hold_settle(&claim->hold, claim->tried, (struct run_amount){0});
	claim->tried = (struct run_amount){0};
}

/*
 * Takes the output back out of the claim that is being tried. The other nodes have told of more, so the call is judged
 * by its price alone.
 */
static void withdraw_output(struct run_claim *claim)
{
	run_hold_settle(&claim->hold, (struct run_amount){.nusd = claim->output_nusd}, (struct run_amount){0});
	claim->tried.nusd -= claim->output_nusd;
}

static void on_told(struct run_exchange *told)
{
	struct run_claim *claim = container_of(told, struct run_claim, exchange);

	claim->done(claim);
}

/*
 * Tells the other nodes that the claim has ended. If this node went down, the others would count what the call held for
 * as long as it stays away.
 */
static bool tell_peers(struct run_claim *claim)
{
	return !is_clustered(claim) || !claim->hold.row || exchange(claim, true, on_told);
}

/* Goes on after a wait, unless the call has ended meanwhile. */
static void resume(struct run_claim *claim, bool (*step)(struct run_claim *claim))
{
	if (claim->settled)
		withdraw(claim);
	if (claim->settled ? tell_peers(claim) : step(claim)) {
		claim->busy = false;
		claim->done(claim);
	}
}

static void on_refreshed(struct run_exchange *refreshed)
{
	struct run_claim *claim = container_of(refreshed, struct run_claim, exchange);

	claim->fresh = true;
	resume(claim, try_claim);
}

static bool conclude_exchange(struct run_claim *claim)
{
	return conclude(claim, claim->exchange.reached);
}

static void on_announced(struct run_exchange *announced)
{
	resume(container_of(announced, struct run_claim, exchange), conclude_exchange);
}

static void on_paused(struct timer *pause)
{
	resume(container_of(pause, struct run_claim, pause), try_claim);
}

/* Tries the claim again after a random pause. The pause grows with each conflict, from the time that a try takes. */
static bool back_off(struct run_claim *claim)
{
	struct shard *shard = shard_of(claim);
	uint64_t try_ns = shard_now_ns(shard) - claim->tried_ns + NS_PER_MS;
	uint64_t least_ns = claim->exchange.too_early && !claim->exchange.reached ? TABLE_PAUSE_NS : 0;

	claim->conflicts++;
	claim->fresh = false;
	timer_init(&claim->pause, on_paused);
	timer_arm(&shard->timers, &claim->pause,
		shard_now_ns(shard) + least_ns +
			rand_below(&shard->rand, MIN(try_ns << claim->conflicts, PAUSE_MAX_NS)));
	return false;
}

static bool decide(struct run_claim *claim, enum run_verdict verdict)
{
	claim->verdict = verdict;
	return true;
}

/*
 * Refuses the claim, unless newer totals or another try may let it fit. What open calls hold may have been given back
 * at another node, or be a claim that will be withdrawn.
 */
static bool refuse(struct run_claim *claim, enum run_verdict verdict)
{
	struct run_amount amount;
	enum run_verdict when_idle = choose(claim, claim->totals.used, &amount);

	claim->may_fit_later = when_idle == RUN_GRANTED;
	if (!claim->may_fit_later)
		return decide(claim, when_idle);
	if (is_clustered(claim) && !claim->fresh)
		return exchange(claim, true, on_refreshed);
	if (is_clustered(claim) && !claim->exchange.reached)
		return decide(claim, RUN_UNREACHABLE);
	return claim->conflicts && claim->conflicts < CONFLICTS_MAX ? back_off(claim) : decide(claim, verdict);
}

/* A call that runs alone leaves the last hundredth of the money to small calls. */
static void leave_last_hundredth(struct run_claim *claim)
{
	int64_t nearly_all_nusd = budget_nearly_all_nusd(room_beside(claim, claim->totals.taken.nusd).idle_nusd);
	int64_t nusd = claim->held.nusd - claim->excess_nusd - nearly_all_nusd;

	if (nusd <= 0)
		return;
	run_hold_settle(&claim->hold, (struct run_amount){.nusd = nusd}, (struct run_amount){0});
	claim->excess_nusd += nusd;
}

static void end_excess(struct run_claim *claim)
{
	if (claim->excess_nusd)
		run_hold_claim(&claim->hold, (struct run_amount){.nusd = claim->excess_nusd});
	claim->excess_nusd = 0;
}

static bool conclude(struct run_claim *claim, bool reached)
{
	enum run_verdict verdict;

	read_totals(claim);
	if (claim->output_nusd && !whole_output_nusd(claim))
		withdraw_output(claim);
	verdict = reached ? judge(claim, claim->totals.taken, claim->tried) : RUN_UNREACHABLE;
	if (verdict == RUN_GRANTED) {
		claim->held.nusd += claim->tried.nusd;
		claim->held.calls += claim->tried.calls;
		claim->tried = (struct run_amount){0};
		if (claim->ask.may_run_alone)
			leave_last_hundredth(claim);
		return decide(claim, RUN_GRANTED);
	}
	withdraw(claim);
	claim->may_fit_later = true;
	if ((reached || claim->exchange.too_early) && claim->conflicts < CONFLICTS_MAX)
		return back_off(claim);
	return decide(claim, verdict);
}

static bool try_claim(struct run_claim *claim)
{
	struct run_amount amount;
	enum run_verdict verdict;

	claim->tried_ns = shard_now_ns(shard_of(claim));
	read_totals(claim);
	verdict = choose(claim, claim->totals.taken, &amount);
	if (verdict != RUN_GRANTED)
		return refuse(claim, verdict);
	if (!claim->hold.row && !run_table_hold(claim->exchange.table, &claim->exchange.id, now_s(claim),
					(uint32_t)rand_u64(&shard_of(claim)->rand), &claim->hold))
		return decide(claim, RUN_UNREACHABLE);
	claim->output_nusd = claim->conflicts ? 0 : whole_output_nusd(claim);
	amount.nusd += claim->output_nusd;
	claim->tried = amount;
	run_hold_claim(&claim->hold, amount);
	return is_clustered(claim) ? exchange(claim, false, on_announced) : conclude(claim, true);
}

bool run_claim_ask(struct run_claim *claim, const struct run_ask *ask)
{
	assert(!claim->busy && !claim->settled && ask->nusd >= 0);
	claim->ask = *ask;
	claim->conflicts = 0;
	claim->fresh = false;
	claim->busy = !try_claim(claim);
	return !claim->busy;
}

void run_claim_keep(struct run_claim *claim, int64_t nusd)
{
	if (claim->held.nusd <= nusd)
		return;
	end_excess(claim);
	run_hold_settle(&claim->hold, (struct run_amount){.nusd = claim->held.nusd - nusd}, (struct run_amount){0});
	claim->held.nusd = nusd;
}

void run_claim_lose(struct run_claim *claim, int64_t nusd)
{
	if (!run_table_lose(claim->exchange.table, &claim->exchange.id, now_s(claim), &claim->hold, nusd))
		run_hold_settle(&claim->hold, (struct run_amount){0}, (struct run_amount){.nusd = nusd});
}

/*
 * Replaces what the claim holds by what the call has used. An ask that is under way tells the other nodes when it
 * wakes.
 */
bool run_claim_settle(struct run_claim *claim, struct run_amount used)
{
	assert(!claim->settled);
	claim->settled = true;
	end_excess(claim);
	run_hold_settle(&claim->hold, claim->held, used);
	claim->held = (struct run_amount){0};
	return claim->busy || tell_peers(claim);
}
