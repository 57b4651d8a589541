/* The owner shard's part: see rights.h. */
#include "route/cluster/cluster.h"
#include "route/metering/limits/terms.h"

#include <assert.h>

/* A retired process cannot borrow. It asks its successor, and looks at the shares again and again. */
#define RETRY_NS (20 * NS_PER_MS)
#define SUCCESSOR_NS (10 * NS_PER_S)

static void set_claim(const struct limit_rights *rights, struct escrow_claim *claim, void *memory,
	enum escrow_kind kind, int64_t limit)
{
	limit_terms_find(rights->owner->book, memory, kind, budget_utc_day(rights->moment), &claim->terms);
	claim->terms.calendar = NULL;
	claim->terms.limit = limit;
	claim->terms.place = BUDGET_BALANCE;
	claim->terms.scope_id = "";
}

unsigned limit_rights_claims(const struct limit_rights *rights, struct escrow_claim claims[static LIMIT_CLAIMS_MAX])
{
	const struct limit_subject *subject = rights->subject;
	const struct budget_scope *scope = subject->budgets;
	struct escrow_claim *claim = claims;

	if (rights->drawing) {
		set_claim(rights, claim, rights->allowance->meter, ESCROW_ALLOWANCE,
			limit_allowance_tokens(rights->allowance));
		claim->amount = (int64_t)rights->tokens;
		return rights->tokens > 0;
	}
	for (; scope < subject->budgets + subject->budget_count; scope++) {
		for (enum budget_window window = 0; rights->nusd && window < BUDGET_WINDOWS; window++) {
			int64_t nusd =
				rights->lone ? rights->lone->nusd[scope - subject->budgets][window] : rights->nusd;

			if (scope->limits_nusd[window] < 0 || nusd <= 0)
				continue;
			claim->terms.limit = scope->limits_nusd[window];
			limit_terms_of_budget(rights->owner->book, scope->meter, window, rights->moment, &claim->terms);
			claim->terms.place = scope->place;
			claim++->amount = nusd * (1 + (int64_t)rights->lease);
		}
	}
	if (rights->balance_nusd) {
		set_claim(rights, claim, scope->balance, ESCROW_BALANCE, scope->balance->credit_nusd);
		claim++->amount = rights->balance_nusd;
	}
	return (unsigned)(claim - claims);
}

static void end_promises(const struct escrow_claim *claims, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		escrow_end_promise(&claims[i].terms.meter, claims[i].amount);
}

static void end_stage(struct limit_rights *rights, bool drawing)
{
	struct escrow_claim claims[LIMIT_CLAIMS_MAX];

	rights->drawing = drawing;
	end_promises(claims, limit_rights_claims(rights, claims));
}

void limit_rights_end(struct limit_rights *rights)
{
	if (rights->tokens)
		end_stage(rights, true);
	end_stage(rights, false);
}

/*
 * Sets all the claims aside in this node's shares, or none. A retired process takes the rights as they are, since its
 * limits may be older than its successor's.
 */
static bool promise_all(const struct limit_rights *rights, const struct escrow_claim *claims, unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		const struct escrow_terms *terms = &claims[i].terms;
		int64_t limit = rights->owner->book->accounts.retired ? terms->meter.share->limit : terms->limit;

		if (!escrow_promise(&terms->meter, terms->id.first_day, limit, claims[i].amount)) {
			end_promises(claims, i);
			return false;
		}
	}
	return true;
}

/* Returns the most that can be left of the account's limit, after what this node and the others have taken. */
static int64_t room_in(const struct escrow_terms *terms)
{
	int64_t taken = add_nusd(add_nusd(*terms->meter.used, *terms->meter.reserved), *terms->meter.lost);

	taken = add_nusd(taken, limit_terms_elsewhere(terms));
	return taken < terms->limit ? terms->limit - (taken > 0 ? taken : 0) : 0;
}

/*
 * Returns why the cluster has refused a call. Free tokens that are out of reach would have paid for the call, even if
 * its money is spent.
 */
static enum budget_cause cause_of(const struct limit_rights *rights)
{
	enum escrow_verdict verdict = rights->verdict == ESCROW_EXHAUSTED ? rights->free_verdict : rights->verdict;

	if (verdict == ESCROW_GRANTED || verdict == ESCROW_EXHAUSTED)
		return BUDGET_SPENT;
	return verdict == ESCROW_HOMELESS ? BUDGET_HOMELESS : BUDGET_OUT_OF_REACH;
}

static void describe(
	const struct limit_rights *rights, const struct escrow_terms *terms, struct budget_refusal *refusal)
{
	const struct limit_subject *subject = rights->subject;
	int64_t spent = add_nusd(add_nusd(*terms->meter.used, *terms->meter.lost), limit_terms_elsewhere(terms));
	bool of_balance = terms->id.kind == ESCROW_BALANCE;
	int64_t released = of_balance ? subject->balance->meter->released_nusd : terms->meter.released;
	int64_t lost = MAX(MAX(limit_terms_lost(terms), *terms->meter.lost) - released, 0);

	*refusal = (struct budget_refusal){.place = terms->place,
		.window = terms->place == BUDGET_BALANCE ? BUDGET_DAILY : (enum budget_window)terms->id.kind,
		.limit_nusd = terms->limit,
		.used_nusd = spent - lost,
		.reserved_nusd = *terms->meter.reserved,
		.lost_nusd = lost,
		.cause = cause_of(rights),
		.forgiven_nusd = of_balance ? released : terms->meter.forgiven};
	if (refusal->cause == BUDGET_SPENT && room_in(terms) > rights->spare) /* the rest is reserved at other nodes */
		refusal->reserved_nusd += room_in(terms) - rights->spare;
	refusal->batches_nusd = MIN(rights->batches_nusd, refusal->reserved_nusd);
	for (unsigned i = 0; i < subject->budget_count; i++) {
		if (subject->budgets[i].meter->id != terms->scope_id)
			continue;
		refusal->meter = subject->budgets[i].meter;
		refusal->name = subject->budgets[i].name;
	}
}

