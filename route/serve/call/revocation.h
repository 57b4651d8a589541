/* Calls end with their key, and endless ones with the right to start. All of these run on the shard's thread. */
#ifndef ROUTE_SERVE_CALL_REVOCATION_H
#define ROUTE_SERVE_CALL_REVOCATION_H

#include "route/serve/call/shard.h"

struct call;

void revocation_init(struct revocation *revocation);
void revocation_watch(struct call *call);         /* in the turn in which its key was accepted */
void revocation_watch_endless(struct call *call); /* when call_kind.is_endless or .admit_again begins to apply */
void revocation_check(struct call *call);         /* cuts an open call whose key ended while it could not be cut */
bool revocation_refuses(struct call *call);       /* whether its key has ended; then call->error says how */
void revocation_keys_changed(struct call_shard *shard, const struct snapshot *current); /* valid until the next */

/* These numbers pass between the processes of an upgrade. KEY_END_STALE: the key stands, but the call's secret has
 * ended. */
enum key_end : uint8_t {
	KEY_END_NONE,
	KEY_END_REVOKED,
	KEY_END_DISABLED,
	KEY_END_EXPIRED,
	KEY_END_USER_DISABLED,
	KEY_END_STALE
};

/* What has become of a call's key. NULL: it was removed, or the file gives it another secret. */
const struct key_settings *revocation_find_key(
	const struct snapshot *current, struct slice id, const uint8_t *secret_sha256);
enum key_end revocation_key_end(const struct key_settings *key, uint64_t wall_ns);
bool revocation_secret_works(const struct snapshot *snapshot, const uint8_t *secret_sha256, uint64_t wall_ns);
bool revocation_has_ended(const struct call *call); /* whether its key has, or its user is disabled; it cuts nothing */

/* Asks `judge` about each call that can be cut: a retired process sees no change of keys, and asks its successor. */
typedef enum key_end key_judge(void *context, const struct key_settings *key, struct slice user /* empty: none */,
	const uint8_t *secret_sha256 /* NULL: the call outlasts its secret */);
void revocation_check_by(struct call_shard *shard, key_judge *judge, void *context);

#endif
