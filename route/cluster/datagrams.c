/* The UDP socket. */
#include "route/cluster/internal.h"

#include <assert.h>
#include <stdlib.h>

enum { IPV4_AT = 12 }; /* in ::ffff:a.b.c.d */

static const uint8_t ipv4_prefix[IPV4_AT] = {[10] = 0xff, [11] = 0xff};

union address {
	struct sockaddr_storage any;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
};

struct gossip_address cluster_address_of(const struct sockaddr_storage *address)
{
	union address from = {.any = *address};
	struct gossip_address to;

	if (address->ss_family == AF_INET6) {
		memcpy(to.ip, &from.v6.sin6_addr, sizeof(to.ip));
		to.port = ntohs(from.v6.sin6_port);
	} else {
		memcpy(to.ip, ipv4_prefix, IPV4_AT);
		memcpy(to.ip + IPV4_AT, &from.v4.sin_addr, sizeof(from.v4.sin_addr));
		to.port = ntohs(from.v4.sin_port);
	}
	return to;
}

/* Linux accepts an IPv4 destination on a dual-stack socket too. */
struct sockaddr_storage cluster_sockaddr_of(const struct gossip_address *address)
{
	union address to = {.any = {0}};

	if (memcmp(address->ip, ipv4_prefix, IPV4_AT) == 0) {
		to.v4.sin_family = AF_INET;
		to.v4.sin_port = htons(address->port);
		memcpy(&to.v4.sin_addr, address->ip + IPV4_AT, sizeof(to.v4.sin_addr));
	} else {
		to.v6.sin6_family = AF_INET6;
		to.v6.sin6_port = htons(address->port);
		memcpy(&to.v6.sin6_addr, address->ip, sizeof(address->ip));
	}
	return to.any;
}

static void on_received(struct op *op, int result, uint32_t, struct buffer *)
{
	struct cluster_receive *receive = container_of(op, struct cluster_receive, datagram.op);
	struct cluster *cluster = receive->cluster;
	struct gossip_address from;

	assert(cluster->datagram_ops > 0);
	cluster->datagram_ops--;
	if (result < 0 || !cluster_listens(cluster))
		return;
	from = cluster_address_of(&receive->datagram.peer);
	if (!cluster_backlogged(cluster))
		gossip_receive(cluster_gossip(cluster), &from, slice_of(receive->bytes, (size_t)result));
	cluster_datagrams_receive(cluster);
}

void cluster_datagrams_receive(struct cluster *cluster)
{
	for (unsigned i = 0; i < CLUSTER_RECEIVES; i++) {
		struct cluster_receive *receive = &cluster->receives[i];

		if (receive->datagram.op.in_flight)
			continue;
		receive->cluster = cluster;
		receive->datagram.op.done = on_received;
		receive->datagram.bytes = (struct iovec){receive->bytes, sizeof(receive->bytes)};
		cluster->datagram_ops++;
		ring_receive_datagram(cluster->shard.ring, &receive->datagram, cluster->sockets.datagrams);
	}
}

void cluster_datagrams_cancel(struct cluster *cluster)
{
	for (unsigned i = 0; i < CLUSTER_RECEIVES; i++)
		if (cluster->receives[i].datagram.op.in_flight)
			ring_cancel(cluster->shard.ring, &cluster->receives[i].datagram.op);
}

struct send {
	struct datagram_op datagram;
	struct cluster *cluster;
	char bytes[];
};

static void on_sent(struct op *op, int result, uint32_t, struct buffer *)
{
	struct send *send = container_of(op, struct send, datagram.op);

	assert(send->cluster->datagram_ops > 0);
	send->cluster->datagram_ops--;
	metric_add(&send->cluster->metrics.send_failures, result < 0);
	free(send);
}

void cluster_datagram_send(void *context, const struct gossip_address *to, struct slice bytes)
{
	struct cluster *cluster = context;
	struct send *send;

	if (!cluster_speaks(cluster))
		return;
	send = malloc(sizeof(*send) + bytes.size);
	if (!send) {
		metric_add(&cluster->metrics.send_failures, 1);
		return;
	}
	send->cluster = cluster;
	send->datagram = (struct datagram_op){
		.op.done = on_sent, .peer = cluster_sockaddr_of(to), .bytes = {send->bytes, bytes.size}};
	memcpy(send->bytes, bytes.data, bytes.size);
	cluster->datagram_ops++;
	ring_send_datagram(cluster->shard.ring, &send->datagram, cluster->sockets.datagrams);
}
