/* Running sums over all RIGHTS records: for display, and so that a new home can tell that it has every mint. */
#include "route/metering/escrow/internal.h"

/* Adds a part to its window's sums, or subtracts it if `sign` is -1. A new window replaces the one that ended first. */
static void add(struct escrow_window *windows, const struct escrow_window *part, int sign)
{
	struct escrow_window *window = &windows[0];
	uint64_t factor = (uint64_t)(int64_t)sign;

	for (unsigned i = 1; i < ESCROW_WINDOWS_MAX && window->end_day != part->end_day; i++)
		if (windows[i].end_day == part->end_day || windows[i].end_day < window->end_day)
			window = &windows[i];
	if (window->end_day > part->end_day)
		return;
	if (window->end_day < part->end_day)
		*window = (struct escrow_window){.end_day = part->end_day};
	window->minted += factor * part->minted;
	window->unannounced += factor * part->unannounced;
	window->held += factor * part->held;
	window->held_elsewhere += factor * part->held_elsewhere;
	window->lent += factor * part->lent;
	window->lost += factor * part->lost;
}

void escrow_count(struct escrow *escrow, const struct escrow_id *id, uint64_t origin, struct slice value, int sign)
{
	struct escrow_window part = {.end_day = escrow_end_day(id)};
	struct escrow_holder holder = {0};
	struct escrow_workspace *workspace;
	struct unpacker entries;
	struct escrow_entry entry;
	uint64_t unspent, lent = 0;

	if (!escrow_row_read(value, &holder.row, &entries))
		return;
	while (escrow_entry_code(codec_reading(&entries), &entry)) {
		holder.lent = escrow_add(holder.lent, entry.lent);
		lent += entry.node == origin ? 0 : (uint64_t)entry.lent;
	}
	unspent = (uint64_t)escrow_max(0, escrow_held(&holder) - holder.row.spent);
	part.minted = (uint64_t)holder.row.minted;
	part.unannounced = (uint64_t)(holder.row.minted - holder.row.announced);
	if (id->kind != ESCROW_ALLOWANCE && origin != escrow->self) {
		part.held_elsewhere = unspent;
	} else if (id->kind != ESCROW_ALLOWANCE) {
		part.held = unspent;
		part.lent = lent;
		part.lost = (uint64_t)holder.row.lost;
	}
	add(escrow->windows, &part, sign);
	workspace = escrow_workspace_of(escrow, holder.row.workspace);
	if (workspace)
		add(workspace->windows, &part, sign);
	else
		escrow->broken = true;
}

uint64_t escrow_minted(const struct escrow_workspace *workspace, uint32_t end_day, bool only_unannounced)
{
	for (unsigned i = 0; i < ESCROW_WINDOWS_MAX; i++)
		if (workspace->windows[i].end_day == end_day)
			return only_unannounced ? workspace->windows[i].unannounced : workspace->windows[i].minted;
	return 0;
}

/* Adds the windows whose end_day is from `first` to `last`. */
static void add_sums(struct escrow_sums *sums, const struct escrow_window *windows, uint32_t first, uint32_t last)
{
	for (const struct escrow_window *window = windows; window < windows + ESCROW_WINDOWS_MAX; window++) {
		if (window->end_day < first || window->end_day > last)
			continue;
		sums->held_nusd = escrow_add(sums->held_nusd, (int64_t)window->held);
		sums->held_elsewhere_nusd = escrow_add(sums->held_elsewhere_nusd, (int64_t)window->held_elsewhere);
		sums->lent_nusd = escrow_add(sums->lent_nusd, (int64_t)window->lent);
		sums->lost_nusd = escrow_add(sums->lost_nusd, (int64_t)window->lost);
	}
}

/* Returns the earliest end_day of a window of the workspace that may still run. */
static uint32_t next_end_day(const struct escrow *escrow, const struct escrow_workspace *workspace)
{
	return (uint32_t)((gossip_time_ms(escrow->gossip) - workspace->behind_ms) / ESCROW_DAY_MS) + 1;
}

struct escrow_sums escrow_sums(const struct escrow *escrow)
{
	uint32_t today = escrow_today(escrow);
	struct escrow_sums sums = {0};

	add_sums(&sums, escrow->windows, today + 1, UINT32_MAX);
	list_for_each (workspace, &escrow->behind, const struct escrow_workspace, behind)
		add_sums(&sums, workspace->windows, next_end_day(escrow, workspace), today);
	return sums;
}

struct escrow_sums escrow_workspace_sums(const struct escrow *escrow, uint64_t id)
{
	const struct escrow_workspace *workspace = escrow_workspace_find(escrow, id);
	struct escrow_sums sums = {0};

	if (workspace)
		add_sums(&sums, workspace->windows, next_end_day(escrow, workspace), UINT32_MAX);
	return sums;
}
