/* The client side of rpc.h. A request is copied when it is sent, so a call can end at any moment. */
#include "core/pack.h"
#include "route/cluster/connection.h"
#include "route/cluster/internal.h"
#include "tls/secure.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#define CONNECT_TIMEOUT_NS (10 * NS_PER_S)
/* TCP backs off between retransmissions after an outage, so a connection that is silent this long gets no new calls. */
#define STALLED_NS (3 * NS_PER_S)

struct outbound {
	struct cluster_connection connection;
	struct list link;
	struct cluster *cluster;
	uint64_t id, node;
	struct gossip_address address;
	enum cluster_service service;
	struct list calls;
	struct timer connect_timer;
	uint64_t last_number;
	uint64_t waiting_since_ns; /* for any frame to arrive; 0: not waiting */
	bool connected, retiring;  /* A retiring connection closes after its last call. */
	bool takes_follow_ups;     /* keeps a retiring connection open */
};

struct pending {
	struct list link;
	struct cluster_call *call; /* NULL: a call to this node has timed out, and its handler still runs */
	struct outbound *outbound; /* NULL: the call is to this node */
	struct timer timer;
	uint64_t number; /* 0: not sent */
};

static void route(struct pending *pending, const struct gossip_address *address);

/* ---- the end of a call ---- */

DEFINE_REPLY(on_done, struct cluster_call, message)

static void hand_back(struct cluster_call *call, int result)
{
	call->result = result;
	shard_send(call->shard, &call->message, on_done, &call->cluster->shard);
}

static void count_failure(const struct cluster_call *call)
{
	metric_add(&call->cluster->metrics.failed_calls[call->service], 1);
}

static void close_if_done(struct outbound *outbound)
{
	if (outbound && outbound->retiring && !outbound->takes_follow_ups && list_empty(&outbound->calls))
		cluster_connection_close(&outbound->connection);
}

static void finish(struct pending *pending, int result)
{
	timer_disarm(&pending->call->cluster->shard.timers, &pending->timer);
	list_remove(&pending->link);
	close_if_done(pending->outbound);
	hand_back(pending->call, result);
	free(pending);
}

static void fail(struct pending *pending, int error)
{
	count_failure(pending->call);
	finish(pending, error);
}

static void on_timeout(struct timer *timer)
{
	struct pending *pending = container_of(timer, struct pending, timer);

	if (pending->outbound) {
		fail(pending, pending->number ? -ETIMEDOUT : -EHOSTUNREACH);
		return;
	}
	count_failure(pending->call);
	hand_back(pending->call, -ETIMEDOUT);
	pending->call = NULL;
}

/* ---- connections ---- */

static void send_request(struct pending *pending)
{
	struct outbound *outbound = pending->outbound;
	const struct cluster_call *call = pending->call;
	struct cluster_frame frame = {.kind = call->connection ? FRAME_FOLLOW_UP : FRAME_REQUEST,
		.body = cluster_join_padded(call->head, call->body),
		.body_bytes = call->head.size + call->body.size};

	assert(outbound->connected && !pending->number); /* a connection carries a request once */
	if (!frame.body) {
		fail(pending, -ENOMEM);
		return;
	}
	frame.number = pending->number = ++outbound->last_number;
	if (!outbound->waiting_since_ns)
		outbound->waiting_since_ns = cluster_now_ns(outbound->cluster);
	cluster_connection_send(&outbound->connection, &frame);
}

static void send_hello(struct outbound *outbound)
{
	struct packer hello = packer_over(malloc(FRAME_HELLO_BYTES), FRAME_HELLO_BYTES);

	if (!hello.start) {
		cluster_connection_close(&outbound->connection);
		return;
	}
	pack_u64(&hello, cluster_self(outbound->cluster)->id);
	pack_u64(&hello, outbound->node);
	pack_fixed(&hello, outbound->service, 1);
	cluster_connection_send(&outbound->connection,
		&(struct cluster_frame){.kind = FRAME_HELLO, .body = hello.start, .body_bytes = packed_bytes(&hello)});
}

static void on_connected(struct cluster_connection *connection)
{
	struct outbound *outbound = container_of(connection, struct outbound, connection);

	timer_disarm(&outbound->cluster->shard.timers, &outbound->connect_timer);
	outbound->connected = true;
	outbound->waiting_since_ns = 0;
	send_hello(outbound);
	list_for_each_safe (pending, &outbound->calls, struct pending, link)
		send_request(pending);
}