static int refuse(struct limit_rights *rights)
{
	struct escrow_claim claims[LIMIT_CLAIMS_MAX];
	bool is_told = rights->refusal && (!rights->is_fallback || cause_of(rights) != BUDGET_SPENT);

	if (is_told && rights->refused < limit_rights_claims(rights, claims))
		describe(rights, &claims[rights->refused].terms, rights->refusal);
	if (rights->tokens)
		end_stage(rights, true);
	rights->granted = false;
	return 1;
}

static int borrow(struct limit_rights *rights)
{
	struct limit_shard *owner = rights->owner;

	if (!rights->begun_ns)
		rights->begun_ns = shard_now_ns(owner->shard);
	shard_send(cluster_thread(owner->book->cluster), &rights->message, limit_rights_borrow, owner->shard);
	return 0;
}

/*
 * Returns for how many further calls a shard may lease money, and raises the claims by that. As with budgets, a lease
 * gets at most 1 / (4 * shards) of the smallest remainder.
 */
static uint32_t bound_lease(
	const struct limit_rights *rights, struct escrow_claim *claims, unsigned count, int64_t lease)
{
	for (unsigned i = 0; i < count; i++) {
		const struct escrow_meter *meter = &claims[i].terms.meter;
		int64_t cap = meter->share->cap, taken = escrow_taken(meter);
		int64_t calls =
			cap > taken ? (cap - taken) / (4 * (int64_t)rights->owner->shard_count) / rights->nusd : 0;

		lease = calls < lease ? calls : lease;
	}
	for (unsigned i = 0; i < count; i++)
		claims[i].amount *= 1 + lease;
	return (uint32_t)lease;
}

static int take_money(struct limit_rights *rights)
{
	const struct limit_subject *subject = rights->subject;
	struct escrow_claim claims[LIMIT_CLAIMS_MAX];
	uint32_t lease = rights->lease;
	unsigned count;

	rights->lease = 0;
	count = limit_rights_claims(rights, claims);
	if (lease)
		rights->lease = bound_lease(rights, claims, count, lease);
	rights->granted = promise_all(rights, claims, count);
	if (rights->granted)
		return 1;
	rights->lease = 0;
	budget_begin_periods(subject->budgets, subject->budget_count, rights->moment);
	count = limit_rights_claims(rights, claims);
	for (rights->refused = 0; rights->refused < count; rights->refused++) {
		rights->verdict = ESCROW_EXHAUSTED;
		rights->batches_nusd = 0;
		rights->spare = room_in(&claims[rights->refused].terms);
		if (rights->spare < claims[rights->refused].amount)
			return refuse(rights);
	}
	return borrow(rights);
}

static int pay_the_rest(struct limit_rights *rights)
{
	assert(rights->tokens <= rights->wanted_tokens); /* or the rest would cost less than nothing */
	rights->drawing = false;
	if (rights->tokens < rights->wanted_tokens) /* the wait for money gets a deadline of its own */
		rights->begun_ns = rights->waited_ns = 0;
	rights->nusd = allowance_rest_nusd(rights->nusd, rights->wanted_tokens, rights->tokens);
	rights->balance_nusd = rights->balance_nusd ? rights->nusd : 0;
	return take_money(rights);
}

static int take_tokens(struct limit_rights *rights, uint64_t at_most)
{
	struct escrow_claim claims[LIMIT_CLAIMS_MAX];
	uint64_t room;

	limit_rights_claims(rights, claims);
	room = (uint64_t)room_in(&claims[0].terms);
	room = at_most < room ? at_most : room;
	rights->tokens = room < rights->tokens ? room : rights->tokens;
	claims[0].amount = (int64_t)rights->tokens;
	return promise_all(rights, claims, rights->tokens > 0) ? pay_the_rest(rights) : borrow(rights);
}

int limit_rights_take(struct limit_rights *rights)
{
	rights->drawing = rights->allowance != NULL;
	rights->wanted_tokens = rights->tokens;
	rights->free_verdict = ESCROW_GRANTED;
	if (rights->drawing)
		return take_tokens(rights, allowance_left(rights->allowance, rights->moment));
	rights->tokens = 0;
	return take_money(rights);
}

static void retry(struct timer *timer)
{
	struct limit_rights *rights = container_of(timer, struct limit_rights, retry);

	if (rights->drawing ? take_tokens(rights, rights->tokens) : take_money(rights))
		rights->done(rights);
}

static int resume(struct limit_rights *rights)
{
	struct shard *shard = rights->owner->shard;
	uint64_t spare = (uint64_t)rights->spare;

	if (rights->verdict == ESCROW_NOT_HERE && shard_now_ns(shard) - rights->begun_ns < SUCCESSOR_NS) {
		timer_init(&rights->retry, retry);
		timer_arm(&shard->timers, &rights->retry, shard_now_ns(shard) + RETRY_NS);
		return 0;
	}
	rights->granted = rights->verdict == ESCROW_GRANTED;
	if (!rights->drawing)
		return rights->granted ? 1 : refuse(rights);
	if (rights->tokens == rights->wanted_tokens)
		rights->free_verdict = rights->verdict;
	return rights->granted ? pay_the_rest(rights) : take_tokens(rights, spare < rights->tokens ? spare : 0);
}

void limit_rights_answered(struct letter *message)
{
	struct limit_rights *rights = container_of(message, struct limit_rights, message);

	assert_on_shard(rights->owner->shard);
	if (resume(rights))
		rights->done(rights);
}
