/* Both ends of a loopback connection have their options, whether or not the kernel sets them through the ring. */
#include "core/ring/ring.h"
#include "core/tests/turns.h"

#include <netinet/tcp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <unistd.h>

#include <cmocka.h>

static int option_of(int socket, int level, int name)
{
	int value = -1;
	socklen_t bytes = sizeof(value);

	assert_int_equal(getsockopt(socket, level, name, &value, &bytes), 0);
	return value;
}

static void assert_options_and_close(int socket)
{
	assert_int_equal(option_of(socket, IPPROTO_TCP, TCP_NODELAY), 1);
	assert_int_equal(option_of(socket, SOL_SOCKET, SO_KEEPALIVE), 1);
	assert_int_equal(option_of(socket, IPPROTO_TCP, TCP_KEEPIDLE), 60);
	assert_int_equal(
		option_of(socket, IPPROTO_TCP, TCP_KEEPINTVL) * option_of(socket, IPPROTO_TCP, TCP_KEEPCNT), 60);
	close(socket);
}

static void on_connected(struct op *, int result, uint32_t, struct buffer *)
{
	assert_int_equal(result, 0);
}

static void check_both_ends(uint32_t without)
{
	const struct ring_options options = {
		.entry_count = 2, .buffer_count = 8, .buffer_bytes = 2048, .without = without};
	struct sockaddr_storage address = {0};
	socklen_t bytes = sizeof(address);
	struct op connecting = {.done = on_connected};
	struct ring *ring;
	char why[256] = "";
	uint64_t now_ns;
	int listener;

	assert_int_equal(ring_open(&ring, &options, why, sizeof(why)), 0);
	assert_int_equal(ring_enable(ring), 0);
	*(struct sockaddr_in *)&address =
		(struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	listener = ring_listen(ring, &address, 1, false);
	assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &bytes), 0);
	ring_connect(ring, &connecting, (const struct sockaddr *)&address, bytes);
	turn_until(ring_turn(ring, turn_end_ns(turns), &now_ns), !connecting.in_flight);
	assert_options_and_close(accept(listener, NULL, NULL));
	assert_options_and_close(connecting.socket);
	close(listener);
	ring_close(ring);
}

static void test_with_all_that_the_kernel_offers(void **)
{
	check_both_ends(0);
}

static void test_as_on_linux_6_1(void **)
{
	check_both_ends(RING_NO_SQARRAY | RING_SOCKET_OPTIONS | RING_RECEIVE_LIMIT);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_with_all_that_the_kernel_offers),
		cmocka_unit_test(test_as_on_linux_6_1),
	};

	return cmocka_run_group_tests_name("tcp_options", tests, NULL, NULL);
}
