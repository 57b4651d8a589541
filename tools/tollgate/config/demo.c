#include "tools/tollgate/config/demo.h"

#include "core/clock.h"
#include "proto/http/server.h"
#include "proto/json/json.h"

#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>

enum { BODY_BYTES_MAX = 4 << 20, ANSWER_BYTES = 8192, CONNECTIONS_MAX = 1024, BYTES_PER_TOKEN = 4 };

#define GREETING "Hello from the demo model. Set OPENAI_API_KEY or another provider's key and restart for a real one."
#define TIMEOUT_NS (120 * NS_PER_S)
#define JSON_HEADER SLICE("content-type: application/json\r\n")

struct demo {
	struct shard shard;
	struct http_server *server;
	struct json_parser *json;
	struct letter quit;
	struct timer idle_timer;
	sem_t started;
	int result; /* the result of starting */
	uint64_t answer_count;
	char url[32];
};

/* A word counts as a token. */
struct reply {
	struct slice words;
	uint64_t prompt_tokens, completion_tokens;
};

static struct reply make_reply(const struct json_parser *json, json_ref messages)
{
	struct reply reply = {
		.words.data = GREETING, .prompt_tokens = json_raw(json, messages).size / BYTES_PER_TOKEN + 1};
	json_ref cap = json_member(json, 0, SLICE("max_completion_tokens"));
	int64_t most;

	if (cap == JSON_NONE)
		cap = json_member(json, 0, SLICE("max_tokens"));
	if (cap == JSON_NONE || !json_integer(json, cap, &most))
		most = INT64_MAX;
	for (; reply.words.size < strlen(GREETING) && most > 0; most--, reply.completion_tokens++)
		reply.words.size += 1 + strcspn(reply.words.data + reply.words.size + 1, " ");
	return reply;
}

static void begin_object(const struct demo *demo, bool is_event, struct text *out)
{
	text_string(out, is_event ? "data: {\"object\":\"chat.completion.chunk\"" : "{\"object\":\"chat.completion\"");
	text_format(out,
		",\"id\":\"chatcmpl-demo%" PRIu64 "\",\"created\":%" PRIu64 ",\"model\":\"demo\",\"choices\":[",
		demo->answer_count, (uint64_t)(shard_wall_ns(&demo->shard) / NS_PER_S));
}

static void end_choice(const struct reply *reply, struct text *out)
{
	text_literal(out, "},\"finish_reason\":");
	text_string(out, reply->words.size < strlen(GREETING) ? "\"length\"}" : "\"stop\"}");
}

static void end_with_usage(const struct reply *reply, struct text *out)
{
	text_format(out,
		"],\"usage\":{\"prompt_tokens\":%" PRIu64 ",\"completion_tokens\":%" PRIu64 ",\"total_tokens\":%" PRIu64
		"}}",
		reply->prompt_tokens, reply->completion_tokens, reply->prompt_tokens + reply->completion_tokens);
}

static void write_whole(const struct demo *demo, const struct reply *reply, struct text *out)
{
	begin_object(demo, false, out);
	text_append(out, "{\"index\":0,\"message\":{\"role\":\"assistant\",\"content\":", QUOTED(reply->words));
	end_choice(reply, out);
	end_with_usage(reply, out);
}

static void write_events(const struct demo *demo, const struct reply *reply, struct text *out)
{
	for (size_t at = 0, size; at < reply->words.size; at += size) {
		size = 1 + strcspn(reply->words.data + at + 1, " ");
		begin_object(demo, true, out);
		text_literal(out, "{\"index\":0,\"delta\":{");
		text_string(out, at ? "\"content\":" : "\"role\":\"assistant\",\"content\":");
		text_append(out, QUOTED(slice_of(reply->words.data + at, size)), "},\"finish_reason\":null}]}\n\n");
	}
	begin_object(demo, true, out);
	text_literal(out, "{\"index\":0,\"delta\":{");
	end_choice(reply, out);
	text_literal(out, "]}\n\n");
	begin_object(demo, true, out);
	end_with_usage(reply, out);
	text_literal(out, "\n\ndata: [DONE]\n\n");
}

static void on_request(void *context, struct http_request *request)
{
	struct demo *demo = context;
	LOCAL_TEXT(out, ANSWER_BYTES);
	json_ref messages = JSON_NONE;
	struct reply reply;
	bool streams;

	if (request->body.size && json_try_parse(demo->json, request->body) == 0)
		messages = json_member(demo->json, 0, SLICE("messages"));
	if (messages == JSON_NONE) {
		http_respond(
			request, 400, JSON_HEADER, SLICE("{\"error\":{\"message\":\"The demo model only chats.\"}}"));
		return;
	}
	streams = json_is(demo->json, json_member(demo->json, 0, SLICE("stream")), JSON_TRUE);
	reply = make_reply(demo->json, messages);
	demo->answer_count++;
	(streams ? write_events : write_whole)(demo, &reply, &out);
	http_respond(
		request, 200, streams ? SLICE("content-type: text/event-stream\r\n") : JSON_HEADER, text_slice(&out));
}

