/*
 * Decides who may begin a handshake on the cluster's port. A stranger is an address that no member has and from which
 * no connection has proved a ring key. Only strangers are rate-limited, so they cannot crowd out a member. A new node
 * becomes a member over UDP.
 */
#ifndef ROUTE_CLUSTER_STRANGERS_H
#define ROUTE_CLUSTER_STRANGERS_H

#include "proto/gossip/gossip.h"
#include "tls/ration.h"

enum { STRANGERS_PER_S = 200, STRANGERS_PER_ADDRESS_PER_S = 20, STRANGERS_WAITING_MAX = 256 };

struct strangers {
	struct tls_ration ration;
	/* Hosts that proved a ring key: behind NAT, a member's address is not the advertised one. Evicts the oldest. */
	struct gossip_address proven[GOSSIP_MEMBERS_MAX];
	unsigned next_proven;
};

void strangers_init(struct strangers *strangers, uint64_t seed);
bool strangers_include(
	const struct strangers *strangers, const struct gossip *gossip, const struct gossip_address *from);
bool strangers_admit(struct strangers *strangers, const struct sockaddr_storage *from, uint64_t now_ns);
void strangers_exempt(struct strangers *strangers, const struct gossip_address *from); /* `from` proved a ring key */

#endif
