/* The slots in which earlier processes have left money of users: see user_spend.h. */
#include "core/kconfig.h"
#include "route/metering/limits/terms.h"

#include <stdlib.h>
#include <xxhash.h>

#define KEY_OF(name) slice_of(&(name), sizeof(name))

uint32_t limit_workspace_tag_of(uint64_t hash)
{
	return (uint32_t)hash | 1;
}

/*
 * Returns the tag of a workspace in its users' reservation slots. The hash is that of escrow_workspace_hash(), which a
 * build without clusters lacks.
 */
uint32_t limit_workspace_tag(const char *workspace)
{
	return limit_workspace_tag_of(XXH3_64bits(workspace, strlen(workspace)));
}

static void free_leftover(void *value)
{
	free(((struct user_leftover *)value)->meter);
	free(value);
}

/* Whether a slot has reserved or unaccounted money that may still count. A week may have begun in the month before. */
static bool holds_money(const struct reservation *slot)
{
	uint32_t month = budget_period(BUDGET_MONTHLY, (uint32_t)(clock_wall_ns() / NS_PER_DAY));

	return slot->under_way[0].nusd > 0 || slot->under_way[1].nusd > 0 ||
	       (slot->lost[BUDGET_MONTHLY].nusd > 0 && slot->lost[BUDGET_MONTHLY].period + 1 >= month);
}

static bool note_slot(void *context, const struct reservation *slot)
{
	struct limit_book *book = context;
	struct user_leftover *leftover;

	if (!holds_money(slot))
		return true;
	leftover = malloc(sizeof(*leftover));
	if (!leftover)
		return false;
	*leftover = (struct user_leftover){slot->name, reservation_workspace(slot), NULL};
	return trie_put(&book->user_spend.leftovers, KEY_OF(leftover->name), leftover, free_leftover);
}

bool user_leftovers_load(struct limit_book *book, const struct store *store)
{
	return reservations_each(store_reservations(store), note_slot, book);
}

static bool make_meter(const struct limit_binding *b, struct user_leftover *leftover)
{
	struct limit_entry *all = limit_entry_of(b->book, NULL, LIMIT_USER, b->workspace->id, "");
	uint32_t moment = budget_moment(clock_wall_ns());
	enum account_state found;

	leftover->meter = all ? limit_meter_make(b->book, leftover->name, &found) : NULL;
	if (!leftover->meter)
		return false;
	leftover->meter->id = "";
	leftover->meter->place = BUDGET_USER;
	leftover->meter->calendar = &all->calendar;
	if (!budget_states_restore(b->book, leftover->name, leftover->meter))
		return false;
	limit_meter_keep(b, leftover->meter, found, moment);
	return !CONFIG(CLUSTER) || !b->book->cluster || limit_report_spend(b, leftover->meter, USER_WINDOWS);
}

bool user_leftovers_bind(const struct limit_binding *b)
{
	uint32_t workspace = limit_workspace_tag(b->workspace->id);

	trie_for_each (at, &b->book->user_spend.leftovers) {
		struct user_leftover *leftover = at->value;

		if (leftover->workspace == workspace && !leftover->meter && !make_meter(b, leftover))
			return false;
	}
	return true;
}

bool user_leftover_bind(const struct limit_binding *b, uint64_t name)
{
	struct user_leftover *leftover = trie_get(&b->book->user_spend.leftovers, KEY_OF(name));

	return !leftover || !leftover->workspace || leftover->meter || make_meter(b, leftover);
}

bool user_has_leftover(const struct limit_book *book, uint64_t name)
{
	return trie_get(&book->user_spend.leftovers, KEY_OF(name));
}

struct budget_meter *user_leftover_take(struct limit_book *book, uint64_t name)
{
	struct user_leftover *leftover = trie_get(&book->user_spend.leftovers, KEY_OF(name));
	struct budget_meter *meter = leftover ? leftover->meter : NULL;

	if (leftover)
		*leftover = (struct user_leftover){.name = name};
	return meter;
}
