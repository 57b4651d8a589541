/*
 * Hosts route/cluster/majority, carries an operator's changes to it, and shows what it decides.
 *
 * If a live and a dead node share a name, add-voter means the live one and remove-voter the dead one, even after the
 * live one has taken over the vote. The first add-voter makes the nodes of `join` voters too, and after the last
 * voter's removal they are taken from `join` again.
 * A node that returns under a new id asks to be added, and then to remove the old id. If the old id is already removed,
 * it asks only while there are fewer than three voters. A node that an operator has removed does not ask again.
 */
#include "core/clock_boot.h"
#include "core/json_write.h"
#include "route/cluster/internal.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { ID_BYTES = 17 };

/* A newcomer that votes and then loses its disk again can cost the majority, so it first shows that it stays up. */
#define PROBATION_NS (10 * NS_PER_S)

struct cluster_voters {
	struct cluster *cluster;
	struct majority *majority;
	struct list changes;
	uint64_t logged_number; /* of the last decision that the log has; UINT64_MAX before the start */
	struct majority_voters logged_voters;
};

struct majority *cluster_majority(const struct cluster *cluster)
{
	return cluster->voters->majority;
}

static struct slice write_id(uint64_t id, char memory[static ID_BYTES])
{
	snprintf(memory, ID_BYTES, "%016" PRIx64, id);
	return slice_of_string(memory);
}

/* ---- what operators see ---- */

void cluster_voters_print(const struct cluster *cluster, struct text *json)
{
	const struct majority *majority = cluster_majority(cluster);
	const struct majority_voters *voters = majority_voters(majority);
	char name[GOSSIP_NAME_BYTES], id[ID_BYTES];

	json_put_array(json, "voters");
	for (unsigned i = 0; i < voters->count; i++) {
		json_put_object(json, NULL);
		json_put_string(json, "node", cluster_node_name(cluster, voters->ids[i], name));
		json_put_text(json, "id", write_id(voters->ids[i], id));
		json_put_bool(json, "reachable", majority_answers(majority, voters->ids[i]));
		text_char(json, '}');
	}
	text_char(json, ']');
	json_put_string(json, "takeover",
		!majority_in_force(majority) ? "off"
		: majority_reached(majority) ? "on"
					     : "no_majority");
}

static void log_voters(struct cluster *cluster, const struct majority_voters *voters)
{
	char memory[MAJORITY_VOTERS_MAX * GOSSIP_NAME_BYTES], name[GOSSIP_NAME_BYTES];
	struct text names = text_over(memory, sizeof(memory));

	for (unsigned i = 0; i < voters->count; i++)
		text_append(&names, i ? "," : "", cluster_node_name(cluster, voters->ids[i], name));
	cluster_say(cluster, LOG_INFO, "cluster voters", LOG_TEXT("voters", text_slice(&names)),
		LOG_TEXT("takeover", voters->count < MAJORITY_VOTERS_MIN ? SLICE("off") : SLICE("on")));
}

static void log_ending(struct cluster *cluster, const struct majority_ending *ending)
{
	char node[GOSSIP_NAME_BYTES], successor[GOSSIP_NAME_BYTES];

	cluster_say(cluster, cluster_has_stopped(cluster, ending->node) ? LOG_INFO : LOG_WARN,
		"cluster member has a successor",
		LOG_TEXT("node", slice_of_string(cluster_node_name(cluster, ending->node, node))),
		LOG_TEXT("successor", slice_of_string(cluster_node_name(cluster, ending->successor, successor))));
}

static void log_decisions(struct cluster_voters *voters)
{
	const struct majority_voters *now = majority_voters(voters->majority);
	const struct majority_ending *ending;

	while ((ending = majority_ending_after(voters->majority, voters->logged_number))) {
		log_ending(voters->cluster, ending);
		voters->logged_number = ending->number;
	}
	voters->logged_number = majority_decisions(voters->majority);
	if (now->count != voters->logged_voters.count ||
		memcmp(now->ids, voters->logged_voters.ids, now->count * sizeof(*now->ids)) != 0)
		log_voters(voters->cluster, now);
	voters->logged_voters = *now;
}

/* An address that has not replied counts as a node of its own. */
static unsigned count_listed(const struct cluster *cluster)
{
	uint64_t ids[GOSSIP_SEEDS_MAX];
	unsigned count = cluster_seeds(cluster, ids), nodes = 0;

	for (unsigned i = 0; i < count; i++) {
		unsigned first = 0;

		while (ids[first] != ids[i])
			first++;
		nodes += !ids[i] || first == i;
	}
	return nodes;
}

