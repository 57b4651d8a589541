/* The bounds of P5: how much a history of quotas.c may admit, and how much it must. */
#include "fuzz/cluster/quotas.h"

#include <sys/param.h>

/* This world has a clock of its own, so broken() gets a simulation without a history. */
void quotas_expect(struct quota_world *world, bool holds, const char *what, uint64_t found, uint64_t bound)
{
	if (!holds)
		broken(sim_open(0, &(struct sim_options){0}), "P5 limits",
			"%s: %" PRIu64 " against %" PRIu64 " (%s, story %u)", what, found, bound,
			limit_kinds[world->kind].name, world->story);
}

/* In the mode `open` a node's own meters are the bound, which limits.c checks. */
uint64_t quotas_bound_at(const struct quota_world *world, uint64_t at_ns, bool cut_off)
{
	if (cut_off && world->settings.limits_cut_off == CLUSTER_SHARE)
		return world->boots * MAX(world->limit / SHARES, 1);
	if (cut_off)
		return world->settings.limits_cut_off == CLUSTER_OPEN ? UINT64_MAX : 0;
	if (at_ns < world->event_ns)
		return world->first_limit;
	return at_ns < world->event_ns + SETTLED_NS ? MAX(world->first_limit, world->limit) : world->limit;
}

static void check_upper_bound(struct quota_world *world, bool cut_off)
{
	const struct admission *first = world->admissions, *end = first + world->admitted;
	uint64_t window_ns = world->kind == LIMIT_RPD ? LIMIT_DAY_NS : limit_kinds[world->kind].window_ns, sum = 0;

	for (const struct admission *last = first; last < end; last++) {
		uint64_t bound = quotas_bound_at(world, last->at_ns, cut_off);

		sum += last->cut_off == cut_off ? last->cost : 0;
		for (; first->at_ns + window_ns <= last->at_ns; first++)
			sum -= first->cut_off == cut_off ? first->cost : 0;
		quotas_expect(
			world, sum <= bound, cut_off ? "too much while cut off" : "too much in a window", sum, bound);
	}
}

static uint64_t admitted_between(const struct quota_world *world, uint64_t from_ns, uint64_t to_ns)
{
	uint64_t sum = 0;

	for (const struct admission *at = world->admissions; at < world->admissions + world->admitted; at++)
		sum += at->at_ns >= from_ns && at->at_ns < to_ns ? at->cost : 0;
	return sum;
}

bool quotas_may_linger(const struct quota_world *world)
{
	uint64_t counted_ns = (63 + 5 * world->generation) * NS_PER_S;

	return admitted_between(world, world->now_ns - counted_ns, UINT64_MAX) >= world->limit;
}

/* The bound assumes constant demand. Here demand has gaps and network delays, so the interval is longer. */
static void check_lower_bound(struct quota_world *world)
{
	uint64_t interval_ns = 64 * NS_PER_S + 2 * world->delay_ns, sum;
	uint64_t unfilled = world->limit / 4 + (world->kind == LIMIT_TPM ? TOKENS_MAX - 1 : 0);
	uint64_t bound = world->limit - MIN(unfilled, world->limit);
	uint64_t from_ns = world->story == STEADY ? world->flood_ns : world->event_ns + SETTLED_NS;

	if (limit_kinds[world->kind].window_ns != LIMIT_MINUTE_NS) {
		sum = admitted_between(world, 0, UINT64_MAX);
		quotas_expect(world, sum >= world->limit, "too little in all", sum, world->limit);
		return;
	}
	for (; from_ns + interval_ns < world->end_ns; from_ns += NS_PER_S / 2) {
		sum = admitted_between(world, from_ns, from_ns + interval_ns);
		quotas_expect(world, sum >= bound, "too little in a window", sum, bound);
	}
}

/* A takeover costs little of a limit: the margin, what the lost nodes held, and what is leased but unused. */
static void check_after_takeover(struct quota_world *world)
{
	bool slides = limit_kinds[world->kind].window_ns == LIMIT_MINUTE_NS;
	uint64_t from_ns = slides ? world->takeover_ns + SETTLED_NS : 0;
	uint64_t sum = admitted_between(world, from_ns, UINT64_MAX);

	if (from_ns + 70 * NS_PER_S < world->end_ns)
		quotas_expect(world, sum >= world->limit / 2, "too little after a takeover", sum, world->limit / 2);
}

void quotas_check(struct quota_world *world)
{
	quotas_expect(world, !world->events, "calls or messages are left", world->events, 0);
	if (world->kind == LIMIT_CONCURRENCY) {
		uint64_t late = admitted_between(world, world->end_ns - 15 * NS_PER_S, world->end_ns);

		quotas_expect(world, late >= world->limit / 2, "slots were lost", late, world->limit / 2);
		return;
	}
	check_upper_bound(world, false);
	check_upper_bound(world, true);
	if (world->story == TAKEOVER && !world->unheard_ns) /* grants that were lost on their way count as used */
		check_after_takeover(world);
	if (world->story <= LIMIT_CHANGES)
		check_lower_bound(world);
}
