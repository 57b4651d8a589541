/*
 * Virtual keys: who calls. The SHA-256 of a presented secret is looked up in the snapshot's index. A shard remembers
 * what it found (struct key_cache), so that a busy key is hashed and looked up once.
 */
#ifndef ROUTE_CONTROL_TENANCY_KEYS_H
#define ROUTE_CONTROL_TENANCY_KEYS_H

#include "core/shard.h"
#include "route/routing/deployments/allowed.h"
#include "route/metering/limits/table.h"
#include "route/control/access/client_address.h"
#include "route/control/tenancy/tenant_index.h"

struct caller {
	const struct key_settings *key;      /* NULL: nobody */
	const struct limit_subject *subject; /* which also names its workspace */
};

enum { KEY_CACHE_SLOTS = 256, KEY_SECRET_BYTES_MAX = 256 };

struct key_cache { /* zero-initialised; one a shard; wiped on close */
	struct key_cache_slot {
		uint64_t hash;
		uint16_t secret_bytes;
		char secret[KEY_SECRET_BYTES_MAX];
		struct caller caller;
		uint64_t until_ns; /* wall; 0: as long as the key */
		uint64_t index_id; /* of the index that found it: a reload makes every slot stale */
	} slots[KEY_CACHE_SLOTS];
};

/*
 * The key with that secret; of a rotated key also with the one before, until it ends. Whether the key is
 * disabled, revoked or expired is the caller's to see.
 */
struct caller key_find(const struct tenant_index *index, const struct limit_table *limits, struct key_cache *cache,
	struct slice secret, uint64_t wall_ns);
const struct key_settings *key_find_by_id(const struct tenant_index *index, struct slice id);              /* or NULL */
struct caller caller_of_key_id(const struct tenant_index *index, const struct limit_table *limits, const char *id);
const struct admin_token_settings *admin_token_find(const struct settings *settings, struct slice secret); /* or NULL */
const struct personal_key_settings *personal_key_find(
	const struct tenant_index *index, struct slice secret); /* or NULL */
void key_cache_wipe(struct key_cache *cache);

/* The id of the key that a verified certificate (tls/identity.h) stands for, or NULL. Its first name with a key counts. */
const char *key_id_of_certificate(const struct caller_settings *callers, struct slice certificate);

/* Whether it is or was the secret of a key or an admin token, or the master key. */
bool secret_is_known(const struct tenant_index *index, const struct settings *settings, struct slice secret);
bool secret_hash(struct slice secret, uint8_t sha256[static SECRET_HASH_BYTES]); /* false: it could not be hashed */

/* A browser cannot add headers to a WebSocket's handshake, so it offers its key as a subprotocol with this prefix. */
#define KEY_SUBPROTOCOL SLICE("openai-insecure-api-key.")

struct http_head;

/* The secret in X-Gateway-Key or x-litellm-api-key, which leave the usual headers to the provider. NULL data: none. */
struct slice key_presented_apart(const struct http_head *head);

/* That secret, or the one in "Authorization: Bearer", x-api-key, x-goog-api-key, api-key or a subprotocol. */
struct slice key_presented(const struct http_head *head);

#endif
