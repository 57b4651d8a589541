#include "route/serve/mcp_servers/exchange_internal.h"
#include "route/serve/mcp_servers/sessions.h"

#include <stdlib.h>

enum { KEY_CHANNELS_MAX = 256, TEAM_CHANNELS_MAX = 4096, KEPT_BYTES_MAX = 16 * 1024 };
#define LOOK_NS (200 * NS_PER_MS)

struct mcp_channel {
	struct mcp_transfer transfer;
	struct mcp_server *server;   /* held */
	struct mcp_exchange *opener; /* NULL: the server has named its endpoint */
	struct arena arena, buffers; /* the second is for events, and counts for the team */
	struct holding held;
	struct held_owner team;
	struct timer timer;
	char key_id[sizeof(((struct key_settings *)NULL)->id)];
	/* Under the lock. */
	struct mcp_server_session session;
	struct list link, readers;
	uint64_t idle_until_ns; /* then it closes, unless it has a reader */
};

/* ---- These need the lock. ---- */

static struct mcp_channel *find(const struct mcp_server *server, struct slice session_id)
{
	list_for_each_reverse (channel, &server->shared->channels, struct mcp_channel, link)
		if (slice_equal(channel->session.id, session_id))
			return channel;
	return NULL;
}

/* A client need not end its sessions, so a key or a team with many loses its least recently used ones. */
static void make_room(const struct mcp_channel *newest)
{
	unsigned of_key = 0, of_team = 0;

	list_for_each_reverse (channel, &newest->server->shared->channels, struct mcp_channel, link) {
		if (strcmp(channel->key_id, newest->key_id) == 0 && ++of_key > KEY_CHANNELS_MAX)
			channel->idle_until_ns = 0;
		if (channel->idle_until_ns && channel->team.id == newest->team.id && ++of_team > TEAM_CHANNELS_MAX)
			channel->idle_until_ns = 0;
	}
}

static void dismiss(struct mcp_reader *reader)
{
	list_remove(&reader->link);
	reader->has_ended = true;
	reader->has_news = true;
}

static bool has_progress_token(struct slice meta, struct slice token)
{
	const struct slice name = SLICE("\"progressToken\"");
	const char *at = token.size && meta.size ? memmem(meta.data, meta.size, name.data, name.size) : NULL;
	struct slice rest = at ? slice_after(meta, (size_t)(at - meta.data) + name.size) : SLICE("");

	rest = slice_strip(rest, ": \t\r\n");
	return at && slice_starts_with(rest, token) && (rest.size == token.size || rest.data[token.size] == ',');
}

/* A question or a log message does not say which request it is for. The oldest gets it, or else a listener. */
static struct mcp_reader *addressee(struct mcp_channel *channel, const struct mcp_message *message)
{
	json_ref token = json_member(message->json, message->body, SLICE("progressToken"));
	struct mcp_reader *listener = NULL;

	list_for_each (reader, &channel->readers, struct mcp_reader, link) {
		if (!reader->id.data) {
			listener = reader;
		} else if (message->kind == MCP_RESULT || message->kind == MCP_ERROR) {
			if (mcp_responds_to(message, reader->id))
				return reader;
		} else if (message->method == MCP_PROGRESS && token != JSON_NONE) {
			if (has_progress_token(reader->meta, json_raw(message->json, token)))
				return reader;
		} else if (message->kind == MCP_REQUEST || message->method == MCP_LOG_MESSAGE) {
			return reader;
		}
	}
	return listener;
}

/* A reader that is too far behind loses its stream. */
static void deliver(struct mcp_reader *reader, struct slice message, uint64_t inbox_bytes_max)
{
	struct mcp_letter *letter =
		reader->inbox_bytes < inbox_bytes_max ? malloc(sizeof(*letter) + message.size) : NULL;

	if (!letter) {
		dismiss(reader);
		return;
	}
	letter->size = message.size;
	memcpy(letter->message, message.data, message.size);
	list_append(&reader->inbox, &letter->link);
	reader->inbox_bytes += message.size;
	reader->has_news = true;
}

