#include "route/cluster/confirmation.h"

#include "route/cluster/internal.h"

#include <stdlib.h>

enum { LISTED_NAME_BYTES = 6 * GOSSIP_NAME_BYTES };

static bool is_unconfirmed(const struct gossip *gossip, const struct gossip_member *member, uint64_t seq)
{
	return !seq || !gossip_confirmed(gossip, member->is.id, seq);
}

bool confirmation_is_owed(const struct cluster *cluster, const struct gossip_member *member)
{
	return member->state != GOSSIP_LEFT &&
	       !(member->state == GOSSIP_DEAD && cluster_is_declared_lost(cluster, member));
}

bool confirmation_is_awaited(const struct gossip *gossip, uint64_t seq)
{
	for (size_t i = 1; seq && i < gossip_member_count(gossip); i++)
		if (gossip_is_live(gossip_member_at(gossip, i)) &&
			is_unconfirmed(gossip, gossip_member_at(gossip, i), seq))
			return true;
	return false;
}

char *confirmation_list_missing(const struct cluster *cluster, uint64_t seq)
{
	const struct gossip *gossip = cluster->gossip;
	size_t bytes = gossip_member_count(gossip) * LISTED_NAME_BYTES;
	struct text json = text_over(malloc(bytes), bytes);

	if (!json.data)
		return NULL;
	for (size_t i = 1; i < gossip_member_count(gossip); i++) {
		if (!confirmation_is_owed(cluster, gossip_member_at(gossip, i)) ||
			!is_unconfirmed(gossip, gossip_member_at(gossip, i), seq))
			continue;
		text_string(&json, json.size ? "," : "");
		text_json(&json, slice_of_string(gossip_member_at(gossip, i)->is.name));
	}
	text_char(&json, '\0');
	return json.data;
}
