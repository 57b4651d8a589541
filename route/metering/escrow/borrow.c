/* The borrower's side. An account has one BORROW under way, for all calls that wait, and repeats it until answered. */
#include "route/metering/escrow/internal.h"
#include "route/metering/money/calendar.h"

#include <assert.h>

enum { PEERS_ASKED = 3, PRELEND_MS = 60000 };
#define AHEAD_PAUSE_NS NS_PER_S

bool escrow_home_is_silent(const struct escrow_account *account)
{
	const struct escrow *escrow = account->escrow;
	uint64_t since_ns = account->borrow.silent_ns;

	return !escrow_is_live(escrow, account->workspace->term.holder) || escrow_is_frozen(account) ||
	       (since_ns && escrow->now_ns - since_ns >= escrow->settings.wait_ns / 2);
}

/*
 * Returns the BORROW for the waiting claims. Amounts are asked for whole: a recall takes the node's remainder too, so
 * that all remainders come together.
 */
static struct escrow_message describe(const struct escrow_account *account)
{
	struct escrow_message ask = {.type = ESCROW_BORROW,
		.number = account->borrow.number,
		.limit = escrow_add(account->terms.limit, -account->borrow.unreported),
		.least = ESCROW_AMOUNT_MAX,
		.spare = escrow_held(&account->own) - escrow_own_taken(account)};

	list_for_each (claim, &account->claims, const struct escrow_claim, link) {
		ask.need = escrow_add(ask.need, claim->amount);
		ask.least = escrow_min(ask.least, claim->amount);
	}
	if (account->borrow.ahead) {
		ask.flags = ESCROW_AHEAD;
		ask.need = ask.least = 1;
		ask.spare = escrow_cushion(account);
	}
	ask.need = escrow_add(ask.need, escrow_debt(&account->own));
	ask.least = escrow_add(ask.least, escrow_debt(&account->own));
	return ask;
}

/*
 * Whether a leaving node has to wait for the answer to a BORROW. A lender may still serve a BORROW that no call needs
 * any more. Its loan would be stranded if this node had left.
 */
bool escrow_leave_awaits_loan(const struct escrow_account *account)
{
	const struct escrow *escrow = account->escrow;

	if (escrow->phase != ESCROW_LEAVING)
		return false;
	FOR_EACH_HOLDER (lender, account)
		if (lender->asked.number && lender != &account->own &&
			escrow->now_ns - lender->asked.sent_ns <= ESCROW_PATIENCE_NS)
			return true;
	return false;
}

static void ask(struct escrow_account *account, struct escrow_holder *lender, struct escrow_message message)
{
	lender->asked.number = message.number;
	lender->asked.sent_ns = account->escrow->now_ns;
	message.lent = escrow_lent(lender, account->own.node);
	escrow_tell(account, lender->node, &message);
}

/* Returns what a peer could lend. Every node has every row, so no peer has to announce what it can spare. */
static int64_t spare_at(const struct escrow_account *account, const struct escrow_holder *peer)
{
	bool mints = peer->node == account->workspace->term.holder && !escrow_is_frozen(account);

	if (peer == &account->own || mints || !escrow_is_live(account->escrow, peer->node))
		return 0;
	return escrow_max(0, escrow_held(peer) - peer->row.spent);
}

/*
 * Whether to borrow from `a` before `b`: the one asked longer ago wins, then the nearer, then the one with more spare.
 */
static bool is_better(
	const struct escrow_account *account, const struct escrow_holder *a, const struct escrow_holder *b)
{
	const struct gossip *gossip = account->escrow->gossip;
	bool a_is_far = gossip_member(gossip, a->node)->wan, b_is_far = gossip_member(gossip, b->node)->wan;

	if (a->chosen_ns != b->chosen_ns)
		return a->chosen_ns < b->chosen_ns;
	return a_is_far != b_is_far ? b_is_far : spare_at(account, a) > spare_at(account, b);
}

/* Chooses the peers to ask. The best one gets a round trip to answer before others are chosen. */
static void choose_peers(struct escrow_account *account)
{
	const struct escrow *escrow = account->escrow;

	account->borrow.chosen_ns = escrow->now_ns;
	for (unsigned i = 0; i < PEERS_ASKED; i++) {
		struct escrow_holder *best = NULL;

		FOR_EACH_HOLDER (peer, account)
			if (spare_at(account, peer) && (!best || is_better(account, peer, best)))
				best = peer;
		if (!best)
			return;
		best->chosen_ns = escrow->now_ns;
		if (i == 0)
			account->borrow.choose_ns = escrow->now_ns + gossip_member(escrow->gossip, best->node)->rtt_ns;
	}
}

