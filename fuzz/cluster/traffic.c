/* The clients and the provider. A call's prompt is its number, by which the provider finds and bills it. */
#include <assert.h>
#include <stdlib.h>

#include "fuzz/cluster/world.h"

#define ANSWER_START "{\"id\":\"c\",\"created\":1,\"model\":\"one\","
#define CHUNK_START "data: " ANSWER_START "\"object\":\"chat.completion.chunk\",\"choices\":["

/* Returns whether a message has ended. */
static bool read_message(const struct world *world, struct wire *wire, struct slice bytes, struct bytes *body)
{
	for (struct slice piece;;) {
		enum wire_found found = wire_next(wire, &bytes, &piece);

		if (found == WIRE_BAD)
			broken(world->sim, "HTTP is well-formed", "%s", wire->problem);
		if (found == WIRE_BODY)
			bytes_add(body, piece);
		if (found == WIRE_END || found == WIRE_MORE)
			return found == WIRE_END;
	}
}

static void end_ask(struct ask *ask, unsigned status)
{
	if (sim_peer_open(&ask->peer))
		sim_peer_close(&ask->peer);
	ask->status = status;
	ask->ended = true;
	ask->ended_ns = sim_now_ns(ask->machine->world->sim);
	ask->disturbed = world_is_disturbed(ask->machine->world, ask->sent_ns);
	ask->machine->world->open_asks--;
	sim_note(ask->machine->world->sim, ask->machine->host, "answer", status, 0);
	if (ask->done)
		ask->done(ask);
}

void ask_hang_up(struct ask *ask)
{
	if (!ask->ended)
		end_ask(ask, 0);
}

static void on_connected(struct sim_peer *peer, int result)
{
	struct ask *ask = container_of(peer, struct ask, peer);

	if (result < 0)
		end_ask(ask, 0);
	else
		sim_peer_send(peer, ask->request.data, ask->request.size);
	bytes_free(&ask->request);
}

static void on_answer(struct sim_peer *peer, const char *bytes, size_t size)
{
	struct ask *ask = container_of(peer, struct ask, peer);

	if (read_message(ask->machine->world, &ask->wire, slice_of(bytes, size), &ask->body))
		end_ask(ask, ask->wire.status);
}

static void on_hung_up(struct sim_peer *peer, int)
{
	end_ask(container_of(peer, struct ask, peer), 0);
}

struct ask *ask_http(struct machine *machine, const char *key, const char *method, const char *target, const char *body)
{
	struct world *world = machine->world;
	struct ask *ask = sim_grown(NULL, sizeof(*ask));
	struct sockaddr_storage address;

	*ask = (struct ask){.machine = machine,
		.sent_ns = sim_now_ns(world->sim),
		.peer = {.connected = on_connected, .received = on_answer, .closed = on_hung_up}};
	if (world->ask_count % 1024 == 0)
		world->asks = sim_grown(world->asks, (world->ask_count + 1024) * sizeof(struct ask *));
	world->asks[world->ask_count++] = ask;
	world->open_asks++;
	bytes_print(&ask->request, "%s %s HTTP/1.1\r\nhost: %s\r\n", method, target, machine->name);
	if (key)
		bytes_print(&ask->request, "authorization: Bearer %s\r\n", key);
	if (world->headers)
		bytes_print(&ask->request, "%s", world->headers);
	if (body && !(world->headers && strstr(world->headers, "Content-Type:")))
		bytes_print(&ask->request, "content-type: application/json\r\n");
	if (body)
		bytes_print(&ask->request, "content-length: %zu\r\n", strlen(body));
	bytes_print(&ask->request, "\r\n%s", body ? body : "");
	sim_host_address(machine->host, HTTP_PORT, &address);
	sim_peer_connect(&ask->peer, world->clients, &address);
	return ask;
}

static struct ask *ask_chat(
	struct machine *machine, const char *key, unsigned max_tokens, bool stream, const char *more)
{
	struct world *world = machine->world;
	char body[384], cap[32] = "";
	struct ask *call;

	if (max_tokens)
		snprintf(cap, sizeof(cap), ",\"max_tokens\":%u", max_tokens);
	snprintf(body, sizeof(body),
		"{\"model\":\"" WORLD_MODEL "\",\"messages\":[{\"role\":\"user\",\"content\":\"%zu\"}%s]%s%s}",
		world->ask_count, more, cap, stream ? ",\"stream\":true" : "");
	call = ask_http(machine, key, "POST", "/v1/chat/completions", body);
	call->input_tokens = 8;
	call->output_tokens = max_tokens ? max_tokens : 16;
	call->provider_ns = sim_between(world->sim, NS_PER_MS, 200 * NS_PER_MS);
	return call;
}

struct ask *ask_call(struct machine *machine, const char *key, unsigned max_tokens, bool stream)
{
	return ask_chat(machine, key, max_tokens, stream, "");
}

struct ask *ask_with_file(struct machine *machine, const char *key, bool stream)
{
	return ask_chat(machine, key, 0, stream,
		",{\"role\":\"user\",\"content\":[{\"type\":\"file\",\"file\":{\"file_data\":"
		"\"data:application/pdf;base64,JVBERi0xLjQK\"}}]}");
}

struct ask *ask_wait(struct ask *ask)
{
	struct world *world = ask->machine->world;

