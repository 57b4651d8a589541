#include "route/cluster/strangers.h"

static bool same_host(const struct gossip_address *a, const struct gossip_address *b)
{
	return memcmp(a->ip, b->ip, sizeof(a->ip)) == 0;
}

static bool is_proven(const struct strangers *strangers, const struct gossip_address *from)
{
	for (unsigned i = 0; i < GOSSIP_MEMBERS_MAX; i++)
		if (same_host(&strangers->proven[i], from))
			return true;
	return false;
}

void strangers_init(struct strangers *strangers, uint64_t seed)
{
	memset(strangers, 0, sizeof(*strangers));
	tls_ration_init(&strangers->ration, seed);
	strangers->ration.per_s = STRANGERS_PER_S;
	strangers->ration.per_ip_per_s = STRANGERS_PER_ADDRESS_PER_S;
}

bool strangers_include(
	const struct strangers *strangers, const struct gossip *gossip, const struct gossip_address *from)
{
	for (size_t i = 0; i < gossip_member_count(gossip); i++)
		if (same_host(&gossip_member_at(gossip, i)->is.address, from))
			return false;
	return !is_proven(strangers, from);
}

/* Check the per-address rate first, so that one address cannot use up the shared rate. */
bool strangers_admit(struct strangers *strangers, const struct sockaddr_storage *from, uint64_t now_ns)
{
	return tls_ration_take_from(&strangers->ration, from, now_ns) && tls_ration_take(&strangers->ration, now_ns);
}

void strangers_exempt(struct strangers *strangers, const struct gossip_address *from)
{
	if (!is_proven(strangers, from))
		strangers->proven[strangers->next_proven++ % GOSSIP_MEMBERS_MAX] = *from;
}
