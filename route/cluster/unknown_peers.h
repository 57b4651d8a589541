/*
 * Decides who may begin a handshake on the cluster's port. An unknown peer is an address that no member has and from
 * which no connection has proved a ring key. Only unknown peers are rate-limited, so they cannot crowd out a member. A
 * new node becomes a member over UDP.
 */
#ifndef ROUTE_CLUSTER_UNKNOWN_PEERS_H
#define ROUTE_CLUSTER_UNKNOWN_PEERS_H

#include "proto/gossip/gossip.h"
#include "tls/ration.h"

enum { UNKNOWN_PEERS_PER_S = 200, UNKNOWN_PEERS_PER_ADDRESS_PER_S = 20, UNKNOWN_PEERS_WAITING_MAX = 256 };

struct unknown_peers {
	struct tls_ration ration;
	/* Hosts that proved a ring key: behind NAT, a member's address is not the advertised one. Evicts the oldest. */
	struct gossip_address proven[GOSSIP_MEMBERS_MAX];
	unsigned next_proven;
};

void unknown_peers_init(struct unknown_peers *unknown_peers, uint64_t seed);
bool unknown_peers_include(
	const struct unknown_peers *unknown_peers, const struct gossip *gossip, const struct gossip_address *from);
bool unknown_peers_admit(struct unknown_peers *unknown_peers, const struct sockaddr_storage *from, uint64_t now_ns);
void unknown_peers_exempt(
	struct unknown_peers *unknown_peers, const struct gossip_address *from); /* `from` proved a ring key */

#endif
