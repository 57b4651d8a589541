/* The end of a tunnel inside the region. It runs on a shard and counts as its request, so a drain waits for it. */
#include "route/serve/residency/residency.h"

#include "core/arena_text.h"
#include "proto/http/server_relay.h"
#include "route/cluster/cluster.h"
#include "route/cluster/rpc.h"
#include "route/content/stored/wire.h"
#include "route/serve/residency/tunnel.h"
#include "tls/stream.h"

#include <errno.h>

enum { BUCKETS = 256 };

#define SILENCE_NS (60 * NS_PER_S) /* without a read, the other node is taken to be gone */

struct residency {
	struct services *services;
	const struct sockaddr_un *server;
	struct list relays[][BUCKETS]; /* of each shard, by id */
};

/* Open, `ended` when the response is whole, and `closing`. It is freed when its stream has closed. */
struct relay {
	struct list link;
	struct worker *worker;
	uint64_t from, id;
	struct stream stream;
	char preface[HTTP_RELAY_PREFACE_BYTES];
	struct iovec sending[2];
	struct cluster_request *write, *read; /* requests that wait for their replies */
	struct tunnel_bytes answer;
	struct timer timer;
	bool ended, closing;
};

static struct relay *relay_of(struct stream *stream)
{
	return container_of(stream, struct relay, stream);
}

static void arm(struct relay *relay, uint64_t after_ns)
{
	struct shard *shard = relay->worker->shard;

	timer_arm(&shard->timers, &relay->timer, shard_now_ns(shard) + after_ns);
}

static void close_relay(struct relay *relay)
{
	if (relay->closing)
		return;
	relay->closing = true;
	list_remove(&relay->link);
	timer_disarm(&relay->worker->shard->timers, &relay->timer);
	stream_close(&relay->stream, false);
}

static void on_closed(struct stream *stream)
{
	struct relay *relay = relay_of(stream);

	if (relay->write)
		cluster_reply(relay->write, relay->worker->shard, -ENOENT, NULL, 0);
	if (relay->read)
		cluster_reply(relay->read, relay->worker->shard, -ENOENT, NULL, 0);
	metric_add(&relay->worker->metrics.in_flight, (uint64_t)-1);
	free(relay->answer.data);
	free(relay);
}

static void reply_to_read(struct relay *relay)
{
	cluster_reply(relay->read, relay->worker->shard, 0, relay->answer.data, relay->answer.size);
	relay->read = NULL;
	relay->answer = (struct tunnel_bytes){0};
	stream_resume(&relay->stream);
	arm(relay, SILENCE_NS);
}

/* A finished relay stays until it is closed, so that its process does not exit before the last reply is sent. */
static void advance(struct relay *relay)
{
	if (relay->read && relay->answer.size)
		reply_to_read(relay);
	else if (relay->read && relay->ended)
		close_relay(relay);
	else if (relay->answer.size >= TUNNEL_WINDOW_BYTES)
		stream_pause(&relay->stream);
}

static void on_timer(struct timer *timer)
{
	struct relay *relay = container_of(timer, struct relay, timer);

	if (relay->read)
		reply_to_read(relay);
	else
		close_relay(relay);
}

static void on_ended(struct stream *stream, int error)
{
	(void)error; /* the response's framing shows whether it is complete */
	relay_of(stream)->ended = true;
	advance(relay_of(stream));
}

static void on_received(struct stream *stream, struct slice data, struct buffer *buffer)
{
	struct relay *relay = relay_of(stream);

	if (!buffer)
		on_ended(stream, 0);
	else if (tunnel_append(&relay->answer, data))
		advance(relay);
	else
		close_relay(relay);
}

/* A server that refuses a request early stops reading, and still sends its response. */
static void on_sent(struct stream *stream, int result)
{
	struct relay *relay = relay_of(stream);

	cluster_reply(relay->write, relay->worker->shard, result < 0 ? -EPIPE : 0, NULL, 0);
	relay->write = NULL;
}

static void on_connected(struct stream *stream, int result)
{
	struct relay *relay = relay_of(stream);

	if (result < 0)
		close_relay(relay);
	else
		stream_send(stream, relay->sending, 2);
}

static bool read_client(struct relay *relay, struct unpacker *u)
{
	struct slice address = stored_unpack_slice(u), certificate = stored_unpack_slice(u);

	relay->sending[0] = (struct iovec){relay->preface, sizeof(relay->preface)};
	relay->sending[1] = iovec_of(unpack_rest(u));
	return !u->bad && http_relay_preface(address, certificate, relay->preface);
}

static struct list *bucket_of(const struct worker *worker, uint64_t id)
{
	return &worker->services->residency->relays[worker->shard->index][(id >> 32) % BUCKETS];
}

