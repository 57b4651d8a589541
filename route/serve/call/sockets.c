/*
 * A WebSocket may idle for long, so a key's sockets may take a quarter of a shard's connections, and a workspace's
 * half. A socket counts from its handshake until its call is freed.
 */
#include "route/serve/call/shared.h"

enum { KEY_SHARES = 4, WORKSPACE_SHARES = 2 };

static bool has_room(const struct request *request, struct tally *tally, const char *name, uint64_t shares)
{
	uint64_t shard_count = request->worker->services->shard_count;

	return tally_get(tally, slice_of_string(name)) * shares * shard_count < request->settings->http.max_connections;
}

enum call_step call_count_socket(struct call *call)
{
	struct socket_shard *all = &call->shard->sockets;
	const struct key_settings *key = call->request->key;

	if (!has_room(call->request, &all->by_key, key->id, KEY_SHARES) ||
		!has_room(call->request, &all->by_workspace, key->workspace, WORKSPACE_SHARES)) {
		struct api_error error = api_error_of(429, SLICE("too_many_websockets"),
			SLICE("This virtual key or its workspace has too many WebSockets. Close one."), SLICE_NONE);

		error.retry_after_s = 1;
		return call_refuse(call, error);
	}
	if (!tally_add(&all->by_key, slice_of_string(key->id), 1))
		return call_refuse_memory(call);
	if (!tally_add(&all->by_workspace, slice_of_string(key->workspace), 1)) {
		tally_subtract(&all->by_key, slice_of_string(key->id), 1);
		return call_refuse_memory(call);
	}
	call->counts_as_socket = true;
	return CALL_NEXT;
}

void call_uncount_socket(struct call *call)
{
	struct socket_shard *all = &call->shard->sockets;

	tally_subtract(&all->by_key, slice_of_string(call->request->key->id), 1);
	tally_subtract(&all->by_workspace, slice_of_string(call->request->key->workspace), 1);
}
