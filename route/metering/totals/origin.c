/* Takes the members' records for a restored store, and finds the node that counts its receipts: see cluster/origin.h.
 */
#include "route/cluster/origin.h"

#include "route/metering/totals/internal.h"

#define FIRST_ANSWER_NS (400 * NS_PER_MS) /* a seed that is up has answered by then */
#define GAP_PATIENCE_NS (30 * NS_PER_S)

/*
 * Whether this node has fetched from at least half of its seeds. If not, it starts a catch-up. One member is not
 * enough, since it may be as new as this node, and cut off from the cluster that has its receipts.
 */
static bool has_asked_most_seeds(struct totals *totals)
{
	struct gossip *gossip = cluster_gossip(totals->cluster);
	uint64_t seeds[GOSSIP_SEEDS_MAX];
	unsigned count = cluster_seeds(totals->cluster, seeds), asked = 0;

	for (unsigned i = 0; i < count; i++)
		asked += seeds[i] == totals->nodes[0].id || gossip_has_fetched(gossip, seeds[i]);
	if (2 * asked >= count)
		return true;
	gossip_catch_up(gossip);
	return false;
}

/* Whether this node has the records of its members, or may take it that there are none. */
static bool has_records(struct totals *totals)
{
	struct gossip *gossip = cluster_gossip(totals->cluster);
	enum replica_origin origin = cluster_origin(totals->cluster);
	bool has_peer = false, has_fetched = false;

	if (origin == REPLICA_JOINING && gossip_member_count(gossip) == 1 &&
		shard_now_ns(cluster_thread(totals->cluster)) - totals->publisher.started_ns >= FIRST_ANSWER_NS)
		return true;
	if (gossip_catching_up(gossip) || !gossip_caught_up(gossip))
		return false;
	for (size_t i = 1; i < gossip_member_count(gossip); i++) {
		const struct gossip_member *member = gossip_member_at(gossip, i);

		has_peer |= gossip_is_live(member);
		has_fetched |= gossip_has_fetched(gossip, member->is.id);
	}
	if (!has_peer)
		return origin == REPLICA_JOINING || origin == REPLICA_RESTORED_ALONE ||
		       !cluster_has_other_seed(totals->cluster);
	if (!has_fetched)
		gossip_catch_up(gossip);
	return has_fetched;
}

/*
 * Whether the node has at least as many receipts on each day as the backup had. If the backup had none, the store's id
 * must match.
 */
static bool covers(struct totals *totals, const struct totals_node *node)
{
	const struct totals_node *self = &totals->nodes[0];
	bool has_any = false;

	for (uint32_t day = self->first_day; day < self->end_day; day++) {
		const struct node_day inherited = totals_inherited_day(totals, self, day);
		struct day_totals base, changes;

		totals_of_day(totals, node->id, day, &base, &changes);
		if (changes.receipts < inherited.changes.receipts)
			return false;
		has_any |= inherited.changes.receipts > 0;
	}
	return has_any || node->is.store_id == cluster_identity(totals->cluster)->restored_from;
}

/*
 * Returns how well a node matches the one that this store came from, or 0. A backup may name no store, or one that
 * never joined. Then only the node's name says whose place it takes. Hosts that were made from one image share a
 * store's id, so a store that is not known to be restored needs both.
 */
static unsigned likeness(const struct totals *totals, const struct totals_node *node)
{
	const struct replica_identity *self = cluster_identity(totals->cluster);
	bool has_name = strcmp(node->is.name, totals->nodes[0].is.name) == 0;

	if (self->origin == REPLICA_JOINING)
		return has_name && node->is.store_id == self->store_id;
	return 2u * (node->is.store_id == self->restored_from) + has_name;
}

/* Whether `a` had the shared receipts before `b`. A node that was not restored comes first, and then the older one. */
static bool comes_before(const struct totals_node *a, const struct totals_node *b)
{
	bool a_is_restored = a->is.seeks_origin || a->is.restored_from,
	     b_is_restored = b->is.seeks_origin || b->is.restored_from;

	if (a_is_restored != b_is_restored)
		return b_is_restored;
	return a->is.born_ms != b->is.born_ms ? a->is.born_ms < b->is.born_ms : a->id < b->id;
}

/*
 * Returns the node that this one has its receipts from, or NULL. Of nodes that are alike, this one included, the first
 * counts the receipts, and the others have inherited them.
 */
static const struct totals_node *find_origin(struct totals *totals)
{
	const struct totals_node *found = NULL;
	unsigned best = 0;

	for (const struct totals_node *at = totals->nodes + 1; at < totals->nodes + totals->node_count; at++) {
		unsigned alike = likeness(totals, at);

		if ((alike > best || (found && alike == best && comes_before(at, found))) &&
			comes_before(at, totals->nodes) && covers(totals, at)) {
			found = at;
			best = alike;
		}
	}
	return found;
}

/*
 * Whether the records of this node's origin may still be on their way. A dead node's log can have a gap, and the
 * records behind it come later than a catch-up ends.
 */
static bool may_lack_origin(struct totals *totals)
{
	const struct gossip *gossip = cluster_gossip(totals->cluster);

	if (shard_now_ns(cluster_thread(totals->cluster)) - totals->publisher.started_ns >= GAP_PATIENCE_NS)
		return false;
	for (size_t i = 0; i < gossip_head_count(gossip); i++) {
		const struct gossip_member *member = gossip_member(gossip, gossip_head_at(gossip, i).origin);

		if (!member || member->state != GOSSIP_ALIVE || (!member->self && !member->heard_ns))
			return true;
	}
	return false;
}

bool totals_settle_origin(struct totals *totals)
{
	enum replica_origin origin = cluster_origin(totals->cluster);
	uint64_t named = cluster_restored_from(totals->cluster);
	const struct totals_node *found;

	if (origin == REPLICA_SETTLED || !has_records(totals))
		return false;
	found = named ? NULL : find_origin(totals);
	if (origin == REPLICA_RESTORED && (!found || found->is.seeks_origin) &&
		(may_lack_origin(totals) || !has_asked_most_seeds(totals)))
		return false;
	cluster_settle_origin(totals->cluster, found ? found->id : named);
	return true;
}
