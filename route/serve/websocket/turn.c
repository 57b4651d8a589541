/* The life of a turn: it is read, waits in its lane, gets its body, and runs. It holds its socket's request. */
#include "route/serve/websocket/turn.h"

#include "proto/llm/responses/responses.h"

#include <assert.h>

enum { BODY_FRAME_BYTES = 128 + RESPONSES_KEPT_FRAME_BYTES };

/* A turn is admitted first if the conversation that it names is larger. */
enum { UNADMITTED_HISTORY_BYTES = BODY_UNCOUNTED_BYTES };

/* A longer conversation is copied for its lane on the offload thread, with so much room for the response. */
enum { KEPT_ON_SHARD_BYTES = 2 << 20, KEPT_RESPONSE_BYTES = 256 << 10 };

static struct large_pool *pool_of(const struct responses_socket *owner)
{
	return &owner->client.call.request->worker->shard->arenas.large;
}

static bool is_open(const struct turn *turn)
{
	return turn->owner->client.state == SOCKET_OPEN;
}

/* Until its request begins no limit has seen a turn, and a short message may name a long conversation. */
static void count_bytes(struct turn *turn, size_t bytes)
{
	struct client_socket *client = &turn->owner->client;

	assert(client->queued_bytes >= turn->counted_bytes);
	client->queued_bytes = client->queued_bytes - turn->counted_bytes + bytes;
	turn->counted_bytes = bytes;
}

/* ---- work that grows with the conversation ---- */

static void run_job(struct offload_job *job)
{
	struct turn *turn = container_of(job, struct turn, job);

	turn->work(turn, turn->own_json);
	json_parser_close(turn->own_json);
}

static void finish_job(struct offload_job *job)
{
	struct turn *turn = container_of(job, struct turn, job);
	struct responses_socket *owner = turn->owner;
	struct request *request = turn_socket_request(turn);

	request_hold(request);
	turn->then(turn);
	responses_socket_advance(owner);
	request_release(request);
}

static void run_postponed(struct paced_work *postponed)
{
	struct turn *turn = container_of(postponed, struct turn, postponed);

	turn->work(turn, turn_socket_request(turn)->worker->json);
	finish_job(&turn->job);
}

/* Many turns may be admitted, or find their lanes free, at the same moment. */
static void run(
	struct turn *turn, size_t bytes, void (*work)(struct turn *, struct json_parser *), void (*then)(struct turn *))
{
	struct request *request = turn_socket_request(turn);
	struct worker *worker = request->worker;

	turn->work = work;
	turn->then = then;
	turn->own_json = bytes >= OFFLOAD_BYTES ? json_parser_open_like(worker->json) : NULL;
	if (turn->own_json) {
		turn->job = (struct offload_job){.run = run_job, .done = finish_job};
		offload_start_for(&worker->services->offload, &worker->pace, request_time_owner(request), &turn->job);
	} else if (!pace_has_time(&worker->pace)) {
		pace_postpone(&worker->pace, request_time_owner(request), &turn->postponed, run_postponed);
	} else {
		work(turn, worker->json);
		then(turn);
	}
}

/* ---- the history that it continues, which is too large to be copied on the shard ---- */

void turn_inherit_history(struct responses_socket *owner, struct lane_history *history)
{
	struct turn *heir = NULL;

	list_for_each (turn, &owner->turns, struct turn, link) {
		if (turn->borrowed != history)
			continue;
		heir = heir ? heir : turn;
		turn->borrowed = &heir->inherited;
	}
	if (!heir)
		return;
	heir->inherited = *history;
	*history = (struct lane_history){0};
}

static void give_history(struct turn *turn)
{
	turn->borrowed = NULL;
	turn_inherit_history(turn->owner, &turn->inherited);
	lane_history_drop(turn->owner, &turn->inherited);
}

/* ---- its end ---- */

void turn_end(struct turn *turn)
{
	struct responses_socket *owner = turn->owner;
	struct request *request = turn_socket_request(turn);
	struct arena arena = turn->arena;

	if (turn->error.status)
		client_socket_send_error(&owner->client, &turn->error, turn->message.lane_member);
	if (turn->started) {
		assert(turn->lane->busy && owner->running_count > 0);
		turn->lane->busy = false;
		owner->running_count--;
	}
	if (owner->reading == turn)
		owner->reading = NULL;
	give_history(turn);
	large_text_free(pool_of(owner), &request->held, &turn->message_memory);
	large_text_free(pool_of(owner), &request->held, &turn->kept);
	count_bytes(turn, 0);
	list_remove(&turn->link);
	assert(owner->turn_count > owner->running_count);
	owner->turn_count--;
	arena_fini(&arena);
	request_release(request);
}

/* ---- its arrival ---- */

static struct lane *find_lane(struct turn *turn)
{
	struct responses_socket *owner = turn->owner;
	struct arena *arena = &turn_socket_request(turn)->arena;
	struct lane *lane;

	for (lane = &owner->lanes; lane; lane = lane->next)
		if (slice_equal(lane->member, turn->message.lane_member))
			return lane;
	if (owner->lane_count == LANES_MAX) {
		turn->error = api_error_of(400, SLICE("websocket_stream_limit_reached"),
			SLICE("A connection may have 32 values of 'stream_id'. Use one again, or open another."),
			SLICE("stream_id"));
		return NULL;
	}
	lane = arena_alloc(arena, sizeof(*lane));
	if (lane)
		*lane = (struct lane){
			.next = owner->lanes.next, .member = arena_copy(arena, turn->message.lane_member)};
	if (!lane || !lane->member.data) {
		turn->error = api_error_no_memory();
		return NULL;
	}
	owner->lane_count++;
	return owner->lanes.next = lane;
}

