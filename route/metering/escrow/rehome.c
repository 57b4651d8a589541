/*
 * An operator moves homes, declares a node lost, or forfeits its rights: see homes.h.
 *
 * `lost` gets 400 while its node counts as up. Without a workspace, that node's stored content counts as gone until it
 * is heard again. With fewer than three voters, `lost` also frees a workspace whose new home died before it took over.
 * With a time zone, a freeze covers every date that has begun anywhere, so from 10:00 UTC on it includes the next day.
 * A forfeited node that returns with its disk may count against its runs again.
 */
#include "route/cluster/record_classes.h"
#include "route/metering/escrow/internal.h"

enum {
	SLICE_RECORDS = 65536,
	ZONE_AHEAD_MAX_MS = 14 * 3600 * 1000,  /* Pacific/Kiritimati */
	ZONE_BEHIND_MAX_MS = 12 * 3600 * 1000, /* Etc/GMT+12 */
	CLOCK_BEHIND_MAX_MS = 300 * 1000,      /* gossip cuts off a node whose clock is further off */
};

struct visit {
	struct escrow *escrow;
	struct escrow_rehome *rehome;
};

/*
 * Returns the most that a lost node may have spent without reporting it. A lost home could also mint all that it had
 * not lent yet.
 */
static int64_t risk_in(const struct escrow_account *account, const struct escrow_holder *lost)
{
	const struct escrow_term *term = &account->workspace->term;
	int64_t limit = 0, risk = escrow_exposure(lost) - escrow_known_spent(lost);

	FOR_EACH_HOLDER (holder, account)
		limit = escrow_max(limit, holder->row.limit);
	if (escrow_observes(account))
		return escrow_max(0, limit - lost->row.spent);
	if (term->holder == lost->node || escrow_awaits_mints_of(account->escrow, account->workspace, lost->node) ||
		(term->lost == lost->node && escrow_is_frozen(account)))
		risk += escrow_max(0, limit - escrow_outstanding(account));
	return risk + escrow_overdraft(account, limit);
}

/* For every node, also one whose clock is behind. */
static bool has_ended(const struct escrow *escrow, const struct escrow_id *id, uint64_t workspace_id)
{
	const struct escrow_workspace *workspace = escrow_workspace_find(escrow, workspace_id);
	uint64_t behind_ms = CLOCK_BEHIND_MAX_MS + (workspace && workspace->has_zone ? ZONE_BEHIND_MAX_MS : 0);

	return escrow_end_day(id) * ESCROW_DAY_MS + behind_ms <= gossip_time_ms(escrow->gossip);
}

static void forfeit(void *context, const struct gossip_record *record)
{
	struct escrow *escrow = ((struct visit *)context)->escrow;
	struct escrow_rehome *rehome = ((struct visit *)context)->rehome;
	struct escrow_account *account;
	struct escrow_holder *lost;
	struct unpacker entries;
	struct escrow_row row;
	struct escrow_id id;

	if (record != gossip_first(escrow->gossip, record->class, record->id) || !escrow_id_read(record->id, &id) ||
		!escrow_row_read(record->value, &row, &entries))
		return;
	if ((rehome->workspace && row.workspace != rehome->workspace) || has_ended(escrow, &id, row.workspace))
		return;
	account = escrow_account_open(escrow, &id, row.workspace);
	lost = account ? escrow_holder_of(account, rehome->lost) : NULL;
	if (!lost)
		return;
	escrow_account_wake(account);
	if (id.kind != ESCROW_ALLOWANCE)
		rehome->at_risk_nusd = escrow_add(rehome->at_risk_nusd, risk_in(account, lost));
	/* A node that has returned everything is forfeited too, since its record may lack that RETURN. */
	if (!rehome->dry_run && escrow_version(lost) > escrow_max(1, lost->forfeited))
		account->dirty |= escrow_merge_entry(account, &account->own,
			&(struct escrow_entry){.node = lost->node, .forfeited = escrow_version(lost)});
}

/*
 * Freezes the term up to the last day for which the lost home may have lent. The lost home may have known of a zone
 * that this node will hear of later, as when files are changed one by one.
 */
