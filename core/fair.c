/* See fair.h. The busy accounts of a level are a list in the order of `used_ns`. */
#include "core/fair.h"

#include <assert.h>
#include <sys/param.h>

/* The owner's own account, or else the idle one that has used least. If all are busy, it shares one. */
static unsigned find(const struct fair_account *accounts, unsigned count, uint64_t id)
{
	unsigned home = (unsigned)(id % count), best = home;

	for (unsigned i = 0; i < count; i++) {
		unsigned at = (home + i) % count;

		if (accounts[at].id == id)
			return at;
		if (!accounts[at].count && (accounts[best].count || accounts[at].used_ns < accounts[best].used_ns))
			best = at;
	}
	return best;
}

static struct fair_account *account_of(struct list *link)
{
	return container_of(link, struct fair_account, link);
}

static void line_up(struct list *busy, struct fair_account *account)
{
	struct list *before = busy->prev;

	while (before != busy && account_of(before)->used_ns > account->used_ns)
		before = before->prev;
	list_prepend(before, &account->link);
}

/* A new owner takes over what the account has used, or a run of new owners could starve the old ones. */
static void join(struct list *busy, const struct fair_clock *clock, struct fair_account *account, uint64_t id)
{
	if (account->count++)
		return;
	account->id = id;
	account->used_ns = MAX(account->used_ns, clock->served_ns);
	list_init(&account->queue);
	line_up(busy, account);
}

static void leave(struct list *busy, struct fair_clock *clock, struct fair_account *account, uint64_t cost_ns)
{
	assert(account->count > 0);
	account->count--;
	account->used_ns += cost_ns;
	clock->latest_ns = MAX(clock->latest_ns, account->used_ns);
	if (account->count && !cost_ns)
		return;
	list_remove(&account->link);
	if (account->count)
		line_up(busy, account);
	else if (list_empty(busy))
		clock->served_ns = clock->latest_ns;
}

static void leave_both(struct fair *fair, const struct fair_waiter *waiter, uint64_t cost_ns)
{
	struct fair_account *account = &fair->accounts[waiter->group];
	struct fair_group *group = &fair->groups[waiter->group];

	leave(&account->queue, &group->clock, &group->members[waiter->member], cost_ns);
	leave(&fair->busy, &fair->clock, account, cost_ns);
}

void fair_init(struct fair *fair)
{
	list_init(&fair->busy);
}

void fair_add(struct fair *fair, struct fair_owner owner, struct fair_waiter *waiter, uint64_t now_ns)
{
	unsigned at = find(fair->accounts, FAIR_GROUPS, owner.group);
	struct fair_group *group = &fair->groups[at];
	unsigned member = find(group->members, FAIR_MEMBERS, owner.member);

	join(&fair->busy, &fair->clock, &fair->accounts[at], owner.group);
	join(&fair->accounts[at].queue, &group->clock, &group->members[member], owner.member);
	*waiter = (struct fair_waiter){.since_ns = now_ns, .group = (uint8_t)at, .member = (uint8_t)member};
	list_append(&group->members[member].queue, &waiter->link);
	fair->count++;
}

void fair_remove(struct fair *fair, struct fair_waiter *waiter)
{
	list_remove(&waiter->link);
	fair->count--;
	leave_both(fair, waiter, 0);
}

struct fair_waiter *fair_take(struct fair *fair)
{
	struct fair_account *group, *member;
	struct fair_waiter *waiter;

	assert(fair->count > 0);
	group = account_of(fair->busy.next);
	member = account_of(group->queue.next);
	waiter = container_of(list_take_first(&member->queue), struct fair_waiter, link);
	fair->count--;
	fair->served = *waiter;
	fair->clock.served_ns = group->used_ns;
	fair->groups[waiter->group].clock.served_ns = member->used_ns;
	return waiter;
}

/* Work always costs something, so owners take turns under a clock that stands still. */
void fair_charge(struct fair *fair, uint64_t cost_ns)
{
	leave_both(fair, &fair->served, MAX(cost_ns, 1));
}

const struct fair_waiter *fair_oldest(const struct fair *fair, struct fair_owner owner)
{
	const struct fair_group *group = &fair->groups[find(fair->accounts, FAIR_GROUPS, owner.group)];
	const struct fair_account *member = &group->members[find(group->members, FAIR_MEMBERS, owner.member)];

	if (!member->count || list_empty(&member->queue))
		return NULL;
	return container_of(member->queue.next, struct fair_waiter, link);
}
