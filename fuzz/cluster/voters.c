/*
 * P11: no node holds a lease in an epoch that has ended, and all nodes make the same decisions. P12: a majority
 * replaces a dead node in time. Besides the world's storm, faults strike just when a vote is under way, and the voters
 * change.
 */
#include <assert.h>

#include "core/seeded_hash.h"
#include "core/sim/sim_datagram.h"
#include "fuzz/cluster/world.h"
#include "route/cluster/majority/internal.h"
#include "route/cluster/voters.h"

enum { DECISIONS_MAX = 512, PROPOSALS_MAX = 128, ROUNDS = 30, HALF = SIM_ALWAYS / 2 };

#define REPLACED_NS (6 * NS_PER_S)
#define DEAF_REPLACED_NS (8 * NS_PER_S)
#define SETTLED_NS (60 * NS_PER_S)
#define VOTE_BACK_NS (300 * NS_PER_S) /* across regions, gossip may take minutes to declare the old id dead */

struct run {
	struct world *world;
	struct majority_state latest;   /* that any node has shown */
	uint64_t hashes[DECISIONS_MAX]; /* of each state, by its number */
	struct {
		uint64_t number;
		struct majority_vote vote;
	} seen[MACHINES_MAX];
	struct {
		struct majority_vote vote;
		struct majority_voters voters; /* that have accepted it durably */
	} proposals[PROPOSALS_MAX];            /* for the decision after `latest` */
	unsigned proposal_count;
	struct machine *voting; /* the target of `strike` */
	bool proposing;
	struct sim_event strike;
	uint64_t victims[2];
	struct majority_state before; /* their death */
	struct {
		uint64_t origin, seq;
	} stored[MACHINES_MAX];           /* what a majority had of each node's log when the voters last changed */
	struct majority_voters caught_up; /* the voters that have done so since then */
};

static struct majority *majority_at(const struct machine *machine)
{
	return machine->node ? cluster_majority(node_gateway(machine->node)->services.cluster) : NULL;
}

static bool is_leased(const struct machine *machine)
{
	bool leased;

	sim_process_enter(machine->process);
	leased = majority_leased(majority_at(machine));
	sim_process_leave();
	return leased;
}

#define FOR_RUNNING(at, world)                                                                                         \
	for (struct machine *at = (world)->machines; at < (world)->machines + (world)->machine_count; at++)            \
		if (at->node)

/* ---- safety, after every event ---- */

static bool lacks(const struct machine *machine, uint64_t origin, uint64_t seq)
{
	const struct gossip *gossip = machine_gossip(machine);

	for (size_t i = 0; i < gossip_head_count(gossip); i++)
		if (gossip_head_at(gossip, i).origin == origin)
			return gossip_head_at(gossip, i).have < seq && origin != majority_at(machine)->self;
	return seq > 0;
}

/* Call when the voters change. Those that end here must have passed on what was stored before they began. */
static void check_stored(struct run *run)
{
	const struct majority_voters *voters = &run->latest.voters;

	if (voters->count && run->caught_up.count < majority_of(voters->count))
		broken(run->world->sim, "P11 one majority", "the voters change before most of them have caught up");
	for (unsigned i = 0; i < MACHINES_MAX && voters->count; i++) {
		unsigned lacking = 0;

		FOR_RUNNING (machine, run->world)
			lacking += machine->state == MACHINE_UP &&
				   majority_voters_have(voters, majority_at(machine)->self) &&
				   lacks(machine, run->stored[i].origin, run->stored[i].seq);
		if (voters->count - lacking < majority_of(voters->count))
			broken(run->world->sim, "P11 one majority", "most voters lack a record that a majority stored");
	}
}

static void note_stored(struct run *run)
{
	const struct majority_voters *voters = &run->latest.voters;

	FOR_RUNNING (machine, run->world) {
		uint64_t seq = 0;
		unsigned count;

		do {
			seq++;
			count = 0;
			for (unsigned i = 0; i < voters->count; i++)
				count += gossip_confirmed(machine_gossip(machine), voters->ids[i], seq);
		} while (count >= majority_of(voters->count));
		run->stored[machine->index].origin = majority_at(machine)->self;
		run->stored[machine->index].seq = seq - 1;
	}
}