/* ---- the channel's own shard ---- */

static struct held_owner find_owner(const struct holding *held)
{
	return container_of((struct holding *)(uintptr_t)held, struct mcp_channel, held)->team;
}

/* An idle session must not keep the memory of its largest message. */
static void renew_buffers(struct mcp_transfer *transfer)
{
	struct mcp_channel *channel = container_of(transfer, struct mcp_channel, transfer);

	arena_fini(&channel->buffers);
	transfer->arena = transfer->events.arena = &channel->buffers;
	transfer->events.pending = transfer->events.joined = (struct text){0};
	transfer->document = transfer->spare = transfer->last_event_id = (struct text){0};
}

void mcp_channel_close(struct mcp_channel *channel)
{
	struct mcp_server *server = channel->server;

	mcp_lock(server);
	list_remove(&channel->link);
	list_for_each_safe (reader, &channel->readers, struct mcp_reader, link)
		dismiss(reader);
	mcp_unlock(server);
	timer_disarm(mcp_timers(server->own), &channel->timer);
	mcp_transfer_close(&channel->transfer);
	arena_fini(&channel->arena);
	arena_fini(&channel->buffers);
	server->channel_count--;
	server->holds--;
	free(channel);
}

static void look(struct timer *timer)
{
	struct mcp_channel *channel = container_of(timer, struct mcp_channel, timer);
	struct mcp_server *server = channel->server;
	uint64_t now_ns = mcp_now_ns(server->own);
	bool is_over;

	if (channel->buffers.used_bytes > KEPT_BYTES_MAX && sse_at_boundary(&channel->transfer.events))
		renew_buffers(&channel->transfer);
	mcp_lock(server);
	if (!list_empty(&channel->readers) && channel->idle_until_ns)
		channel->idle_until_ns = now_ns + MCP_SESSION_IDLE_NS;
	is_over = list_empty(&channel->readers) &&
		  (now_ns >= channel->idle_until_ns || server->removed || server->own->finish_by_ns);
	if (is_over)
		channel->session.id = SLICE_NONE; /* so that nobody joins it any more */
	mcp_unlock(server);
	if (is_over)
		mcp_channel_close(channel);
	else
		timer_arm(mcp_timers(server->own), timer, now_ns + LOOK_NS);
}

static void on_endpoint(struct mcp_transfer *transfer, struct slice path)
{
	struct mcp_channel *channel = container_of(transfer, struct mcp_channel, transfer);
	struct mcp_exchange *opener = channel->opener;
	struct mcp_server *server = channel->server;
	uint64_t word = rand_u64(&transfer->worker->shard->rand);
	struct text id;

	if (!opener)
		return;
	id = arena_text(&channel->arena, MCP_SESSION_ID_BYTES_MAX);
	text_char(&id, ' ');
	text_hex(&id, &word, sizeof(word));
	text_add(&id, path);
	if (!path.data || id.full) {
		mcp_exchange_fail(opener, MCP_FAILURE_MALFORMED, "its `endpoint` is of another origin, or too long");
		return;
	}
	channel->opener = NULL;
	mcp_lock(server);
	channel->session.id = text_slice(&id);
	list_append(&server->shared->channels, &channel->link);
	make_room(channel);
	mcp_unlock(server);
	timer_arm(mcp_timers(server->own), &channel->timer, mcp_now_ns(server->own) + LOOK_NS);
	mcp_handshake_connected(opener, text_slice(&id), transfer->status);
}

static void on_message(struct mcp_transfer *transfer, const struct mcp_message *message)
{
	struct mcp_channel *channel = container_of(transfer, struct mcp_channel, transfer);
	struct mcp_reader *reader;

	mcp_lock(channel->server);
	reader = message->method == MCP_PING ? NULL : addressee(channel, message);
	if (reader)
		deliver(reader, json_document(message->json), transfer->message_bytes_max);
	mcp_unlock(channel->server);
	if (!reader && !channel->opener && message->kind == MCP_REQUEST)
		mcp_answer_alone(channel->server, &channel->session, message);
}

