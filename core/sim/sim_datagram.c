/* Datagrams in flight, and the kernel's side of the sockets that send and receive them. */
#include "core/sim/sim_datagram.h"

#include "core/ring/datagram.h"
#include "core/sim/ring_sim.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>

enum { QUEUED_MAX = 256 }; /* about what Linux's default receive buffer holds */

struct packet {
	struct list link; /* in the world's list while in flight, then in its socket's */
	struct sim_event arrival;
	struct sim_datagram datagram;
	char bytes[];
};

void sim_datagrams_free(struct sim *sim)
{
	list_take_each (packet, &sim->packets, struct packet, link) {
		sim_event_cancel(sim, &packet->arrival);
		free(packet);
	}
}

static struct sim_socket *find_bound(const struct sim_host *host, uint16_t port)
{
	list_for_each (socket, &host->bound, struct sim_socket, udp.link)
		if (socket->udp.port == port)
			return socket;
	return NULL;
}

int ring_bind_datagrams(struct ring *ring, const struct sockaddr_storage *address)
{
	uint16_t port = ntohs(((const struct sockaddr_in *)address)->sin_port);
	struct sim_socket *socket;

	if (address->ss_family != AF_INET)
		return -EAFNOSUPPORT;
	assert(port);
	if (find_bound(ring->process->host, port))
		return -EADDRINUSE;
	socket = sim_socket_open(ring);
	socket->udp.port = port;
	list_init(&socket->udp.packets);
	list_init(&socket->udp.receives);
	list_append(&ring->process->host->bound, &socket->udp.link);
	return socket->number;
}

void sim_udp_close(struct sim_socket *socket)
{
	list_remove(&socket->udp.link);
	list_take_each (packet, &socket->udp.packets, struct packet, link)
		free(packet);
}

static void deliver(struct sim_socket *socket)
{
	while (!list_empty(&socket->udp.packets) && !list_empty(&socket->udp.receives)) {
		struct packet *packet = container_of(list_take_first(&socket->udp.packets), struct packet, link);
		struct list *waiting = list_take_first(&socket->udp.receives);
		struct datagram_op *receive = container_of(waiting, struct datagram_op, op.link);
		size_t size = packet->datagram.bytes.size;

		size = size < receive->bytes.iov_len ? size : receive->bytes.iov_len;
		memcpy(receive->bytes.iov_base, packet->bytes, size);
		sim_host_address(packet->datagram.from, packet->datagram.from_port, &receive->peer);
		ring_sim_post(socket->ring, &(struct completion){.op = &receive->op, .result = (int)size});
		socket->udp.packet_count--;
		free(packet);
	}
}

static void on_arrival(struct sim_event *event)
{
	struct packet *packet = container_of(event, struct packet, arrival);
	const struct sim_datagram *datagram = &packet->datagram;
	struct sim_socket *socket = find_bound(datagram->to, datagram->to_port);

	list_remove(&packet->link);
	if (!socket || socket->udp.packet_count == QUEUED_MAX || sim_path_is_cut(datagram->from, datagram->to)) {
		free(packet);
		return;
	}
	list_append(&socket->udp.packets, &packet->link);
	socket->udp.packet_count++;
	deliver(socket);
}

void sim_datagram_inject(const struct sim_datagram *datagram, uint64_t delay_ns)
{
	struct sim *sim = datagram->to->sim;
	struct packet *packet = sim_allocate(sizeof(*packet) + datagram->bytes.size);

	memcpy(packet->bytes, datagram->bytes.data, datagram->bytes.size);
	packet->datagram = *datagram;
	packet->datagram.bytes.data = packet->bytes;
	packet->arrival.run = on_arrival;
	list_append(&sim->packets, &packet->link);
	sim_after(sim, &packet->arrival, delay_ns);
}

void sim_tap_datagrams(struct sim *sim, sim_datagram_tap *tap, void *context)
{
	sim->tap = tap;
	sim->tap_context = context;
}

static void travel(struct sim *sim, const struct sim_datagram *datagram)
{
	const struct sim_link *link;

	if (sim->tap && !sim->tap(sim->tap_context, datagram))
		return;
	if (!datagram->to || sim_path_is_cut(datagram->from, datagram->to))
		return;
	link = sim_link(datagram->from, datagram->to);
	if (sim_draw(sim, link->loss))
		return;
	for (unsigned copies = sim_draw(sim, link->duplicate) ? 2 : 1; copies; copies--) {
		uint64_t most_ns = sim->options.delay_max_ns + link->jitter_ns;

		sim_datagram_inject(
			datagram, link->delay_ns + sim_draw_between(sim, sim->options.delay_min_ns, most_ns));
	}
}

void sim_udp_send(struct sim_socket *socket, struct op *op)
{
	const struct datagram_op *send = container_of(op, struct datagram_op, op);
	struct sim_host *host = socket->process->host;
	struct sockaddr_in to;
	int result = -EAFNOSUPPORT;

	assert(socket->udp.port);
	memcpy(&to, &send->peer, sizeof(to));
	if (to.sin_family == AF_INET) {
		result = (int)send->bytes.iov_len;
		travel(host->sim, &(struct sim_datagram){.from = host,
					  .to = sim_host_find(host, to.sin_addr),
					  .from_port = socket->udp.port,
					  .to_port = ntohs(to.sin_port),
					  .bytes = slice_of(send->bytes.iov_base, send->bytes.iov_len)});
	}
	ring_sim_post(socket->ring, &(struct completion){.op = op, .result = result});
}

void sim_udp_receive(struct sim_socket *socket, struct op *op)
{
	assert(socket->udp.port);
	list_append(&socket->udp.receives, &op->link);
	deliver(socket);
}

void sim_udp_cancel(struct sim_socket *socket, const struct op *op)
{
	list_for_each (waiting, &socket->udp.receives, struct op, link) {
		if (waiting != op)
			continue;
		list_remove(&waiting->link);
		ring_sim_post(socket->ring, &(struct completion){.op = waiting, .result = -ECANCELED});
		return;
	}
}
