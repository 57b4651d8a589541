/* Ending calls by another process's word: a retired process hears of no change of keys, and asks its successor. */
#ifndef ROUTE_SERVE_MODEL_REVOCATION_H
#define ROUTE_SERVE_MODEL_REVOCATION_H

#include "route/serve/model/shard.h"

enum key_end { KEY_END_NONE, KEY_END_REVOKED, KEY_END_DISABLED, KEY_END_EXPIRED };

/* What has become of a call's key. NULL: it was removed, or the file gives it another secret. */
const struct key_settings *revocation_find_key(
	const struct snapshot *current, struct slice id, const uint8_t *secret_sha256);
enum key_end revocation_key_end(const struct key_settings *key, uint64_t wall_ns);

/* Asks `judge` about each call that can be cut. In the shard's thread. */
typedef enum key_end key_judge(void *context, const struct key_settings *key);
void revocation_check_by(struct call_shard *shard, key_judge *judge, void *context);

#endif
