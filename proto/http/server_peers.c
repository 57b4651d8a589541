/*
 * The table of server_peers.h. A slot is one word, an address's fingerprint above its count, so it changes without
 * a lock, and is free at count 0. Two threads that bring the same new address may take a slot each: an address's count
 * is the sum of its slots. Chain and fingerprint are 52 bits of a seeded hash.
 */
#include "proto/http/server_peers.h"

#include "core/heap.h"
#include "core/seeded_hash.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>

enum { CHAINS = 4096, BLOCK_SLOTS = 7, COUNT_MASK = (1 << 24) - 1 };

struct block {
	_Atomic uint64_t slots[BLOCK_SLOTS];
	_Atomic(struct block *) next; /* stays until the table is closed */
};

struct peers {
	uint64_t seed;
	struct block chains[CHAINS];
};

/* What one pass over a chain saw of an address. */
struct finding {
	uint64_t count;
	_Atomic uint64_t *slot; /* one of its own if it has a count, else a free one; NULL: the chain is full */
	uint64_t word;          /* that the slot held */
	struct block *last;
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
	struct peers *peers = heap_table(sizeof(*peers));

	if (peers)
		peers->seed = seed;
	return peers;
}

void peers_close(struct peers *peers)
{
	for (unsigned i = 0; peers && i < CHAINS; i++) {
		for (struct block *block = atomic_load(&peers->chains[i].next), *next; block; block = next) {
			next = atomic_load(&block->next);
			free(block);
		}
	}
	free(peers);
}

static uint64_t fingerprint(uint64_t word)
{
	return word & ~(uint64_t)COUNT_MASK;
}

static struct finding find(struct peers *peers, uint64_t hash)
{
	struct finding found = {0};

	for (struct block *block = &peers->chains[hash % CHAINS]; block; block = atomic_load(&block->next)) {
		found.last = block;
		for (unsigned i = 0; i < BLOCK_SLOTS; i++) {
			uint64_t word = atomic_load(&block->slots[i]), count = word & COUNT_MASK;

			if (count ? fingerprint(word) != fingerprint(hash) : found.slot != NULL)
				continue;
			found.count += count;
			found.slot = &block->slots[i];
			found.word = word;
		}
	}
	return found;
}

static bool lengthen(struct block *last)
{
	struct block *block = calloc(1, sizeof(*block)), *none = NULL;

	if (!block)
		return false;
	if (!atomic_compare_exchange_strong(&last->next, &none, block))
		free(block);
	return true;
}

int peers_add(struct peers *peers, const struct peer *peer, uint32_t most)
{
	uint64_t hash = seeded_hash(peers->seed, name_of(peer)), raised;
	struct finding found;

	do {
		found = find(peers, hash);
		if (found.count >= most || found.count >= COUNT_MASK)
			return -EUSERS;
		if (!found.slot && !lengthen(found.last))
			return -ENOMEM;
		raised = fingerprint(hash) + (found.word & COUNT_MASK) + 1;
	} while (!found.slot || !atomic_compare_exchange_weak(found.slot, &found.word, raised));
	if (find(peers, hash).count <= most) /* else another of its slots was raised meanwhile */
		return 0;
	peers_remove(peers, peer);
	return -EUSERS;
}

void peers_remove(struct peers *peers, const struct peer *peer)
{
	uint64_t hash = seeded_hash(peers->seed, name_of(peer));
	struct finding found;

	do
		found = find(peers, hash);
	while (!found.count || !atomic_compare_exchange_weak(found.slot, &found.word, found.word - 1));
}
