#include "route/metering/limits/hold.h"

#include "core/kconfig.h"
#include "route/metering/escrow/service.h"
#include "route/metering/limits/bind.h"

#include <sys/param.h>

unsigned limit_hold_owner(const struct limit_shard *any, const char *workspace)
{
	return limit_owner_of_workspace(any->book, workspace);
}

static void add_stored(const struct limit_hold *hold, int64_t nusd)
{
	for (unsigned i = 0; i < hold->count; i++) {
		hold->budgets[i].meter->stored_nusd[hold->slots[i]] += nusd;
		hold->budgets[i].meter->held_nusd += nusd;
	}
}

static void tell_cluster(const struct limit_hold *hold)
{
	if (CONFIG(CLUSTER) && hold->count && hold->owner->clustered)
		limit_hold_tell(hold);
}

static void give_back(const struct limit_hold *hold)
{
	add_stored(hold, -hold->nusd);
	budget_settle(hold->budgets, hold->count, hold->moment, hold->nusd, 0);
}

void limit_hold_leave(struct limit_hold *hold)
{
	if (hold->moment)
		list_remove(&hold->link);
	*hold = (struct limit_hold){0};
}

void limit_hold_release(struct limit_hold *hold, bool for_good)
{
	give_back(hold);
	if (for_good)
		tell_cluster(hold);
	limit_hold_leave(hold);
}

/*
 * Moves a hold to these budgets, this moment and this amount. The new amount comes first, so that another process never
 * finds the money free.
 */
static void replace(
	struct limit_hold *hold, const struct budget_scope *budgets, unsigned count, uint32_t moment, int64_t nusd)
{
	struct limit_hold next = *hold;

	next.nusd = nusd;
	next.moment = moment;
	next.count = count;
	for (unsigned i = 0; i < count; i++) {
		next.budgets[i] = budgets[i];
		next.slots[i] = budget_day(budgets[i].meter, BUDGET_DAILY, moment) & 1;
	}
	add_stored(&next, nusd);
	budget_reserve(next.budgets, count, moment, nusd);
	give_back(hold);
	*hold = next;
}

void limit_holds_move(struct limit_shard *owner, uint32_t moment)
{
	uint32_t present = budget_moment(shard_wall_ns(owner->shard));

	if (budget_quarter(moment) < budget_quarter(present))
		moment = present;
	if (moment == owner->holds_moment)
		return;
	owner->holds_moment = moment;
	list_for_each (hold, &owner->holds, struct limit_hold, link)
		replace(hold, hold->budgets, hold->count, moment, hold->nusd);
}

void limit_hold_set(
	struct limit_hold *hold, struct limit_shard *owner, const struct limit_subject *subject, int64_t nusd)
{
	struct limit_hold before;

	limit_holds_move(owner, 0);
	before = *hold;
	hold->owner = owner;
	if (CONFIG(CLUSTER) && owner->clustered)
		hold->workspace =
			escrow_workspace_hash(slice_of_string(subject->workspace ? subject->workspace->id : ""));
	if (!hold->moment)
		list_append(&owner->holds, &hold->link);
	replace(hold, subject->budgets, subject->budget_count, owner->holds_moment, nusd);
	tell_cluster(hold);
	tell_cluster(&before); /* it may have left a budget */
}

bool limit_hold_is_at(const struct limit_hold *hold, uint32_t moment)
{
	for (unsigned i = 0; moment != hold->moment && i < hold->count; i++)
		for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++)
			if (budget_period_at(hold->budgets[i].meter, window, moment) !=
				budget_period_at(hold->budgets[i].meter, window, hold->moment))
				return false;
	return true;
}

void limit_hold_keep_key(const struct limit_hold *hold, struct limit_subject *subject)
{
	struct limit_subject key = {.per_request_nusd = -1};

	for (unsigned i = 0; i < subject->budget_count; i++)
		if (subject->budgets[i].place == BUDGET_KEY)
			return;
	for (unsigned i = 0; i < hold->count && subject->budget_count + key.budget_count + 1 < LIMIT_BUDGETS_MAX; i++)
		if (hold->budgets[i].place == BUDGET_KEY)
			key.budgets[key.budget_count++] = (struct budget_scope){
				.meter = hold->budgets[i].meter, .limits_nusd = {-1, -1, -1}, .place = BUDGET_KEY};
	subject->joined = true;
	limit_subject_add(subject, &key);
}

void limit_hold_book(
	struct limit_hold *hold, struct limit_shard *owner, const struct limit_subject *subject, int64_t nusd)
{
	int64_t part_nusd = MIN(nusd, hold->nusd);

	add_stored(hold, -part_nusd);
	budget_settle(hold->budgets, hold->count, hold->moment, part_nusd, nusd);
	hold->nusd -= part_nusd;
	if (nusd && !owner->clustered)
		owner->hooks->budgets_changed(owner, subject, hold->moment, NULL);
}
