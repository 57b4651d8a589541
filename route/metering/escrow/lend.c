/*
 * The lender's side. The home mints each loan when it is asked, within the limit that the borrower names. If too little
 * is left, it recalls what all nodes have to spare. It denies only after a recall during which it learnt of no loan.
 */
#include "route/metering/escrow/internal.h"

#include <assert.h>

static bool awaits_disk(const struct escrow_account *account, const struct escrow_holder *borrower)
{
	return !gossip_durable(account->escrow->gossip, borrower->answer_seq);
}

/* Whether the home knows of all holds on the account. Only a budget has holds. */
static bool knows_holds(const struct escrow_account *account)
{
	return account->terms.id.kind >= ESCROW_BALANCE || escrow_has_caught_up(account->escrow, account->workspace);
}

/*
 * Tells a borrower that its answer will take longer. An empty LEND keeps the borrower's calls waiting. It is marked as
 * a peer's, so that it ends no BORROW.
 */
static void ask_for_patience(struct escrow_account *account, const struct escrow_holder *borrower)
{
	const struct escrow *escrow = account->escrow;
	bool recalls = account->recall.number && escrow->now_ns - account->recall.begun_ns < escrow->settings.wait_ns;
	bool catches_up = escrow_may_mint(escrow, account->workspace) && !knows_holds(account);

	if (recalls || catches_up || awaits_disk(account, borrower) || escrow_awaits_voters(account, borrower))
		escrow_tell(account, borrower->node,
			&(struct escrow_message){.type = ESCROW_LEND, .flags = ESCROW_FROM_PEER});
}

void escrow_on_borrow(struct escrow_account *account, struct escrow_holder *from, const struct escrow_message *message)
{
	struct escrow_ask *ask = &from->ask;
	uint8_t flags = message->flags;

	ask_for_patience(account, from);
	if (awaits_disk(account, from) && message->lent < escrow_lent(&account->own, from->node))
		return;
	if (escrow_may_mint(account->escrow, account->workspace) && !escrow_is_frozen(account))
		flags &= (uint8_t)~ESCROW_FROM_PEER;
	*ask = (struct escrow_ask){.number = message->number,
		.heard_ns = account->escrow->now_ns,
		.recall = ask->number == message->number ? ask->recall : 0,
		.flags = flags,
		.seen = message->lent,
		.limit = message->limit,
		.need = escrow_max(message->need, message->least),
		.least = escrow_max(message->least, 1),
		.cushion = message->spare};
}

void escrow_on_return(struct escrow_account *account, struct escrow_holder *from, const struct escrow_message *message)
{
	from->row.burnt = escrow_max(from->row.burnt, message->burnt);
	from->row.released = escrow_max(from->row.released, message->released);
	from->row.spent = escrow_max(from->row.spent, message->spent);
	from->row.lost = escrow_max(from->row.lost, message->lost);
	/* A loan between peers counts at both of them until a record tells of it, so the recall waits for that. */
	if (message->number == account->recall.number && message->lent <= from->lent)
		from->recalled = false;
}

/*
 * Returns the part of the borrower's limit that the other nodes cannot have spent. A former home may have lent them
 * more.
 */
static int64_t room_for(const struct escrow_account *account, const struct escrow_holder *borrower)
{
	return borrower->ask.limit - (escrow_outstanding(account) - escrow_exposure(borrower)) -
	       escrow_unseen_mints(borrower);
}

/*
 * Returns the most that the home can lend to the borrower. The borrower asks for its debt too, so only what it holds
 * counts here.
 */
static int64_t pool_for(const struct escrow_account *account, const struct escrow_holder *borrower)
{
	return escrow_min(room_for(account, borrower) - escrow_held(borrower), ESCROW_AMOUNT_MAX - account->own.lent);
}

static void answer(struct escrow_account *account, struct escrow_holder *borrower, uint8_t flags)
{
	struct escrow_message message = {.type = ESCROW_LEND,
		.number = borrower->ask.number,
		.flags = flags | (borrower->ask.flags & ESCROW_FROM_PEER),
		.lent = escrow_lent(&account->own, borrower->node),
		.spare = escrow_max(0, pool_for(account, borrower))};

	assert(borrower->ask.number); /* a BORROW is answered once */
	FOR_EACH_HOLDER (holder, account) {
		message.spent = escrow_add(message.spent, holder == borrower ? 0 : holder->row.spent);
		message.lost = escrow_add(message.lost, holder == borrower ? 0 : holder->row.lost);
	}
	borrower->ask.number = 0;
	escrow_tell_durably(account, borrower->node, &message);
	borrower->answer_seq = account->saved.seq;
}

