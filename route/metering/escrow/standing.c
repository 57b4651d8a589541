/*
 * Standing shares. A node keeps a usual loan in quiet accounts, and fetches one for those that it has not served yet,
 * so that it can serve them while no home answers. They are rights like any others: the home recalls them before it
 * denies anything, and the node returns them when it stops. An account that has its share stays closed and sends
 * nothing.
 *
 * A table of bounded size names these accounts, whatever their window. It is rebuilt at each start, from the
 * configuration and the records. End users have a part of their own, so that they cannot displace keys. In a
 * full part, every workspace can claim an equal number of places.
 */
#include "route/metering/escrow/internal.h"

#include <assert.h>
#include <stdlib.h>

enum {
	LOOKS_A_TICK = 512,
	OPENED_A_TICK = 64,
	AHEAD_MS = 240000, /* with the greatest difference of clocks, less than what rehome.c freezes */
};
#define LOOK_NS (60 * NS_PER_S)
#define FIRST_PAUSE_NS (500 * NS_PER_MS)
#define STALE_NS (3600 * NS_PER_S)

struct standing {
	struct escrow_id id; /* without its day */
	struct escrow_workspace *workspace;
	int64_t limit;
	const _Atomic int64_t *credit;
	const budget_calendar_slot *calendar; /* NULL: UTC, or not known */
	bool configured;                      /* the limit is from this node's configuration */
	uint32_t limit_day;                   /* otherwise: the first day of the window that it was seen in */
	struct escrow_standing_part *part;
	struct list age, turn;
	uint64_t used_ns;           /* at any node; 0: not yet */
	uint64_t look_ns, pause_ns; /* the next look, and the pause after the last BORROW */
};

#define NAME_OF(id) ESCROW_ID((&(struct escrow_id){(id)->name, 0, (id)->kind}))

static struct standing *find(const struct escrow *escrow, const struct escrow_id *id)
{
	return trie_get(&escrow->standing.names, NAME_OF(id));
}

bool escrow_stands(const struct escrow *escrow, const struct escrow_id *id)
{
	return escrow->phase < ESCROW_STOPPING && find(escrow, id);
}

static int64_t forgiven_in(const struct escrow *escrow, struct escrow_id id, uint32_t first_day)
{
	struct escrow_meter meter;

	id.first_day = first_day;
	return id.kind < ESCROW_BALANCE && escrow_find_meter(escrow, &id, &meter) ? meter.forgiven : 0;
}

/* Returns a standing account's limit in the window of `id`. What was forgiven raises it only in its own window. */
static int64_t limit_in(const struct escrow *escrow, const struct standing *standing, const struct escrow_id *id)
{
	if (standing->configured)
		return escrow_max(add_nusd(standing->limit, forgiven_in(escrow, *id, id->first_day)), 0);
	if (id->first_day == standing->limit_day)
		return standing->limit;
	return escrow_max(standing->limit - forgiven_in(escrow, *id, standing->limit_day), 0);
}

int64_t escrow_standing_limit(const struct escrow *escrow, const struct escrow_id *id, int64_t otherwise)
{
	const struct standing *standing = find(escrow, id);

	return standing ? limit_in(escrow, standing, id) : otherwise;
}

/* ---- shares ---- */

/*
 * Whether the account should borrow to refill its standing share. Near the limit, the rest is better left with the
 * home.
 */
static bool lacks_share(const struct escrow_account *account)
{
	int64_t limit = account->terms.limit, pool = limit - escrow_outstanding(account);

	return escrow_runs_low(account) &&
	       escrow_fair_loan(account, limit, pool) == escrow_usual_loan(account, limit) &&
	       !escrow_observes(account) && !escrow_is_frozen(account);
}

/*
 * Wakes a standing account in one window, and borrows if it runs low. The account's step gives back what it must not
 * keep. Returns whether a BORROW was sent.
 */
