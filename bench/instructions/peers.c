/* See peers.h. Anything unexpected ends the program: a refused call would be counted as a cheap one. */
#include "bench/instructions/peers.h"

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "core/clock.h"

/* Events are far enough apart for each to have its own read and its own send, as a model's tokens do. */
#define EVENT_GAP_NS NS_PER_MS
#define CALL_NS (10 * NS_PER_MS)

#define WORD "turnpike"
#define IDENTITY "\"id\":\"chatcmpl-327d6925a45e32e0\",\"created\":1790000000,\"model\":\"small\""
#define USAGE "\"usage\":{\"prompt_tokens\":11,\"completion_tokens\":120,\"total_tokens\":131}"
#define EVENT(fields) "data: {" IDENTITY ",\"object\":\"chat.completion.chunk\"," fields "}\n\n"
#define DELTA(delta, finish) EVENT("\"choices\":[{\"index\":0,\"delta\":{" delta "},\"finish_reason\":" finish "}]")

static const char unary_answer[] =
	"{" IDENTITY ",\"object\":\"chat.completion\",\"choices\":[{\"index\":0,\"message\":{\"role\":\"assistant\","
	"\"content\":\"Hello from the " WORD ".\"},\"finish_reason\":\"stop\"}]," USAGE "}";

static void send_text(struct peer *peer, const char *text)
{
	if (sim_peer_send(&peer->socket, text, strlen(text)) < 0)
		errx(1, "a simulated peer cannot send");
}

static void send_json(struct peer *peer, const char *head, const char *body)
{
	char message[1024];

	snprintf(message, sizeof(message), "%sContent-Type: application/json\r\nContent-Length: %zu\r\n\r\n%s", head,
		strlen(body), body);
	send_text(peer, message);
}

static void send_chunk(struct peer *peer, const char *text)
{
	char chunk[1024];

	snprintf(chunk, sizeof(chunk), "%zx\r\n%s\r\n", strlen(text), text);
	send_text(peer, chunk);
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

static bool request_complete(const char *request)
{
	const char *length = strcasestr(request, "Content-Length:"), *head_end = strstr(request, "\r\n\r\n");

	return length && head_end && strlen(head_end + 4) == strtoul(length + strlen("Content-Length:"), NULL, 10);
}

static void on_request_bytes(struct sim_peer *socket, const char *bytes, size_t size)
{
	struct peer *peer = socket->user;

	collect(socket, bytes, size);
	if (!request_complete(peer->inbox))
		return;
	clear_inbox(peer);
	peer->events_left = peer->peers->event_count;
	if (peer->events_left == 0) {
		send_json(peer, "HTTP/1.1 200 OK\r\n", unary_answer);
		return;
	}
	send_text(peer, "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n");
	send_chunk(peer, DELTA("\"role\":\"assistant\",\"content\":\"\"", "null"));
	sim_after(peer->peers->sim, &peer->next_event, EVENT_GAP_NS);
}

static struct sim_peer *on_accept(struct sim_listener *listener, const struct sockaddr_storage *from)
{
	struct peers *peers = listener->user;
	struct peer *peer;

	(void)from;
	if (peers->upstream_count == CLIENT_COUNT)
		errx(1, "the gateway does not reuse its connections to the provider");
	peer = &peers->upstreams[peers->upstream_count++];
	peer->socket = (struct sim_peer){.received = on_request_bytes, .closed = on_closed, .user = peer};
	peer->peers = peers;
	peer->next_event.run = on_next_event;
	return &peer->socket;
}

void peers_connect(struct peers *peers, struct sim *sim, const struct sim_host *gateway)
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
	send_json(client, head, mark ? numbered : body);
}

void peers_call(struct peers *peers, const struct client_request *request, unsigned event_count)
{
	char head[256];

	snprintf(head, sizeof(head), "POST %s HTTP/1.1\r\nHost: gateway\r\nAuthorization: Bearer %s\r\n", request->path,
		request->key);
	peers->event_count = event_count;
	for (unsigned i = 0; i < CLIENT_COUNT; i++) {
		clear_inbox(&peers->clients[i]);
		send_numbered(&peers->clients[i], head, request->body);
	}
	sim_run_until(peers->sim, sim_now_ns(peers->sim) + CALL_NS + event_count * EVENT_GAP_NS);
	for (unsigned i = 0; i < CLIENT_COUNT; i++)
		check_answer(peers->clients[i].inbox, request->answer_end, event_count ? event_count : 1);
}