static bool lend(struct escrow_account *account, const struct escrow_holder *borrower, int64_t amount)
{
	struct escrow_holder *own = &account->own;
	const struct escrow_entry loan = {.node = borrower->node, .lent = escrow_lent(own, borrower->node) + amount};

	assert(amount >= 0); /* a loan is never taken back */
	if (own->lent + amount > ESCROW_AMOUNT_MAX || !escrow_merge_entry(account, own, &loan))
		return false;
	account->dirty = true;
	return true;
}

/*
 * Lends a peer some of this node's spare rights, unless that would exceed the peer's limit. Rights that were lent under
 * a higher limit would carry the borrower beyond its own.
 */
static void lend_own(struct escrow_account *account, struct escrow_holder *borrower)
{
	struct escrow_ask *ask = &borrower->ask;
	int64_t spare = escrow_held(&account->own) - escrow_max(escrow_own_taken(account), account->own.floor);

	/* Two nodes that both gather rights would pass them back and forth, so the lower id keeps its own. */
	if (!list_empty(&account->claims) && account->own.node < borrower->node)
		ask->least = escrow_max(ask->least, ask->need);
	if (spare >= ask->least && (ask->limit >= account->own.row.limit || pool_for(account, borrower) >= 0)) {
		escrow_shrink_block(account);
		spare = escrow_held(&account->own) - escrow_max(escrow_block(&account->own), account->own.floor);
		if (spare >= ask->least && lend(account, borrower, escrow_min(spare, escrow_max(ask->need, spare / 2))))
			answer(account, borrower, 0);
		assert(spare < 0 || escrow_debt(&account->own) == 0); /* what calls may spend was not lent */
	}
	ask->number = 0;
}

/* Returns the loan that refills the borrower's cushion, or 0 if it borrows ahead and lacks less than a quarter. */
static int64_t top_up(const struct escrow_account *account, const struct escrow_ask *ask, int64_t pool)
{
	int64_t fair = escrow_fair_loan(account, ask->limit, pool);

	return ask->flags & ESCROW_AHEAD && ask->cushion > fair - fair / 4 ? 0 : fair - ask->cushion;
}

/* Lowers a BORROW's need by what the borrower has left, unless a recall may take that away. */
static void deduct_cushion(const struct escrow_account *account, struct escrow_ask *ask, int64_t pool)
{
	bool is_recalled = ask->recall || account->recall.number;

	if (ask->flags & ESCROW_AHEAD || is_recalled || pool < ask->need || ask->cushion >= ask->need)
		return;
	ask->need -= ask->cushion;
	ask->least = escrow_min(ask->least, ask->need);
	ask->cushion = 0;
}

static void mint(struct escrow_account *account, struct escrow_holder *borrower)
{
	struct escrow_ask *ask = &borrower->ask;
	int64_t pool = pool_for(account, borrower), room = room_for(account, borrower), more, amount;
	int64_t held = escrow_held(&account->own);

	deduct_cushion(account, ask, pool);
	more = top_up(account, ask, pool - ask->need);
	amount = escrow_min(pool, ask->need + escrow_max(more, 0));
	if (ask->flags & ESCROW_AHEAD && (account->recall.number || more < ask->need)) {
		answer(account, borrower, 0);
		return;
	}
	if (amount >= ask->least)
		amount = escrow_mintable(account, &borrower->ask, amount);
	if (amount < ask->least || !lend(account, borrower, amount))
		return;
	account->own.row.minted += amount;
	if (escrow_has_voters(account->escrow))
		account->own.row.announced += amount;
	assert(escrow_held(borrower) <= room);
	assert(borrower == &account->own || escrow_held(&account->own) == held); /* all that was minted is lent */
	assert(!escrow_has_voters(account->escrow) ||
		escrow_settled_ceiling(&account->own.row) <= account->announcement.agreed);
	borrower->served_ns = account->escrow->now_ns;
	answer(account, borrower, 0);
}

/* ---- recalls ---- */

static bool may_have_spare(const struct escrow_holder *holder)
{
	return escrow_exposure(holder) > escrow_gone(holder);
}