static void freeze(const struct escrow *escrow, const struct escrow_workspace *workspace, struct escrow_term *term)
{
	uint64_t time_ms = gossip_time_ms(escrow->gossip) + ESCROW_AHEAD_MAX_MS;
	uint32_t latest_day = (uint32_t)((time_ms + ZONE_AHEAD_MAX_MS) / ESCROW_DAY_MS);
	uint32_t day = workspace->has_zone ? latest_day : (uint32_t)(time_ms / ESCROW_DAY_MS);

	if (day > term->frozen_day) /* an earlier freeze may reach further */
		term->frozen_day = day;
	term->frozen_ahead = term->frozen_day < latest_day;
}

/* Whether a majority named that node as the next home, and the voters are now too few to name another. */
static bool awaits_successor(const struct escrow *escrow, const struct escrow_term *term, uint64_t node)
{
	return !escrow_has_voters(escrow) && escrow_successor(escrow, term) == node;
}

static void take_over(struct escrow *escrow, struct escrow_workspace *workspace, const struct escrow_rehome *rehome)
{
	struct escrow_term term = workspace->term;

	term.generation += ESCROW_UNSEEN_GENERATIONS;
	term.guarded = escrow_has_voters(escrow) && escrow_could_succeed(escrow, workspace);
	if (!term.holder || term.holder == rehome->lost) /* a named successor may have begun to mint, so it stays */
		term.holder = rehome->to;
	if (!term.owner || term.owner == rehome->lost)
		term.owner = rehome->to;
	if (!rehome->forfeit && !term.guarded) {
		term.lost = rehome->lost;
		freeze(escrow, workspace, &term);
	}
	escrow_name_home(escrow, workspace, term);
}

/* Takes the next step of an operator's move of one workspace. Returns true once the move is complete. */
static bool move(struct escrow *escrow, struct escrow_workspace *workspace, const struct escrow_rehome *rehome)
{
	const struct escrow_term *term = &workspace->term;
	bool gone = rehome->lost && !escrow_is_live(escrow, rehome->lost);
	bool was_home = (term->generation ? term->holder : workspace->consent) == rehome->lost;

	if (gone && (was_home || escrow_awaits_mints_of(escrow, workspace, rehome->lost) ||
			    awaits_successor(escrow, term, rehome->lost)))
		take_over(escrow, workspace, rehome);
	else if (rehome->lost ? gone && term->owner == rehome->lost : term->owner != rehome->to)
		escrow_ask_move(escrow, workspace, rehome->to, ESCROW_FOR_GOOD);
	else if (rehome->forfeit && term->lost == rehome->lost)
		escrow_ask_move(escrow, workspace, term->holder, ESCROW_THAW);
	else
		return term->accepted || !term->generation;
	return false;
}

bool escrow_may_rehome(const struct escrow *escrow, const struct escrow_rehome *rehome)
{
	const struct gossip_member *lost = gossip_member(escrow->gossip, rehome->lost);

	if (lost && gossip_runs_outdated(escrow->gossip, lost)) /* it counts as dead, but may still spend */
		return false;
	if (!escrow_is_live(escrow, rehome->lost))
		return true;
	trie_for_each (at, &escrow->workspaces)
		if (((const struct escrow_workspace *)at->value)->term.lost == rehome->lost)
			return rehome->forfeit;
	return false;
}

bool escrow_rehome(struct escrow *escrow, struct escrow_rehome *rehome)
{
	bool done = true;

	if (!escrow_may_write(escrow))
		return false;
	if (rehome->forfeit && !rehome->walked && !escrow_is_live(escrow, rehome->lost)) {
		rehome->cursor = gossip_walk(escrow->gossip, RECORD_CLASS_RIGHTS, rehome->cursor, SLICE_RECORDS,
			forfeit, &(struct visit){escrow, rehome});
		rehome->walked = rehome->cursor == 0 &&
				 (rehome->dry_run || escrow_forfeit_holds(escrow, rehome->lost, rehome->workspace));
		return false;
	}
	if (rehome->dry_run)
		return true;
	trie_for_each (at, &escrow->workspaces) {
		struct escrow_workspace *workspace = at->value;

		if (!rehome->workspace || workspace->id == rehome->workspace)
			done &= move(escrow, workspace, rehome);
	}
	return done;
}
