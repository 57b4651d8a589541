/*
 * Fuzzes the turns of Responses over a WebSocket. A message is refused for a fault of its own, or becomes a request
 * that streams and has the message's members and none of the socket's. A continued conversation ends with the new
 * input. All that the client gets is JSON, in the lane that the message named.
 *
 * An input has a message on each line. A line that begins with "<" is the response object of the turns after it.
 */
#include "fuzz/fixture.h"
#include "proto/llm/chat/chat.h"
#include "route/serve/websocket/turn.h"

enum { CONVERSATION_BYTES_MAX = 2 * FIXTURE_INPUT_BYTES_MAX };

const char fixture_yaml[] = "keys: [{ name: k, secret: k }]\n";

static struct {
	struct responses_socket socket;
	const struct json_parser *message; /* the current one; NULL: it is no JSON */
	struct slice response;
	struct http_inner *inner; /* that has begun for the message */
	unsigned event_count, error_count;
} run;

/* ---- what the client gets ---- */

void client_socket_send(struct client_socket *client, const struct iovec *pieces, unsigned count)
{
	struct request *request = client->call.request;
	const struct json_parser *event = fixture_parse(request, 1, fixture_join(request, pieces, count));

	assert(event && slice_equal(chat_member_text(event, 0, SLICE("stream_id")),
				chat_member_text(run.message, 0, SLICE("stream_id"))));
	run.event_count++;
}

void client_socket_reply(struct client_socket *client, const struct iovec *pieces, unsigned count)
{
	client_socket_send(client, pieces, count);
}

/* Memory is never out here, so a 503 means that a buffer was made too small. */
void client_socket_send_error(struct client_socket *client, const struct api_error *error, struct slice event_members)
{
	const struct iovec pieces[] = {iovec_of(SLICE("{\"code\":0")), iovec_of(event_members), iovec_of(SLICE("}"))};
	struct request *request = client->call.request;

	assert(error->status / 100 == 4 && fixture_parse(request, 1, fixture_join(request, pieces, 3)));
	run.error_count++;
}

NOT_REACHED(client_socket_send_error_body)

/* ---- the turn's request ---- */

static bool is_of_socket(struct slice name)
{
	return slice_equal(name, SLICE("type")) || slice_equal(name, SLICE("stream_id")) ||
	       slice_equal(name, SLICE("generate"));
}

static json_ref last_of(const struct json_parser *json, json_ref array)
{
	json_ref last = JSON_NONE;

	for (json_ref item = chat_first(json, array); item != JSON_NONE; item = json_next(json, item))
		last = item;
	return last;
}

static void check_continued_input(const struct json_parser *given, const struct json_parser *sent)
{
	json_ref input = json_member(given, 0, SLICE("input")), whole = json_member(sent, 0, SLICE("input"));
	json_ref last = last_of(sent, whole);

	assert(json_is(sent, whole, JSON_ARRAY));
	if (json_is(given, input, JSON_STRING))
		assert(slice_equal(chat_member_text(sent, last, SLICE("content")), json_string(given, input)));
	else if (last_of(given, input) != JSON_NONE)
		assert(slice_equal(json_raw(sent, last), json_raw(given, last_of(given, input))));
}

static void check_body(const struct turn *turn, const struct json_parser *given, const struct json_parser *sent)
{
	assert(given && sent && json_is(sent, json_member(sent, 0, SLICE("stream")), JSON_TRUE));
	for (json_ref member = json_first(sent, 0); member != JSON_NONE; member = json_next(sent, member))
		assert(!is_of_socket(json_key(sent, member)));
	for (json_ref member = json_first(given, 0); member != JSON_NONE; member = json_next(given, member)) {
		struct slice name = json_key(given, member);
		bool continues = slice_equal(name, SLICE("input")) || slice_equal(name, SLICE("previous_response_id"));
		json_ref first = json_member(given, 0, name), twin = json_member(sent, 0, name);

		if (is_of_socket(name) || slice_equal(name, SLICE("stream")) || (continues && turn->earlier.data))
			continue;
		assert(twin == JSON_NONE ? continues && json_is(given, first, JSON_NULL)
					 : slice_equal(json_raw(sent, twin), json_raw(given, first)));
	}
	if (turn->earlier.data)
		check_continued_input(given, sent);
}

bool http_inner_start(struct http_inner *inner, struct http_request *outer, const struct http_head *, struct slice body)
{
	const struct turn *turn = container_of(inner, struct turn, inner);

	check_body(turn, run.message, fixture_parse(turn_socket_request(turn), 1, body));
	inner->request = outer;
	run.inner = inner;
	return true;
}

void http_inner_pause(struct http_inner *, bool)
{
}

NOT_REACHED(http_inner_cancel)
NOT_REACHED(turn_admit)
NOT_REACHED(client_socket_take_message)
NOT_REACHED(request_time_owner)

void responses_socket_advance(struct responses_socket *owner)
{
	assert(!owner->turn_count);
}

static void respond(struct request *request, struct http_inner *inner)
{
	const struct iovec pieces[] = {
		iovec_of(SLICE("event: response.completed\ndata: {\"type\":\"response.completed\",\"response\":")),
		iovec_of(run.response), iovec_of(SLICE("}\n\n"))};

	inner->handler->on_head(inner, 200, SLICE_NONE);
	inner->handler->on_data(inner, fixture_join(request, pieces, 3));
	inner->handler->on_end(inner, true);
}

/* ---- a run ---- */

static void take_message(struct request *request, struct slice text)
{
	struct responses_socket *socket = &run.socket;

	run.message = fixture_parse(request, 0, text);
	run.inner = NULL;
	run.event_count = run.error_count = 0;
	turn_receive(socket, text);
	if (socket->turn_count)
		turn_start(container_of(socket->turns.next, struct turn, link));
	if (run.inner)
		respond(request, run.inner);
	assert(run.error_count == !run.event_count);
	assert(!socket->turn_count && !socket->running_count && !socket->client.queued_bytes);
}

/* The gateway itself writes the events of a turn's request, so they are JSON on one line. */
static void take_response(struct request *request, struct slice text)
{
	const struct json_parser *json = fixture_parse(request, 1, text);

	if (json && json_is(json, 0, JSON_OBJECT) && !slice_contains(text, SLICE("\r")))
		run.response = text;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct responses_socket *socket = &run.socket;
	struct request *request;

	if (size > FIXTURE_INPUT_BYTES_MAX)
		return 0;
	fixture_reset();
	request = fixture_open_request(0);
	request->http->user = request;
	request->worker->pace.until_ns = UINT64_MAX; /* nothing is postponed */
	memset(&run, 0, sizeof(run));
	run.response = SLICE("{\"id\":\"r\",\"previous_response_id\":null,\"output\":[]}");
	socket->client.call.request = request;
	socket->client.call.shard = call_shard_of(request->worker);
	socket->client.state = SOCKET_OPEN;
	socket->client.reader.message_bytes_max = CONVERSATION_BYTES_MAX;
	list_init(&socket->turns);
	for (struct slice lines = slice_of(data, size); lines.size;) {
		struct slice line = slice_cut(&lines, '\n');

		if (slice_starts_with(line, SLICE("<")))
			take_response(request, slice_after(line, 1));
		else
			take_message(request, line);
	}
	for (struct lane *lane = &socket->lanes; lane; lane = lane->next)
		lane_history_drop(socket, &lane->history);
	assert(!socket->client.call.shard->histories.bytes);
	fixture_close_request(request);
	return 0;
}
