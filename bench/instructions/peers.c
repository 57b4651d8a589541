/* See peers.h. Anything unexpected ends the program: a refused call would be counted as a cheap one. */
#include "bench/instructions/peers.h"

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "bench/instructions/token.h"
#include "core/clock.h"

/* Events are far enough apart for each to have its own read and its own send, as a model's tokens do. */
#define EVENT_GAP_NS NS_PER_MS
#define CALL_NS (10 * NS_PER_MS)

enum { HEAD_BYTES = 1024 };

#define REQUEST_HEAD "POST %s HTTP/1.1\r\nHost: gateway\r\nAuthorization: Bearer %s\r\n"
#define WORD "turnpike"
#define IDENTITY "\"id\":\"chatcmpl-327d6925a45e32e0\",\"created\":1790000000,\"model\":\"small\""
#define USAGE "\"usage\":{\"prompt_tokens\":11,\"completion_tokens\":120,\"total_tokens\":131}"
#define EVENT(fields) "data: {" IDENTITY ",\"object\":\"chat.completion.chunk\"," fields "}\n\n"
#define DELTA(delta, finish) EVENT("\"choices\":[{\"index\":0,\"delta\":{" delta "},\"finish_reason\":" finish "}]")

static const char unary_answer[] =
	"{" IDENTITY ",\"object\":\"chat.completion\",\"choices\":[{\"index\":0,\"message\":{\"role\":\"assistant\","
	"\"content\":\"Hello from the " WORD ".\"},\"finish_reason\":\"stop\"}]," USAGE "}";

static void send_bytes(struct peer *peer, struct slice bytes)
{
	if (sim_peer_send(&peer->socket, bytes.data, bytes.size) < 0)
		errx(1, "a simulated peer cannot send");
}

static void send_text(struct peer *peer, const char *text)
{
	send_bytes(peer, slice_of_string(text));
}

static void send_json(struct peer *peer, const char *head, struct slice body)
{
	char whole_head[2 * HEAD_BYTES];

	snprintf(whole_head, sizeof(whole_head), "%sContent-Type: application/json\r\nContent-Length: %zu\r\n\r\n",
		head, body.size);
	send_text(peer, whole_head);
	send_bytes(peer, body);
}

static void send_chunk_bytes(struct peer *peer, struct slice bytes)
{
	char chunk[AGENT_EVENT_MAX_BYTES + 16];

	snprintf(chunk, sizeof(chunk), "%zx\r\n%.*s\r\n", bytes.size, (int)bytes.size, bytes.data);
	send_text(peer, chunk);
}

static void send_chunk(struct peer *peer, const char *text)
{
	send_chunk_bytes(peer, slice_of_string(text));
}

static void collect(struct sim_peer *socket, const char *bytes, size_t size)
{
	struct peer *peer = socket->user;

	if (size >= INBOX_BYTES - peer->inbox_bytes)
		errx(1, "the gateway sent a message of more than %d bytes", INBOX_BYTES);
	memcpy(peer->inbox + peer->inbox_bytes, bytes, size);
	peer->inbox_bytes += size;
	peer->inbox[peer->inbox_bytes] = '\0';
}

static void clear_inbox(struct peer *peer)
{
	peer->inbox_bytes = 0;
	peer->inbox[0] = '\0';
}

static void on_closed(struct sim_peer *socket, int result)
{
	if (result == 0)
		sim_peer_close(socket);
}

static void on_next_event(struct sim_event *event)
{
	struct peer *peer = container_of(event, struct peer, next_event);

	if (peer->events_left == 0) {
		send_chunk(peer, DELTA("", "\"stop\"") EVENT("\"choices\":[]," USAGE) "data: [DONE]\n\n");
		send_chunk(peer, "");
		return;
	}
	peer->events_left--;
	send_chunk(peer, DELTA("\"content\":\"" WORD " \"", "null"));
	sim_after(peer->peers->sim, event, EVENT_GAP_NS);
}

static void on_next_agent_event(struct sim_event *event)
{
	struct peer *peer = container_of(event, struct peer, next_event);

	do
		send_chunk_bytes(peer, agent_event(AGENT_EVENTS - peer->events_left--));
	while (peer->events_left && !peer->peers->request->paced);
	if (peer->events_left)
		sim_after(peer->peers->sim, event, EVENT_GAP_NS);
	else
		send_chunk(peer, "");
}

static bool request_complete(const struct peer *peer)
{
	const char *length = strcasestr(peer->inbox, "Content-Length:"), *head_end = strstr(peer->inbox, "\r\n\r\n");

	return length && head_end &&
	       head_end + 4 + strtoul(length + strlen("Content-Length:"), NULL, 10) == peer->inbox + peer->inbox_bytes;
}

/* A server of 2026-07-28 with one tool. The gateway's ids are strings. */
static void answer_as_mcp_server(struct peer *peer)
{
	const char *id = strstr(peer->inbox, "\"id\":");
	const char *result = "\"content\":[{\"type\":\"text\",\"text\":\"Hello from the " WORD ".\"}]";
	char answer[512];

	if (!id)
		errx(1, "the gateway sent the MCP server a message without an id");
	if (strstr(id, "server/discover"))
		result = "\"supportedVersions\":[\"2026-07-28\"],\"capabilities\":{\"tools\":{}}";
	else if (strstr(id, "tools/list"))
		result = "\"ttlMs\":60000,\"tools\":[{\"name\":\"find\",\"inputSchema\":{\"type\":\"object\"}}]";
	snprintf(answer, sizeof(answer), "{\"jsonrpc\":\"2.0\",%.*s,\"result\":{\"resultType\":\"complete\",%s}}",
		(int)strcspn(id, ","), id, result);
	clear_inbox(peer);
	send_json(peer, "HTTP/1.1 200 OK\r\n", slice_of_string(answer));
}