static int open_relay(struct worker *worker, struct cluster_request *request, uint64_t id, struct unpacker *u)
{
	static const struct stream_handler handler = {.on_connected = on_connected,
		.on_received = on_received,
		.on_sent = on_sent,
		.on_failed = on_ended,
		.on_closed = on_closed};
	const struct sockaddr *server = (const struct sockaddr *)worker->services->residency->server;
	struct relay *relay;
	int err;

	if (!server || atomic_load(&worker->services->draining))
		return -ESHUTDOWN;
	relay = malloc(sizeof(*relay));
	if (!relay)
		return -ENOMEM;
	*relay = (struct relay){.worker = worker, .from = request->from, .id = id, .write = request};
	err = read_client(relay, u) ? 0 : -EBADMSG;
	if (!err)
		err = stream_connect(&relay->stream, worker->shard, server,
			offsetof(struct sockaddr_un, sun_path) + HTTP_RELAY_PATH_BYTES, &handler);
	if (err) {
		free(relay);
		return err;
	}
	list_append(bucket_of(worker, id), &relay->link);
	metric_add(&worker->metrics.in_flight, 1);
	timer_init(&relay->timer, on_timer);
	arm(relay, SILENCE_NS);
	return 0;
}

static struct relay *find_relay(const struct worker *worker, uint64_t from, uint64_t id)
{
	struct list *bucket = bucket_of(worker, id);

	list_for_each (relay, bucket, struct relay, link)
		if (relay->id == id && relay->from == from)
			return relay;
	return NULL;
}

/* Returns 0 if the relay will reply later. */
static int take_request(struct worker *worker, struct cluster_request *request)
{
	struct unpacker u = unpacker_over(request->body);
	uint8_t verb = unpack_u8(&u);
	uint64_t id = unpack_u64(&u);
	struct relay *relay = find_relay(worker, request->from, id);

	if (!relay)
		return verb == TUNNEL_OPEN ? open_relay(worker, request, id, &u) : -ENOENT;
	if (verb == TUNNEL_WRITE && !relay->write && u.at < u.end) {
		relay->write = request;
		relay->sending[0] = iovec_of(unpack_rest(&u));
		stream_send(&relay->stream, relay->sending, 1);
		return 0;
	}
	if (verb == TUNNEL_READ && !relay->read) {
		relay->read = request;
		arm(relay, TUNNEL_POLL_NS);
		advance(relay);
		return 0;
	}
	close_relay(relay);
	return -ENOENT;
}

static void on_request(struct letter *message)
{
	struct cluster_request *request = container_of(message, struct cluster_request, message);
	struct worker *worker = request->user;
	int err;

	assert_on_shard(worker->shard);
	err = take_request(worker, request);
	if (err)
		cluster_reply(request, worker->shard, err, NULL, 0);
}

/* Runs on the cluster's thread. A shard that drains and has no request may have stopped. */
static void serve(void *context, struct cluster_request *request)
{
	struct services *services = ((struct residency *)context)->services;
	struct unpacker u = unpacker_over(request->body);
	struct shard *thread = cluster_thread(services->cluster);
	struct worker *worker;

	unpack_u8(&u);
	worker = atomic_load(&services->workers[unpack_u64(&u) % services->shard_count]);
	if (u.bad || !worker || (atomic_load(&services->draining) && !metric_get(&worker->metrics.in_flight))) {
		cluster_reply(request, thread, u.bad ? -EBADMSG : -ESHUTDOWN, NULL, 0);
		return;
	}
	request->user = worker;
	shard_send(worker->shard, &request->message, on_request, thread);
}

bool residency_relays(const struct residency *residency, const struct shard *shard)
{
	for (unsigned i = 0; i < BUCKETS; i++)
		if (!list_empty(&residency->relays[shard->index][i]))
			return true;
	return false;
}

void residency_abort(struct residency *residency, const struct shard *shard)
{
	struct list *buckets = residency->relays[shard->index];

	for (unsigned i = 0; i < BUCKETS; i++)
		while (!list_empty(&buckets[i]))
			close_relay(container_of(buckets[i].next, struct relay, link));
}

struct residency *residency_open(struct services *services, const struct sockaddr_un *server)
{
	struct residency *residency = malloc(sizeof(*residency) + services->shard_count * sizeof(residency->relays[0]));

	if (!residency)
		return NULL;
	residency->services = services;
	residency->server = server;
	for (unsigned shard = 0; shard < services->shard_count; shard++)
		for (unsigned i = 0; i < BUCKETS; i++)
			list_init(&residency->relays[shard][i]);
	cluster_serve(services->cluster, CLUSTER_SERVICE_FORWARD, serve, residency);
	return residency;
}

void residency_close(struct residency *residency)
{
	free(residency);
}
