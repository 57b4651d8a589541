/*
 * A model of a shard in virtual time: it takes the calls in their order. Serving one takes
 * SERVE_NS and refusing one REFUSE_NS. Calls arrive at random, whatever became of the earlier ones.
 */
#include "route/serve/call/overload.h"

#include "core/clock.h"
#include "core/rand.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/param.h>
#include <cmocka.h>

#define LATE_NS (50 * NS_PER_MS)

enum { SEED = 1, SERVE_NS = 500000, REFUSE_NS = 25000, CAPACITY = 2000, KEYS_MAX = 2001 };

struct load {
	unsigned seconds;
	unsigned flood_per_s;              /* of key 0 */
	unsigned others_per_s, other_keys; /* of the other keys together */
	uint64_t pause_every_ns, pause_ns; /* the thread loses its processor */
};

struct outcome {
	unsigned sent[KEYS_MAX], served[KEYS_MAX];
	unsigned all_served, refused, refused_late; /* after more than 10 ms */
};

static struct model {
	struct overload overload;
	struct rand rand;
	uint64_t now_ns, arrival_ns, paused_ns;
	struct outcome outcome; /* of the last run */
} shard;

static int start(void **)
{
	shard = (struct model){.now_ns = NS_PER_S, .arrival_ns = NS_PER_S};
	rand_seed(&shard.rand, SEED);
	return 0;
}

static void take_call(const struct load *load)
{
	unsigned per_s = load->flood_per_s + load->others_per_s, key = 0;
	char id[16];
	struct overload_arrival arrival = {
		shard.now_ns, shard.now_ns - shard.arrival_ns, .key_id = id, .body_bytes = 120000};
	bool admitted;

	if (rand_below(&shard.rand, per_s) >= load->flood_per_s)
		key = 1 + (unsigned)rand_below(&shard.rand, load->other_keys);
	snprintf(id, sizeof(id), "vk_%u", key);
	admitted = overload_admits(&shard.overload, &arrival, LATE_NS);
	shard.now_ns += admitted ? SERVE_NS : REFUSE_NS;
	shard.outcome.sent[key]++;
	shard.outcome.served[key] += admitted;
	shard.outcome.all_served += admitted;
	shard.outcome.refused += !admitted;
	shard.outcome.refused_late += !admitted && shard.now_ns - shard.arrival_ns > 10 * NS_PER_MS;
	shard.arrival_ns += rand_below(&shard.rand, 2 * NS_PER_S / per_s);
	if (load->pause_ns && shard.now_ns - shard.paused_ns >= load->pause_every_ns)
		shard.paused_ns = shard.now_ns += load->pause_ns;
}

static const struct outcome *run(struct load load)
{
	uint64_t end_ns = shard.now_ns + load.seconds * NS_PER_S;

	shard.outcome = (struct outcome){0};
	while (shard.now_ns < end_ns) {
		shard.now_ns = MAX(shard.now_ns, shard.arrival_ns);
		take_call(&load);
	}
	return &shard.outcome;
}

static void a_shard_just_below_its_capacity_refuses_nothing(void **)
{
	assert_int_equal(run((struct load){.seconds = 60, CAPACITY * 98 / 100})->refused, 0);
}

static void a_burst_is_served_late(void **)
{
	shard.arrival_ns -= NS_PER_S / 4; /* 400 calls wait already */
	assert_int_equal(run((struct load){.seconds = 5, CAPACITY * 70 / 100})->refused, 0);
}

static void a_shard_that_loses_its_processor_refuses_nothing(void **)
{
	const struct load once = {20, CAPACITY / 2, .pause_every_ns = 3 * NS_PER_S, .pause_ns = 400 * NS_PER_MS};
	const struct load often = {20, CAPACITY / 40, .pause_every_ns = 3 * NS_PER_MS, .pause_ns = LATE_NS / 2};

	assert_int_equal(run(once)->refused, 0);
	assert_int_equal(run(often)->refused, 0);
}

