/*
 * A WebSocket may idle for long, so a key's sockets may take a quarter of a shard's connections, a team's half, and a
 * workspace's its share. A socket counts from its handshake until its call is freed.
 */
#include "core/share_tally.h"
#include "route/serve/call/shared.h"

enum { KEY_SHARES = 4, TEAM_SHARES = 2 };

static bool has_room(const struct request *request, const uint64_t counts[static SHARE_LEVELS])
{
	uint64_t shard_count = request->worker->services->shard_count, all = request->settings->http.max_connections;
	uint64_t own = counts[SHARE_WORKSPACE], room = (all + shard_count - 1) / shard_count;

	return counts[SHARE_KEY] * KEY_SHARES * shard_count < all &&
	       counts[SHARE_TEAM] * TEAM_SHARES * shard_count < all &&
	       (own == 0 || own < share_of(room, counts[SHARE_ALL], own));
}

enum call_step call_count_socket(struct call *call)
{
	const struct key_settings *key = call->request->key;
	const struct share_owner owner = share_owner_of(key->workspace, key->team, key->id);
	uint64_t counts[SHARE_LEVELS];

	if (call->counts_as_socket) /* It is admitted again, and keeps its place. */
		return CALL_NEXT;
	share_tally_read(&call->shard->sockets, &owner, counts);
	if (!has_room(call->request, counts)) {
		struct api_error error = api_error_of(429, SLICE("too_many_websockets"),
			SLICE("This virtual key, its team or its workspace has too many WebSockets. Close one."),
			SLICE_NONE);

		error.retry_after_s = 1;
		return call_refuse(call, error);
	}
	if (!share_tally_take(&call->shard->sockets, &owner))
		return call_refuse_memory(call);
	call->counts_as_socket = true;
	return CALL_NEXT;
}

void call_uncount_socket(struct call *call)
{
	const struct key_settings *key = call->request->key;
	const struct share_owner owner = share_owner_of(key->workspace, key->team, key->id);

	share_tally_give(&call->shard->sockets, &owner);
	call->counts_as_socket = false;
}
