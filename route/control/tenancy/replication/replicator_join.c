/*
 * Decides whether this node knows enough to serve: it has caught up, and hears the other members.
 *
 * A start by `tollgate upgrade` does not wait. Any other stops waiting for a member that is silent for 3 s. An empty
 * node does not wait if it has no `join`, or is listed there and no other listed node responds. Losing the owner or the
 * majority later does not change /readyz. The admin API works while the node is stale, and a restart resets that timer.
 * While a node of an outdated release runs, a starting node stays `joining`, until about 8 s after that node has
 * stopped, or 30 s between regions. A ready node serves on, as in a partition. The old node can spend its leases,
 * learns of no revoked key, and cannot be declared lost while it is heard.
 * If a gateway that has served alone joins during an agent's run, the others may not count what the run has used.
 */
#include "route/control/tenancy/replication/replicator_internal.h"

#include "route/cluster/origin.h"
#include "route/cluster/config_exchange.h"
#include "route/cluster/lifecycle.h"
#include "route/cluster/record_classes.h"

#include <sys/param.h>

/* Each node writes these two records once. Their ids cannot be an object's name. */
static const struct slice mark_published = SLICE_INIT("published"); /* all of the node's store is in its log */
static const struct slice mark_joined = SLICE_INIT("joined");       /* the node has been ready */

/*
 * Whether the node has to catch up with its cluster before it serves. A store that has served without a cluster goes on
 * serving.
 */
static bool must_join(const struct tenancy *tenancy, const struct cluster *cluster)
{
	bool has_served = store_counts(tenancy->store).receipts > 0;

	for (unsigned kind = 0; kind < TENANT_KINDS; kind++)
		has_served |= tenancy->tables.of[kind].count > 0;
	return tenancy->base->settings->cluster.join.count &&
	       (tenancy->objects->existed || !has_served || cluster_origin(cluster) == REPLICA_RESTORED);
}

void replicator_open_join(struct replicator *replicator)
{
	replicator->joining = must_join(replicator->tenancy, replicator->cluster);
	replicator->may_be_behind = cluster_sockets(replicator->cluster).listener < 0; /* no inherited socket */
	replicator->behind = replicator->may_be_behind && replicator->joining;
	replicator->fresh_ns = cluster_last_heard_ns(replicator->cluster);
}

/*
 * Learns from a mark whether this node has joined, or may be behind. Stored marks are loaded before any request comes.
 * Another node's mark shows that this one was not always alone.
 */
void replicator_note_mark(struct replicator *replicator, const struct gossip_record *record)
{
	bool own = record->origin == cluster_self(replicator->cluster)->id;

	if (own && slice_equal(record->id, mark_joined))
		atomic_store(&replicator->joining, false);
	if (!own && replicator->may_be_behind)
		atomic_store(&replicator->behind, true);
}

static void catch_up(struct replicator *replicator)
{
	replicator->catching_up = true;
	replicator->rounds_to_catch_up = 0;
	gossip_catch_up(cluster_gossip(replicator->cluster));
}

void replicator_start_join(struct replicator *replicator)
{
	replicator->may_be_behind = false;
	atomic_store(&replicator->fresh_ns, replicator_now_ns(replicator));
	if (atomic_load(&replicator->behind))
		catch_up(replicator);
}

static void note_heard(struct replicator *replicator)
{
	uint64_t heard_ns = cluster_last_heard_ns(replicator->cluster), fresh_ns = atomic_load(&replicator->fresh_ns);

	atomic_store(&replicator->fresh_ns, MAX(fresh_ns, heard_ns));
}

void replicator_note_round(struct replicator *replicator)
{
	if (replicator->rounds_to_join && --replicator->rounds_to_join == 0)
		atomic_store(&replicator->joining, false);
	if (replicator->rounds_to_catch_up && --replicator->rounds_to_catch_up == 0) {
		replicator->catching_up = false;
		note_heard(replicator);
		atomic_store(&replicator->behind, false);
	}
}

/*
 * Notes when this node was last up to date, or starts a catch-up. A stale node that hears a member again stays stale
 * until it has caught up.
 */
static void follow_freshness(struct replicator *replicator)
{
	uint64_t now_ns = replicator_now_ns(replicator), max_ns = cluster_settings(replicator->cluster)->max_stale_ns;

	if (replicator->catching_up) {
		if (!replicator->rounds_to_catch_up && !gossip_catching_up(cluster_gossip(replicator->cluster)))
			replicator->rounds_to_catch_up = 2;
	} else if (!atomic_load(&replicator->has_peers)) {
		atomic_store(&replicator->fresh_ns, now_ns);
	} else if (!max_ns || now_ns <= atomic_load(&replicator->fresh_ns) + max_ns) {
		note_heard(replicator);
	} else if (now_ns <= cluster_last_heard_ns(replicator->cluster) + max_ns) {
		catch_up(replicator);
	}
}