/* Asks peers for any amount, but only if their spare rights together would pay for a call. */
static void ask_peers(struct escrow_account *account, struct escrow_message message)
{
	int64_t missing =
		message.least - escrow_debt(&account->own) - (escrow_allowed(account) - escrow_own_taken(account));

	FOR_EACH_HOLDER (peer, account)
		missing = escrow_add(missing, -spare_at(account, peer));
	if (missing)
		return;
	if (account->escrow->now_ns >= account->borrow.choose_ns)
		choose_peers(account);
	message.flags = ESCROW_FROM_PEER;
	message.least = 1;
	FOR_EACH_HOLDER (peer, account)
		if (peer->chosen_ns == account->borrow.chosen_ns)
			ask(account, peer, message);
}

static void send_borrow(struct escrow_account *account)
{
	uint64_t node = account->workspace->term.holder;
	struct escrow_holder *home = node ? escrow_holder_of(account, node) : NULL;
	struct escrow_message message = describe(account);

	assert(account->borrow.number && (account->borrow.ahead || !list_empty(&account->claims)));
	account->borrow.sent_ns = account->escrow->now_ns;
	if (home && !escrow_is_frozen(account))
		ask(account, home, escrow_with_forecast(account, message));
	if (!account->borrow.ahead && escrow_home_is_silent(account))
		ask_peers(account, message);
}

void escrow_begin_borrow(struct escrow_account *account)
{
	struct escrow *escrow = account->escrow;

	account->borrow.number = ++escrow->number;
	account->borrow.begun_ns = escrow->now_ns;
	account->borrow.ahead_ns = escrow->now_ns + AHEAD_PAUSE_NS;
	account->borrow.ahead = list_empty(&account->claims);
	account->borrow.forecast.asked = account->borrow.forecast.taken > 0;
	if (!account->borrow.silent_ns && !account->borrow.ahead)
		account->borrow.silent_ns = escrow->now_ns;
	list_for_each (claim, &account->claims, struct escrow_claim, link)
		if (claim->terms.limit <= account->terms.limit) /* a denial says nothing about a higher limit */
			claim->ask = account->borrow.number;
	metric_add(&escrow->metrics.borrows, 1);
	send_borrow(account);
}

static void end_borrow(struct escrow_account *account)
{
	if (account->borrow.number)
		histogram_record(
			&account->escrow->metrics.borrow_ns, account->escrow->now_ns - account->borrow.begun_ns);
	account->borrow.number = 0;
}

/*
 * Ends this node's BORROW if a new loan has arrived. A loan comes by a LEND, a RECALL or the lender's record, whichever
 * is first.
 */
void escrow_take_loans(struct escrow_account *account)
{
	struct escrow_holder *own = &account->own;

	if (own->borrowed <= account->last_borrowed)
		return;
	account->last_borrowed = own->borrowed;
	account->spent_dirty = true;
	account->borrow.forecast.sum = 0;
	account->borrow.forecast.asked = false;
	account->borrow.progress_ns = account->borrow.choose_ns = account->borrow.ahead_ns = account->escrow->now_ns;
	end_borrow(account);
}

static bool should_ask_ahead(const struct escrow_account *account)
{
	uint64_t now_ns = account->escrow->now_ns;

	return account->used_ns + AHEAD_PAUSE_NS > now_ns && account->borrow.ahead_ns <= now_ns &&
	       escrow_runs_low(account);
}

uint64_t escrow_end_ms(const struct escrow_terms *terms)
{
	const struct budget_calendar *calendar = terms->calendar ? *terms->calendar : NULL;
	uint32_t end_day = escrow_end_day(&terms->id);

	if (!calendar)
		return end_day * ESCROW_DAY_MS;
	return budget_start_quarter(calendar, (enum budget_window)terms->id.kind, end_day) *
	       (BUDGET_QUARTER_NS / NS_PER_MS);
}

/*
 * Opens the next window's account shortly before this one ends, so that it borrows early and midnight delays no call.
 */
