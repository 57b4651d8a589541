/* The table of http_server_peers.h. Entries live as long as an address has a connection. */
#include "proto/http/http_server_peers.h"

#include "core/tally.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>

struct peers {
	pthread_mutex_t lock;
	struct tally connections;
};

struct peer peer_of(const struct sockaddr_storage *address)
{
	struct peer peer = {.family = address->ss_family};

	if (address->ss_family == AF_INET) {
		const struct sockaddr_in *in = (const struct sockaddr_in *)address;

		memcpy(peer.address, &in->sin_addr, sizeof(in->sin_addr));
		peer.port = in->sin_port;
	} else if (address->ss_family == AF_INET6) {
		const struct sockaddr_in6 *in = (const struct sockaddr_in6 *)address;

		memcpy(peer.address, &in->sin6_addr, sizeof(in->sin6_addr));
		peer.port = in->sin6_port;
		peer.scope = in->sin6_scope_id;
	}
	return peer;
}

void peer_print(const struct peer *peer, struct sockaddr_storage *address)
{
	struct sockaddr_in *in = (struct sockaddr_in *)address;
	struct sockaddr_in6 *in6 = (struct sockaddr_in6 *)address;

	if (peer->family == AF_INET) {
		*in = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = peer->port};
		memcpy(&in->sin_addr, peer->address, sizeof(in->sin_addr));
	} else if (peer->family == AF_INET6) {
		*in6 = (struct sockaddr_in6){.sin6_family = AF_INET6, .sin6_port = peer->port};
		in6->sin6_scope_id = peer->scope;
		memcpy(&in6->sin6_addr, peer->address, sizeof(in6->sin6_addr));
	} else {
		address->ss_family = AF_UNSPEC;
	}
}

static struct slice name_of(const struct peer *peer)
{
	return slice_of(
		(const char *)peer->address, peer->family == AF_INET ? sizeof(struct in_addr) : sizeof(peer->address));
}

struct peers *peers_open(uint64_t seed)
{
	struct peers *peers = calloc(1, sizeof(*peers));

	if (!peers)
		return NULL;
	peers->lock = (pthread_mutex_t)PTHREAD_ADAPTIVE_MUTEX_INITIALIZER_NP; /* spins before it sleeps */
	peers->connections.seed = seed;
	return peers;
}

void peers_close(struct peers *peers)
{
	free(peers);
}

int peers_add(struct peers *peers, const struct peer *peer, uint32_t most)
{
	int err = -EUSERS;

	pthread_mutex_lock(&peers->lock);
	if (tally_get(&peers->connections, name_of(peer)) < most)
		err = tally_add(&peers->connections, name_of(peer), 1) ? 0 : -ENOMEM;
	pthread_mutex_unlock(&peers->lock);
	return err;
}

void peers_remove(struct peers *peers, const struct peer *peer)
{
	pthread_mutex_lock(&peers->lock);
	tally_subtract(&peers->connections, name_of(peer), 1);
	pthread_mutex_unlock(&peers->lock);
}