static void check_decision(struct run *run, const struct machine *machine)
{
	const struct majority *majority = majority_at(machine);
	uint64_t number = majority->state.number, hash = seeded_hash(0, majority->own.state);

	assert(number < DECISIONS_MAX);
	if (run->hashes[number] && run->hashes[number] != hash)
		broken(run->world->sim, "P11 one majority", "%s has another decision %" PRIu64, machine->name, number);
	run->hashes[number] = hash;
	if (majority->state.voters_since > run->latest.voters_since) {
		check_stored(run);
		note_stored(run);
		run->caught_up.count = 0;
	}
	if (number > run->latest.number) {
		run->latest = majority->state;
		run->proposal_count = 0;
	}
}

static bool is_same_decree(const struct majority_decree *a, const struct majority_decree *b)
{
	return a->ended == b->ended && a->successor == b->successor && a->voters.count == b->voters.count &&
	       memcmp(a->voters.ids, b->voters.ids, a->voters.count * sizeof(*a->voters.ids)) == 0;
}

/* The invariant of Paxos: what a majority has accepted is in every later proposal, even if no node knows it yet. */
static void check_proposals(const struct run *run)
{
	for (unsigned i = 0; i < run->proposal_count; i++) {
		const struct majority_vote *chosen = &run->proposals[i].vote;

		if (run->proposals[i].voters.count < majority_of(run->latest.voters.count))
			continue;
		for (unsigned j = 0; j < run->proposal_count; j++)
			if (majority_ballot_is_higher(run->proposals[j].vote.proposed, chosen->proposed) &&
				!is_same_decree(&run->proposals[j].vote.decree, &chosen->decree))
				broken(run->world->sim, "P11 one majority", "a proposal differs from what is decided");
	}
}

static void note_proposal(struct run *run, const struct majority *majority)
{
	const struct majority_vote *vote = &majority->own.vote;
	unsigned at = 0;

	if (!vote->proposed.round || majority->written_seq || majority->state.number != run->latest.number ||
		!run->latest.voters.count)
		return;
	while (at < run->proposal_count &&
		memcmp(&run->proposals[at].vote.proposed, &vote->proposed, sizeof(vote->proposed)) != 0)
		at++;
	assert(at < PROPOSALS_MAX);
	if (at == run->proposal_count) {
		run->proposals[run->proposal_count++].vote = *vote;
		run->proposals[at].voters.count = 0;
	}
	if (vote->accepted)
		majority_voters_add(&run->proposals[at].voters, majority->self);
	check_proposals(run);
}

static void check_lease(const struct run *run, const struct machine *machine)
{
	const struct majority *majority = majority_at(machine);
	uint64_t epoch = majority_epoch(majority, majority->self);

	if (epoch < majority_state_epoch(&run->latest, majority->self) && is_leased(machine))
		broken(run->world->sim, "P11 one majority", "%s holds a lease in epoch %" PRIu64 ", which has ended",
			machine->name, epoch);
}

static void aim_at_vote(struct run *run, struct machine *machine)
{
	const struct majority *majority = majority_at(machine);
	const struct majority_vote *vote = &majority->own.vote, *seen = &run->seen[machine->index].vote;
	bool proposing = vote->proposed.round > seen->proposed.round && vote->proposed.node == majority->self;
	struct sim *sim = run->world->sim;

	if (vote->promised.round <= seen->promised.round && vote->proposed.round <= seen->proposed.round &&
		vote->accepted <= seen->accepted)
		return;
	if (sim_event_waits(&run->strike) || !sim_chance(sim, proposing ? HALF : HALF / 4))
		return;
	run->voting = machine;
	run->proposing = proposing;
	sim_after(sim, &run->strike, proposing || vote->accepted ? 0 : sim_between(sim, 0, 20 * NS_PER_MS));
}

static void after_step(struct world *world)
{
	struct run *run = world->context;

	FOR_RUNNING (machine, world) {
		const struct majority *majority = majority_at(machine);

		if (run->seen[machine->index].number != majority->state.number)
			check_decision(run, machine);
		if (majority->own.settled == run->latest.voters_since &&
			majority_voters_have(&run->latest.voters, majority->self))
			majority_voters_add(&run->caught_up, majority->self);
		note_proposal(run, majority);
		aim_at_vote(run, machine);
		run->seen[machine->index].number = majority->state.number;
		run->seen[machine->index].vote = majority->own.vote;
	}
	FOR_RUNNING (machine, world)
		check_lease(run, machine);
}