/* The first seconds find the overload and clear the queue that has grown meanwhile. */
static const struct outcome *run_at_three_times(unsigned others_per_s, unsigned other_keys)
{
	const struct outcome *outcome;

	run((struct load){.seconds = 4, 3 * CAPACITY - others_per_s, others_per_s, other_keys});
	outcome = run((struct load){.seconds = 10, 3 * CAPACITY - others_per_s, others_per_s, other_keys});
	assert_in_range(outcome->all_served, 10 * CAPACITY * 80 / 100, 10 * CAPACITY);
	return outcome;
}

static void one_key_gets_most_of_the_capacity_and_prompt_refusals(void **)
{
	const struct outcome *outcome = run_at_three_times(0, 0);

	assert_int_equal(outcome->refused_late, 0);
}

static void a_flooding_key_leaves_modest_keys_their_calls(void **)
{
	const struct outcome *outcome = run_at_three_times(CAPACITY / 2, 20);

	for (unsigned key = 1; key <= 20; key++)
		assert_in_range(outcome->served[key], outcome->sent[key] * 0.99, outcome->sent[key]);
	assert_in_range(outcome->refused_late, 0, outcome->refused / 100);
}

static void the_queue_stays_short_when_all_keys_are_alike(void **)
{
	run_at_three_times(3 * CAPACITY, KEYS_MAX - 1);
	assert_true(shard.arrival_ns + 5 * LATE_NS > shard.now_ns);
}

static void shedding_ends_with_the_overload(void **)
{
	run_at_three_times(0, 0);
	run((struct load){.seconds = 2, CAPACITY * 90 / 100});
	assert_false(shard.overload.shedding);
	run_at_three_times(0, 0);
	shard.arrival_ns += NS_PER_S;
	assert_int_equal(run((struct load){.seconds = 2, CAPACITY * 98 / 100})->refused, 0);
}

static void bursts_that_leave_the_shard_idle_end_the_shedding(void **)
{
	const struct load burst = {.flood_per_s = CAPACITY};

	run_at_three_times(0, 0);
	for (unsigned i = 0; i < 40; i++) {
		uint64_t burst_ns = shard.now_ns += 40 * NS_PER_MS;

		for (unsigned call = 0; call < 20; call++) {
			shard.arrival_ns = burst_ns;
			take_call(&burst);
		}
	}
	assert_false(shard.overload.shedding);
}

static void a_large_late_delay_ends_the_refusals_at_once(void **)
{
	struct overload_arrival arrival = {.offloaded = 1000, .key_id = "vk_0"};

	run_at_three_times(0, 0);
	arrival.now_ns = shard.now_ns;
	assert_false(overload_admits(&shard.overload, &arrival, LATE_NS));
	assert_true(overload_admits(&shard.overload, &arrival, 3600 * NS_PER_S));
}

static void a_long_queue_of_offloaded_jobs_is_an_overload(void **)
{
	struct overload_arrival arrival = {.now_ns = NS_PER_S, .offloaded = 300, .key_id = "vk_0"};

	while (overload_admits(&shard.overload, &arrival, LATE_NS) && arrival.now_ns < 5 * NS_PER_S)
		arrival.now_ns += NS_PER_MS;
	assert_in_range(arrival.now_ns, 2 * NS_PER_S, 2 * NS_PER_S + 10 * NS_PER_MS);
	arrival.offloaded = 1;
	assert_true(overload_admits(&shard.overload, &arrival, LATE_NS));
}