/* Calls that the server will not see on this connection move to a new one. */
static void retire(struct outbound *outbound, uint64_t last_served)
{
	outbound->retiring = true;
	list_for_each_safe (pending, &outbound->calls, struct pending, link) {
		if (pending->number <= last_served || (pending->call->connection && outbound->takes_follow_ups))
			continue;
		list_remove(&pending->link);
		route(pending, &outbound->address);
	}
	close_if_done(outbound);
}

static struct pending *find_call(struct outbound *outbound, uint64_t number)
{
	list_for_each (pending, &outbound->calls, struct pending, link)
		if (pending->number == number)
			return pending;
	return NULL;
}

static void on_received(struct cluster_connection *connection, struct cluster_frame *frame)
{
	struct outbound *outbound = container_of(connection, struct outbound, connection);
	struct pending *pending = frame->kind == FRAME_REPLY ? find_call(outbound, frame->number) : NULL;

	outbound->waiting_since_ns = 0;
	if (pending) {
		pending->call->reply = frame->body;
		pending->call->reply_bytes = frame->body_bytes;
		pending->call->connection = outbound->id;
		finish(pending, frame->result);
		return;
	}
	free(frame->body);
	if (frame->kind == FRAME_GOAWAY || frame->kind == FRAME_RETIRED) {
		outbound->takes_follow_ups = frame->kind == FRAME_RETIRED;
		retire(outbound, frame->number);
	}
}

static void on_closed(struct cluster_connection *connection)
{
	struct outbound *outbound = container_of(connection, struct outbound, connection);

	list_take_each (pending, &outbound->calls, struct pending, link)
		fail(pending, outbound->connected ? -ECONNRESET : -EHOSTUNREACH);
	timer_disarm(&outbound->cluster->shard.timers, &outbound->connect_timer);
	list_remove(&outbound->link);
	free(outbound);
}

static void on_connect_timeout(struct timer *timer)
{
	cluster_connection_close(&container_of(timer, struct outbound, connect_timer)->connection);
}

static int start_stream(struct outbound *outbound)
{
	static const struct cluster_connection_handler handler = {
		on_connected, on_received, on_closed, CLUSTER_BODY_MAX_BYTES};
	struct cluster *cluster = outbound->cluster;
	struct sockaddr_storage to = cluster_sockaddr_of(&outbound->address);

	if (!CONFIG(TLS))
		return -ENOTSUP;
	return stream_connect_secure(&outbound->connection.stream, &cluster->shard, (const struct sockaddr *)&to,
		to.ss_family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6),
		cluster_connection_init(&outbound->connection, &handler), cluster->server.tls.worker, &cluster->target);
}

static struct outbound *open_outbound(const struct cluster_call *call, const struct gossip_address *address)
{
	struct cluster *cluster = call->cluster;
	struct outbound *outbound = malloc(sizeof(*outbound));

	if (!outbound)
		return NULL;
	*outbound = (struct outbound){.cluster = cluster,
		.id = ++cluster->outbound_count,
		.node = call->node,
		.address = *address,
		.service = call->service,
		.waiting_since_ns = cluster_now_ns(cluster),
		.retiring = !call->node};
	if (start_stream(outbound) < 0) {
		free(outbound);
		return NULL;
	}
	list_init(&outbound->calls);
	list_append(&cluster->outbound, &outbound->link);
	timer_init(&outbound->connect_timer, on_connect_timeout);
	timer_arm(&cluster->shard.timers, &outbound->connect_timer, cluster_now_ns(cluster) + CONNECT_TIMEOUT_NS);
	return outbound;
}

static bool still_leads_to(const struct outbound *outbound, const struct gossip_address *address)
{
	if (outbound->waiting_since_ns && cluster_now_ns(outbound->cluster) - outbound->waiting_since_ns > STALLED_NS)
		return false;
	return !outbound->connection.stream.closing && memcmp(&outbound->address, address, sizeof(*address)) == 0;
}

static struct outbound *find_outbound(const struct cluster_call *call, const struct gossip_address *address)
{
	list_for_each (outbound, &call->cluster->outbound, struct outbound, link) {
		if (outbound->node != call->node || outbound->service != call->service)
			continue;
		if (outbound->id == call->connection && outbound->takes_follow_ups)
			return outbound;
		if (outbound->retiring)
			continue;
		if (still_leads_to(outbound, address))
			return outbound;
		retire(outbound, UINT64_MAX);
	}
	return open_outbound(call, address);
}