static void on_request_bytes(struct sim_peer *socket, const char *bytes, size_t size)
{
	struct peer *peer = socket->user;

	collect(socket, bytes, size);
	if (!request_complete(peer))
		return;
	if (strncmp(peer->inbox, "POST /mcp ", 10) == 0) {
		answer_as_mcp_server(peer);
		return;
	}
	if (strncmp(peer->inbox, "GET ", 4) == 0) {
		clear_inbox(peer);
		send_json(peer, "HTTP/1.1 200 OK\r\n", SLICE(TOKEN_KEYS));
		return;
	}
	clear_inbox(peer);
	peer->events_left = peer->peers->event_count;
	if (peer->events_left == 0) {
		send_json(peer, "HTTP/1.1 200 OK\r\n", slice_of_string(unary_answer));
		return;
	}
	send_text(peer, "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n");
	if (!peer->peers->script)
		send_chunk(peer, DELTA("\"role\":\"assistant\",\"content\":\"\"", "null"));
	peer->next_event.run = peer->peers->script ? on_next_agent_event : on_next_event;
	sim_after(peer->peers->sim, &peer->next_event, EVENT_GAP_NS);
}

static struct sim_peer *on_accept(struct sim_listener *listener, const struct sockaddr_storage *)
{
	struct bench_peers *peers = listener->user;
	struct peer *peer;

	if (peers->upstream_count > CLIENT_COUNT)
		errx(1, "the gateway does not reuse its connections to the provider");
	peer = &peers->upstreams[peers->upstream_count++];
	peer->socket = (struct sim_peer){.received = on_request_bytes, .closed = on_closed, .user = peer};
	peer->peers = peers;
	return &peer->socket;
}

void peers_connect(struct bench_peers *peers, struct sim *sim, const struct sim_host *gateway)
{
	struct sim_host *clients = sim_host_add(sim, "clients", "10.0.0.3");
	struct sockaddr_storage address;

	peers->sim = sim;
	peers->listener = (struct sim_listener){.accept = on_accept, .user = peers};
	if (sim_listen(&peers->listener, sim_host_add(sim, "provider", "10.0.0.2"), 80) < 0)
		errx(1, "the simulated provider cannot listen");
	sim_host_address(gateway, 80, &address);
	for (unsigned i = 0; i < CLIENT_COUNT; i++) {
		struct peer *peer = &peers->clients[i];

		peer->socket = (struct sim_peer){.received = collect, .closed = on_closed, .user = peer};
		sim_peer_connect(&peer->socket, clients, &address);
	}
	sim_run_until(sim, sim_now_ns(sim) + CALL_NS);
}

static void check_answer(const char *answer, const char *end, unsigned word_count)
{
	unsigned found = 0;

	for (const char *at = strstr(answer, WORD); at; at = strstr(at + 1, WORD))
		found++;
	if (strstr(answer, "HTTP/1.1 200 ") != answer || found != word_count || !strstr(answer, end))
		errx(1, "expected status 200, %u times '" WORD "' and '%s', but got:\n%s", word_count, end, answer);
}

/* A # in the body becomes another number each time. */
static void send_numbered(struct peer *client, const char *head, const char *body)
{
	static unsigned number = 100000;
	const char *mark = strchr(body, '#');
	char numbered[512];

	if (mark)
		snprintf(numbered, sizeof(numbered), "%.*s%u%s", (int)(mark - body), body, number++, mark + 1);
	send_json(client, head, slice_of_string(mark ? numbered : body));
}

void peers_call(struct bench_peers *peers, const struct client_request *request, unsigned event_count)
{
	char head[HEAD_BYTES];

	snprintf(head, sizeof(head), REQUEST_HEAD, request->path, request->key);
	peers->event_count = event_count;
	for (unsigned i = 0; i < CLIENT_COUNT; i++) {
		clear_inbox(&peers->clients[i]);
		send_numbered(&peers->clients[i], head, request->body);
	}
	sim_run_until(peers->sim, sim_now_ns(peers->sim) + CALL_NS + event_count * EVENT_GAP_NS);
	for (unsigned i = 0; i < CLIENT_COUNT; i++)
		check_answer(peers->clients[i].inbox, request->answer_end, event_count ? event_count : 1);
}

static void check_agent_answer(const struct peer *client, const char *end)
{
	const char *answer = client->inbox;
	unsigned found = agent_count_deltas(slice_of(answer, client->inbox_bytes));

	if (strstr(answer, "HTTP/1.1 200 ") != answer || found != AGENT_DELTAS || !strstr(answer, end))
		errx(1, "expected status 200, %d deltas and '%s', but got %u in:\n%.1500s", AGENT_DELTAS, end, found,
			answer);
}

void peers_take_turn(struct bench_peers *peers, const struct client_request *request)
{
	char head[HEAD_BYTES];

	snprintf(head, sizeof(head), REQUEST_HEAD, request->path, request->key);
	if (!peers->script)
		peers->script = agent_script_open(&request->agent);
	peers->request = request;
	peers->event_count = AGENT_EVENTS;
	for (unsigned i = 0; i < AGENT_COUNT; i++) {
		clear_inbox(&peers->clients[i]);
		send_json(&peers->clients[i], head, agent_request(peers->script, i, peers->turn));
	}
	peers->turn++;
	sim_run_until(peers->sim, sim_now_ns(peers->sim) + 5 * CALL_NS + request->paced * AGENT_EVENTS * EVENT_GAP_NS);
	for (unsigned i = 0; i < AGENT_COUNT; i++)
		check_agent_answer(&peers->clients[i], request->answer_end);
}

void peers_free(struct bench_peers *peers)
{
	agent_script_close(peers->script);
}
