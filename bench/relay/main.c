/*
 * relay PORT UPSTREAM_PORT: the least that a proxy on one thread can cost. Each client on the loopback gets its own
 * upstream connection, and bytes cross unread. It has multishot receives into provided buffers, registered files, and
 * one io_uring_enter a turn. It is no server: it has no timeouts, and any failure but a broken connection ends it.
 */
#include <err.h>
#include <errno.h>
#include <liburing.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { FILES = 2048, BUFFERS = 2048, BUFFER_BYTES = 65536, GROUP = 1, ENTRIES = 4096, NONE = -1 };
enum operation { ACCEPT, RECEIVE, SEND };

/* One socket. Its descriptor is also its index here and among the registered files. */
struct end {
	int other;
	int first, last; /* the buffers that wait to be sent to it; the first is being sent */
	bool receiving;
};

struct relay {
	struct io_uring ring;
	struct io_uring_buf_ring *provided;
	struct sockaddr_in upstream;
	int listener;
	struct end ends[FILES];
	struct {
		int next;
		unsigned bytes;
	} queued[BUFFERS];
	char buffers[BUFFERS][BUFFER_BYTES];
};

static int need(int result, const char *what)
{
	if (result < 0)
		errx(1, "%s: %s", what, strerror(result == -1 && errno ? errno : -result));
	return result;
}

static struct io_uring_sqe *next_entry(struct relay *r, enum operation operation, int socket)
{
	struct io_uring_sqe *entry;

	while (!(entry = io_uring_get_sqe(&r->ring)))
		need(io_uring_submit(&r->ring), "submit");
	entry->user_data = (uint64_t)socket << 2 | operation;
	return entry;
}

static void provide(struct relay *r, int buffer)
{
	io_uring_buf_ring_add(r->provided, r->buffers[buffer], BUFFER_BYTES, (uint16_t)buffer, BUFFERS - 1, 0);
	io_uring_buf_ring_advance(r->provided, 1);
}

static void start_accept(struct relay *r)
{
	io_uring_prep_multishot_accept(next_entry(r, ACCEPT, 0), r->listener, NULL, NULL, 0);
}

static void start_receive(struct relay *r, int socket)
{
	struct io_uring_sqe *entry = next_entry(r, RECEIVE, socket);

	io_uring_prep_recv_multishot(entry, socket, NULL, 0, 0);
	entry->flags |= IOSQE_BUFFER_SELECT | IOSQE_FIXED_FILE;
	entry->buf_group = GROUP;
}

static void start_send(struct relay *r, int socket)
{
	struct io_uring_sqe *entry = next_entry(r, SEND, socket);
	int buffer = r->ends[socket].first;

	io_uring_prep_send(entry, socket, r->buffers[buffer], r->queued[buffer].bytes, MSG_NOSIGNAL | MSG_WAITALL);
	entry->flags |= IOSQE_FIXED_FILE;
}

static void open_end(struct relay *r, int socket, int other)
{
	if (socket >= FILES)
		errx(1, "more than %d sockets", FILES);
	need(setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)), "TCP_NODELAY");
	need(io_uring_register_files_update(&r->ring, (unsigned)socket, &socket, 1), "register a socket");
	r->ends[socket] = (struct end){.other = other, .first = NONE, .receiving = true};
	start_receive(r, socket);
}

static void close_end(struct relay *r, int socket)
{
	need(io_uring_register_files_update(&r->ring, (unsigned)socket, &(int){NONE}, 1), "unregister a socket");
	close(socket);
}

/* Once a side has ended and its bytes are sent, the other side is ended too. Then both are closed. */
static void finish_pair(struct relay *r, int socket)
{
	int other = r->ends[socket].other;
	const struct end *a = &r->ends[socket], *b = &r->ends[other];

	if ((a->receiving && b->receiving) || a->first != NONE || b->first != NONE)
		return;
	if (a->receiving || b->receiving) {
		shutdown(a->receiving ? socket : other, SHUT_RDWR);
		return;
	}
	close_end(r, socket);
	close_end(r, other);
}