/* ---- faults ---- */

/* A voter that accepts and is not heard can learn a decision that nobody else knows. */
static void mute(struct machine *muted, uint64_t duration_ns)
{
	FOR_RUNNING (machine, muted->world)
		if (machine != muted)
			sim_path_cut(muted->host, machine->host, duration_ns);
}

/* The proposal reaches only some voters, and they are not heard for a while. So it may be decided unnoticed. */
static void hide_proposal(struct machine *proposer)
{
	struct world *world = proposer->world;

	FOR_RUNNING (machine, world) {
		if (machine == proposer)
			continue;
		if (sim_chance(world->sim, HALF))
			sim_path_cut(proposer->host, machine->host, 8 * NS_PER_S);
		else
			mute(machine, sim_chance(world->sim, HALF) ? 2 * NS_PER_S : 8 * NS_PER_S);
	}
}

static void on_strike(struct sim_event *event)
{
	struct run *run = container_of(event, struct run, strike);
	struct world *world = run->world;
	uint64_t how = sim_between(world->sim, 0, 3), duration_ns = sim_between(world->sim, 0, 10 * NS_PER_S);

	if (!world->storming)
		return;
	if (run->proposing && (world->faults & (FAULT_PARTITION | FAULT_ONE_WAY)))
		hide_proposal(run->voting);
	else if (how == 0 && (world->faults & FAULT_CRASH))
		machine_crash(run->voting, true);
	else if (how == 1 && (world->faults & FAULT_LONG_PAUSE))
		sim_host_wedge(run->voting->host, duration_ns);
	else if (how == 2 && (world->faults & FAULT_ONE_WAY))
		mute(run->voting, duration_ns);
	else if (world->faults & FAULT_PARTITION)
		world_isolate(run->voting, duration_ns);
}

/* A node that is away for about as long as its lease returns in the middle of the vote. */
static void interrupt(struct world *world, struct machine *machine)
{
	uint64_t duration_ns = sim_between(world->sim, 3 * NS_PER_S, 5 * NS_PER_S);

	if ((world->faults & FAULT_LONG_PAUSE) && sim_chance(world->sim, HALF))
		sim_host_wedge(machine->host, duration_ns);
	else if (world->faults & FAULT_PARTITION)
		world_isolate(machine, duration_ns);
}

/* Several operators ask at once, so that proposals compete. Most changes add a voter, so that there are enough. */
static void change_voters(struct world *world)
{
	FOR_RUNNING (asked, world) {
		const struct machine *other = world_pick(world);
		struct majority *majority = majority_at(asked);
		bool votes = other && !majority_is_voter(majority, majority_at(other)->self);

		if (!other || asked->state != MACHINE_UP ||
			(!votes && majority_voters(majority)->count <= MAJORITY_VOTERS_MIN &&
				sim_chance(world->sim, HALF)))
			continue;
		sim_process_enter(asked->process);
		majority_change(majority, majority_at(other)->self, votes);
		sim_process_leave();
	}
}

static void storm(struct world *world, bool changes)
{
	for (int i = 0; i < ROUNDS; i++) {
		struct machine *machine = world_pick(world);
		uint64_t what = sim_between(world->sim, 0, 3);

		if (machine && what == 0)
			interrupt(world, machine);
		if (what == 1 && changes)
			change_voters(world);
		world_storm(world, sim_between(world->sim, 0, 4 * NS_PER_S));
	}
}

/* ---- liveness ---- */

static unsigned running_voters(const struct run *run)
{
	unsigned count = 0;

	FOR_RUNNING (machine, run->world)
		count += majority_voters_have(&run->latest.voters, majority_at(machine)->self);
	return count;
}

static bool knows_voters(const struct run *run)
{
	FOR_RUNNING (machine, run->world)
		if (majority_voters(majority_at(machine))->count)
			return true;
	return false;
}

/*
 * Lost disks and departures can take the majority. The first voters need every node of `join`, so they wait for the
 * operator once n1 has left. That holds even if n1 knew them: the others cannot tell that it had accepted.
 */
