/* Finds the node that counts the receipts of a backup from outside the cluster: see route/cluster/origin.h. */
#include "route/cluster/origin.h"

#include "route/metering/totals/internal.h"

static bool has_other_seeds(const struct totals *totals)
{
	uint64_t seeds[GOSSIP_SEEDS_MAX];

	for (unsigned i = cluster_seeds(totals->cluster, seeds); i > 0; i--)
		if (seeds[i - 1] != totals->nodes[0].id)
			return true;
	return false;
}

/* Whether this node has the records of its members, or may take it that there are none. */
static bool has_records(struct totals *totals)
{
	struct gossip *gossip = cluster_gossip(totals->cluster);
	bool has_peer = false, has_fetched = false;

	if (gossip_catching_up(gossip) || !gossip_caught_up(gossip))
		return false;
	for (size_t i = 1; i < gossip_member_count(gossip); i++) {
		const struct gossip_member *member = gossip_member_at(gossip, i);

		has_peer |= gossip_is_live(member);
		has_fetched |= gossip_has_fetched(gossip, member->is.id);
	}
	if (!has_peer)
		return cluster_origin(totals->cluster) == REPLICA_RESTORED_ALONE || !has_other_seeds(totals);
	if (!has_fetched)
		gossip_catch_up(gossip);
	return has_fetched;
}

/* Whether the node has at least as many receipts on each day as the backup had. */
static bool covers(struct totals *totals, const struct totals_node *node)
{
	const struct totals_node *self = &totals->nodes[0];
	bool has_any = false;

	for (uint32_t day = self->first_day; day < self->end_day; day++) {
		struct day_share inherited;
		struct sheet base, changes;

		totals_inherited(totals, self, day, &inherited);
		totals_sheets(totals, node->id, day, &base, &changes);
		if (changes.receipts < inherited.counted_changes.receipts)
			return false;
		has_any |= inherited.counted_changes.receipts > 0;
	}
	return has_any;
}

/* A backup may name no store, or one that never joined. Then only the node's name says whose place it takes. */
static unsigned likeness(const struct totals *totals, const struct totals_node *node)
{
	bool has_store = node->is.store_id == cluster_identity(totals->cluster)->restored_from;

	return 2u * has_store + (strcmp(node->is.name, totals->nodes[0].is.name) == 0);
}

static bool is_older(const struct totals_node *a, const struct totals_node *b)
{
	return a->is.born_ms != b->is.born_ms ? a->is.born_ms < b->is.born_ms : a->id < b->id;
}

/* Of nodes that are alike, this one included, the first brought the receipts, and the others have inherited them. */
static uint64_t find_origin(struct totals *totals)
{
	const struct totals_node *found = NULL;
	unsigned best = 0;

	for (const struct totals_node *at = totals->nodes + 1; at < totals->nodes + totals->node_count; at++) {
		unsigned alike = likeness(totals, at);

		if ((alike > best || (found && alike == best && is_older(at, found))) && is_older(at, totals->nodes) &&
			covers(totals, at)) {
			found = at;
			best = alike;
		}
	}
	return found ? found->id : 0;
}

bool totals_settle_origin(struct totals *totals)
{
	if (cluster_origin(totals->cluster) == REPLICA_SETTLED || !has_records(totals))
		return false;
	cluster_settle_origin(totals->cluster, find_origin(totals));
	return true;
}