static void begin_recall(struct escrow_account *account)
{
	struct escrow *escrow = account->escrow;

	account->recall.number = ++escrow->number;
	account->recall.begun_ns = escrow->now_ns;
	account->recall.outdated = false;
	FOR_EACH_HOLDER (holder, account) {
		holder->ask.recall = account->recall.number;
		holder->recalled = may_have_spare(holder);
		holder->recalled_ns = 0;
	}
	metric_add(&escrow->metrics.recalls, 1);
}

/* Sends or repeats the RECALLs. True while an answer is awaited. */
static bool send_recalls(struct escrow_account *account)
{
	const struct escrow *escrow = account->escrow;
	bool awaited = false;

	FOR_EACH_HOLDER (holder, account) {
		struct escrow_message recall = {.type = ESCROW_RECALL, .number = account->recall.number};

		if (!holder->recalled || !escrow_is_live(escrow, holder->node))
			continue;
		awaited = true;
		if (holder->recalled_ns && !escrow_should_repeat(escrow, account->recall.begun_ns, holder->recalled_ns))
			continue;
		holder->recalled_ns = escrow->now_ns;
		recall.lent = escrow_lent(&account->own, holder->node);
		escrow_tell_durably(account, holder->node, &recall);
	}
	return awaited;
}

static bool lacks_rights(const struct escrow_holder *borrower)
{
	return borrower->ask.number && !borrower->ask.unannounced;
}

static void deny_all(struct escrow_account *account)
{
	uint8_t flags = ESCROW_DENIED;

	assert(account->recall.number); /* only a recall can show that nothing is left */
	FOR_EACH_HOLDER (holder, account)
		flags |= holder->recalled ? ESCROW_INCOMPLETE : 0;
	FOR_EACH_HOLDER (holder, account)
		if (lacks_rights(holder) && holder->ask.recall == account->recall.number)
			answer(account, holder, flags);
}

static void recall(struct escrow_account *account)
{
	if (!account->recall.number || account->escrow->now_ns - account->recall.begun_ns > ESCROW_PATIENCE_NS)
		begin_recall(account);
	if (send_recalls(account))
		return;
	if (!account->recall.outdated)
		deny_all(account);
	account->recall.number = 0;
	escrow_account_wake(account);
}

/* ---- the step ---- */

/*
 * Whether the borrower no longer waits for its BORROW. A loan to a node that is gone would be stranded, even after a
 * forfeit. A draining node stays only for its calls, and it repeats a BORROW for as long as one of them waits.
 */
static bool is_abandoned(const struct escrow_account *account, const struct escrow_holder *borrower)
{
	const struct escrow *escrow = account->escrow;
	uint64_t silent_ns = escrow->now_ns - borrower->ask.heard_ns;

	if (silent_ns > ESCROW_PATIENCE_NS)
		return true;
	if (borrower == &account->own)
		return false;
	return !escrow_is_live(escrow, borrower->node) ||
	       (gossip_member(escrow->gossip, borrower->node)->draining &&
		       (borrower->ask.flags & ESCROW_AHEAD || silent_ns > 2 * ESCROW_TICK_NS));
}

static void serve(struct escrow_account *account, struct escrow_holder *borrower, bool mints)
{
	struct escrow_ask *ask = &borrower->ask;

	ask->unannounced = 0;
	if (!ask->number)
		return;
	if (is_abandoned(account, borrower))
		ask->number = 0;
	else if (ask->seen < escrow_lent(&account->own, borrower->node)) /* the last loan has not arrived */
		answer(account, borrower, 0);
	else if (ask->flags & ESCROW_FROM_PEER)
		lend_own(account, borrower);
	else if (mints)
		mint(account, borrower);
}

static struct escrow_holder *longest_unserved(const struct escrow_account *account)
{
	struct escrow_holder *first = NULL;

	FOR_EACH_HOLDER (holder, account)
		if (holder->ask.number && (!first || holder->served_ns < first->served_ns))
			first = holder;
	return first;
}

void escrow_lend(struct escrow_account *account)
{
	const struct escrow *escrow = account->escrow;
	bool mints = escrow_may_mint(escrow, account->workspace) && !escrow_is_frozen(account) && knows_holds(account);
	struct escrow_holder *first = longest_unserved(account);
	bool lacking = false;

	if (!escrow->lends || gossip_cloned(escrow->gossip))
		return;
	if (first)
		serve(account, first, mints);
	FOR_EACH_HOLDER (holder, account) {
		serve(account, holder, mints);
		lacking |= lacks_rights(holder);
	}
	if (mints && lacking)
		recall(account);
	else
		account->recall.number = 0;
}