	while (!ask->ended) {
		if (sim_now_ns(world->sim) - ask->sent_ns > 240 * NS_PER_S) /* a call waits 225 s for money */
			broken(world->sim, "every request ends", "%s does not answer", ask->machine->name);
		world_run(world, NS_PER_MS);
	}
	return ask;
}

static void write_answer(struct bytes *answer, bool stream, const struct ask *call, int64_t output)
{
	enum { CHUNK_TOKENS = 50 };
	const char *reason = output < call->output_tokens ? "length" : "stop";
	int64_t input = call->input_tokens;
	struct bytes body = {0};

	for (int64_t left = output; stream && call->verbose && left > CHUNK_TOKENS; left -= CHUNK_TOKENS)
		bytes_print(
			&body, CHUNK_START "{\"index\":0,\"delta\":{\"content\":\"%0*d\"}}]}\n\n", 4 * CHUNK_TOKENS, 0);
	if (stream)
		bytes_print(&body,
			CHUNK_START
			"{\"index\":0,\"delta\":{\"role\":\"assistant\",\"content\":\"a\"}}]}\n\n" CHUNK_START
			"{\"index\":0,\"delta\":{},\"finish_reason\":\"%s\"}]}\n\n" CHUNK_START,
			reason);
	else
		bytes_print(&body,
			ANSWER_START "\"object\":\"chat.completion\",\"choices\":[{\"index\":0,"
				     "\"message\":{\"role\":\"assistant\",\"content\":\"a\"},\"finish_reason\":\"%s\"}",
			reason);
	bytes_print(&body,
		"],\"usage\":{\"prompt_tokens\":%" PRId64 ",\"completion_tokens\":%" PRId64 ",\"total_tokens\":%" PRId64
		"}}%s",
		input, output, input + output, stream ? "\n\ndata: [DONE]\n\n" : "");
	bytes_print(answer, "HTTP/1.1 200 OK\r\ncontent-type: %s\r\ncontent-length: %zu\r\n\r\n",
		stream ? "text/event-stream" : "application/json", body.size);
	bytes_add(answer, bytes_slice(&body));
	bytes_free(&body);
}

static void serve(struct connection *connection, struct slice request)
{
	struct world *world = connection->world;
	struct slice prompt = look_string(look_member(look_item(look_member(request, "messages"), 0), "content"));
	int64_t number, cap, output, nusd;
	struct ask *call;

	if (!look_integer(prompt, &number) || (size_t)number >= world->ask_count)
		broken(world->sim, "the provider gets only calls", "%.*s", (int)request.size, request.data);
	call = world->asks[number];
	output = call->output_tokens;
	if (look_integer(look_member(request, "max_tokens"), &cap) ||
		look_integer(look_member(request, "max_completion_tokens"), &cap))
		output = cap < output ? cap : output;
	nusd = (int64_t)call->input_tokens * INPUT_TOKEN_NUSD + output * OUTPUT_TOKEN_NUSD;
	call->billed_nusd += nusd;
	write_answer(&connection->answer, slice_equal(look_member(request, "stream"), SLICE("true")), call, output);
	sim_after(world->sim, &connection->ready, call->provider_ns);
	if (world->billed)
		world->billed(call, nusd);
}

static void on_request(struct sim_peer *peer, const char *bytes, size_t size)
{
	struct connection *connection = container_of(peer, struct connection, peer);

	if (!read_message(connection->world, &connection->wire, slice_of(bytes, size), &connection->request))
		return;
	if (connection->world->serve)
		connection->world->serve(connection);
	else
		serve(connection, bytes_slice(&connection->request));
}

static void on_ready(struct sim_event *event)
{
	struct connection *connection = container_of(event, struct connection, ready);

	if (connection->answer.size)
		sim_peer_send(&connection->peer, connection->answer.data, connection->answer.size);
	connection->request.size = connection->answer.size = 0;
	if (connection->sent)
		connection->sent(connection);
}

static void on_closed(struct sim_peer *peer, int result)
{
	struct connection *connection = container_of(peer, struct connection, peer);

	if (result == 0)
		sim_peer_close(peer);
	sim_event_cancel(connection->world->sim, &connection->ready);
	wire_free(&connection->wire);
	bytes_free(&connection->request);
	bytes_free(&connection->answer);
	free(connection);
}

void provider_hang_up(struct connection *connection)
{
	on_closed(&connection->peer, 0);
}

static struct sim_peer *on_accept(struct sim_listener *listener, const struct sockaddr_storage *from)
{
	struct connection *connection = sim_grown(NULL, sizeof(*connection));
	struct world *world = container_of(listener, struct world, provider);
	unsigned last_byte = ntohl(((const struct sockaddr_in *)from)->sin_addr.s_addr) & UINT8_MAX;

	*connection = (struct connection){.peer = {.received = on_request, .closed = on_closed},
		.world = world,
		.from = &world->machines[last_byte - 1],
		.wire = {.requests = true, .any_method = world->serve != NULL},
		.ready.run = on_ready};
	return &connection->peer;
}

void provider_open(struct world *world)
{
	int rc;

	world->clients = sim_host_add(world->sim, "clients", "10.0.3.1");
	world->provider.accept = on_accept;
	rc = sim_listen(&world->provider, sim_host_add(world->sim, "provider", "10.0.2.1"), HTTP_PORT);
	assert(rc == 0);
}
