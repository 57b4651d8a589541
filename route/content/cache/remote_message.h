/*
 * A request to another node's cache. Pure. Slices are those of route/content/stored/wire.h.
 *
 *   head      verb (1), a wall time (8), the workspace; with REMOTE_STORE also the TTL (4) and the quotas
 *   items     each a key; with REMOTE_STORE also its entry
 *   reply     to REMOTE_READ, a slice for each key
 */
#ifndef ROUTE_CONTENT_CACHE_REMOTE_MESSAGE_H
#define ROUTE_CONTENT_CACHE_REMOTE_MESSAGE_H

#include "route/content/cache/key.h"
#include "route/content/stored/wire.h"

/* These numbers are part of the wire format. */
enum remote_verb { REMOTE_READ, REMOTE_OUTDATE, REMOTE_STORE, REMOTE_VERBS };

enum { REMOTE_LENGTH_BYTES = 10 }; /* the most bytes that a slice's length takes */

struct remote_head {
	enum remote_verb verb;
	uint64_t wall_ns; /* older entries are removed or replaced */
	struct slice workspace;
	uint32_t ttl_s;
	struct vault_quota quotas[VAULT_ACCOUNTS];
};

size_t remote_head_bytes(const struct remote_head *head); /* an upper bound */
void remote_pack_head(struct packer *p, const struct remote_head *head);
void remote_pack_item(struct packer *p, enum remote_verb verb, const struct cache_key *key, struct slice entry);

/* The resulting slices point into the input. False: the input is malformed. */
bool remote_unpack_head(struct unpacker *u, struct remote_head *head);
bool remote_unpack_item(struct unpacker *u, enum remote_verb verb, struct cache_key *key, struct slice *entry);

#endif
