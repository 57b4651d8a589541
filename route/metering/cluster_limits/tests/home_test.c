/* A home and one other node, in the cases that fuzz/cluster/quotas.c does not reach. */
#include "route/metering/cluster_limits/node_internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first. */
#include <cmocka.h>

enum { QUEUE_MAX = 2048 };

static struct {
	struct quota_node *nodes[3]; /* by id */
	uint64_t now_ns, home;
	uint32_t generation;
	bool cut;
	unsigned named_restores, queued;
	struct message {
		uint64_t to;
		uint8_t type;
		size_t size;
		char body[QUOTA_MESSAGE_BYTES];
	} queue[QUEUE_MAX];
} world;

static struct limit_time host_time(void *)
{
	return (struct limit_time){world.now_ns, world.now_ns};
}

static const struct cluster_settings *host_settings(void *)
{
	static const struct cluster_settings settings = {.lease_wait_ms = 300, .limits_cut_off = CLUSTER_DENY};

	return &settings;
}

static uint64_t host_home_of(void *, uint64_t, uint32_t *generation)
{
	*generation = world.generation;
	return world.home;
}

static void host_send(void *, uint64_t to, enum quota_message type, struct slice body)
{
	assert_true(world.queued < QUEUE_MAX);
	world.queue[world.queued] = (struct message){.to = to, .type = (uint8_t)type, .size = body.size};
	memcpy(world.queue[world.queued].body, body.data, body.size);
	world.queued += !world.cut;
}

static void host_restore(void *, uint64_t, struct slice name, struct limit_meter *)
{
	world.named_restores += name.size > 0;
}

static void host_decided(void *, struct quota_order *)
{
}

static uint64_t host_takeover_age_ns(void *, uint64_t)
{
	return UINT64_MAX;
}

static void run_ms(unsigned duration_ms)
{
	for (; duration_ms > 0; duration_ms--) {
		world.now_ns += NS_PER_MS;
		quota_node_run(world.nodes[1]);
		quota_node_run(world.nodes[2]);
		for (const struct message *at = world.queue; at < world.queue + world.queued; at++)
			quota_node_receive(world.nodes[at->to], 3 - at->to, at->type, slice_of(at->body, at->size));
		world.queued = 0;
	}
}

/* Valid until the next one. */
static struct quota_order *ask(uint64_t node, uint64_t meter, struct limit_settings limits)
{
	static struct quota_order order;

	order = (struct quota_order){.ask = {.scope_count = 1, .scopes = {{meter, SLICE("name"), limits, LIMIT_KEY}}}};
	quota_node_ask(world.nodes[node], &order);
	run_ms(5);
	return &order;
}

static int open_world(void **)
{
	const struct quota_host host = {NULL, host_time, host_settings, host_home_of, host_send, host_restore,
		host_decided, host_takeover_age_ns};

	memset(&world, 0, sizeof(world));
	world.now_ns = 20000 * LIMIT_DAY_NS;
	world.home = 1;
	for (uint64_t id = 1; id <= 2; id++) {
		world.nodes[id] = quota_node_open(&host, id, id << 32);
		quota_node_set_members(world.nodes[id], (const uint64_t[]){1, 2}, 2);
	}
	return 0;
}

static int close_world(void **)
{
	quota_node_close(world.nodes[1]);
	quota_node_close(world.nodes[2]);
	return 0;
}

static void test_counted_slots_come_free_after_a_failed_handover(void **)
{
	const struct limit_settings one = {.concurrency = 1};
	struct quota_loan *stream = ask(2, 7, one)->loan;

	world.generation++;
	assert_null(ask(1, 7, one)->loan);
	world.home = 0; /* as a silent node sees it */
	run_ms(1000);
	world.home = 1;
	quota_node_report(stream, &(struct quota_use){.unused.slots = 1}, true);
	run_ms(1000);
	assert_non_null(ask(1, 7, one)->loan);
}

static void test_an_ask_outlasts_the_term_in_which_it_waited(void **)
{
	const struct quota_order *order;

	world.cut = true;
	order = ask(1, 7, (struct limit_settings){.rpm = 1});
	world.generation++;
	world.cut = false;
	run_ms(100);
	assert_non_null(order->loan);
}

