/* The count of connections by address: with more addresses than the table starts with, and from several threads. */
#include "proto/http/server_peers.h"

#include <errno.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

enum { ADDRESSES = 60000, MOST = 3, THREADS = 4 };

struct race {
	struct peers *peers;
	atomic_uint admitted[ADDRESSES];
};

static struct peer numbered(uint32_t number)
{
	struct peer peer = {.family = AF_INET};

	memcpy(peer.address, &number, sizeof(number));
	return peer;
}

static void *connect_each(void *user)
{
	struct race *race = user;

	for (uint32_t i = 0; i < ADDRESSES; i++) {
		struct peer peer = numbered(i);

		atomic_fetch_add(&race->admitted[i], peers_add(race->peers, &peer, MOST) == 0);
	}
	return NULL;
}

static void *come_and_go(void *user)
{
	struct race *race = user;
	struct peer peer = numbered(0);

	for (unsigned i = 0; i < ADDRESSES; i++)
		if (peers_add(race->peers, &peer, MOST) == 0)
			peers_remove(race->peers, &peer);
	return NULL;
}

static void run_threads(void *(*run)(void *user), struct race *race)
{
	pthread_t threads[THREADS];

	for (unsigned i = 0; i < THREADS; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, run, race), 0);
	for (unsigned i = 0; i < THREADS; i++)
		assert_int_equal(pthread_join(threads[i], NULL), 0);
}

static void each_address_gets_exactly_its_share(void **)
{
	static struct race race;

	race.peers = peers_open(1);
	assert_non_null(race.peers);
	run_threads(come_and_go, &race);
	run_threads(connect_each, &race);
	for (uint32_t i = 0; i < ADDRESSES; i++) {
		struct peer peer = numbered(i);

		assert_int_equal(atomic_load(&race.admitted[i]), MOST);
		peers_remove(race.peers, &peer);
		assert_int_equal(peers_add(race.peers, &peer, MOST), 0);
		assert_int_equal(peers_add(race.peers, &peer, MOST), -EUSERS);
	}
	peers_close(race.peers);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(each_address_gets_exactly_its_share)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
