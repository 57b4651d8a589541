/* See problems.h. This file also finds the problems that the list of members shows. */
#include "core/json_write.h"
#include "core/latest.h"
#include "route/cluster/internal.h"
#include "route/cluster/status.h"

#include <inttypes.h>
#include <stdio.h>

/* `after_s` outlasts what is usual when nodes start one after another, or when a takeover is under way. */
static const struct {
	const char *name;
	unsigned after_s;
	const char *message, *past; /* while it lasts, and afterwards */
} kinds[CLUSTER_PROBLEMS] = {
	[PROBLEM_HOME_DEAD] = {"home_dead", 3,
		"A workspace's owner node is down, and no other has taken over. Start it, or declare it lost.",
		"A workspace's owner node was down, and no other had taken over."},
	[PROBLEM_HOME_UNKNOWN] = {"home_unknown", 10,
		"A workspace has no owner node among the members. Start all nodes of cluster.join and cluster.home, or declare its owner lost.",
		"A workspace had no owner node, as happens while the nodes of a new cluster start one by one."},
	[PROBLEM_NODE_REPLACED] = {"node_replaced", 10,
		"A node has returned under a new id. The leases of its old id are out of reach, and lists of files and batches get 503. Run tollgate cluster rehome --lost ID, with --forfeit to free the money.",
		"A node had returned under a new id, and its old id was not yet declared lost."},
	[PROBLEM_HOME_MISNAMED] = {"home_misnamed", 10,
		"cluster.home names no member, so new workspaces get no owner node. Correct it, or start that node.",
		"cluster.home named no member, so new workspaces got no owner node."},
	[PROBLEM_EQUAL_NAMES] = {"equal_names", 5,
		"Two live members have the same name. Give each its own cluster.node.",
		"Two live members had the same name."},
	[PROBLEM_MAJORITY_LOST] = {"majority_lost", 3,
		"This node reaches no majority of the voters, so it cannot act as an owner node. Start or reconnect them.",
		"This node reached no majority of the voters, so it could not act as an owner node."},
	[PROBLEM_VOTER_DEAD] = {"voter_dead", 10,
		"A voter is down, cut off or out of disk space, so the cluster survives fewer further failures. Start or repair it, or remove it from the voters.",
		"A voter was down."},
	[PROBLEM_CONFIG_DIFFERS] = {"config_differs", 10,
		"A member's shared sections or prices differ from this node's, so one request can be served or billed in two ways. Make them alike, or set cluster.compare_config to false.",
		"A member's shared sections or prices differed from this node's."},
	[PROBLEM_CONFIG_NOT_APPLIED] = {"config_not_applied", 0,
		"A node cannot apply the cluster's latest configuration, and keeps its previous one. Mend the cause and reload it, or undo the change at another node.",
		"A node could not apply the cluster's latest configuration."},
	[PROBLEM_CONFIG_CONFLICT] = {"config_conflict", 0,
		"Two nodes changed the configuration before either had heard of the other, and one change was undone. The named node's history has it. The next change ends this alarm.",
		"Two nodes changed the configuration at once, and one change was undone."},
	[PROBLEM_CONFIG_EDIT_IGNORED] = {"config_edit_ignored", 0,
		"Sections that the cluster shares were edited in a node's file, and the edit is not applied. Run tollgate reload --publish at that node to apply it everywhere, or undo the edit and reload.",
		"Sections that the cluster shares were edited in a node's file, and the edit was not applied."},
	[PROBLEM_SECRETS_MISSING] = {"secrets_missing", 10,
		"A node's file has encrypted secrets that no member has given it, so it serves no model. Start a node that has the same file, or copy the present file of one.",
		"A node waited for the encrypted secrets of its file."},
	[PROBLEM_VOTERS_MISSING] = {"voters_missing", 10,
		"cluster.join has three nodes or more, but fewer than three vote, so no owner node is replaced and one disk can hold the only copy of a deposit. Start all nodes of cluster.join, force out voters that are gone, and add the others.",
		"Fewer than three nodes voted, as happens while the nodes of a new cluster start one by one."},
	[PROBLEM_NODE_OUTDATED] = {"node_outdated", 0,
		"A node runs a release before " GOSSIP_OLDEST_RELEASE
		". It counts as dead, though it may still serve and spend, and no node that starts becomes ready. Upgrade it or stop it.",
		"A node ran a release before " GOSSIP_OLDEST_RELEASE "."},
};