/* An opener closes the channel itself. */
static void on_end(struct mcp_transfer *transfer, const struct mcp_message *)
{
	struct mcp_channel *channel = container_of(transfer, struct mcp_channel, transfer);

	if (channel->opener)
		mcp_handshake_connected(channel->opener, SLICE_NONE, transfer->status);
	else
		mcp_channel_close(channel);
}

static void on_failed(struct mcp_transfer *transfer, enum mcp_failure, const char *)
{
	on_end(transfer, NULL);
}

struct mcp_channel *mcp_channel_open(struct mcp_exchange *opener)
{
	static const struct mcp_transfer_handler handler = {renew_buffers, on_message, on_end, on_failed, on_endpoint};
	struct mcp_channel *channel = calloc(1, sizeof(*channel));
	struct mcp_server *server = opener->server;
	const char *key_id = opener->ask.caller->key_id;

	if (!channel)
		return NULL;
	channel->server = server;
	channel->opener = opener;
	channel->team = mcp_session_owner(server, opener->ask.caller);
	channel->session = (struct mcp_server_session){.server = server->tag, .revision = MCP_2024_11_05};
	channel->idle_until_ns = mcp_now_ns(server->own) + MCP_SESSION_IDLE_NS;
	if (key_id)
		memcpy(channel->key_id, key_id, strnlen(key_id, sizeof(channel->key_id) - 1));
	server->channel_count++;
	server->holds++;
	list_init(&channel->link);
	list_init(&channel->readers);
	timer_init(&channel->timer, look);
	arena_init(&channel->arena, &server->own->worker->shard->arenas, REQUEST_ARENA_BYTES_MAX);
	channel->buffers = channel->arena;
	channel->buffers.holding = &channel->held;
	channel->held.find_owner = find_owner;
	mcp_transfer_init(&channel->transfer, server, &channel->arena, &handler);
	mcp_transfer_start(&channel->transfer,
		&(struct mcp_outgoing){
			.method = HTTP_GET, .session = channel->session, .body = mcp_one_piece(SLICE(""))});
	return channel;
}

/* ---- any shard ---- */

bool mcp_channel_join(struct mcp_server *server, struct slice session_id, struct mcp_reader *reader)
{
	struct mcp_channel *channel;

	list_init(&reader->inbox);
	mcp_lock(server);
	channel = find(server, session_id);
	if (channel) {
		reader->server = server;
		list_append(&channel->readers, &reader->link);
		list_remove(&channel->link);
		list_append(&server->shared->channels, &channel->link);
		channel->idle_until_ns = mcp_now_ns(server->own) + MCP_SESSION_IDLE_NS;
	}
	mcp_unlock(server);
	return channel != NULL;
}

void mcp_channel_leave(struct mcp_reader *reader)
{
	mcp_lock(reader->server);
	list_remove(&reader->link);
	mcp_unlock(reader->server);
	list_take_each (letter, &reader->inbox, struct mcp_letter, link)
		free(letter);
	reader->server = NULL;
}

void mcp_channel_end(struct mcp_server *server, struct slice session_id)
{
	struct mcp_channel *channel;

	mcp_lock(server);
	channel = find(server, session_id);
	if (channel)
		channel->idle_until_ns = 0;
	mcp_unlock(server);
}

struct mcp_letter *mcp_channel_read(struct mcp_reader *reader, bool *has_ended)
{
	struct mcp_letter *letter = NULL;

	if (!reader->has_news)
		return NULL;
	mcp_lock(reader->server);
	if (!list_empty(&reader->inbox)) {
		letter = container_of(list_take_first(&reader->inbox), struct mcp_letter, link);
		reader->inbox_bytes -= letter->size;
	}
	reader->has_news = letter != NULL;
	*has_ended = !letter && reader->has_ended;
	mcp_unlock(reader->server);
	return letter;
}
