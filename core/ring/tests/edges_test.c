/*
 * What an edge-triggered ring can get wrong, on both backends: sockets that other rings share, as in an upgrade, and
 * bytes or room that come without a further event.
 */
#include "core/ring/datagram.h"
#include "core/ring/tests/backends.h"
#include "core/tests/turns.h"

#include <arpa/inet.h>
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

enum { CLIENTS = 40, DATAGRAMS = 8 };

struct side {
	struct ring *ring;
	struct accepting accepting;
	struct op op;
	unsigned accepted, received_bytes;
	int result;
};

static void on_accepted(struct op *op, int result, uint32_t flags, struct buffer *)
{
	struct side *side = container_of(op, struct side, accepting.op);

	if (!(flags & OP_MORE)) {
		assert_int_equal(result, -ECANCELED);
		return;
	}
	side->accepted++;
	close(result);
}

static void on_done(struct op *op, int result, uint32_t, struct buffer *buffer)
{
	struct side *side = container_of(op, struct side, op);

	side->result = result;
	side->received_bytes += buffer ? buffer->used_bytes : 0;
	buffer_give(&buffer);
}

static void open_side(struct side *side, uint32_t without)
{
	const struct ring_options options = {
		.entry_count = 64, .buffer_count = 8, .buffer_bytes = 512, .without = without};
	char why[256] = "";

	*side = (struct side){.accepting.op.done = on_accepted, .op.done = on_done};
	assert_int_equal(ring_open(&side->ring, &options, why, sizeof(why)), 0);
	assert_int_equal(ring_enable(side->ring), 0);
}

static void turn(struct side *side, unsigned turns)
{
	uint64_t now_ns;

	assert_true(ring_turn(side->ring, turn_end_ns(turns), &now_ns) >= 0);
}

static void cancel(struct side *side, struct op *op)
{
	ring_cancel(side->ring, op);
	turn_until(turn(side, turns), !op->in_flight);
}

static void close_side(struct side *side, int socket)
{
	ring_close_socket(side->ring, socket, false);
	turn(side, 0);
	ring_close(side->ring);
}

static struct sockaddr_storage loopback(void)
{
	struct sockaddr_storage address = {0};

