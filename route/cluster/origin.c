/*
 * A backup from before the cluster does not say which node it came from, so the restored node looks for the member with
 * the same receipts. Until it has the members' records, it is not ready and has no `restored_from`.
 * After a start from a disk snapshot, what the node spent since that snapshot still counts. If it was a voter, a
 * confirmed change of the shared configuration can be undone. If the snapshot is from before it joined, and no member
 * answers, it founds a second cluster.
 */
#include "route/cluster/origin.h"

#include "route/cluster/internal.h"

uint64_t cluster_restored_from(const struct cluster *cluster)
{
	enum replica_origin origin = cluster_origin(cluster);

	return origin == REPLICA_SETTLED || origin == REPLICA_RESTORED_MEMBER ? cluster_identity(cluster)->restored_from
									      : 0;
}

const struct replica_identity *cluster_identity(const struct cluster *cluster)
{
	return replica_identity(cluster->storage.replica);
}

enum replica_origin cluster_origin(const struct cluster *cluster)
{
	return cluster_identity(cluster)->origin;
}

bool cluster_is_unknown(const struct cluster *cluster)
{
	return cluster->is_unknown;
}

void cluster_settle_origin(struct cluster *cluster, uint64_t restored_from)
{
	bool is_restored = cluster_origin(cluster) != REPLICA_JOINING;

	assert_on_shard(&cluster->shard);
	replica_settle_origin(cluster->storage.replica, restored_from);
	cluster->is_unknown = false;
	if (!restored_from && is_restored)
		cluster_say(cluster, LOG_WARN, "a restored store joins, and its receipts count as new spend",
			LOG_TEXT(
				"detail", SLICE("No node of this cluster is known to have them. If one has, they count "
						"twice.")));
}

enum ancestor_state cluster_ancestor_state(const struct cluster *cluster, uint64_t node)
{
	const struct gossip_member *member = gossip_member(cluster->gossip, node);

	if (member && gossip_is_live(member) && member->heard_ns)
		return ANCESTOR_RUNS;
	if (!member || member->state == GOSSIP_LEFT || cluster_is_declared_lost(cluster, member) ||
		strcmp(member->is.name, gossip_member_at(cluster->gossip, 0)->is.name) == 0)
		return ANCESTOR_GONE;
	return member->state == GOSSIP_ALIVE ? ANCESTOR_UNHEARD : ANCESTOR_DOWN;
}

bool cluster_may_count_spend(struct cluster *cluster)
{
	return cluster_origin(cluster) == REPLICA_SETTLED && gossip_recovered(cluster->gossip) &&
	       !cluster_must_restart(cluster);
}

void cluster_note_rollback(struct cluster *cluster)
{
	const char *remedy =
		replica_give_up_id(cluster->storage.replica) == 0
			? "This node stops, and its next start takes a new id. If half of the voters "
			  "or more were rolled back, run tollgate cluster remove-voter --force for each old id."
			: "Stop this node, and delete " REPLICA_ID_FILE " from its data directory.";

	cluster_say(cluster, LOG_ERROR,
		"the data directory was rolled back: the members know a later state of this node",
		LOG_TEXT("detail", slice_of_string(remedy)));
}

bool cluster_must_restart(const struct cluster *cluster)
{
	return replica_gave_up_id(cluster->storage.replica);
}
