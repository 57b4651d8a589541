/* The conversations that sockets hold in memory, within bounds for each shard and each workspace on it. */
#include "route/serve/websocket/turn.h"

#include "proto/llm/responses/responses.h"

#include <assert.h>

/* The most that a shard keeps of lanes' conversations, and one workspace's part. It is less under a memory limit. */
enum { SHARD_BYTES_MAX = 128 << 20, WORKSPACE_BYTES_MAX = SHARD_BYTES_MAX / 2 };

static struct slice workspace_of(const struct call *call)
{
	return slice_of_string(call->request->key->workspace);
}

static bool count(const struct call *call, size_t bytes)
{
	struct history_shard *all = &call->shard->histories;
	unsigned shift = call->shard->worker.shard->memory_shift;

	if (all->bytes + bytes > (uint64_t)SHARD_BYTES_MAX >> shift ||
		tally_get(&all->by_workspace, workspace_of(call)) + bytes > (uint64_t)WORKSPACE_BYTES_MAX >> shift ||
		!tally_add(&all->by_workspace, workspace_of(call), bytes))
		return false;
	all->bytes += bytes;
	return true;
}

void lane_history_drop(struct responses_socket *owner, struct lane_history *history)
{
	const struct call *call = &owner->client.call;

	if (history->id.size) {
		assert(call->shard->histories.bytes >= history->memory.capacity);
		tally_subtract(&call->shard->histories.by_workspace, workspace_of(call), history->memory.capacity);
		call->shard->histories.bytes -= history->memory.capacity;
	}
	large_text_free(&call->shard->worker.shard->arenas.large, &call->request->held, &history->memory);
	*history = (struct lane_history){0};
}

static struct slice append(struct text *memory, struct slice bytes)
{
	text_add(memory, bytes);
	return slice_of(memory->data + memory->size - bytes.size, bytes.size);
}

/* The turn's own beginning serves if the rest fits behind it. False: out of memory. */
static bool begin_document(struct turn *turn, size_t rest_bytes, struct text *memory)
{
	struct request *request = turn_socket_request(turn);
	struct large_pool *pool = &request->worker->shard->arenas.large;

	*memory = turn->kept;
	turn->kept = (struct text){0};
	if (memory->capacity - memory->size >= rest_bytes)
		return true;
	large_text_free(pool, &request->held, memory);
	if (!large_text_reserve(pool, &request->held, memory, turn->message.input.size + rest_bytes))
		return false;
	responses_begin_kept(turn->message.input, memory);
	return true;
}

void lane_history_keep(struct turn *turn, struct slice id_json, struct slice response)
{
	struct lane_history *history = &turn->lane->history;
	size_t rest_bytes = response.size + RESPONSES_KEPT_FRAME_BYTES + id_json.size + turn->stored_id.size;

	lane_history_drop(turn->owner, history);
	if (!begin_document(turn, rest_bytes, &history->memory) ||
		!count(&turn->owner->client.call, history->memory.capacity)) {
		lane_history_drop(turn->owner, history);
		return;
	}
	responses_end_kept(response, &history->memory);
	history->document = text_slice(&history->memory);
	history->id = append(&history->memory, id_json);
	history->stored_id = append(&history->memory, turn->stored_id);
	assert(!history->memory.full && history->id.size);
}

const struct lane_history *lane_history_find(const struct responses_socket *owner, struct slice id_json)
{
	for (const struct lane *lane = &owner->lanes; lane && id_json.size; lane = lane->next)
		if (slice_equal(lane->history.id, id_json))
			return &lane->history;
	return NULL;
}
