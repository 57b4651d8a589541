/* The response to a change waits here for the other members, while the tenancy goes on to the next request. */
#include "route/control/tenancy/replication/replicator_internal.h"

#include "core/clock.h"

#include <stdlib.h>

#define CONFIRM_WAIT_NS NS_PER_S

enum { LISTED_NAME_BYTES = 6 * GOSSIP_NAME_BYTES };

static_assert(sizeof(((struct tenancy_replication *)NULL)->name) == OBJECT_NAME_BYTES, "it holds an object's name");

static bool is_unconfirmed(const struct gossip *gossip, const struct gossip_member *member, uint64_t seq)
{
	return member->state != GOSSIP_LEFT && (!seq || !gossip_confirmed(gossip, member->is.id, seq));
}

static bool awaits_a_member(const struct gossip *gossip, uint64_t seq)
{
	for (size_t i = 1; seq && i < gossip_member_count(gossip); i++)
		if (gossip_is_live(gossip_member_at(gossip, i)) &&
			is_unconfirmed(gossip, gossip_member_at(gossip, i), seq))
			return true;
	return false;
}

static char *list_unconfirmed(const struct gossip *gossip, uint64_t seq)
{
	size_t bytes = gossip_member_count(gossip) * LISTED_NAME_BYTES;
	struct text json = text_over(malloc(bytes), bytes);

	if (!json.data)
		return NULL;
	for (size_t i = 1; i < gossip_member_count(gossip); i++) {
		if (!is_unconfirmed(gossip, gossip_member_at(gossip, i), seq))
			continue;
		text_string(&json, json.size ? "," : "");
		text_json(&json, slice_of_string(gossip_member_at(gossip, i)->is.name));
	}
	text_char(&json, '\0');
	return json.data;
}

void replicator_answer_confirmed(struct replicator *replicator)
{
	while (!list_empty(&replicator->confirming)) {
		struct tenancy_ask *ask = container_of(replicator->confirming.next, struct tenancy_ask, link);
		const struct gossip *gossip = cluster_gossip(replicator->cluster);
		struct tenancy_replication *replication = &ask->replication;

		if (replicator->running && replicator_now_ns(replicator) < replication->deadline_ns &&
			awaits_a_member(gossip, replication->seq))
			return;
		list_remove(&ask->link);
		replication->unconfirmed = list_unconfirmed(gossip, replication->seq);
		if (!replication->unconfirmed)
			tenancy_refuse_not_everywhere(ask);
		shard_post(ask->shard, &ask->letter, cluster_thread(replicator->cluster));
	}
}

static void on_change(struct letter *message)
{
	struct tenancy_ask *ask = container_of(message, struct tenancy_ask, replication.message);
	struct tenancy_replication *replication = &ask->replication;
	struct replicator *replicator = ask->tenancy->replicator;

	if (replicator_publish(replicator, replication->name, object_bytes(&replication->object), &replication->seq) <
		0)
		replication->seq = 0;
	object_free(&replication->object);
	if (trie_find(&replicator->unreadable, slice_of_string(replication->name)))
		replicator_note_arrival(
			replicator, slice_of_string(replication->name)); /* the change may have repaired it */
	replication->deadline_ns = replicator_now_ns(replicator) + CONFIRM_WAIT_NS;
	list_append(&replicator->confirming, &ask->link);
	replicator_answer_confirmed(replicator);
}

void replicator_confirm(struct replicator *replicator, struct tenancy_ask *ask)
{
	struct tenancy *tenancy = replicator->tenancy;
	struct stored_object stored;

	if (stored_object_read(tenancy, &tenancy->tables, ask->replication.name, &stored) < 0)
		object_free(&stored.object); /* nobody confirms it, and a scan publishes it later */
	ask->replication.object = stored.object;
	ask->replication.message.open = on_change;
	shard_post(cluster_thread(replicator->cluster), &ask->replication.message, &tenancy->shard);
}
