/*
 * Single-decree Paxos for the next decision, with records in place of messages. Gossip syncs a record before anybody
 * sees it and repeats it until it has arrived, which is all that Paxos asks of storage and network. A record whose
 * `promised` names its own node is a "prepare", and one with a decree is an "accept".
 *
 * While there are no voters, a quorum is all the nodes that the decree would make voters. Two proposals whose `join`
 * lists share a node therefore cannot both be decided.
 */
#include "route/cluster/majority/internal.h"

#define TURN_NS (300 * NS_PER_MS) /* between voters that have the same to propose */
#define PATIENCE_NS NS_PER_S      /* with a ballot, times its round */

enum { PATIENT_ROUNDS_MAX = 4 };

static bool is_same(struct majority_ballot ballot, struct majority_ballot other)
{
	return ballot.round == other.round && ballot.node == other.node;
}

/* Returns false if the record is about another decision, or is this node's and not yet durable. */
static bool read_vote(const struct majority *majority, const struct gossip_record *found, struct majority_vote *vote)
{
	struct majority_record record;

	if (!majority_record_read(found->value, &record) || !slice_equal(record.state, majority->own.state))
		return false;
	*vote = record.vote;
	return found->origin != majority->self || gossip_durable(majority->gossip, found->seq);
}

/* The highest promise and the highest proposal that any node shows. */
static struct majority_vote find_highest(const struct majority *majority)
{
	struct majority_vote highest = majority->own.vote, vote;

	for (const struct gossip_record *found = majority_first_record(majority); found; found = gossip_next(found)) {
		if (!read_vote(majority, found, &vote))
			continue;
		if (majority_ballot_is_higher(vote.promised, highest.promised))
			highest.promised = vote.promised;
		if (majority_ballot_is_higher(vote.proposed, highest.proposed)) {
			highest.proposed = vote.proposed;
			highest.decree = vote.decree;
		}
	}
	return highest;
}

static bool has_promised(const struct majority_vote *vote, struct majority_ballot ballot)
{
	return is_same(vote->promised, ballot);
}

static bool has_accepted(const struct majority_vote *vote, struct majority_ballot ballot)
{
	return vote->accepted && is_same(vote->proposed, ballot);
}

/* A node that no `join` names any more is not waited for. It may have lost its disk during the vote. */
static unsigned first_quorum(const struct majority *majority, struct majority_voters *voters)
{
	struct majority_voters proposed = *voters, named;

	if (majority_find_first(majority, &named))
		for (unsigned i = 0; i < proposed.count; i++)
			if (!majority_voters_have(&named, proposed.ids[i]))
				majority_voters_remove(voters, proposed.ids[i]);
	if (!voters->count)
		*voters = proposed;
	return MAX(voters->count, 1);
}

static bool quorum_has(const struct majority *majority, const struct majority_decree *decree,
	bool (*has)(const struct majority_vote *vote, struct majority_ballot ballot), struct majority_ballot ballot)
{
	struct majority_voters voters = majority->state.voters.count ? majority->state.voters : decree->voters;
	unsigned quorum = majority->state.voters.count ? majority_of(voters.count) : first_quorum(majority, &voters);
	struct majority_vote vote;
	unsigned count = 0;

	for (const struct gossip_record *found = majority_first_record(majority); found; found = gossip_next(found))
		count += majority_voters_have(&voters, found->origin) && read_vote(majority, found, &vote) &&
			 has(&vote, ballot);
	return count >= quorum;
}

/* ---- as a learner ---- */

static bool learn(struct majority *majority, const struct majority_vote *highest)
{
	struct majority_state state;

	if (!highest->proposed.round || !quorum_has(majority, &highest->decree, has_accepted, highest->proposed))
		return false;
	state = majority->state;
	majority_state_apply(&state, &highest->decree);
	majority_adopt(majority, &state);
	return true;
}

/* ---- as an acceptor ---- */

static bool is_acceptor(const struct majority *majority)
{
	return !majority->state.voters.count || majority_is_voter(majority, majority->self);
}

/* Once a voter has taken up a decree that ends an epoch, it grants no more in that epoch. So this turns true. */
static bool may_accept(const struct majority *majority, const struct majority_decree *decree)
{
	if (decree->ended)
		return !majority_granted(majority, decree->ended);
	return !majority->state.voters.count || majority->now_ns >= majority->voters_known_ns + GRANT_NS;
}

static void follow(struct majority *majority, const struct majority_vote *highest)
{
	struct majority_vote *own = &majority->own.vote;

	own->promised = highest->promised;
	if (!is_same(highest->proposed, own->promised))
		return;
	if (!is_same(own->proposed, highest->proposed))
		*own = (struct majority_vote){highest->promised, highest->proposed, highest->decree, false};
	own->accepted = own->accepted || may_accept(majority, &own->decree);
}

/* ---- as a proposer ---- */

static bool is_turn(const struct majority *majority, const struct majority_decree *decree)
{
	const struct majority_voters *voters = majority->state.voters.count ? &majority->state.voters : &decree->voters;
	uint64_t due_ns = majority->highest_ns + MIN(majority->highest.round, PATIENT_ROUNDS_MAX) * PATIENCE_NS;

	due_ns = MAX(due_ns, majority->wanted_ns);
	for (unsigned i = 0; i < voters->count && voters->ids[i] < majority->self; i++)
		due_ns += majority_answers(majority, voters->ids[i]) ? TURN_NS : 0;
	return majority->now_ns >= due_ns;
}

/* A decree that anybody has proposed may be decided already, so it goes before this node's proposal. */
static void propose(struct majority *majority, struct majority_vote *highest)
{
	struct majority_vote *own = &majority->own.vote;
	struct majority_decree decree = highest->decree, proposal;
	bool proposes = majority_proposal(majority, &proposal);

	if (!majority_reached(majority) || !(proposes || (highest->proposed.round && is_acceptor(majority)))) {
		majority->wanted_ns = 0;
		return;
	}
	if (!majority->wanted_ns)
		majority->wanted_ns = majority->now_ns;
	if (!highest->proposed.round)
		decree = proposal;
	if (highest->promised.node == majority->self &&
		majority_ballot_is_higher(highest->promised, highest->proposed) &&
		quorum_has(majority, &decree, has_promised, highest->promised)) {
		*own = *highest = (struct majority_vote){highest->promised, highest->promised, decree, false};
	} else if (is_turn(majority, &decree)) {
		own->promised = highest->promised =
			(struct majority_ballot){highest->promised.round + 1, majority->self};
		majority->highest = own->promised;
		majority->highest_ns = majority->now_ns;
	}
}

void majority_vote(struct majority *majority)
{
	struct majority_vote highest = find_highest(majority);

	if (learn(majority, &highest))
		return;
	if (!is_same(highest.promised, majority->highest)) {
		majority->highest = highest.promised;
		majority->highest_ns = majority->now_ns;
	}
	propose(majority, &highest);
	if (is_acceptor(majority) && highest.promised.round)
		follow(majority, &highest);
}
