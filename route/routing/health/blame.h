/*
 * Whose calls have closed an upstream. Where one party alone has, with failures that its requests may have caused,
 * the others pass. While a party has the probe, one call of another passes, so nobody can take every probe.
 *
 * Each scope has its own blame, and a call passes if either lets it. So two callers of one workspace can close an
 * upstream for their colleagues, but not for another workspace.
 *
 * All shards read and write it, but only around failures. A race lets one call more pass, or one fewer.
 */
#ifndef ROUTE_ROUTING_HEALTH_BLAME_H
#define ROUTE_ROUTING_HEALTH_BLAME_H

#include "core/clock.h"
#include "core/metrics.h"

#define BLAME_COUNTS_NS (30 * NS_PER_S) /* two parties that fail within this time share the blame */

/* What a party is. A caller is a person who has signed in, or else a key. */
enum blame_scope { BLAME_WORKSPACE, BLAME_CALLER, BLAME_SCOPES };

enum blame_passes { BLAME_PASS_NONE, BLAME_PASS_TAKEN, BLAME_PASS_ONE, BLAME_PASS_ALL };

struct blame { /* zeroed: nobody passes */
	metric party, failed_ns;
	metric passes; /* enum blame_passes, for the other parties */
	metric streak; /* the party's failures since anybody else's */
};

static inline enum blame_passes blame_passes(const struct blame *blame, uint64_t party)
{
	return metric_get(&blame->party) == party ? BLAME_PASS_NONE : (enum blame_passes)metric_get(&blame->passes);
}

static inline void blame_move(struct blame *blame, enum blame_passes from, enum blame_passes to)
{
	if (metric_get(&blame->passes) == from)
		metric_set(&blame->passes, to);
}

static inline void blame_begin_pass(struct blame *blame)
{
	blame_move(blame, BLAME_PASS_ONE, BLAME_PASS_TAKEN);
}

/* A call that passed has ended without the failure in question. */
static inline void blame_end_pass(struct blame *blame, bool served)
{
	blame_move(blame, BLAME_PASS_TAKEN, served ? BLAME_PASS_ALL : BLAME_PASS_ONE);
}

static inline void blame_begin_probe(struct blame *blame, uint64_t party)
{
	if (metric_get(&blame->party) != party || metric_get(&blame->passes) == BLAME_PASS_NONE)
		metric_set(&blame->passes, BLAME_PASS_ONE);
	metric_set(&blame->party, party);
	metric_set(&blame->streak, 0);
}

/* A failure of a call that neither passed nor probed, and that its request may have caused. */
static inline void blame_party(struct blame *blame, uint64_t party, uint64_t now_ns)
{
	uint64_t failed_ns = metric_get(&blame->failed_ns);

	metric_set(&blame->streak, metric_get(&blame->party) == party ? metric_get(&blame->streak) + 1 : 1);
	if (!failed_ns || failed_ns + BLAME_COUNTS_NS <= now_ns)
		metric_set(&blame->passes, BLAME_PASS_ALL);
	else if (metric_get(&blame->party) != party)
		metric_set(&blame->passes, BLAME_PASS_NONE);
	metric_set(&blame->party, party);
	metric_set(&blame->failed_ns, now_ns);
}

/* A party that has failed `count` times since anybody else no longer shares the blame with a stray failure. */
static inline void blame_streak(struct blame *blame, uint32_t count)
{
	if (metric_get(&blame->streak) >= count)
		metric_set(&blame->passes, BLAME_PASS_ALL);
}

/* A failure of a party while the upstream is known to serve the others. */
static inline void blame_alone(struct blame *blame, uint64_t party, uint64_t now_ns)
{
	metric_set(&blame->passes, BLAME_PASS_ALL);
	metric_set(&blame->party, party);
	metric_set(&blame->failed_ns, now_ns);
}

/* A failure that no request can cause, or one of a call that passed. */
static inline void blame_upstream(struct blame *blame, uint64_t now_ns)
{
	metric_set(&blame->passes, BLAME_PASS_NONE);
	metric_set(&blame->streak, 0);
	metric_set(&blame->failed_ns, now_ns);
}

static inline void blame_reset(struct blame blames[BLAME_SCOPES])
{
	for (enum blame_scope scope = 0; scope < BLAME_SCOPES; scope++)
		blame_upstream(&blames[scope], 0);
}

#endif
