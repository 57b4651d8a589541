/* The table of conversations' credentials, beside an application whose short calls never come again. */
#include "route/routing/deployments/sticky.h"

#include "core/rand.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { SEED = 20270102, CONVERSATIONS = 1000 };

static struct sticky_table table;
static struct rand generator;

static void make_short_calls(unsigned count)
{
	while (count--)
		sticky_remember(&table, rand_u64(&generator), UINT32_MAX);
}

static void short_calls_take_no_conversations_credential(void **)
{
	uint64_t conversations[CONVERSATIONS];

	for (uint32_t i = 0; i < CONVERSATIONS; i++) {
		conversations[i] = rand_u64(&generator);
		assert_int_equal(sticky_recall(&table, conversations[i]), 0);
		sticky_remember(&table, conversations[i], 1);
		make_short_calls(600);
		assert_int_equal(sticky_recall(&table, conversations[i]), 1);
		sticky_remember(&table, conversations[i], 2 + i);
	}
	make_short_calls(10 * STICKY_SLOTS);
	for (uint32_t i = 0; i < CONVERSATIONS; i++)
		assert_int_equal(sticky_recall(&table, conversations[i]), 2 + i);
}

static void ended_conversations_give_way_to_one_that_goes_on(void **)
{
	const uint64_t lasting = rand_u64(&generator);

	for (uint32_t i = 1; i < 100; i++) {
		const uint64_t of_same_set = lasting + ((uint64_t)i << 32);

		sticky_remember(&table, lasting, i);
		sticky_remember(&table, of_same_set, 1000);
		sticky_remember(&table, of_same_set, 1001);
		assert_int_equal(sticky_recall(&table, lasting), i);
		assert_int_equal(sticky_recall(&table, of_same_set), 1001);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(short_calls_take_no_conversations_credential),
		cmocka_unit_test(ended_conversations_give_way_to_one_that_goes_on),
	};

	print_message("seed %d\n", SEED);
	rand_seed(&generator, SEED);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
