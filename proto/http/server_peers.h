/* How many connections each client address has. The servers of all shards share one table, without a lock. */
#ifndef PROTO_HTTP_SERVER_PEERS_H
#define PROTO_HTTP_SERVER_PEERS_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

struct peer {
	uint8_t address[16]; /* IPv4 in the first 4 */
	uint32_t scope;      /* of a link-local IPv6 address */
	in_port_t port;      /* network order */
	sa_family_t family;
};

struct peers;

struct peer peer_of(const struct sockaddr_storage *address);
void peer_print(const struct peer *peer, struct sockaddr_storage *address);

/* NULL when memory is out. */
struct peers *peers_open(uint64_t seed);
void peers_close(struct peers *peers);

/* Counts one more. -EUSERS: the address has `most` already; -ENOMEM. */
int peers_add(struct peers *peers, const struct peer *peer, uint32_t most);
void peers_remove(struct peers *peers, const struct peer *peer); /* one that was counted */

#endif