/* Otherwise the queue stays at the bound on bodies, which refuses all keys of a workspace alike. */
static void a_shorter_queue_is_an_overload_if_a_workspace_is_crowded(void **)
{
	struct overload_arrival arrival = {.now_ns = NS_PER_S, .offloaded = 100, .key_id = "vk_0"};

	for (; arrival.now_ns < 3 * NS_PER_S; arrival.now_ns += NS_PER_MS)
		assert_true(overload_admits(&shard.overload, &arrival, LATE_NS));
	arrival.crowded = true;
	arrival.offloaded = 10; /* slow uploads crowd it too */
	for (; arrival.now_ns < 5 * NS_PER_S; arrival.now_ns += NS_PER_MS)
		assert_true(overload_admits(&shard.overload, &arrival, LATE_NS));
	arrival.offloaded = 100;
	while (overload_admits(&shard.overload, &arrival, LATE_NS) && arrival.now_ns < 9 * NS_PER_S)
		arrival.now_ns += NS_PER_MS;
	assert_in_range(arrival.now_ns, 5250 * NS_PER_MS, 5260 * NS_PER_MS);
	arrival.crowded = false; /* another workspace, until it is late itself */
	assert_true(overload_admits(&shard.overload, &arrival, LATE_NS));
	arrival.offloaded = 300;
	assert_false(overload_admits(&shard.overload, &arrival, LATE_NS));
	arrival.offloaded = 100;
	assert_false(overload_admits(&shard.overload, &arrival, LATE_NS));
}

static void a_few_calls_of_a_crowded_workspace_are_no_flood(void **)
{
	struct overload_arrival arrival = {.now_ns = NS_PER_S, .offloaded = 100, .key_id = "vk_0", .crowded = true};

	for (; arrival.now_ns < 5 * NS_PER_S; arrival.now_ns += 10 * NS_PER_MS)
		assert_true(overload_admits(&shard.overload, &arrival, LATE_NS));
}

static void a_key_that_overtakes_postponed_work_is_modest(void **)
{
	struct overload_arrival arrival = {.now_ns = NS_PER_S, .queue_ns = 2 * LATE_NS, .key_id = "vk_0"};

	while (overload_admits(&shard.overload, &arrival, LATE_NS))
		arrival.now_ns += NS_PER_MS;
	arrival.overtakes = true;
	assert_true(overload_admits(&shard.overload, &arrival, LATE_NS));
	arrival.queue_ns = 5 * LATE_NS;
	assert_false(overload_admits(&shard.overload, &arrival, LATE_NS));
}

/* Twenty keys ask for a call each, and the held flood for only ten. */
static void a_held_key_stays_heavy_and_the_others_modest(void **)
{
	char id[16];
	struct overload_arrival arrival = {.now_ns = NS_PER_S, .key_id = id};

	shard.overload = (struct overload){.shedding = true, .period_end_ns = UINT64_MAX};
	for (unsigned call = 0; call < 300; call++) {
		arrival.held = call % 30 < 10;
		snprintf(id, sizeof(id), "vk_%u", arrival.held ? 0 : call % 30);
		overload_admits(&shard.overload, &arrival, LATE_NS);
		assert_true(call < 60 || shard.overload.was_modest == !arrival.held);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(a_shard_just_below_its_capacity_refuses_nothing, start),
		cmocka_unit_test_setup(a_burst_is_served_late, start),
		cmocka_unit_test_setup(a_shard_that_loses_its_processor_refuses_nothing, start),
		cmocka_unit_test_setup(one_key_gets_most_of_the_capacity_and_prompt_refusals, start),
		cmocka_unit_test_setup(a_flooding_key_leaves_modest_keys_their_calls, start),
		cmocka_unit_test_setup(the_queue_stays_short_when_all_keys_are_alike, start),
		cmocka_unit_test_setup(shedding_ends_with_the_overload, start),
		cmocka_unit_test_setup(bursts_that_leave_the_shard_idle_end_the_shedding, start),
		cmocka_unit_test_setup(a_large_late_delay_ends_the_refusals_at_once, start),
		cmocka_unit_test_setup(a_long_queue_of_offloaded_jobs_is_an_overload, start),
		cmocka_unit_test_setup(a_shorter_queue_is_an_overload_if_a_workspace_is_crowded, start),
		cmocka_unit_test_setup(a_few_calls_of_a_crowded_workspace_are_no_flood, start),
		cmocka_unit_test_setup(a_held_key_stays_heavy_and_the_others_modest, start),
		cmocka_unit_test_setup(a_key_that_overtakes_postponed_work_is_modest, start),
	};

	printf("seed %d\n", SEED);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
