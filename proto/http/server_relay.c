/* Both ends of a relay: see server_relay.h. A connection is relayed once, so its bytes are simply copied. */
#include "proto/http/server_relay.h"

#include "core/kconfig.h"
#include "proto/http/server_internal.h"
#include "tls/identity.h"
#include "tls/secure.h"

#include <stdlib.h>

struct preface {
	struct peer peer;
	uint32_t certificate_bytes;
	char certificate[TLS_IDENTITY_MAX_BYTES];
};

static_assert(sizeof(struct preface) == HTTP_RELAY_PREFACE_BYTES, "another form needs another CHANNEL_VERSION");

struct http_origin {
	struct preface preface;
	size_t received_bytes;
};

/* One direction. Both buffers are from malloc(). */
struct lane {
	struct stream *from, *to;
	struct iovec queued, sending;
};

/* A relay lives until both of its streams have closed. */
struct http_relay {
	struct http_server *server;
	struct connection *client; /* NULL once closed */
	struct stream successor;
	struct lane request, answer;
	bool takes_request; /* connected, and no send has failed */
	bool ended, closed; /* the state of the successor's stream */
};

struct slice connection_certificate(const struct connection *c)
{
	if (c->origin && c->origin->preface.certificate_bytes)
		return slice_of(c->origin->preface.certificate, c->origin->preface.certificate_bytes);
	return CONFIG(TLS) ? stream_tls_identity(&c->stream) : SLICE_NONE;
}

bool http_server_any_unanswered(const struct http_server *server, bool (*matches)(const struct http_request *request))
{
	list_for_each (connection, &server->connections, struct connection, link) {
		const struct http_exchange *x = connection->exchange;

		if (x && x->introduced && !x->answered && matches(&x->request))
			return true;
	}
	return false;
}

bool http_relay_preface(struct slice address, struct slice certificate, char bytes[static HTTP_RELAY_PREFACE_BYTES])
{
	bool v6 = address.size == sizeof(struct in6_addr);
	struct preface preface = {
		.peer.family = v6 ? AF_INET6 : AF_INET, .certificate_bytes = (uint32_t)certificate.size};

	if ((!v6 && address.size != sizeof(struct in_addr)) || certificate.size > sizeof(preface.certificate))
		return false;
	memcpy(preface.peer.address, address.data, address.size);
	if (certificate.size)
		memcpy(preface.certificate, certificate.data, certificate.size);
	memcpy(bytes, &preface, sizeof(preface));
	return true;
}

/* ---- the new process's end ---- */

void http_origin_received(struct connection *c, struct slice *data)
{
	struct http_origin *origin = c->origin ? c->origin : calloc(1, sizeof(*origin));
	size_t bytes;

	if (!origin) {
		connection_lose(c, true);
		return;
	}
	c->origin = origin;
	bytes = sizeof(origin->preface) - origin->received_bytes;
	bytes = data->size < bytes ? data->size : bytes;
	memcpy((char *)&origin->preface + origin->received_bytes, data->data, bytes);
	origin->received_bytes += bytes;
	*data = slice_after(*data, bytes);
	if (origin->received_bytes < sizeof(origin->preface))
		return;
	c->peer = origin->preface.peer;
	c->phase = PHASE_IDLE;
	if (origin->preface.certificate_bytes > sizeof(origin->preface.certificate))
		connection_lose(c, true);
}

/* ---- the old process's end ---- */

static bool lane_queue(struct lane *lane, struct slice data)
{
	char *grown = realloc(lane->queued.iov_base, lane->queued.iov_len + data.size);

	if (!grown)
		return false;
	memcpy(grown + lane->queued.iov_len, data.data, data.size);
	lane->queued.iov_base = grown;
	lane->queued.iov_len += data.size;
	if (lane->queued.iov_len >= OUTPUT_HIGH_BYTES)
		stream_pause(lane->from);
	return true;
}

/* Returns true if a send began. */
static bool lane_send(struct lane *lane)
{
	if (lane->sending.iov_base || !lane->queued.iov_base)
		return false;
	lane->sending = lane->queued;
	lane->queued = (struct iovec){NULL, 0};
	stream_send(lane->to, &lane->sending, 1);
	stream_resume(lane->from);
	return true;
}

