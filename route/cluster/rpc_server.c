/* The server side of rpc.h. To lose no request, it ends a connection with GOAWAY and lets the client close. */
#include "core/pack.h"
#include "route/cluster/connection.h"
#include "route/cluster/internal.h"
#include "tls/secure.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

/* After a change of keys, all members may connect again at once. */
enum { MEMBERS_WAITING_MAX = GOSSIP_MEMBERS_MAX * CLUSTER_SERVICES };

#define HELLO_TIMEOUT_NS (10 * NS_PER_S)
#define IDLE_NS (120 * NS_PER_S)

struct inbound {
	struct cluster_connection connection;
	struct list link;
	struct cluster *cluster;
	struct timer timer;
	struct gossip_address address;
	bool from_unknown_peer;
	uint64_t from, to; /* `from` is 0 until HELLO */
	unsigned service, unanswered;
	uint64_t last_number;
	bool dismissed, takes_follow_ups;
	bool closed; /* The struct is freed once it is closed and every request has its reply. */
};

struct served {
	struct cluster_request request;
	struct cluster_dispatch dispatch;
	struct cluster *cluster;
	struct letter reply_message;
	char *body, *reply;
	size_t reply_bytes;
	int result;
};

/* ---- requests ---- */

void cluster_serve(struct cluster *cluster, enum cluster_service service, cluster_handler *handler, void *context)
{
	assert(!cluster->server.services[service].handler);
	cluster->server.services[service].handler = handler;
	cluster->server.services[service].context = context;
}

int cluster_dispatch(struct cluster *cluster, const struct cluster_dispatch *dispatch, char *body, size_t body_bytes)
{
	struct cluster_server *server = &cluster->server;
	cluster_handler *handler =
		dispatch->service < CLUSTER_SERVICES ? server->services[dispatch->service].handler : NULL;
	struct served *served = handler ? malloc(sizeof(*served)) : NULL;

	assert_on_shard(&cluster->shard);
	if (!served) {
		free(body);
		return handler ? -ENOMEM : -ENOSYS;
	}
	*served = (struct served){.request = {.from = dispatch->from, .body = slice_of(body, body_bytes)},
		.dispatch = *dispatch,
		.cluster = cluster,
		.body = body};
	server->unanswered++;
	handler(server->services[dispatch->service].context, &served->request);
	return 0;
}

static void on_reply(struct letter *message)
{
	struct served *served = container_of(message, struct served, reply_message);
	const struct cluster_dispatch *dispatch = &served->dispatch;

	assert_on_shard(&served->cluster->shard);
	assert(served->cluster->server.unanswered > 0); /* a handler replies once */
	served->cluster->server.unanswered--;
	dispatch->replied(dispatch->context, dispatch->number, served->result, served->reply, served->reply_bytes);
	free(served->body);
	free(served);
}

void cluster_reply(struct cluster_request *request, struct shard *from, int result, char *body, size_t body_bytes)
{
	struct served *served = container_of(request, struct served, request);
	bool fits = body_bytes <= CLUSTER_BODY_MAX_BYTES;

	served->result = fits ? result : -E2BIG;
	served->reply = body;
	served->reply_bytes = body && fits ? body_bytes : 0;
	shard_send(&served->cluster->shard, &served->reply_message, on_reply, from);
}

/* ---- connections ---- */

static void arm(struct inbound *inbound, uint64_t after_ns)
{
	timer_arm(&inbound->cluster->shard.timers, &inbound->timer, cluster_now_ns(inbound->cluster) + after_ns);
}

static void free_if_done(struct inbound *inbound)
{
	if (inbound->closed && !inbound->unanswered)
		free(inbound);
}

static void send_reply(void *context, uint64_t number, int result, char *reply, size_t reply_bytes)
{
	struct inbound *inbound = context;

	assert(inbound->unanswered > 0);
	inbound->unanswered--;
	if (inbound->closed) {
		free(reply);
		free_if_done(inbound);
		return;
	}
	arm(inbound, IDLE_NS);
	cluster_connection_send(
		&inbound->connection, &(struct cluster_frame){FRAME_REPLY, result, number, reply, reply_bytes});
}

static void serve(struct inbound *inbound, struct cluster_frame *frame)
{
	struct cluster_dispatch dispatch = {inbound->from, frame->number, inbound->service, send_reply, inbound};
	int rc = -EHOSTUNREACH;

	inbound->last_number = frame->number;
	inbound->unanswered++;
	/* Another node may have had this address before. */
	if (!inbound->to || inbound->to == cluster_self(inbound->cluster)->id)
		rc = cluster_dispatch(inbound->cluster, &dispatch, frame->body, frame->body_bytes);
	else
		free(frame->body);
	if (rc < 0)
		send_reply(inbound, frame->number, rc, NULL, 0);
}

static void read_hello(struct inbound *inbound, const struct cluster_frame *frame)
{
	struct unpacker hello = unpacker_over(slice_of(frame->body, frame->body_bytes));

	inbound->from = unpack_u64(&hello);
	inbound->to = unpack_u64(&hello);
	inbound->service = (unsigned)unpack_u8(&hello);
	if (frame->kind != FRAME_HELLO || hello.bad || !inbound->from) {
		cluster_connection_close(&inbound->connection);
		return;
	}
	if (inbound->from_unknown_peer)
		unknown_peers_exempt(&inbound->cluster->server.unknown_peers, &inbound->address);
	arm(inbound, IDLE_NS);
}

