#include "route/cluster/unknown_peers.h"

static bool is_proven(const struct unknown_peers *unknown_peers, const struct gossip_address *from)
{
	for (unsigned i = 0; i < GOSSIP_MEMBERS_MAX; i++)
		if (gossip_same_ip(&unknown_peers->proven[i], from))
			return true;
	return false;
}

void unknown_peers_init(struct unknown_peers *unknown_peers, uint64_t seed)
{
	memset(unknown_peers, 0, sizeof(*unknown_peers));
	tls_ration_init(&unknown_peers->ration, seed);
	unknown_peers->ration.per_s = UNKNOWN_PEERS_PER_S;
	unknown_peers->ration.per_ip_per_s = UNKNOWN_PEERS_PER_ADDRESS_PER_S;
}

bool unknown_peers_include(
	const struct unknown_peers *unknown_peers, const struct gossip *gossip, const struct gossip_address *from)
{
	for (size_t i = 0; i < gossip_member_count(gossip); i++)
		if (gossip_same_ip(&gossip_member_at(gossip, i)->is.address, from))
			return false;
	return !is_proven(unknown_peers, from);
}

/* Check the per-address rate first, so that one address cannot use up the shared rate. */
bool unknown_peers_admit(struct unknown_peers *unknown_peers, const struct sockaddr_storage *from, uint64_t now_ns)
{
	return tls_ration_take_from(&unknown_peers->ration, from, now_ns) &&
	       tls_ration_take(&unknown_peers->ration, now_ns);
}

void unknown_peers_exempt(struct unknown_peers *unknown_peers, const struct gossip_address *from)
{
	if (!is_proven(unknown_peers, from))
		unknown_peers->proven[unknown_peers->next_proven++ % GOSSIP_MEMBERS_MAX] = *from;
}