static void test_a_daily_limit_that_is_added_later_is_counted_by_name(void **)
{
	ask(1, 7, (struct limit_settings){.rpm = 9});
	world.generation++;
	ask(1, 7, (struct limit_settings){.rpm = 9, .rpd = 9});
	assert_int_equal(world.named_restores, 2);
}

static void test_all_totals_and_paces_reach_the_deputy(void **)
{
	const struct limit_settings paced = {.rph = 2, .smooth = true};
	const uint64_t meters = 2 * QUOTA_TRANSFERS + 1;

	for (uint64_t id = 0; id < meters; id++)
		assert_non_null(ask(1, id, paced)->loan);
	for (unsigned turn = 0; !quota_node_transfer(world.nodes[1]); turn++) {
		assert_true(turn < 200);
		world.home = turn < 10 ? 1 : 2;
		world.cut = turn < 20;
		run_ms(1);
	}
	quota_node_set_members(world.nodes[2], &world.home, 1);
	for (uint64_t id = 0; id < meters; id++)
		assert_int_equal(ask(2, id, paced)->answer.limit, 2);
}

static void test_a_voter_hears_of_a_meter_that_its_home_has_made_anew(void **)
{
	const struct limit_settings three = {.rpd = 3};
	struct quota_loan *last = NULL;

	for (uint64_t id = 1; id <= 2; id++)
		quota_node_set_voters(world.nodes[id], (const uint64_t[]){1, 2}, 2);
	for (unsigned i = 0; i < 3; i++)
		last = ask(1, 7, three)->loan;
	run_ms(2000);
	quota_node_report(last, &(struct quota_use){.unused.requests = 1}, true);
	run_ms(200); /* the correction makes the voter keep its meter longer than the home */
	world.now_ns += QUOTA_IDLE_NS - NS_PER_S;
	run_ms(5);
	assert_int_equal(world.nodes[1]->home_meters.count, 0);
	for (unsigned i = 0; i < 3; i++)
		assert_non_null(ask(1, 7, three)->loan);

	world.home = 2;
	quota_node_set_members(world.nodes[2], &world.home, 1);
	quota_node_set_voters(world.nodes[2], &world.home, 1);
	assert_int_equal(ask(2, 7, three)->answer.limit, 3);
}

static void test_a_count_of_any_size_fits_its_message(void **)
{
	enum { COUNTED_HEAD_BYTES = 20 };
	struct limit_meter meter, taken;
	const struct limit_scope scope = {&meter, {.rpm = 1, .rph = 1, .rpd = 1, .tpm = 1, .smooth = true}, LIMIT_KEY};
	struct limit_time time;

	for (unsigned bits = 0; bits < 50; bits++) {
		uint8_t memory[QUOTA_MESSAGE_BYTES - COUNTED_HEAD_BYTES];
		struct packer out = PACKER(memory);
		struct unpacker in = {0};

		quota_meter_init(&meter);
		quota_meter_init(&taken);
		for (unsigned i = 0; i < 4000; i++) {
			world.now_ns += 999 * NS_PER_MS;
			time = host_time(NULL);
			limit_debit(&scope, 1, &time, UINT64_C(1) << bits, UINT64_C(1) << bits, 0);
		}
		quota_put_meter(&out, &meter, &time);
		quota_put_total(&out, &meter, &time);
		in = unpacker_over(packed(&out));
		quota_take_meter(&in, &taken, &time);
		quota_take_total(&in, &taken, &time);
		assert_false(out.full || in.bad);
		if (bits < 40) /* beyond any limit, amounts are cut */
			assert_int_equal(taken.tpm.window.used, meter.tpm.window.used);
	}
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, open_world, close_world)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_counted_slots_come_free_after_a_failed_handover),
		TEST(test_an_ask_outlasts_the_term_in_which_it_waited),
		TEST(test_a_daily_limit_that_is_added_later_is_counted_by_name),
		TEST(test_all_totals_and_paces_reach_the_deputy),
		TEST(test_a_voter_hears_of_a_meter_that_its_home_has_made_anew),
		TEST(test_a_count_of_any_size_fits_its_message),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