static bool is_beyond_help(const struct run *run)
{
	if (run->world->machines[1].gone && !knows_voters(run))
		return true;
	return run->latest.voters.count && running_voters(run) < majority_of(run->latest.voters.count);
}

/* Whether a node that is in its own `join` has yet to take the vote of the id that it had before it lost its disk. */
static bool awaits_vote(const struct run *run, const struct machine *machine)
{
	const struct world *world = machine->world;
	const struct majority_voters *voters = &run->latest.voters;
	bool votes = majority_voters_have(voters, majority_at(machine)->self);

	if (machine->index >= world->seed_count || world->unlisted[machine->index] >> machine->index & 1)
		return false;
	for (size_t i = 1; i < gossip_member_count(machine_gossip(machine)); i++) {
		const struct gossip_member *member = gossip_member_at(machine_gossip(machine), i);

		if (member->state == GOSSIP_LEFT || strcmp(member->is.name, machine->name) != 0)
			continue;
		if (voters->count < MAJORITY_VOTERS_MIN)
			return !votes;
		return majority_voters_have(voters, member->is.id) && (!votes || voters->count > MAJORITY_VOTERS_MIN);
	}
	return false;
}

static bool have_their_votes(struct world *world)
{
	const struct run *run = world->context;

	FOR_RUNNING (machine, world)
		if (awaits_vote(run, machine))
			return is_beyond_help(run);
	return true;
}

static bool is_settled(struct world *world)
{
	const struct run *run = world->context;

	if (is_beyond_help(run))
		return true;
	FOR_RUNNING (machine, world) {
		const struct majority *majority = majority_at(machine);

		if (majority->state.number != run->latest.number || !is_leased(machine) ||
			majority->own.vote.proposed.round || majority->silent.count)
			return false;
	}
	return run->latest.voters.count;
}

static _Noreturn void fail_liveness(const struct run *run, const char *what)
{
	FOR_RUNNING (machine, run->world) {
		const struct majority *majority = majority_at(machine);

		printf("%s: decision %" PRIu64 ", %u voters, voter %d, leased %d, misses %u, rounds %" PRIu64
		       "/%" PRIu64 "\n",
			machine->name, majority->state.number, majority->state.voters.count,
			majority_is_voter(majority, majority->self), is_leased(machine), majority->silent.count,
			majority->own.vote.promised.round, majority->own.vote.proposed.round);
	}
	broken(run->world->sim, "P12 successors", "%s", what);
}

static void settle(const struct run *run)
{
	world_run(run->world, MAJORITY_CHANGE_MS * NS_PER_MS);
	if (!world_run_until(run->world, SETTLED_NS, is_settled))
		fail_liveness(run, "the nodes do not all have their leases");
}

static void await_votes(const struct run *run)
{
	if (have_their_votes(run->world))
		return;
	if (!world_run_until(run->world, VOTE_BACK_NS, have_their_votes))
		fail_liveness(run, "a node that lost its disk does not get its vote back");
	settle(run);
}

/* Each living node knows one and the same living successor of each victim. */
static bool are_replaced(struct world *world)
{
	const struct run *run = world->context;

	for (unsigned i = 0; i < 2 && run->victims[i]; i++) {
		uint64_t epoch = majority_state_epoch(&run->before, run->victims[i]);

		FOR_RUNNING (machine, world) {
			const struct majority *majority = majority_at(machine);
			uint64_t successor = majority_successor(majority, run->victims[i], epoch);

			if (majority->self != run->victims[i] &&
				(!successor || successor == run->victims[0] || successor == run->victims[1]))
				return false;
		}
	}
	return true;
}

static uint64_t kill_for_good(struct machine *machine)
{
	uint64_t id = majority_at(machine)->self;

	machine->gone = true;
	machine_crash(machine, false);
	return id;
}

static void await_successors(struct run *run, uint64_t most_ns)
{
	if (!world_run_until(run->world, most_ns, are_replaced))
		fail_liveness(run, "no successor in time");
}

static void deafen(struct run *run, struct machine *victim)
{
	FOR_RUNNING (machine, run->world)
		if (machine != victim)
			sim_path_cut(machine->host, victim->host, DEAF_REPLACED_NS);
	run->victims[0] = majority_at(victim)->self;
	await_successors(run, DEAF_REPLACED_NS);
}

