/*
 * Who may begin a handshake at the cluster's port. A stranger's address is one that no member has, and from which no
 * connection has shown a ring key. Only strangers have a rate, so they cannot use up a member's turn. A new node
 * becomes a member by UDP.
 */
#ifndef ROUTE_CLUSTER_STRANGERS_H
#define ROUTE_CLUSTER_STRANGERS_H

#include "proto/gossip/gossip.h"
#include "tls/ration.h"

enum { STRANGERS_PER_S = 200, STRANGERS_PER_ADDRESS_PER_S = 20, STRANGERS_WAITING_MAX = 256 };

struct strangers {
	struct tls_ration ration;
	/* Behind address translation, a member connects from another address than it advertises. The oldest goes. */
	struct gossip_address proven[GOSSIP_MEMBERS_MAX];
	unsigned next_proven;
};

void strangers_init(struct strangers *strangers, uint64_t seed);
bool strangers_include(
	const struct strangers *strangers, const struct gossip *gossip, const struct gossip_address *from);
bool strangers_admit(struct strangers *strangers, const struct sockaddr_storage *from, uint64_t now_ns);
void strangers_exempt(struct strangers *strangers, const struct gossip_address *from); /* it has shown a ring key */

#endif
