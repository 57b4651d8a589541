/* See problems.h. This file also finds the problems that the list of members shows. */
#include "core/json_write.h"
#include "route/cluster/internal.h"

#include <inttypes.h>
#include <stdio.h>

/* `after_s` outlasts what is usual when nodes start one after another, or when a takeover is under way. */
static const struct {
	const char *name;
	unsigned after_s;
	const char *message;
} kinds[CLUSTER_PROBLEMS] = {
	[PROBLEM_HOME_DEAD] = {"home_dead", 3,
		"A workspace's owner node is down, and no other has taken over. Start it, or declare it lost."},
	[PROBLEM_HOME_UNKNOWN] = {"home_unknown", 10,
		"A workspace has no owner node among the members. Start all nodes of cluster.join and cluster.home, or declare its owner lost."},
	[PROBLEM_HOME_MISNAMED] = {"home_misnamed", 10,
		"cluster.home names no member, so new workspaces get no owner node. Correct it, or start that node."},
	[PROBLEM_EQUAL_NAMES] = {"equal_names", 5,
		"Two live members have the same name. Give each its own cluster.node."},
	[PROBLEM_MAJORITY_LOST] = {"majority_lost", 3,
		"This node reaches no majority of the voters, so it cannot act as an owner node. Start or reconnect them."},
	[PROBLEM_VOTER_DEAD] = {"voter_dead", 10,
		"A voter is down, so fewer further failures are survived. Start it, or remove it from the voters."},
};

const char *cluster_problem_name(unsigned problem)
{
	return kinds[problem].name;
}

const char *cluster_node_name(const struct cluster *cluster, uint64_t node, char memory[static GOSSIP_NAME_BYTES])
{
	const struct cluster_member *member = cluster_member_by_id(cluster, node);

	if (member)
		return member->name.data;
	snprintf(memory, GOSSIP_NAME_BYTES, "%016" PRIx64, node);
	return memory;
}

static void raise_alarm(struct cluster *cluster, enum cluster_problem problem, struct cluster_case found)
{
	struct cluster_problem_state *state = &cluster->problems[problem];
	metric *alarms = &cluster->metrics.alarms[GOSSIP_ALARMS + problem];

	snprintf(state->node, sizeof(state->node), "%s", found.node ? found.node : "");
	snprintf(state->workspace, sizeof(state->workspace), "%s", found.workspace ? found.workspace : "");
	metric_set(&cluster->metrics.problems[problem], 1);
	metric_set(alarms, metric_get(alarms) + 1);
	cluster_say(cluster, LOG_ERROR, "cluster alarm", LOG_TEXT("alarm", slice_of_string(kinds[problem].name)),
		LOG_TEXT("node", slice_of_string(state->node)),
		LOG_TEXT("workspace", slice_of_string(state->workspace)),
		LOG_TEXT("detail", slice_of_string(kinds[problem].message)));
}

void cluster_note_problem(
	struct cluster *cluster, enum cluster_problem problem, struct cluster_case found, bool present)
{
	struct cluster_problem_state *state = &cluster->problems[problem];
	bool raised = metric_get(&cluster->metrics.problems[problem]);

	if (state->since_ns ? state->key != found.key : !present)
		return;
	if (!state->since_ns) {
		state->since_ns = cluster_now_ns(cluster);
		state->key = found.key;
	} else if (!present) {
		state->since_ns = 0;
		metric_set(&cluster->metrics.problems[problem], 0);
		if (raised)
			cluster_say(cluster, LOG_INFO, "cluster alarm has ended",
				LOG_TEXT("alarm", slice_of_string(kinds[problem].name)));
	} else if (!raised && cluster_now_ns(cluster) - state->since_ns >= kinds[problem].after_s * NS_PER_S) {
		raise_alarm(cluster, problem, found);
	}
}

void cluster_problems_print(const struct cluster *cluster, struct text *json)
{
	json_put_array(json, "problems");
	for (unsigned i = 0; i < CLUSTER_PROBLEMS; i++) {
		const struct cluster_problem_state *state = &cluster->problems[i];

		if (!metric_get(&cluster->metrics.problems[i]))
			continue;
		json_put_object(json, NULL);
		json_put_string(json, "alarm", kinds[i].name);
		json_put_string(json, "node", state->node[0] ? state->node : NULL);
		json_put_string(json, "workspace", state->workspace[0] ? state->workspace : NULL);
		json_put_string(json, "message", kinds[i].message);
		text_char(json, '}');
	}
	text_char(json, ']');
}

/* ---- names ---- */

static bool is_heard_beside(const struct gossip_member *member, const struct gossip_member *other)
{
	return gossip_is_live(member) && (member->self || member->heard_ns > other->since_ns);
}

/* A replacement often has the name of a node that is not yet declared dead, but the two never speak at one time. */
static const char *find_equal_name(const struct gossip *gossip)
{
	for (size_t i = 0; i < gossip_member_count(gossip); i++) {
		const struct gossip_member *member = gossip_member_at(gossip, i);

		for (size_t j = 0; j < i; j++) {
			const struct gossip_member *other = gossip_member_at(gossip, j);

			if (strcmp(member->is.name, other->is.name) == 0 && is_heard_beside(member, other) &&
				is_heard_beside(other, member))
				return member->is.name;
		}
	}
	return NULL;
}

void cluster_check_names(struct cluster *cluster)
{
	const char *home = cluster_settings(cluster)->home, *equal = find_equal_name(cluster->gossip);
	const struct cluster_member *named = home ? cluster_member_by_name(cluster, slice_of_string(home)) : NULL;

	cluster_note_problem(cluster, PROBLEM_EQUAL_NAMES, (struct cluster_case){.node = equal}, equal);
	cluster_note_problem(cluster, PROBLEM_HOME_MISNAMED, (struct cluster_case){.node = home},
		home && home[0] && (!named || named->state == CLUSTER_LEFT));
}