static void ignore(void *, struct http_request *)
{
}

static void on_gone(void *, struct http_request *request)
{
	http_end(request);
}

static void write_error(void *, struct http_request *, unsigned, struct slice, struct slice message,
	struct text *headers, struct text *body)
{
	text_add(headers, JSON_HEADER);
	text_append(body, "{\"error\":{\"message\":", QUOTED(message), "}}");
}

static int listen_on_loopback(struct demo *demo)
{
	struct sockaddr_storage address = {.ss_family = AF_INET};
	struct sockaddr_in *in = (struct sockaddr_in *)&address;
	socklen_t size = sizeof(address);
	int listener, rc;

	in->sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	listener = ring_listen(demo->shard.ring, &address, CONNECTIONS_MAX, false);
	if (listener < 0)
		return listener;
	rc = getsockname(listener, (struct sockaddr *)&address, &size) < 0
		     ? -errno
		     : http_server_listen(demo->server, listener, NULL);
	if (rc < 0)
		ring_close_socket(demo->shard.ring, listener, false);
	snprintf(demo->url, sizeof(demo->url), "http://127.0.0.1:%u/v1", ntohs(in->sin_port));
	return rc;
}

static void on_start(struct shard *shard)
{
	static const struct http_service service = {.on_head = ignore,
		.on_request = on_request,
		.on_drained = ignore,
		.on_gone = on_gone,
		.on_done = ignore,
		.write_error = write_error};
	static const struct http_server_options options = {
		.limits = {.max_head_bytes = 32768, .max_headers = 100, .max_body_bytes = BODY_BYTES_MAX},
		.head_timeout_ns = TIMEOUT_NS,
		.body_timeout_ns = TIMEOUT_NS,
		.keepalive_timeout_ns = TIMEOUT_NS,
		.write_stall_timeout_ns = TIMEOUT_NS,
		.max_connections = CONNECTIONS_MAX};
	struct demo *demo = shard->user;

	demo->json = json_parser_open(BODY_BYTES_MAX);
	demo->result = demo->json ? http_server_open(&demo->server, shard, &options, &service, demo) : -ENOMEM;
	if (demo->result == 0)
		demo->result = listen_on_loopback(demo);
	sem_post(&demo->started);
}

static void stop_when_idle(struct timer *timer)
{
	struct demo *demo = container_of(timer, struct demo, idle_timer);

	if (demo->server && !http_server_idle(demo->server))
		timer_arm(&demo->shard.timers, timer, shard_now_ns(&demo->shard) + NS_PER_MS);
	else
		shard_stop(&demo->shard);
}

static void on_quit(struct letter *message)
{
	struct demo *demo = container_of(message, struct demo, quit);

	if (demo->server)
		http_server_abort(demo->server);
	stop_when_idle(&demo->idle_timer);
}

struct demo *demo_open(char *why, size_t why_bytes)
{
	struct demo *demo = calloc(1, sizeof(*demo));
	const struct shard_options options = {.name = "demo",
		.cpu = -1,
		.ring = {.entry_count = 256,
			.buffer_count = 64,
			.buffer_bytes = CONFIG_RECEIVE_BUFFER_BYTES,
			.without = RING_IO_URING}, /* it starts before the setting `io` is known */
		.on_start = on_start,
		.user = demo};
	int rc;

	snprintf(why, why_bytes, "out of memory");
	if (!demo || shard_open(&demo->shard, &options, why, why_bytes) < 0) {
		free(demo);
		return NULL;
	}
	demo->quit.open = on_quit;
	timer_init(&demo->idle_timer, stop_when_idle);
	sem_init(&demo->started, 0, 0);
	rc = shard_start(&demo->shard);
	while (rc == 0 && sem_wait(&demo->started) < 0)
		continue;
	if (rc == 0 && demo->result == 0)
		return demo;
	snprintf(why, why_bytes, "%s", strerror(rc < 0 ? -rc : -demo->result));
	demo_close(demo);
	return NULL;
}

void demo_close(struct demo *demo)
{
	if (!demo)
		return;
	if (demo->shard.running) {
		shard_post(&demo->shard, &demo->quit, NULL);
		shard_join(&demo->shard);
	}
	http_server_close(demo->server);
	json_parser_close(demo->json);
	shard_close(&demo->shard);
	sem_destroy(&demo->started);
	free(demo);
}

const char *demo_url(const struct demo *demo)
{
	return demo->url;
}