/* The protocol reports each time that it meets these, and never that their cause has ended. */
static const char *const event_messages[GOSSIP_ALARMS] = {
	[GOSSIP_ALARM_CLONE] =
		"Two processes ran on copies of one data directory. Stop the copy, empty its directory, and restart the original.",
	[GOSSIP_ALARM_CLOCK] =
		"This node's clock differed from the others' by over a minute. Set it right, as with NTP.",
	[GOSSIP_ALARM_FUTURE] = "A member's record was dated over a minute ahead. Check that member's clock.",
	[GOSSIP_ALARM_DIVERGED] = "Two nodes held different records after a repair. Report this as a bug.",
	[GOSSIP_ALARM_FULL] = "A node could not join. Raise cluster.max_nodes.",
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

void cluster_describe_alarm(struct cluster *cluster, unsigned alarm, struct cluster_case found)
{
	struct cluster_subject subject = {0};

	snprintf(subject.node, sizeof(subject.node), "%s", found.node ? found.node : "");
	snprintf(subject.workspace, sizeof(subject.workspace), "%s", found.workspace ? found.workspace : "");
	snprintf(subject.detail, sizeof(subject.detail), "%s", found.detail ? found.detail : "");
	latest_write(&cluster->alarm_subjects[alarm].busy, &cluster->alarm_subjects[alarm].latest, &subject,
		sizeof(subject));
}

static void raise_alarm(struct cluster *cluster, enum cluster_problem problem, struct cluster_case found)
{
	const struct cluster_subject *subject = &cluster->alarm_subjects[GOSSIP_ALARMS + problem].latest;
	metric *alarms = &cluster->metrics.alarms[GOSSIP_ALARMS + problem];

	cluster_describe_alarm(cluster, GOSSIP_ALARMS + problem, found);
	cluster->alarm_times[GOSSIP_ALARMS + problem] = (struct cluster_alarm_times){shard_wall_ns(&cluster->shard), 0};
	metric_set(&cluster->metrics.problems[problem], 1);
	metric_set(alarms, metric_get(alarms) + 1);
	cluster_say(cluster, LOG_ERROR, "cluster alarm", LOG_TEXT("alarm", slice_of_string(kinds[problem].name)),
		LOG_TEXT("node", slice_of_string(subject->node)),
		LOG_TEXT("workspace", slice_of_string(subject->workspace)),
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
		if (!raised)
			return;
		cluster->alarm_times[GOSSIP_ALARMS + problem].ended_ns = shard_wall_ns(&cluster->shard);
		cluster_say(cluster, LOG_INFO, "cluster alarm has ended",
			LOG_TEXT("alarm", slice_of_string(kinds[problem].name)));
	} else if (raised) {
		cluster_describe_alarm(cluster, GOSSIP_ALARMS + problem, found);
	} else if (cluster_now_ns(cluster) - state->since_ns >= kinds[problem].after_s * NS_PER_S) {
		raise_alarm(cluster, problem, found);
	}
}

static void print_alarm(const struct cluster *cluster, unsigned alarm, struct text *json)
{
	const struct cluster_alarm_times *times = &cluster->alarm_times[alarm];
	bool is_event = alarm < GOSSIP_ALARMS;
	unsigned problem = is_event ? 0 : alarm - GOSSIP_ALARMS;
	const struct cluster_subject *subject = &cluster->alarm_subjects[alarm].latest;
	const char *message = times->ended_ns ? kinds[problem].past : kinds[problem].message;
	char whole[2 * sizeof(subject->detail)];

	json_put_object(json, NULL);
	json_put_string(json, "alarm", is_event ? gossip_alarm_names[alarm] : kinds[problem].name);
	json_put_string(json, "node", subject->node[0] ? subject->node : NULL);
	json_put_string(json, "workspace", subject->workspace[0] ? subject->workspace : NULL);
	snprintf(whole, sizeof(whole), "%s%s%s", is_event ? event_messages[alarm] : message,
		subject->detail[0] ? " " : "", subject->detail);
	json_put_string(json, "message", whole);
	if (is_event || times->ended_ns) {
		json_put_time_or_null(json, "raised_at", times->raised_ns);
		json_put_time_or_null(json, "ended_at", times->ended_ns);
	}
	text_char(json, '}');
}

static bool lasts(const struct cluster *cluster, unsigned alarm)
{
	return alarm >= GOSSIP_ALARMS && metric_get(&cluster->metrics.problems[alarm - GOSSIP_ALARMS]);
}

bool cluster_alarm_at(struct cluster *cluster, unsigned index, struct cluster_alarm *alarm)
{
	if (index >= CLUSTER_ALARMS)
		return false;
	if (index < GOSSIP_ALARMS)
		*alarm = (struct cluster_alarm){gossip_alarm_names[index], event_messages[index],
			.events = metric_get(&cluster->metrics.alarms[index])};
	else
		*alarm = (struct cluster_alarm){kinds[index - GOSSIP_ALARMS].name, kinds[index - GOSSIP_ALARMS].message,
			.lasts = lasts(cluster, index)};
	if (alarm->lasts || alarm->events)
		latest_read(&cluster->alarm_subjects[index].busy, &cluster->alarm_subjects[index].latest,
			&alarm->subject, sizeof(alarm->subject));
	return true;
}

void cluster_problems_print(const struct cluster *cluster, struct text *json)
{
	json_put_array(json, "problems");
	for (unsigned alarm = 0; alarm < CLUSTER_ALARMS; alarm++)
		if (lasts(cluster, alarm))
			print_alarm(cluster, alarm, json);
	text_literal(json, "],\"past_alarms\":[");
	for (unsigned alarm = 0; alarm < CLUSTER_ALARMS; alarm++)
		if (cluster->alarm_times[alarm].raised_ns && !lasts(cluster, alarm))
			print_alarm(cluster, alarm, json);
	text_char(json, ']');
}

void cluster_check_releases(struct cluster *cluster)
{
	const struct gossip_member *old = gossip_find_outdated(cluster->gossip);

	cluster_note_problem(
		cluster, PROBLEM_NODE_OUTDATED, (struct cluster_case){.node = old ? old->is.name : NULL}, old);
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

/* A dead member whose name a live one has, unless it has stopped cleanly and so returned its leases. */
static const struct gossip_member *find_replaced(const struct cluster *cluster)
{
	for (size_t i = 1; i < gossip_member_count(cluster->gossip); i++) {
		const struct gossip_member *member = gossip_member_at(cluster->gossip, i);
		const struct cluster_member *namesake =
			member->state == GOSSIP_DEAD ? cluster_member_by_name(cluster, slice_of_string(member->is.name))
						     : NULL;

		if (namesake && cluster_member_is_up(namesake) && !cluster_has_stopped(cluster, member->is.id) &&
			!cluster_is_declared_lost(cluster, member))
			return member;
	}
	return NULL;
}

static void check_replaced(struct cluster *cluster)
{
	const struct gossip_member *old = find_replaced(cluster);
	char detail[40];

	if (old)
		snprintf(detail, sizeof(detail), "The old id is %016" PRIx64 ".", old->is.id);
	cluster_note_problem(cluster, PROBLEM_NODE_REPLACED,
		(struct cluster_case){.node = old ? old->is.name : NULL, .detail = old ? detail : NULL}, old);
}

void cluster_check_names(struct cluster *cluster)
{
	const char *home = cluster_settings(cluster)->home, *equal = find_equal_name(cluster->gossip);
	const struct cluster_member *named = home ? cluster_member_by_name(cluster, slice_of_string(home)) : NULL;

	cluster_note_problem(cluster, PROBLEM_EQUAL_NAMES, (struct cluster_case){.node = equal}, equal);
	check_replaced(cluster);
	cluster_note_problem(cluster, PROBLEM_HOME_MISNAMED, (struct cluster_case){.node = home},
		home && home[0] && (!named || named->state == CLUSTER_LEFT));
}
