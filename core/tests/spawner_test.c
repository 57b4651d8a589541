/* Threads that start on demand: no letter is lost, whoever asks first (threads; a lost wake-up hangs). */
#include "core/shard_pause.h"
#include "core/spawner.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { SENDERS = 3, ROUNDS = 20 };

struct note {
	struct letter letter;
	pthread_t sender;
};

static struct world {
	struct spawner spawner;
	struct shard service, other;
	atomic_uint starts;
	sem_t opened;
	struct note notes[SENDERS];
} world;

static void count_start(struct shard *shard)
{
	world.starts += shard == &world.service;
}

static void open_note(struct letter *)
{
	sem_post(&world.opened);
}

static void open_world(void)
{
	const struct shard_options options = {.name = "service",
		.cpu = -1,
		.ring = {.entry_count = 8, .buffer_count = 2, .buffer_bytes = 256},
		.on_start = count_start};
	char why[256];

	world = (struct world){0};
	sem_init(&world.opened, 0, 0);
	for (unsigned i = 0; i < SENDERS; i++)
		world.notes[i].letter.open = open_note;
	assert_int_equal(spawner_open(&world.spawner, NULL, 0, why, sizeof(why)), 0);
	assert_int_equal(shard_open(&world.service, &options, why, sizeof(why)), 0);
	assert_int_equal(shard_open(&world.other, &options, why, sizeof(why)), 0);
	spawner_defer(&world.spawner, &world.service);
	spawner_defer(&world.spawner, &world.other);
}

static void close_world(void)
{
	spawner_stop(&world.spawner);
	shard_stop(&world.other);
	shard_join(&world.other);
	shard_stop(&world.service);
	shard_join(&world.service);
	assert_int_equal(world.starts, 1);
	shard_close(&world.other);
	shard_close(&world.service);
	spawner_close(&world.spawner);
}

static void do_nothing(void *)
{
}

static void post_from_other(void *note)
{
	shard_post(&world.service, &((struct note *)note)->letter, &world.other);
}

static void only_a_letter_starts_a_thread(void **)
{
	open_world();
	shard_call(&world.other, do_nothing, NULL);
	shard_call(&world.spawner.shard, do_nothing, NULL);
	assert_false(world.service.running);
	shard_call(&world.other, post_from_other, &world.notes[0]);
	sem_wait(&world.opened);
	close_world();
}

static void *post(void *note)
{
	shard_post(&world.service, &((struct note *)note)->letter, NULL);
	return NULL;
}

static void senders_race_each_other_and_the_stop(void **)
{
	for (unsigned round = 0; round < ROUNDS; round++) {
		int opened;

		open_world();
		for (unsigned i = 0; i < SENDERS; i++)
			assert_int_equal(pthread_create(&world.notes[i].sender, NULL, post, &world.notes[i]), 0);
		if (round % 2)
			spawner_stop(&world.spawner);
		for (unsigned i = 0; i < SENDERS; i++)
			pthread_join(world.notes[i].sender, NULL);
		close_world();
		sem_getvalue(&world.opened, &opened);
		assert_int_equal(opened, SENDERS);
	}
}

/* No address space has room for such a stack. */
static void a_thread_that_cannot_be_made_is_tried_again(void **)
{
	pthread_attr_t usual, huge;

	open_world();
	pthread_getattr_default_np(&usual);
	pthread_attr_init(&huge);
	pthread_attr_setstacksize(&huge, SIZE_MAX / 4);
	assert_int_equal(pthread_setattr_default_np(&huge), 0);
	post(&world.notes[0]);
	shard_call(&world.spawner.shard, do_nothing, NULL);
	assert_int_equal(world.starts, 0);
	pthread_setattr_default_np(&usual);
	sem_wait(&world.opened);
	close_world();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_letter_starts_a_thread),
		cmocka_unit_test(senders_race_each_other_and_the_stop),
		cmocka_unit_test(a_thread_that_cannot_be_made_is_tried_again),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