static void prepare_next_window(struct escrow_account *account)
{
	struct escrow *escrow = account->escrow;
	struct escrow_id id = {account->terms.id.name, escrow_end_day(&account->terms.id), account->terms.id.kind};
	uint64_t end_ms = escrow_end_ms(&account->terms), now_ms = gossip_time_ms(escrow->gossip);
	struct escrow_account *next;

	if (account->prelent || now_ms >= end_ms || end_ms - now_ms > PRELEND_MS)
		return;
	account->prelent = true;
	next = escrow_account_open(escrow, &id, account->terms.workspace);
	if (!next || next->terms.meter.share)
		return;
	next->terms.limit =
		account->terms.limit - escrow_min(account->terms.meter.forgiven, escrow_max(account->terms.limit, 0));
	next->last_amount = account->last_amount;
	next->used_ns = escrow->now_ns + (end_ms - now_ms) * NS_PER_MS;
	escrow_account_wake(next);
}

void escrow_borrow(struct escrow_account *account)
{
	const struct escrow *escrow = account->escrow;

	if (escrow_observes(account) || gossip_cloned(escrow->gossip))
		return;
	if (!list_empty(&account->claims)) {
		if (!account->borrow.number || account->borrow.ahead)
			escrow_begin_borrow(account);
		else if (escrow_should_repeat(escrow, account->borrow.begun_ns, account->borrow.sent_ns))
			send_borrow(account);
		return;
	}
	if (!account->borrow.ahead)
		account->borrow.number = 0;
	if (account->borrow.forecast.taken && !account->borrow.forecast.asked)
		escrow_begin_borrow(account);
	if (escrow->phase != ESCROW_SERVING || !account->used_ns || !account->last_amount)
		return;
	prepare_next_window(account);
	if (should_ask_ahead(account))
		escrow_begin_borrow(account);
}

/*
 * Refuses the claims that the home's denial leaves no room for. A peer's loan that arrived after the recall is not in
 * the home's spare. The next recall brings the two together.
 */
static void deny(struct escrow_account *account, const struct escrow_message *message)
{
	enum escrow_verdict verdict = message->flags & ESCROW_INCOMPLETE ? ESCROW_ELSEWHERE : ESCROW_EXHAUSTED;
	int64_t taken = escrow_own_taken(account), here = escrow_max(0, escrow_held(&account->own) - taken);
	int64_t spare = escrow_max(message->spare - escrow_debt(&account->own) + here, escrow_allowed(account) - taken);

	list_for_each_safe (claim, &account->claims, struct escrow_claim, link)
		if (claim->ask == message->number && claim->amount > spare)
			escrow_refuse(claim, verdict, spare);
}

void escrow_on_lend(struct escrow_account *account, struct escrow_holder *from, const struct escrow_message *message)
{
	const struct escrow_entry loan = {.node = account->own.node, .lent = message->lent};

	account->borrow.progress_ns = account->escrow->now_ns;
	if (message->number == from->asked.number)
		from->asked.number = 0;
	if (!escrow_merge_entry(account, from, &loan) || message->flags & ESCROW_FROM_PEER)
		return;
	account->borrow.silent_ns = 0;
	account->elsewhere.spent = escrow_max(account->elsewhere.spent, message->spent);
	account->elsewhere.lost = escrow_max(account->elsewhere.lost, message->lost);
	if (message->number != account->borrow.number)
		return;
	end_borrow(account);
	if (message->flags & ESCROW_DENIED)
		deny(account, message);
}

void escrow_on_recall(struct escrow_account *account, struct escrow_holder *from, const struct escrow_message *message)
{
	if (!escrow_merge_entry(
		    account, from, &(struct escrow_entry){.node = account->own.node, .lent = message->lent}))
		return;
	if (account->borrow.silent_ns)
		account->borrow.silent_ns = account->escrow->now_ns;
	escrow_pause_forecasts(account);
	account->recalled.by = from->node;
	account->recalled.number = message->number;
}

void escrow_answer_recall(struct escrow_account *account)
{
	struct escrow_message answer = {.type = ESCROW_RETURN, .number = account->recalled.number};
	uint64_t home = account->recalled.by;

	if (!home)
		return;
	account->recalled.by = 0;
	escrow_give_back(account);
	/* The home waits for a record with all that the answer says was lent. */
	account->dirty |= account->spent_dirty || account->own.lent > account->saved.lent;
	answer.lent = account->own.lent;
	answer.burnt = account->own.row.burnt;
	answer.released = account->own.row.released;
	answer.spent = account->own.row.spent;
	answer.lost = account->own.row.lost;
	escrow_tell_durably(account, home, &answer);
}