static void queue(struct turn *turn)
{
	assert(turn->owner->reading == turn);
	if (!turn->error.status && is_open(turn))
		turn->lane = find_lane(turn);
	if (turn->lane) {
		turn->owner->reading = NULL;
		list_append(&turn->owner->turns, &turn->link);
	} else if (is_open(turn) && turn->message.text.size >= OFFLOAD_BYTES) {
		turn->message.generates = false;
		turn_admit(turn, turn_end); /* its refusal counts */
	} else {
		turn_end(turn);
	}
}

void turn_receive(struct responses_socket *owner, struct slice text)
{
	const struct api_error no_memory = api_error_no_memory();
	struct request *request = owner->client.call.request;
	struct arena arena;
	struct turn *turn;

	assert(!owner->reading && owner->turn_count < TURNS_MAX);
	arena_init(&arena, &request->worker->shard->arenas, REQUEST_ARENA_BYTES_MAX);
	arena.holding = &request->held;
	turn = arena_alloc(&arena, sizeof(*turn));
	if (text.size < OFFLOAD_BYTES)
		text = arena_copy_padded(&arena, text);
	if (!turn || !text.data) {
		arena_fini(&arena);
		client_socket_send_error(&owner->client, &no_memory, SLICE_NONE);
		return;
	}
	*turn = (struct turn){
		.arena = arena, .owner = owner, .message.text = text, .inner.handler = &turn_answer_handler};
	if (text.size >= OFFLOAD_BYTES)
		turn->message_memory = client_socket_take_message(&owner->client);
	list_init(&turn->link);
	request_hold(request);
	owner->turn_count++;
	count_bytes(turn, text.size);
	owner->reading = turn;
	run(turn, text.size, turn_read_message, queue);
}

/* ---- its start ---- */

static void send_request(struct turn *turn)
{
	struct client_socket *client = &turn->owner->client;

	give_history(turn);
	count_bytes(turn, 0);
	if (turn->error.status || !is_open(turn)) {
		turn_end(turn);
	} else if (turn->earlier.data && turn->body.size > client->reader.message_bytes_max) {
		turn->error = turn_error_too_large(turn);
		turn_end(turn);
	} else if (!turn->message.generates) {
		turn_answer_unasked(turn);
		turn_end(turn);
	} else if (http_inner_start(
			   &turn->inner, client->call.request->http, &client->inner_head, text_slice(&turn->body))) {
		http_inner_pause(&turn->inner, client->blocked);
	} else {
		turn->error = api_error_no_memory();
		turn_end(turn);
	}
}

/* What no lane has is looked for in the store. */
static bool take_history(struct turn *turn)
{
	const struct lane_history *history = lane_history_find(turn->owner, turn->message.previous_json);

	turn->stored_id = turn->message.previous_json;
	if (!history)
		return true;
	turn->borrowed = history;
	turn->earlier = history->document;
	turn->stored_id = arena_copy(&turn->arena, history->stored_id);
	turn->items = arena_text(&turn->arena, turn->earlier.size + turn->message.input.size + BODY_FRAME_BYTES);
	return turn->stored_id.data && !turn->items.full;
}

/* Without that memory, the history is written when the response is there. */
static void reserve_kept(struct turn *turn, size_t bytes)
{
	struct request *request = turn_socket_request(turn);
	bool is_stored =
		turn->message.generates && turn->message.stores && stored_allows_conversations(request->workspace);

	if (bytes > KEPT_ON_SHARD_BYTES && !is_stored)
		(void)large_text_reserve(
			pool_of(turn->owner), &request->held, &turn->kept, bytes + KEPT_RESPONSE_BYTES);
}

static bool take_memory(struct turn *turn)
{
	size_t bytes;

	if (!take_history(turn))
		return false;
	count_bytes(turn, turn->message.text.size + turn->earlier.size);
	bytes = turn->counted_bytes + turn->stored_id.size + 2 * (size_t)BODY_FRAME_BYTES;
	turn->body = arena_text(&turn->arena, bytes + BUFFER_PADDING_BYTES);
	turn->body.capacity = turn->body.full ? 0 : bytes;
	reserve_kept(turn, turn->body.capacity);
	return !turn->body.full;
}

static void write_request(struct turn *turn)
{
	if (!take_memory(turn))
		turn->error = api_error_no_memory();
	else if (turn->stored_id.size && !stored_allows_conversations(turn_socket_request(turn)->workspace))
		turn->error = api_error_of(404, SLICE("previous_response_not_found"),
			SLICE("This connection no longer has that response. Send the whole conversation in 'input'."),
			SLICE("previous_response_id"));
	if (turn->error.status || !is_open(turn))
		turn_end(turn);
	else
		run(turn, turn->body.capacity, turn_write_body, send_request);
}

static bool is_costly(const struct turn *turn)
{
	const struct lane_history *history = lane_history_find(turn->owner, turn->message.previous_json);

	return turn->message.text.size >= OFFLOAD_BYTES ||
	       (history && history->document.size > UNADMITTED_HISTORY_BYTES);
}

void turn_start(struct turn *turn)
{
	assert(!turn->started && !turn->lane->busy);
	turn->started = turn->lane->busy = true;
	turn->owner->running_count++;
	if (is_costly(turn))
		turn_admit(turn, write_request);
	else
		write_request(turn);
}
