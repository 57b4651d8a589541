/* An idle ring is not in iowait, and still wakes for everything: with the kernel's flag for that, without it, and on
 * epoll. */
#include "core/clock.h"
#include "core/shard.h"

#include <limits.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

enum {
	IDLE_SHARDS = 48,
	ROUNDS = 60,
	PAUSE_US_MAX = 25000, /* a ring changes its way of waiting after 10 ms */
	TIMEOUT_S = 60,
};

static uint32_t with_all_features = 0, with_no_feature = ~(uint32_t)RING_IO_URING, on_epoll = RING_IO_URING;
static uint64_t seed;
static sem_t woken;

static void start(struct shard *shard, uint32_t without, void (*on_start)(struct shard *shard))
{
	const struct shard_options options = {.name = "test",
		.cpu = -1,
		.ring = {.entry_count = 8, .buffer_count = 4, .buffer_bytes = 64, .without = without},
		.on_start = on_start};
	char why[256] = "";

	if (shard_open(shard, &options, why, sizeof(why)) < 0)
		fail_msg("%s", why);
	assert_int_equal(shard_start(shard), 0);
}

static void stop(struct shard *shard)
{
	shard_stop(shard);
	shard_join(shard);
	shard_close(shard);
}

/* The kernel counts them only for the whole machine. */
static unsigned long threads_in_iowait(void)
{
	FILE *file = fopen("/proc/stat", "r");
	unsigned long count = ULONG_MAX;
	char line[4096];

	assert_non_null(file);
	while (fgets(line, sizeof(line), file) && sscanf(line, "procs_blocked %lu", &count) != 1)
		continue;
	fclose(file);
	return count;
}

static void test_idle_rings_are_not_in_iowait(void **state)
{
	struct shard *shards = calloc(IDLE_SHARDS, sizeof(*shards));
	unsigned long blocked;
	unsigned samples = 0;

	for (unsigned i = 0; i < IDLE_SHARDS; i++)
		start(&shards[i], *(uint32_t *)*state, NULL);
	do
		usleep(200000);
	while ((blocked = threads_in_iowait()) >= IDLE_SHARDS / 2 && ++samples < 50);
	for (unsigned i = 0; i < IDLE_SHARDS; i++)
		stop(&shards[i]);
	free(shards);
	assert_in_range(blocked, 0, IDLE_SHARDS / 2 - 1);
}

/* ---- The test's thread wakes `first`, whose ring wakes `second`, whose socket then gets a byte. ---- */

static struct shard first, second;
static struct letter to_first, to_second;
static struct timer timer;
static struct op receive;
static int sockets[2];

static void on_timer(struct timer *)
{
	shard_post(&second, &to_second, &first);
}

static void on_first(struct letter *)
{
	timer_arm(&first.timers, &timer, shard_now_ns(&first) + rand_below(&first.rand, PAUSE_US_MAX) * NS_PER_US);
}

static void on_second(struct letter *)
{
	sem_post(&woken);
}

static void on_received(struct op *, int, uint32_t, struct buffer *buffer)
{
	if (buffer)
		buffer_give(&buffer);
	sem_post(&woken);
}

static void start_receiving(struct shard *shard)
{
	ring_receive(shard->ring, &receive, sockets[0]);
}

static void await_wake(void)
{
	struct timespec until;

	clock_gettime(CLOCK_REALTIME, &until);
	until.tv_sec += TIMEOUT_S;
	assert_int_equal(sem_timedwait(&woken, &until), 0);
}

static void test_threads_timers_rings_and_sockets_wake_a_ring(void **state)
{
	struct rand rand;

	rand_seed(&rand, seed);
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, sockets), 0);
	to_first.open = on_first;
	to_second.open = on_second;
	receive.done = on_received;
	timer_init(&timer, on_timer);
	start(&first, *(uint32_t *)*state, NULL);
	start(&second, *(uint32_t *)*state, start_receiving);
	for (unsigned round = 0; round < ROUNDS; round++) {
		usleep((useconds_t)rand_below(&rand, PAUSE_US_MAX));
		if (round % 2)
			shard_post(&first, &to_first, NULL);
		else
			assert_int_equal(write(sockets[1], "x", 1), 1);
		await_wake();
	}
	close(sockets[1]);
	await_wake();
	stop(&first);
	stop(&second);
	close(sockets[0]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_prestate(test_idle_rings_are_not_in_iowait, &with_all_features),
		cmocka_unit_test_prestate(test_idle_rings_are_not_in_iowait, &with_no_feature),
		cmocka_unit_test_prestate(test_threads_timers_rings_and_sockets_wake_a_ring, &with_all_features),
		cmocka_unit_test_prestate(test_threads_timers_rings_and_sockets_wake_a_ring, &with_no_feature),
		cmocka_unit_test_prestate(test_threads_timers_rings_and_sockets_wake_a_ring, &on_epoll),
	};

	seed = getenv("SEED") ? strtoull(getenv("SEED"), NULL, 10) : 1;
	printf("seed %llu\n", (unsigned long long)seed);
	sem_init(&woken, 0, 0);
	return cmocka_run_group_tests_name("ring_wait", tests, NULL, NULL);
}