static void check_voters(struct cluster *cluster, const struct majority *majority)
{
	const struct majority_voters *voters = majority_voters(majority);
	bool in_force = majority_in_force(majority);
	struct cluster_case dead = {0};
	char name[GOSSIP_NAME_BYTES];
	unsigned reachable = 0;

	for (unsigned i = 0; i < voters->count; i++) {
		bool answers = majority_answers(majority, voters->ids[i]);
		bool votes = answers && !majority_is_down(majority, voters->ids[i]); /* A full disk stores no vote. */

		reachable += answers;
		if (!votes && in_force && !cluster_has_stopped(cluster, voters->ids[i]))
			dead.node = cluster_node_name(cluster, voters->ids[i], name);
	}
	metric_set(&cluster->metrics.voters, voters->count);
	metric_set(&cluster->metrics.reachable_voters, reachable);
	cluster_note_problem(cluster, PROBLEM_VOTER_DEAD, dead, dead.node);
	cluster_note_problem(
		cluster, PROBLEM_MAJORITY_LOST, (struct cluster_case){0}, in_force && !majority_reached(majority));
	cluster_note_problem(cluster, PROBLEM_VOTERS_MISSING, (struct cluster_case){0},
		!in_force && count_listed(cluster) >= MAJORITY_VOTERS_MIN);
}

/* ---- a node that has returned under a new id ---- */

static bool is_listed(const struct cluster *cluster, uint64_t node)
{
	uint64_t ids[GOSSIP_SEEDS_MAX];
	unsigned count = cluster_seeds(cluster, ids);

	while (count && ids[count - 1] != node)
		count--;
	return count > 0;
}

/* A dead member with this node's name and no other place in `join`: a voter if there is one. 0: there is none. */
static uint64_t find_predecessor(const struct cluster *cluster)
{
	const struct majority *majority = cluster_majority(cluster);
	const char *name = gossip_member_at(cluster->gossip, 0)->is.name;
	uint64_t found = 0;

	for (size_t i = 1; i < gossip_member_count(cluster->gossip); i++) {
		const struct gossip_member *member = gossip_member_at(cluster->gossip, i);

		if (member->state == GOSSIP_DEAD && strcmp(member->is.name, name) == 0 &&
			!is_listed(cluster, member->is.id) && !majority_answers(majority, member->is.id) &&
			!majority_is_voter(majority, found))
			found = member->is.id;
	}
	return found;
}

/*
 * A node of `join` asks for the vote of its predecessor, by the two changes that an operator would make. It is added
 * first, so that takeover stays on. If the predecessor was forced out, it asks only while voters are missing. A node
 * that an operator has removed asks for no vote, but still for the end of its predecessor's.
 */
static void succeed_predecessor(struct cluster_voters *voters)
{
	const struct cluster *cluster = voters->cluster;
	struct majority *majority = voters->majority;
	const struct gossip_member *self = gossip_member_at(cluster->gossip, 0);
	uint64_t predecessor = find_predecessor(cluster);
	unsigned count = majority_voters(majority)->count;

	if (!predecessor || !count || cluster->life.phase != PHASE_SPEAKING || self->draining ||
		!list_empty(&voters->changes) || !gossip_caught_up(cluster->gossip) || !is_listed(cluster, self->is.id))
		return;
	if (majority_is_voter(majority, self->is.id) || cluster_is_dismissed(cluster, self->is.id)) {
		if (count > MAJORITY_VOTERS_MIN)
			majority_change(majority, predecessor, false);
	} else if ((majority_is_voter(majority, predecessor) || count < MAJORITY_VOTERS_MIN) &&
		   cluster_now_ns(cluster) - cluster->life.since_ns >= PROBATION_NS) {
		majority_change(majority, self->is.id, true);
	}
}

/* ---- an operator's changes ---- */

static bool is_called(const struct cluster *cluster, uint64_t node, struct slice name)
{
	char memory[GOSSIP_NAME_BYTES];

	return slice_equal(name, write_id(node, memory)) ||
	       slice_equal(name, slice_of_string(cluster_node_name(cluster, node, memory)));
}

/*
 * A dead member of that name that no operator has removed yet, or 0. Its successor may have taken its vote a moment
 * ago, and a command that was meant for the dead one must not remove the successor.
 */
static uint64_t find_replaced(const struct cluster *cluster, struct slice name)
{
	for (size_t i = 1; i < gossip_member_count(cluster->gossip); i++) {
		const struct gossip_member *member = gossip_member_at(cluster->gossip, i);

		if (member->state == GOSSIP_DEAD && is_called(cluster, member->is.id, name) &&
			!cluster_is_dismissed(cluster, member->is.id))
			return member->is.id;
	}
	return 0;
}

/* A replacement often has the name of the node that it replaces. So remove one that is down, and add one that is up. */
static uint64_t find_node(const struct cluster *cluster, const struct voter_change *change)
{
	const struct majority *majority = cluster_majority(cluster);
	const struct majority_voters *voters = majority_voters(majority);
	uint64_t voter = 0, member = 0, replaced = change->votes ? 0 : find_replaced(cluster, change->node);

	for (unsigned i = 0; i < voters->count; i++)
		if (is_called(cluster, voters->ids[i], change->node) &&
			(!voter || !majority_answers(majority, voters->ids[i])))
			voter = voters->ids[i];
	for (size_t i = 0; i < gossip_member_count(cluster->gossip); i++) {
		const struct gossip_member *at = gossip_member_at(cluster->gossip, i);

		if (is_called(cluster, at->is.id, change->node) && (!member || at->state == GOSSIP_ALIVE))
			member = at->is.id;
	}
	if (replaced && voter && majority_answers(majority, voter))
		return replaced;
	return (change->votes ? !member : voter) ? voter : member;
}