/*
 * A starting node cannot catch up with an outdated member, and would spend beside it. So it begins again until that
 * member is upgraded or has stopped. A node that has caught up serves on, as it does during a partition.
 */
static void wait_for_outdated(struct replicator *replicator)
{
	const struct gossip *gossip = cluster_gossip(replicator->cluster);
	bool starts =
		atomic_load(&replicator->joining) || atomic_load(&replicator->behind) || !gossip_recovered(gossip);

	if (!starts || !gossip_find_outdated(gossip))
		return;
	atomic_store(&replicator->behind, true);
	catch_up(replicator);
}

/* Publishes one of this node's marks, once. If the write fails, the next tick tries again. */
static void set_mark(struct replicator *replicator, struct slice mark)
{
	struct gossip *gossip = cluster_gossip(replicator->cluster);

	if (!gossip_get(gossip, RECORD_CLASS_OBJECT, mark, cluster_self(replicator->cluster)->id))
		gossip_write(gossip, &(struct gossip_record){.class = RECORD_CLASS_OBJECT, .urgent = true, .id = mark},
			NULL);
}

static bool has_published(const struct gossip *gossip, uint64_t node)
{
	const struct gossip_record *mark = gossip_get(gossip, RECORD_CLASS_OBJECT, mark_published, node);

	for (size_t i = 0; mark && i < gossip_head_count(gossip); i++) {
		struct gossip_head head = gossip_head_at(gossip, i);

		if (head.origin == node)
			return head.have >= mark->seq;
	}
	return false;
}

/* Whether this node, which is alone, founds the cluster: it is a seed, and no other seed has answered. */
static bool is_founder(struct replicator *replicator)
{
	uint64_t seeds[GOSSIP_SEEDS_MAX];
	unsigned count = cluster_seeds(replicator->cluster, seeds);
	bool is_seed = false;

	for (unsigned i = 0; i < count; i++) {
		if (seeds[i] && seeds[i] != cluster_self(replicator->cluster)->id)
			return false;
		is_seed |= seeds[i] != 0;
	}
	return is_seed && (count == 1 || gossip_recovered(cluster_gossip(replicator->cluster)));
}

/*
 * Whether this node has all objects of its cluster. A member that is still publishing the rows of its store has more to
 * come than its log shows.
 */
static bool has_all_records(struct replicator *replicator)
{
	const struct gossip *gossip = cluster_gossip(replicator->cluster);

	if (cluster_origin(replicator->cluster) == REPLICA_RESTORED)
		return false;
	if (!atomic_load(&replicator->has_peers))
		return is_founder(replicator);
	for (size_t i = 1; i < gossip_member_count(gossip); i++) {
		const struct gossip_member *member = gossip_member_at(gossip, i);

		if (gossip_is_live(member) && !gossip_gave_up_on(member) && !has_published(gossip, member->is.id))
			return false;
	}
	return gossip_caught_up(gossip);
}

void replicator_follow_join(struct replicator *replicator)
{
	const struct gossip *gossip = cluster_gossip(replicator->cluster);
	bool has_peers = false;

	for (size_t i = 1; i < gossip_member_count(gossip); i++)
		has_peers |= gossip_member_at(gossip, i)->state != GOSSIP_LEFT;
	atomic_store(&replicator->has_peers, has_peers);
	wait_for_outdated(replicator);
	follow_freshness(replicator);
	if (replicator->scan.kind > OBJECT_KINDS)
		set_mark(replicator, mark_published);
	if (!atomic_load(&replicator->joining))
		set_mark(replicator, mark_joined);
	else if (!replicator->rounds_to_join && has_all_records(replicator))
		replicator->rounds_to_join = 2;
}

bool replicator_is_behind(const struct tenancy *tenancy)
{
	return tenancy->replicator && atomic_load(&tenancy->replicator->behind);
}

bool replicator_is_joining(const struct tenancy *tenancy)
{
	return tenancy && tenancy->replicator &&
	       (atomic_load(&tenancy->replicator->joining) || replicator_is_behind(tenancy) ||
		       cluster_awaits_config(tenancy->replicator->cluster));
}

bool replicator_is_stale(const struct tenancy *tenancy, const struct settings *settings, uint64_t now_ns)
{
	const struct replicator *replicator = tenancy ? tenancy->replicator : NULL;

	return settings->cluster.max_stale_ns && replicator && atomic_load(&replicator->has_peers) &&
	       now_ns > atomic_load(&replicator->fresh_ns) + settings->cluster.max_stale_ns;
}