static void route(struct pending *pending, const struct gossip_address *address)
{
	pending->number = 0;
	pending->outbound = find_outbound(pending->call, address);
	if (!pending->outbound) {
		fail(pending, -ENOMEM);
		return;
	}
	list_append(&pending->outbound->calls, &pending->link);
	if (pending->outbound->connected)
		send_request(pending);
}

void cluster_calls_abort(struct cluster *cluster, uint64_t node)
{
	list_for_each (outbound, &cluster->outbound, struct outbound, link)
		if (!node || outbound->node == node)
			cluster_connection_close(&outbound->connection);
}

/*
 * When the list of keys changes, connections finish their calls and are reopened. A handshake reads the first key
 * twice, so one that is under way may fail. Its calls move to a new connection.
 */
void cluster_calls_reconnect(struct cluster *cluster)
{
	uint64_t last_id = cluster->outbound_count;

	list_for_each (outbound, &cluster->outbound, struct outbound, link) {
		if (outbound->id > last_id)
			return;
		outbound->retiring = true;
		if (!outbound->connected)
			list_take_each (pending, &outbound->calls, struct pending, link)
				route(pending, &outbound->address);
		close_if_done(outbound);
	}
}

/* ---- calls to this node ---- */

static void on_own_reply(void *context, uint64_t, int result, char *reply, size_t reply_bytes)
{
	struct pending *pending = context;
	struct cluster_call *call = pending->call;

	assert(!pending->outbound);
	if (call) {
		call->reply = cluster_join_padded(slice_of(reply, reply_bytes), SLICE_NONE);
		call->reply_bytes = call->reply ? reply_bytes : 0;
		finish(pending, call->reply ? result : -ENOMEM);
	} else {
		free(pending);
	}
	free(reply);
}

static void call_self(struct pending *pending)
{
	const struct cluster_call *call = pending->call;
	struct cluster_dispatch dispatch = {
		.from = call->node, .service = call->service, .replied = on_own_reply, .context = pending};
	char *body = cluster_join_padded(call->head, call->body);
	int rc = body ? cluster_dispatch(call->cluster, &dispatch, body, call->head.size + call->body.size) : -ENOMEM;

	if (rc < 0)
		fail(pending, rc);
}

/* ---- the start of a call ---- */

/* Returns NULL if the call has already failed. */
static struct pending *begin(struct cluster *cluster, struct cluster_call *call)
{
	struct pending *pending = calloc(1, sizeof(*pending));

	assert_on_shard(&cluster->shard);
	assert(call->service < CLUSTER_SERVICES);
	call->cluster = cluster;
	call->reply = NULL;
	call->reply_bytes = 0;
	metric_add(&cluster->metrics.calls[call->service], 1);
	if (!pending) {
		hand_back(call, -ENOMEM);
		return NULL;
	}
	pending->call = call;
	list_init(&pending->link);
	timer_init(&pending->timer, on_timeout);
	timer_arm(&cluster->shard.timers, &pending->timer, cluster_now_ns(cluster) + call->timeout_ns);
	if (call->head.size + call->body.size > CLUSTER_BODY_MAX_BYTES)
		fail(pending, -E2BIG);
	else if (cluster->life.phase >= PHASE_CLOSING)
		fail(pending, -EHOSTUNREACH);
	else
		return pending;
	return NULL;
}

void cluster_call_address(struct cluster *cluster, struct cluster_call *call, const struct gossip_address *address)
{
	struct pending *pending = begin(cluster, call);

	if (pending)
		route(pending, address);
}

static void on_call(struct letter *message)
{
	struct cluster_call *call = container_of(message, struct cluster_call, message);
	const struct gossip_member *member = gossip_member(call->cluster->gossip, call->node);
	struct pending *pending = begin(call->cluster, call);

	if (!pending)
		return;
	if (member && member->self)
		call_self(pending);
	else if (member && gossip_is_live(member))
		route(pending, &member->is.address);
	else
		fail(pending, -EHOSTUNREACH);
}

void cluster_call_start(struct cluster *cluster, struct cluster_call *call)
{
	call->cluster = cluster;
	shard_send(&cluster->shard, &call->message, on_call, call->shard);
}