static void lane_sent(struct lane *lane)
{
	free(lane->sending.iov_base);
	lane->sending = (struct iovec){NULL, 0};
}

static struct http_relay *relay_of(struct stream *stream)
{
	return container_of(stream, struct http_relay, successor);
}

/* The successor's timeouts bound the request. Only a client that does not read is timed here. */
static void advance(struct http_relay *relay)
{
	struct connection *c = relay->client;

	if (!c || c->phase != PHASE_RELAYING)
		return;
	if (relay->takes_request && !relay->ended)
		lane_send(&relay->request);
	if (lane_send(&relay->answer))
		connection_set_deadline(c, c->server->options.write_stall_timeout_ns);
	if (relay->ended && !relay->answer.sending.iov_base) {
		stream_resume(&c->stream);
		connection_linger(c);
	}
}

static void on_ended(struct stream *stream, int error)
{
	(void)error; /* The response's framing shows the client whether it is complete. */
	relay_of(stream)->ended = true;
	stream_close(stream, false);
	advance(relay_of(stream));
}

/* A successor that rejects a request early stops reading, but its response still arrives. */
static void on_sent(struct stream *stream, int result)
{
	struct http_relay *relay = relay_of(stream);

	lane_sent(&relay->request);
	relay->takes_request = result == 0;
	advance(relay);
}

static void on_connected(struct stream *stream, int result)
{
	if (result < 0) {
		on_ended(stream, result);
		return;
	}
	relay_of(stream)->takes_request = true;
	advance(relay_of(stream));
}

static void on_received(struct stream *stream, struct slice data, struct buffer *buffer)
{
	struct http_relay *relay = relay_of(stream);

	if (!buffer)
		on_ended(stream, 0);
	else if (lane_queue(&relay->answer, data))
		advance(relay);
	else
		connection_lose(relay->client, true);
}

static void free_if_closed(struct http_relay *relay)
{
	if (relay->client || !relay->closed)
		return;
	relay->server->relay_count--;
	free(relay->request.queued.iov_base);
	free(relay->request.sending.iov_base);
	free(relay->answer.queued.iov_base);
	free(relay->answer.sending.iov_base);
	free(relay);
}

static void on_closed(struct stream *stream)
{
	relay_of(stream)->closed = true;
	free_if_closed(relay_of(stream));
}

void http_relay_start(struct connection *c)
{
	static const struct stream_handler handler = {.on_connected = on_connected,
		.on_received = on_received,
		.on_sent = on_sent,
		.on_failed = on_ended,
		.on_closed = on_closed};
	struct slice certificate = connection_certificate(c);
	struct preface preface = {.peer = c->peer, .certificate_bytes = (uint32_t)certificate.size};
	struct http_relay *relay = calloc(1, sizeof(*relay));

	if (!relay || stream_connect(&relay->successor, c->server->shard, (const struct sockaddr *)c->server->successor,
			      offsetof(struct sockaddr_un, sun_path) + HTTP_RELAY_PATH_BYTES, &handler) < 0) {
		free(relay);
		connection_lose(c, true);
		return;
	}
	relay->server = c->server;
	relay->client = c;
	relay->request.from = relay->answer.to = &c->stream;
	relay->request.to = relay->answer.from = &relay->successor;
	c->server->relay_count++;
	c->relay = relay;
	c->phase = PHASE_RELAYING;
	connection_set_deadline(c, 0);
	assert(certificate.size <= sizeof(preface.certificate));
	if (certificate.size)
		memcpy(preface.certificate, certificate.data, certificate.size);
	http_relay_received(c, slice_of((const char *)&preface, sizeof(preface)));
}

void http_relay_received(struct connection *c, struct slice data)
{
	if (lane_queue(&c->relay->request, data))
		advance(c->relay);
	else
		connection_lose(c, true);
}

void http_relay_sent(struct connection *c)
{
	connection_set_deadline(c, 0);
	lane_sent(&c->relay->answer);
	advance(c->relay);
}

void http_relay_closed(struct connection *c)
{
	free(c->origin);
	if (!c->relay)
		return;
	c->relay->client = NULL;
	stream_close(&c->relay->successor, false);
	free_if_closed(c->relay);
}
