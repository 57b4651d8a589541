/* The response to a change waits here for the other members, while the tenancy goes on to the next request. */
#include "route/control/tenancy/replication/replicator_internal.h"

#include "route/cluster/confirmation.h"

#include <stdlib.h>

static_assert(sizeof(((struct tenancy_replication *)NULL)->name) == OBJECT_NAME_BYTES, "it holds an object's name");

void replicator_answer_confirmed(struct replicator *replicator)
{
	while (!list_empty(&replicator->confirming)) {
		struct tenancy_ask *ask = container_of(replicator->confirming.next, struct tenancy_ask, link);
		const struct gossip *gossip = cluster_gossip(replicator->cluster);
		struct tenancy_replication *replication = &ask->replication;

		if (replicator->running && replicator_now_ns(replicator) < replication->deadline_ns &&
			confirmation_is_awaited(gossip, replication->seq))
			return;
		list_remove(&ask->link);
		replication->unconfirmed = confirmation_list_missing(replicator->cluster, replication->seq);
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
	bool failed = false;

	assert_on_shard(cluster_thread(replicator->cluster));
	for (size_t i = 0; i < replication->earlier_count; i++) { /* first, so that the last `seq` confirms them too */
		struct named_object *earlier = &replication->earlier[i];

		failed |= replicator_publish(
				  replicator, earlier->name, object_bytes(&earlier->object), &replication->seq) < 0;
		object_free(&earlier->object);
	}
	free(replication->earlier);
	replication->earlier = NULL;
	if (replicator_publish(replicator, replication->name, object_bytes(&replication->object), &replication->seq) <
			0 ||
		failed)
		replication->seq = 0;
	object_free(&replication->object);
	if (trie_find(&replicator->unreadable, slice_of_string(replication->name)))
		replicator_note_arrival(
			replicator, slice_of_string(replication->name)); /* the change may have repaired it */
	replication->deadline_ns = ask->holds_up_call ? 0 : replicator_now_ns(replicator) + CONFIRMATION_WAIT_NS;
	(ask->holds_up_call ? list_prepend : list_append)(&replicator->confirming, &ask->link);
	replicator_answer_confirmed(replicator);
}

static struct object read_object(struct tenancy *tenancy, const char *name)
{
	struct stored_object stored;

	if (stored_object_read(tenancy, &tenancy->tables, name, &stored) < 0)
		object_free(&stored.object); /* nobody confirms it, and a scan publishes it later */
	return stored.object;
}

void replicator_confirm(struct replicator *replicator, struct tenancy_ask *ask)
{
	struct tenancy *tenancy = replicator->tenancy;

	assert_on_shard(&tenancy->shard);
	for (size_t i = 0; i < ask->replication.earlier_count; i++)
		ask->replication.earlier[i].object = read_object(tenancy, ask->replication.earlier[i].name);
	ask->replication.object = read_object(tenancy, ask->replication.name);
	shard_send(cluster_thread(replicator->cluster), &ask->replication.message, on_change, &tenancy->shard);
}