static void kill_successor(struct run *run)
{
	uint64_t successor = run->latest.endings[run->latest.ending_count - 1].successor;

	FOR_RUNNING (machine, run->world)
		if (majority_at(machine)->self == successor)
			run->victims[1] = kill_for_good(machine);
	await_successors(run, REPLACED_NS);
}

static void check_takeover(struct run *run, uint64_t story)
{
	struct world *world = run->world;
	unsigned spare = running_voters(run) - majority_of(run->latest.voters.count);

	run->before = run->latest;
	if (run->latest.voters.count < MAJORITY_VOTERS_MIN || !spare)
		return;
	if (story == 0) {
		deafen(run, world_pick(world));
		return;
	}
	run->victims[0] = kill_for_good(world_pick(world));
	if (spare > 1 && story == 1)
		run->victims[1] = kill_for_good(world_pick(world));
	await_successors(run, REPLACED_NS);
	if (spare > 1 && story == 2)
		kill_successor(run);
}

static uint64_t voters(uint64_t seed)
{
	static _Thread_local struct run run;
	struct world *world = world_open(seed, FAULTS_ALL | FAULTS_OF_LEASES);
	bool changes = sim_chance(world->sim, HALF);

	run = (struct run){.world = world, .strike.run = on_strike};
	world->context = &run;
	world->stepped = after_step;
	world->shard_count = 1;
	if (changes) /* With three voters, each acceptor learns the decision at once. */
		world->machine_count = 5;
	world->seed_count = sim_chance(world->sim, HALF / 2) ? MAJORITY_VOTERS_MIN : world->machine_count;
	/* The lists differ. All have n0, whose own list is whole. */
	for (unsigned i = 1; seed % 3 == 0 && i < world->machine_count; i++)
		world->unlisted[i] = (unsigned)sim_between(world->sim, 0, (1u << MACHINES_MAX) - 1) & ~1u;
	world_start(world);
	storm(world, changes);
	if (!world->faults && run.latest.ending_count)
		broken(world->sim, "P12 successors", "an epoch ended without a fault");
	world_heal(world);
	settle(&run);
	await_votes(&run);
	if (!is_beyond_help(&run))
		check_takeover(&run, sim_between(world->sim, 0, 3));
	return world_close(world);
}
WORKLOAD(voters, .sampled = false);

/* ---- scripts ---- */

#define CUT_NS (60 * NS_PER_S) /* longer than any script */

static struct world *open_script(struct run *run, uint64_t seed, unsigned voter_count)
{
	struct world *world = world_open(seed, 0);

	*run = (struct run){.world = world, .strike.run = on_strike};
	world->context = run;
	world->stepped = after_step;
	world->shard_count = world->region_count = 1;
	world->seed_count = world->machine_count = voter_count;
	return world;
}

static struct machine *start_script(struct run *run, uint64_t seed, unsigned voter_count)
{
	world_start(open_script(run, seed, voter_count));
	settle(run);
	return run->world->machines;
}

static uint64_t end_script(const struct run *run)
{
	world_heal(run->world);
	settle(run);
	await_votes(run);
	return world_close(run->world);
}

static const struct majority_vote *vote_at(const struct machine *machine)
{
	return &majority_at(machine)->own.vote;
}

static void ask_to_remove(struct machine *asked, const struct machine *voter)
{
	sim_process_enter(asked->process);
	majority_change(majority_at(asked), majority_at(voter)->self, false);
	sim_process_leave();
}

static void open_path(struct machine *from, struct machine *to)
{
	sim_path_cut(from->host, to->host, 0);
}

static void open_both_paths(struct machine *one, struct machine *other)
{
	open_path(one, other);
	open_path(other, one);
}

