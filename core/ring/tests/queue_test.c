/* ring_queue_ns() on both backends, with more sockets ready than a turn takes. Time passes as the test says. */
#include "core/clock.h"
#include "core/ring/tests/backends.h"

#include <setjmp.h>
#include <stdarg.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cmocka.h>

enum { SOCKETS = 1500, TURNS_MAX = 10 * SOCKETS };

#define WORK_NS NS_PER_MS

static struct {
	struct ring *ring;
	struct op ops[SOCKETS];
	int peers[SOCKETS];
	unsigned received, ended;
	uint64_t now_ns;
} world = {.now_ns = NS_PER_S};

uint64_t clock_monotonic_ns(void)
{
	return world.now_ns;
}

static void on_received(struct op *op, int result, uint32_t flags, struct buffer *buffer)
{
	world.received += result > 0;
	world.now_ns += WORK_NS;
	buffer_give(&buffer);
	if (flags & OP_MORE)
		return;
	ring_close_socket(world.ring, op->socket, false);
	world.ended++;
}

static void turn(void)
{
	uint64_t now_ns;

	assert_true(ring_turn(world.ring, 0, &now_ns) >= 0);
}

static void turn_until_all(const unsigned *count)
{
	for (unsigned i = 0; i < TURNS_MAX && *count < SOCKETS; i++)
		turn();
	assert_int_equal(*count, SOCKETS);
	turn();
	turn();
}

static int open_sockets(void **)
{
	const struct ring_options options = {
		.entry_count = 2048, .buffer_count = 2048, .buffer_bytes = 64, .without = masked};
	char why[256] = "";

	world.received = world.ended = 0;
	assert_int_equal(ring_open(&world.ring, &options, why, sizeof(why)), 0);
	assert_int_equal(ring_enable(world.ring), 0);
	for (unsigned i = 0; i < SOCKETS; i++) {
		int ends[2];

		assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
		world.peers[i] = ends[1];
		world.ops[i] = (struct op){.done = on_received};
		ring_receive(world.ring, &world.ops[i], ends[0]);
	}
	for (unsigned i = 0; i < 8; i++)
		turn();
	return 0;
}

static int close_sockets(void **)
{
	for (unsigned i = 0; i < SOCKETS; i++)
		close(world.peers[i]);
	turn_until_all(&world.ended);
	ring_close(world.ring);
	return 0;
}

static void test_an_idle_ring_has_no_queue(void **)
{
	for (unsigned i = 0; i < 3; i++) {
		assert_int_equal(ring_queue_ns(world.ring, world.now_ns), 0);
		turn();
		turn();
		world.now_ns += NS_PER_S;
	}
}

static void test_the_queue_includes_what_is_left_in_the_kernel(void **)
{
	uint64_t queue_ns;

	for (unsigned i = 0; i < SOCKETS; i++)
		assert_int_equal(write(world.peers[i], "x", 1), 1);
	assert_int_equal(ring_queue_ns(world.ring, world.now_ns), 0);
	turn_until_all(&world.received);
	queue_ns = ring_queue_ns(world.ring, world.now_ns);
	assert_in_range(queue_ns, SOCKETS / 3 * WORK_NS, SOCKETS * WORK_NS);
	turn();
	turn();
	assert_int_equal(ring_queue_ns(world.ring, world.now_ns), 0);
}

static int run(const char *name)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_an_idle_ring_has_no_queue, open_sockets, close_sockets),
		cmocka_unit_test_setup_teardown(
			test_the_queue_includes_what_is_left_in_the_kernel, open_sockets, close_sockets),
	};

	return cmocka_run_group_tests_name(name, tests, NULL, NULL);
}

int main(void)
{
	struct rlimit files;

	getrlimit(RLIMIT_NOFILE, &files);
	files.rlim_cur = files.rlim_max;
	setrlimit(RLIMIT_NOFILE, &files);
	return on_each_backend(run);
}