DEFINE_REPLY(on_change_ended, struct voter_change, message)

static void end_change(struct voter_change *change)
{
	cluster_voters_print(change->cluster, &change->json);
	shard_send(change->shard, &change->message, on_change_ended, &change->cluster->shard);
}

static void end_changes(struct cluster_voters *voters, bool all)
{
	list_for_each_safe (change, &voters->changes, struct voter_change, link) {
		change->timed_out = majority_is_voter(voters->majority, change->id) != change->votes ||
				    !majority_stored(voters->majority);
		if (change->timed_out && !all && cluster_now_ns(voters->cluster) < change->until_ns)
			continue;
		if (majority_is_voter(voters->majority, change->id) != change->votes &&
			!majority_settled(voters->majority))
			change->refusal = MAJORITY_UNSETTLED;
		list_remove(&change->link);
		end_change(change);
	}
}

static void on_change_asked(struct letter *message)
{
	struct voter_change *change = container_of(message, struct voter_change, message);
	struct cluster *cluster = change->cluster;
	struct majority *majority = cluster_majority(cluster);

	assert_on_shard(&cluster->shard);
	change->id = find_node(cluster, change);
	change->found = change->id;
	change->refusal = MAJORITY_UNREACHED;
	if (change->found && cluster->life.phase == PHASE_SPEAKING)
		change->refusal = change->force ? majority_force_out(majority, change->id)
						: majority_change(majority, change->id, change->votes);
	if (change->refusal == MAJORITY_BEGUN && !change->votes)
		cluster_note_dismissal(cluster, change->id);
	change->until_ns = cluster_now_ns(cluster) + MAJORITY_CHANGE_MS * NS_PER_MS;
	if (change->refusal == MAJORITY_BEGUN)
		list_append(&cluster->voters->changes, &change->link);
	else
		end_change(change);
}

void cluster_change_voter(struct cluster *cluster, struct voter_change *change)
{
	change->cluster = cluster;
	change->timed_out = false;
	shard_send(&cluster->shard, &change->message, on_change_asked, change->shard);
}

/* ---- the majority's host, and the cluster's user ---- */

static uint64_t now_ns(void *)
{
	return clock_boot_ns();
}

static unsigned list_seeds(void *cluster, uint64_t ids[static GOSSIP_SEEDS_MAX])
{
	return cluster_seeds(cluster, ids);
}

static bool cannot_store(void *cluster)
{
	return ((const struct cluster *)cluster)->storage.failing;
}

static void on_message(void *context, const struct gossip_member *from, uint8_t type, struct slice body)
{
	majority_receive(((struct cluster_voters *)context)->majority, from->is.id, type, body);
}

static void run(void *context)
{
	struct cluster_voters *voters = context;

	if (cluster_listens(voters->cluster))
		majority_run(voters->majority);
}

static void on_tick(void *context)
{
	struct cluster_voters *voters = context;

	run(voters);
	log_decisions(voters);
	check_voters(voters->cluster, voters->majority);
	end_changes(voters, false);
	succeed_predecessor(voters);
}

/* The others remove a voter that has left, but they may be no majority without it. */
static bool on_stop(void *context, enum cluster_stop why)
{
	struct cluster_voters *voters = context;
	uint64_t self = cluster_self(voters->cluster)->id;

	end_changes(voters, true);
	return why != CLUSTER_STOP_LEAVE || !majority_is_voter(voters->majority, self) ||
	       majority_change(voters->majority, self, false) != MAJORITY_BEGUN;
}

int cluster_voters_open(struct cluster *cluster)
{
	struct cluster_voters *voters = calloc(1, sizeof(*voters));

	cluster->voters = voters;
	if (!voters)
		return -ENOMEM;
	voters->cluster = cluster;
	voters->logged_number = UINT64_MAX;
	list_init(&voters->changes);
	voters->majority = majority_open(cluster->gossip, &(struct majority_host){.context = cluster,
								  .now_ns = now_ns,
								  .seeds = list_seeds,
								  .changed = cluster_progress,
								  .cannot_store = cannot_store});
	cluster_add_user(cluster, &(struct cluster_user){.context = voters,
					  .first_message = MAJORITY_FIRST_MESSAGE,
					  .last_message = MAJORITY_LAST_MESSAGE,
					  .message = on_message,
					  .start = run,
					  .tick = on_tick,
					  .progress = run,
					  .stop = on_stop});
	return voters->majority ? 0 : -ENOMEM;
}

void cluster_voters_close(struct cluster *cluster)
{
	if (cluster->voters)
		majority_close(cluster->voters->majority);
	free(cluster->voters);
}