	*(struct sockaddr_in *)&address =
		(struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	return address;
}

static int connect_to(int bound, int type)
{
	struct sockaddr_storage address;
	socklen_t bytes = sizeof(address);
	int client = socket(AF_INET, type, 0);

	assert_int_equal(getsockname(bound, (struct sockaddr *)&address, &bytes), 0);
	assert_int_equal(connect(client, (struct sockaddr *)&address, bytes), 0);
	return client;
}

/* Neither ring blocks on a connection that the other has taken, and each goes on alone when the other stops. */
static void test_a_listener_is_shared_with_a_ring_on_epoll(void **)
{
	struct sockaddr_storage address = loopback();
	struct side sides[2];
	int listeners[2] = {ring_listen(NULL, &address, CLIENTS, true)};
	unsigned count = 0;

	listeners[1] = dup(listeners[0]);
	for (unsigned i = 0; i < 2; i++) {
		open_side(&sides[i], i ? RING_IO_URING : masked);
		ring_accept(sides[i].ring, &sides[i].accepting, listeners[i]);
	}
	while (count < CLIENTS) {
		close(connect_to(listeners[0], SOCK_STREAM));
		count++;
		turn_until(turn(&sides[(count + turns) % 2], turns), sides[0].accepted + sides[1].accepted == count);
	}
	for (unsigned i = 0; i < 2; i++) {
		cancel(&sides[i], &sides[i].accepting.op);
		close(connect_to(listeners[0], SOCK_STREAM));
		count++;
		turn_until(turn(&sides[1 - i], turns), sides[0].accepted + sides[1].accepted == count);
		ring_accept(sides[i].ring, &sides[i].accepting, listeners[i]);
	}
	for (unsigned i = 0; i < 2; i++) {
		cancel(&sides[i], &sides[i].accepting.op);
		close_side(&sides[i], listeners[i]);
	}
}

static void test_rings_of_both_backends_wake_each_other(void **)
{
	struct side sides[2];
	uint64_t now_ns;

	open_side(&sides[0], masked);
	open_side(&sides[1], RING_IO_URING);
	for (unsigned i = 0; i < 6; i++) {
		ring_wake(sides[i % 2].ring, sides[1 - i % 2].ring);
		assert_true(ring_turn(sides[i % 2].ring, UINT64_MAX, &now_ns) >= 0);
	}
	ring_close(sides[0].ring);
	ring_close(sides[1].ring);
}

/* The bytes may be the next request of a client whose last one the waker has just settled. */
static void test_a_wake_up_goes_before_later_bytes(void **)
{
	struct side side;
	int ends[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
	open_side(&side, RING_IO_URING);
	ring_receive(side.ring, &side.op, ends[0]);
	ring_wake(side.ring, NULL);
	assert_int_equal(write(ends[1], "x", 1), 1);
	turn(&side, 0);
	assert_int_equal(side.received_bytes, 0);
	ring_wake(side.ring, NULL); /* further wake-ups do not keep them waiting */
	turn(&side, 0);
	assert_int_equal(side.received_bytes, 1);
	cancel(&side, &side.op);
	close_side(&side, ends[0]);
	close(ends[1]);
}

static void on_datagram(struct op *, int result, uint32_t, struct buffer *)
{
	assert_int_equal(result, 1);
}

/* One event stands for all datagrams that have queued up. The same descriptor number then serves the socket anew. */
static void test_queued_datagrams_all_arrive(void **)
{
	struct sockaddr_storage address = loopback();
	char byte;
	struct datagram_op datagram = {.op.done = on_datagram, .bytes = {&byte, 1}};
	int bound = ring_bind_datagrams(NULL, &address), client = connect_to(bound, SOCK_DGRAM);
	struct side side;

	open_side(&side, masked);
	for (unsigned round = 0; round < 2; round++) {
		int copy = dup(bound);

		for (char i = 0; i < DATAGRAMS; i++)
			assert_int_equal(write(client, &i, 1), 1);
		for (char i = 0; i < DATAGRAMS; i++) {
			ring_receive_datagram(side.ring, &datagram, copy);
			turn_until(turn(&side, turns), !datagram.op.in_flight);
			assert_int_equal(byte, i);
		}
		ring_close_socket(side.ring, copy, false);
		turn(&side, 0);
	}
	close(client);
	close_side(&side, bound);
}

/* A read stops at TCP's urgent mark, although more bytes lie behind it. */
static void test_bytes_behind_urgent_data_arrive(void **)
{
	struct sockaddr_storage address = loopback();
	int listener = ring_listen(NULL, &address, 1, false), client = connect_to(listener, SOCK_STREAM);
	int server = accept(listener, NULL, NULL);
	struct side side;

	open_side(&side, RING_IO_URING); /* on io_uring, the kernel decides whether to read on */
	assert_int_equal(send(client, "ab!", 3, MSG_OOB), 3);
	assert_int_equal(send(client, "cd", 2, 0), 2);
	ring_receive(side.ring, &side.op, server);
	turn_until(turn(&side, turns), side.received_bytes == 4);
	cancel(&side, &side.op);
	close_side(&side, server);
	close(client);
	close(listener);
}

/* A retired process relays its connections to a Unix socket, whose queue can be full for a moment. */
static void test_a_connect_waits_for_room_in_a_unix_listener(void **)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	socklen_t bytes = sizeof(address);
	int listener = socket(AF_UNIX, SOCK_STREAM, 0), first = socket(AF_UNIX, SOCK_STREAM, 0);
	struct side side;
	uint64_t now_ns;

	assert_int_equal(bind(listener, (struct sockaddr *)&address, sizeof(sa_family_t)), 0); /* the kernel names it */
	assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &bytes), 0);
	assert_int_equal(listen(listener, 0), 0);
	assert_int_equal(connect(first, (struct sockaddr *)&address, bytes), 0);
	open_side(&side, masked);
	ring_connect(side.ring, &side.op, (struct sockaddr *)&address, bytes);
	for (unsigned i = 0; i < 3; i++)
		turn(&side, 0);
	if (masked) /* no event announces the room, so the ring must not sleep for long */
		assert_int_equal(ring_turn(side.ring, UINT64_MAX, &now_ns), 0);
	assert_true(side.op.in_flight);
	close(accept(listener, NULL, NULL));
	while (side.op.in_flight)
		assert_true(ring_turn(side.ring, UINT64_MAX, &now_ns) >= 0);
	assert_int_equal(side.result, 0);
	close_side(&side, side.op.socket);
	close(first);
	close(listener);
}

static int run(const char *name)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_listener_is_shared_with_a_ring_on_epoll),
		cmocka_unit_test(test_rings_of_both_backends_wake_each_other),
		cmocka_unit_test(test_a_wake_up_goes_before_later_bytes),
		cmocka_unit_test(test_queued_datagrams_all_arrive),
		cmocka_unit_test(test_bytes_behind_urgent_data_arrive),
		cmocka_unit_test(test_a_connect_waits_for_room_in_a_unix_listener),
	};

	return cmocka_run_group_tests_name(name, tests, NULL, NULL);
}

int main(void)
{
	return on_each_backend(run);
}
