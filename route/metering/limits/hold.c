/* See hold.h. */
#include "route/metering/limits/hold.h"

#include "route/metering/limits/bind.h"

#include <sys/param.h>

unsigned limit_hold_owner(const struct limit_shard *any, const char *workspace)
{
	return limit_owner_of_workspace(any->book, workspace);
}

static void add_stored(const struct limit_hold *hold, int64_t nusd)
{
	for (unsigned i = 0; i < hold->count; i++)
		hold->budgets[i].meter->stored_nusd[hold->slots[i]] += nusd;
}

void limit_hold_release(struct limit_hold *hold)
{
	add_stored(hold, -hold->nusd);
	budget_settle(hold->budgets, hold->count, hold->moment, hold->nusd, 0);
	hold->nusd = 0;
	hold->count = 0;
}

/* The new amount comes first, so that another process never finds the money free. */
void limit_hold_set(struct limit_hold *hold, const struct limit_subject *subject, uint64_t wall_ns, int64_t nusd)
{
	struct limit_hold next = {.nusd = nusd, .moment = budget_moment(wall_ns), .count = subject->budget_count};

	for (unsigned i = 0; i < next.count; i++) {
		next.budgets[i] = subject->budgets[i];
		next.slots[i] = budget_day(next.budgets[i].meter, BUDGET_DAILY, next.moment) & 1;
	}
	add_stored(&next, nusd);
	budget_reserve(next.budgets, next.count, next.moment, nusd);
	limit_hold_release(hold);
	*hold = next;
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
