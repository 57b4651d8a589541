/* After the faults, a cluster must have all its voters again, or alarm the operator whom it needs for that. */
#include "fuzz/cluster/everything/everything.h"

#define P21 "P21 a cluster has its voters, or says so"

static bool has_all_voters(struct machine *machine)
{
	struct slice status = bytes_slice(&judge_get(machine, "/admin/cluster")->body);

	return slice_equal(look_string(look_member(status, "takeover")), SLICE("on")) &&
	       !slice_contains(look_member(status, "voters"), SLICE("\"reachable\":false"));
}

/* Only an operator can replace a voter that stays away, is not in `join`, or was removed by an operator. */
static bool needs_operator(struct history *history)
{
	FOR_EACH_SITE (site, history)
		if (site_is_gone(site) && (site->machine->gone || site->machine->index >= history->world->seed_count))
			return true;
	return history->removed_needed_voter;
}

/* A voter that has stopped cleanly raises no alarm, and the status shows it as stopped. */
static bool shows_stopped_voter(struct machine *machine)
{
	struct slice status = bytes_slice(&judge_get(machine, "/admin/cluster")->body), member;

	for (unsigned i = 0; (member = look_item(look_member(status, "members"), i)).size; i++)
		if (slice_equal(look_member(member, "stopped"), SLICE("true")) &&
			slice_contains(look_member(status, "voters"), look_member(member, "id")))
			return true;
	return false;
}

static bool is_alarmed(struct machine *machine)
{
	return shows_stopped_voter(machine) || operator_sees_alarm(machine, SLICE("voter_dead")) ||
	       operator_sees_alarm(machine, SLICE("voters_missing")) ||
	       operator_sees_alarm(machine, SLICE("majority_lost"));
}

void judge_voters(struct history *history)
{
	struct world *world = history->world;
	uint64_t until_ns = sim_now_ns(world->sim) + JUDGE_PATIENCE_NS;

	for (struct machine *machine = world->machines; machine < world->machines + world->machine_count; machine++) {
		while (world->seed_count > 1 && machine->state == MACHINE_UP && !has_all_voters(machine) &&
			!(needs_operator(history) && is_alarmed(machine))) {
			if (sim_now_ns(world->sim) > until_ns)
				judge_fail(judge_get(machine, "/admin/cluster"), P21, "a voter is missing");
			world_run(world, 2 * NS_PER_S);
		}
	}
	if (judge_misses_site(history) && !needs_operator(history))
		served(SERVED_NEW_VOTER);
}