static bool visit_window(struct escrow *escrow, const struct standing *standing, uint32_t day, bool may_borrow)
{
	struct escrow_id id = standing->id;
	struct escrow_account *account;

	if (id.kind != ESCROW_BALANCE)
		id.first_day =
			budget_first_day(id.kind < ESCROW_BALANCE ? (enum budget_window)id.kind : BUDGET_MONTHLY, day);
	account = escrow_account_open(escrow, &id, standing->workspace->id);
	if (!account)
		return false;
	escrow_account_wake(account);
	if (!may_borrow || account->claim_count)
		return false;
	if (standing->configured || !account->used_ns)
		account->terms.limit = limit_in(escrow, standing, &id);
	if (!lacks_share(account))
		return false;
	escrow_begin_borrow(account);
	return true;
}

static uint32_t day_at(const struct standing *standing, uint64_t time_ms)
{
	const struct budget_calendar *calendar = standing->calendar ? *standing->calendar : NULL;
	uint32_t moment = budget_moment(time_ms * NS_PER_MS);

	return calendar ? budget_calendar_day(calendar, (enum budget_window)standing->id.kind, moment)
			: budget_utc_day(moment);
}

/* Visits the current window, and the next one shortly before it begins. */
static bool visit(struct escrow *escrow, const struct standing *standing, bool may_borrow)
{
	uint32_t today = day_at(standing, gossip_time_ms(escrow->gossip));
	uint32_t soon = day_at(standing, gossip_time_ms(escrow->gossip) + AHEAD_MS);
	bool asked = visit_window(escrow, standing, today, may_borrow);

	return (soon != today && visit_window(escrow, standing, soon, may_borrow)) || asked;
}

static bool is_due(const struct escrow *escrow, struct standing *standing)
{
	const struct escrow_term *term = &standing->workspace->term;

	if (standing->credit && *standing->credit != standing->limit) {
		standing->limit = *standing->credit;
		standing->look_ns = 0;
	}
	return escrow->now_ns >= standing->look_ns && term->accepted && escrow_is_live(escrow, term->holder);
}

static void look(struct escrow *escrow, struct standing *standing)
{
	if (!visit(escrow, standing, true))
		standing->pause_ns = 0;
	else if (standing->pause_ns < LOOK_NS / 2)
		standing->pause_ns = standing->pause_ns ? 2 * standing->pause_ns : FIRST_PAUSE_NS;
	standing->look_ns = escrow->now_ns + (standing->pause_ns ? standing->pause_ns : LOOK_NS);
}

void escrow_fetch_shares(struct escrow *escrow)
{
	struct list *turns = &escrow->standing.turns;
	unsigned opened = 0;

	if (escrow->phase != ESCROW_SERVING || !escrow->lends || gossip_member_count(escrow->gossip) == 1 ||
		!gossip_caught_up(escrow->gossip) || gossip_cloned(escrow->gossip))
		return;
	for (size_t i = 0; i < LOOKS_A_TICK && i < escrow->standing.names.count && opened < OPENED_A_TICK; i++) {
		struct standing *standing = container_of(list_take_first(turns), struct standing, turn);

		list_append(turns, &standing->turn);
		if (!is_due(escrow, standing))
			continue;
		look(escrow, standing);
		opened++;
	}
}

void escrow_return_shares(struct escrow *escrow)
{
	list_for_each (standing, &escrow->standing.turns, const struct standing, turn)
		visit(escrow, standing, false);
}

/* ---- the table ---- */

static unsigned *places_of(struct escrow_workspace *workspace, const struct escrow_standing_part *part)
{
	return part->of_users ? &workspace->standing_users : &workspace->standing_keys;
}

static void leave_part(struct standing *standing)
{
	list_remove(&standing->age);
	if (!standing->part)
		return;
	assert(standing->part->count > 0 && *places_of(standing->workspace, standing->part) > 0);
	standing->part->count--;
	--*places_of(standing->workspace, standing->part);
}

static void join_part(struct standing *standing, struct escrow_standing_part *part)
{
	leave_part(standing);
	standing->part = part;
	part->count++;
	assert(part->count <= ESCROW_STANDING_MAX);
	++*places_of(standing->workspace, part);
	(standing->used_ns ? list_append : list_prepend)(&part->ages, &standing->age);
}

static void free_standing(void *value)
{
	struct standing *standing = value;

	leave_part(standing);
	list_remove(&standing->turn);
	free(standing);
}