static bool is_served(const struct inbound *inbound, enum frame_kind kind)
{
	if (inbound->dismissed)
		return kind == FRAME_FOLLOW_UP && inbound->takes_follow_ups;
	return kind == FRAME_REQUEST || kind == FRAME_FOLLOW_UP;
}

static void on_received(struct cluster_connection *connection, struct cluster_frame *frame)
{
	struct inbound *inbound = container_of(connection, struct inbound, connection);

	if (inbound->from && is_served(inbound, frame->kind)) {
		serve(inbound, frame);
		return;
	}
	if (!inbound->from)
		read_hello(inbound, frame);
	free(frame->body);
}

static void on_closed(struct cluster_connection *connection)
{
	struct inbound *inbound = container_of(connection, struct inbound, connection);

	timer_disarm(&inbound->cluster->shard.timers, &inbound->timer);
	list_remove(&inbound->link);
	inbound->closed = true;
	free_if_done(inbound);
}

static void dismiss(struct inbound *inbound, enum frame_kind kind)
{
	if (inbound->dismissed && !inbound->takes_follow_ups)
		return;
	inbound->dismissed = true;
	inbound->takes_follow_ups = kind == FRAME_RETIRED;
	cluster_connection_send(
		&inbound->connection, &(struct cluster_frame){.kind = (uint8_t)kind, .number = inbound->last_number});
}

static void on_timeout(struct timer *timer)
{
	struct inbound *inbound = container_of(timer, struct inbound, timer);

	arm(inbound, IDLE_NS);
	if (inbound->from && !inbound->dismissed)
		dismiss(inbound, FRAME_GOAWAY);
	else if (!inbound->unanswered)
		cluster_connection_close(&inbound->connection);
}

/* Closes the oldest connections if too many await their HELLO. Unknown peers count apart, and displace no member. */
static void limit_waiting(struct cluster *cluster, bool of_unknown_peers)
{
	unsigned count = 0, most = of_unknown_peers ? UNKNOWN_PEERS_WAITING_MAX : MEMBERS_WAITING_MAX;

	list_for_each_reverse (inbound, &cluster->server.connections, struct inbound, link) {
		bool waits = !inbound->from && !inbound->connection.stream.closing;

		if (waits && inbound->from_unknown_peer == of_unknown_peers && ++count > most) {
			metric_add(&cluster->metrics.refused_connections, 1);
			cluster_connection_close(&inbound->connection);
		}
	}
}

static void open_inbound(
	struct cluster *cluster, int socket, const struct gossip_address *address, bool from_unknown_peer)
{
	static const struct cluster_connection_handler handler = {
		.received = on_received, .closed = on_closed, .body_max_bytes = CLUSTER_BODY_MAX_BYTES};
	struct inbound *inbound = calloc(1, sizeof(*inbound));
	int rc = -ENOMEM;

	if (CONFIG(TLS) && inbound)
		rc = stream_accepted_secure(&inbound->connection.stream, &cluster->shard, socket,
			cluster_connection_init(&inbound->connection, &handler), &cluster->server.tls);
	if (rc < 0) {
		ring_close_socket(cluster->shard.ring, socket, true);
		free(inbound);
		return;
	}
	inbound->cluster = cluster;
	inbound->address = *address;
	inbound->from_unknown_peer = from_unknown_peer;
	timer_init(&inbound->timer, on_timeout);
	arm(inbound, HELLO_TIMEOUT_NS);
	list_append(&cluster->server.connections, &inbound->link);
	limit_waiting(cluster, from_unknown_peer);
	if (!cluster_listens(cluster))
		dismiss(inbound, FRAME_GOAWAY);
}

static void admit(struct cluster *cluster, int socket, const struct sockaddr_storage *peer)
{
	struct gossip_address address = cluster_address_of(peer);
	bool from_unknown_peer = unknown_peers_include(&cluster->server.unknown_peers, cluster->gossip, &address);

	if (from_unknown_peer && !unknown_peers_admit(&cluster->server.unknown_peers, peer, cluster_now_ns(cluster))) {
		metric_add(&cluster->metrics.refused_connections, 1);
		ring_close_socket(cluster->shard.ring, socket, true);
		return;
	}
	open_inbound(cluster, socket, &address, from_unknown_peer);
}

static void on_accepted(struct op *op, int result, uint32_t, struct buffer *)
{
	struct cluster *cluster = container_of(op, struct cluster, server.accepting.op);

	if (result >= 0)
		admit(cluster, result, cluster->server.accepting.peer);
}

void cluster_server_accept(struct cluster *cluster)
{
	struct accepting *accepting = &cluster->server.accepting;

	if (accepting->op.in_flight)
		return;
	accepting->op.done = on_accepted;
	ring_accept(cluster->shard.ring, accepting, cluster->sockets.listener);
}

void cluster_server_dismiss(struct cluster *cluster)
{
	list_for_each (inbound, &cluster->server.connections, struct inbound, link)
		dismiss(inbound, FRAME_GOAWAY);
}

void cluster_server_hand_over(struct cluster *cluster)
{
	list_for_each (inbound, &cluster->server.connections, struct inbound, link)
		dismiss(inbound, inbound->service == CLUSTER_SERVICE_FORWARD ? FRAME_RETIRED : FRAME_GOAWAY);
}

void cluster_server_abort(struct cluster *cluster)
{
	list_for_each (inbound, &cluster->server.connections, struct inbound, link)
		cluster_connection_close(&inbound->connection);
}