static void on_accept(struct relay *r, const struct io_uring_cqe *done)
{
	int client = need(done->res, "accept"), upstream = need(socket(AF_INET, SOCK_STREAM, 0), "socket");

	need(connect(upstream, (const struct sockaddr *)&r->upstream, sizeof(r->upstream)), "connect");
	open_end(r, client, upstream);
	open_end(r, upstream, client);
	if (!(done->flags & IORING_CQE_F_MORE))
		start_accept(r);
}

static void enqueue(struct relay *r, int socket, int buffer, unsigned bytes)
{
	struct end *end = &r->ends[socket];

	r->queued[buffer].next = NONE;
	r->queued[buffer].bytes = bytes;
	if (end->first == NONE) {
		end->first = buffer;
		start_send(r, socket);
	} else {
		r->queued[end->last].next = buffer;
	}
	end->last = buffer;
}

static void on_receive(struct relay *r, int socket, const struct io_uring_cqe *done)
{
	if (done->res > 0)
		enqueue(r, r->ends[socket].other, (int)(done->flags >> IORING_CQE_BUFFER_SHIFT), (unsigned)done->res);
	if (done->flags & IORING_CQE_F_MORE)
		return;
	if (done->res > 0 || done->res == -ENOBUFS) {
		start_receive(r, socket);
		return;
	}
	r->ends[socket].receiving = false;
	finish_pair(r, socket);
}

/* A send that fails needs nothing more: the socket's receive fails too. */
static void on_send(struct relay *r, int socket)
{
	struct end *end = &r->ends[socket];

	provide(r, end->first);
	end->first = r->queued[end->first].next;
	if (end->first == NONE)
		finish_pair(r, socket);
	else
		start_send(r, socket);
}

static void turn(struct relay *r)
{
	const struct io_uring_cqe *done;
	unsigned head, count = 0;
	int result = io_uring_submit_and_wait(&r->ring, 1);

	if (result != -EINTR)
		need(result, "wait");
	io_uring_for_each_cqe(&r->ring, head, done)
	{
		enum operation operation = done->user_data & 3;
		int socket = (int)(done->user_data >> 2);

		if (operation == ACCEPT)
			on_accept(r, done);
		else if (operation == RECEIVE)
			on_receive(r, socket, done);
		else
			on_send(r, socket);
		count++;
	}
	io_uring_cq_advance(&r->ring, count);
}

static struct sockaddr_in loopback(const char *text)
{
	char *end;
	unsigned long port = strtoul(text, &end, 10);

	if (*end || port == 0 || port > UINT16_MAX)
		errx(2, "expected a port, but got '%s'", text);
	return (struct sockaddr_in){
		.sin_family = AF_INET, .sin_port = htons((uint16_t)port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

static void open_ring(struct relay *r)
{
	int error = 0;

	need(io_uring_queue_init(ENTRIES, &r->ring, IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN),
		"io_uring");
	need(io_uring_register_ring_fd(&r->ring), "register the ring");
	need(io_uring_register_files_sparse(&r->ring, FILES), "register files");
	r->provided = io_uring_setup_buf_ring(&r->ring, BUFFERS, GROUP, 0, &error);
	need(error, "provide buffers");
	for (int i = 0; i < BUFFERS; i++)
		provide(r, i);
}

int main(int argc, char **argv)
{
	static struct relay relay;
	struct sockaddr_in address;

	if (argc != 3)
		errx(2, "usage: relay PORT UPSTREAM_PORT");
	address = loopback(argv[1]);
	relay.upstream = loopback(argv[2]);
	relay.listener = need(socket(AF_INET, SOCK_STREAM, 0), "socket");
	need(bind(relay.listener, (const struct sockaddr *)&address, sizeof(address)), "bind");
	need(listen(relay.listener, FILES), "listen");
	open_ring(&relay);
	start_accept(&relay);
	for (;;)
		turn(&relay);
}