static void drop(struct escrow *escrow, const struct standing *standing)
{
	visit(escrow, standing, false);
	trie_remove(&escrow->standing.names, NAME_OF(&standing->id));
}

/*
 * Returns the part of the table that an account belongs in. Accounts that only records have named count as end users'.
 */
static struct escrow_standing_part *part_for(struct escrow *escrow, const struct escrow_terms *terms)
{
	return terms->scope_id && terms->place != BUDGET_USER ? &escrow->standing.keys : &escrow->standing.users;
}

/*
 * Frees a place in a full table for a workspace with less than an equal part, by dropping the quietest account of one
 * that has more.
 */
static void claim_place(struct escrow *escrow, struct escrow_workspace *workspace, struct escrow_standing_part *part)
{
	size_t equal = ESCROW_STANDING_MAX / escrow->workspaces.count;

	if (part->count < ESCROW_STANDING_MAX || *places_of(workspace, part) >= equal)
		return;
	list_for_each (standing, &part->ages, const struct standing, age) {
		if (*places_of(standing->workspace, part) > equal) {
			drop(escrow, standing);
			return;
		}
	}
}

/*
 * Adds an account to the table of standing shares. NULL: the table is full, or memory is out. The account then has no
 * standing share here.
 */
static struct standing *add(struct escrow *escrow, const struct escrow_terms *terms)
{
	struct escrow_standing_part *part = part_for(escrow, terms);
	struct escrow_workspace *workspace = escrow_workspace_of(escrow, terms->workspace);
	struct standing *standing;

	if (!workspace)
		return NULL;
	claim_place(escrow, workspace, part);
	standing = part->count < ESCROW_STANDING_MAX ? malloc(sizeof(*standing)) : NULL;
	if (!standing)
		return NULL;
	*standing = (struct standing){.id = terms->id, .workspace = workspace, .limit = terms->limit};
	standing->id.first_day = 0;
	list_init(&standing->age);
	join_part(standing, part);
	list_prepend(&escrow->standing.turns, &standing->turn);
	return trie_put(&escrow->standing.names, NAME_OF(&terms->id), standing, free_standing) ? standing : NULL;
}

void escrow_configure_share(struct escrow *escrow, const struct escrow_notice *notice)
{
	const struct escrow_terms *terms = &notice->terms;
	struct escrow_standing_part *part = part_for(escrow, terms);
	struct standing *standing = find(escrow, &terms->id);

	if (notice->only_spend) { /* its share follows the limits that are seen in use */
		if (standing)
			standing->configured = false;
		return;
	}
	if (standing && terms->limit < 0)
		drop(escrow, standing);
	if (terms->limit < 0 || !(standing = standing ? standing : add(escrow, terms)))
		return;
	if (standing->part != part && part->count < ESCROW_STANDING_MAX)
		join_part(standing, part);
	standing->configured = true;
	standing->limit = terms->limit - terms->meter.forgiven;
	standing->calendar = terms->calendar;
	standing->credit = notice->credit;
	standing->look_ns = 0;
}

/*
 * Drops the oldest account of a full table. Only an account that has been quiet for long makes room, so that a crowd of
 * new ones causes little traffic.
 */
static void make_room(struct escrow *escrow, const struct escrow_standing_part *part)
{
	const struct standing *oldest;

	if (part->count < ESCROW_STANDING_MAX)
		return;
	oldest = container_of(part->ages.next, struct standing, age);
	if (!oldest->used_ns || escrow->now_ns - oldest->used_ns >= STALE_NS)
		drop(escrow, oldest);
}

void escrow_note_use(struct escrow *escrow, const struct escrow_terms *terms)
{
	struct standing *standing = find(escrow, &terms->id);

	if (terms->limit <= 0 || escrow->phase >= ESCROW_STOPPING)
		return;
	if (!standing) {
		make_room(escrow, part_for(escrow, terms));
		standing = add(escrow, terms);
	}
	if (!standing)
		return;
	if (!standing->configured) {
		standing->limit = terms->limit;
		standing->limit_day = terms->id.first_day;
	}
	if (terms->calendar)
		standing->calendar = terms->calendar;
	standing->used_ns = escrow->now_ns;
	join_part(standing, standing->part);
}