/* n0, n1 and n2 accept a decree, and none learns that it is decided. Then n2, n3 and n4 meet, and want another one. */
static uint64_t unnoticed_decision(uint64_t seed)
{
	struct run run;
	struct machine *n = start_script(&run, seed, 5);
	uint64_t number = run.latest.number, round;

	ask_to_remove(&n[0], &n[4]);
	WORLD_AWAIT(run.world, vote_at(&n[0])->accepted);
	round = vote_at(&n[0])->proposed.round;
	FOR_RUNNING (machine, run.world)
		mute(machine, CUT_NS);
	open_path(&n[0], &n[1]);
	open_path(&n[0], &n[2]);
	open_both_paths(&n[3], &n[4]);
	WORLD_AWAIT(run.world, vote_at(&n[1])->accepted && vote_at(&n[2])->accepted);
	mute(&n[0], CUT_NS);
	for (unsigned i = 2; i < 5; i++)
		ask_to_remove(&n[i], &n[0]);
	/* Without a higher promise, n3 and n4 would accept the first decree as soon as they heard of it. */
	WORLD_AWAIT(run.world, vote_at(&n[3])->promised.round > round && vote_at(&n[4])->promised.round > round);
	for (unsigned from = 2; from < 5; from++)
		for (unsigned to = 2; to < 5; to++)
			open_path(&n[from], &n[to]);
	WORLD_AWAIT(run.world, run.latest.number > number);
	return end_script(&run);
}
WORKLOAD(unnoticed_decision, .on_request = true);

/* n2 falls silent. Just as its end is proposed, it gets through to one voter, and asks that for a lease. */
static void return_during_vote(struct run *run, bool to_proposer)
{
	struct machine *n = run->world->machines, *reached;
	uint64_t number = run->latest.number;

	world_isolate(&n[2], CUT_NS);
	WORLD_AWAIT(run->world, vote_at(&n[0])->decree.ended || vote_at(&n[1])->decree.ended);
	reached = (vote_at(&n[0])->decree.ended != 0) == to_proposer ? &n[0] : &n[1];
	world_isolate(reached, CUT_NS);
	open_both_paths(reached, &n[2]);
	for (unsigned ms = 0; ms < 1500 && !is_leased(&n[2]); ms++)
		world_run(run->world, NS_PER_MS);
	world_isolate(&n[2], CUT_NS);
	open_both_paths(&n[0], &n[1]);
	WORLD_AWAIT(run->world, run->latest.number > number);
}

static uint64_t late_return(uint64_t seed)
{
	struct run run;

	start_script(&run, seed, 3);
	return_during_vote(&run, true);
	world_heal(run.world);
	settle(&run);
	return_during_vote(&run, false);
	return end_script(&run);
}
WORKLOAD(late_return, .on_request = true);

/* The grants for n2 take seconds to arrive, and then n2 is no longer heard. */
static uint64_t slow_grants(uint64_t seed)
{
	struct run run;
	struct machine *n = start_script(&run, seed, 3);
	uint64_t number = run.latest.number;

	sim_link(n[0].host, n[2].host)->delay_ns = sim_link(n[1].host, n[2].host)->delay_ns = 2 * NS_PER_S;
	world_run(run.world, NS_PER_S);
	mute(&n[2], CUT_NS);
	WORLD_AWAIT(run.world, run.latest.number > number);
	sim_link(n[0].host, n[2].host)->delay_ns = sim_link(n[1].host, n[2].host)->delay_ns = 0;
	return end_script(&run);
}
WORKLOAD(slow_grants, .on_request = true);

static uint64_t lost_disk(uint64_t seed)
{
	struct run run;

	machine_lose_disk(&start_script(&run, seed, 3)[1]);
	return end_script(&run);
}
WORKLOAD(lost_disk, .on_request = true);

/* The others hear n1's promise, and not its acceptance. A proposal would show that, so n1's turn never comes. */
static void hide_first_voters(struct world *world)
{
	struct machine *witness = &world->machines[1];
	struct majority *majority = majority_at(witness);

	after_step(world);
	if (!majority)
		return;
	majority->highest_ns = UINT64_MAX / 2;
	if (majority->own.vote.accepted)
		mute(witness, CUT_NS);
	if (majority->state.voters.count && witness->state == MACHINE_UP)
		machine_leave(witness);
}

/* n1 alone learns who the first voters are, and leaves. The vote may begin before world_start() returns. */
static uint64_t only_witness(uint64_t seed)
{
	struct run run;
	struct world *world = open_script(&run, seed, MAJORITY_VOTERS_MIN);

	world->stepped = hide_first_voters;
	world_start(world);
	WORLD_AWAIT(world, run.latest.voters.count && !knows_voters(&run));
	return end_script(&run);
}
WORKLOAD(only_witness, .on_request = true);
