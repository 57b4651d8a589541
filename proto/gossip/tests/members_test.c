/* Packets, ring keys, membership and clocks. */

#include "proto/gossip/state.h"
#include "proto/gossip/tests/fixture.h"

struct capture {
	char bytes[GOSSIP_DATAGRAM_BYTES_MAX];
	size_t size;
};

static const struct gossip_member *view(const struct core *viewer, const struct core *of)
{
	return gossip_member(viewer->gossip, of->identity.id);
}

static void keep_datagram(struct core *from, struct core *to, struct slice datagram)
{
	struct capture *capture = from->network->context;

	if (from->index == 0 && to->index == 1 && !capture->size)
		memcpy(capture->bytes, datagram.data, capture->size = datagram.size);
}

static struct slice capture_message(struct core *cores, struct capture *capture)
{
	cores->network->context = capture;
	cores->network->delivered = keep_datagram;
	assert_int_equal(gossip_send(cores->gossip, cores[1].identity.id, 0x20, SLICE("a loan")), 0);
	core_wake(cores);
	network_run(cores->network, NS_PER_MS);
	assert_int_equal(cores[1].messages, 1);
	return slice_of(capture->bytes, capture->size);
}

static void a_packet_counts_once_and_only_where_it_was_sent(void **state)
{
	struct core *cores = joined(state, 3, 1);
	struct capture capture = {0};
	struct slice packet = capture_message(cores, &capture);

	assert_null(memmem(packet.data, packet.size, "loan", 4));
	for (int i = 0; i < 3; i++)
		gossip_receive(cores[i].gossip, &cores->identity.address, packet);
	assert_int_equal(counters(&cores[1])->rejected[GOSSIP_REJECT_REPLAY], 1);
	assert_int_equal(counters(&cores[2])->rejected[GOSSIP_REJECT_STRANGER], 1);
	run_ms(state, 301000);
	core_crash(&cores[1], 1000);
	core_start(&cores[1]);
	gossip_receive(cores[1].gossip, &cores->identity.address, packet);
	assert_int_equal(counters(&cores[1])->rejected[GOSSIP_REJECT_CLOCK], 1);
	assert_int_equal(cores[0].messages + cores[1].messages + cores[2].messages, 1);
}

static void every_bit_of_a_packet_is_sealed(void **state)
{
	struct core *cores = joined(state, 2, 1);
	struct capture capture = {0};
	struct slice packet = capture_message(cores, &capture);

	/* The restart empties the replay window, so only the seal stands in the way. */
	core_crash(&cores[1], 1000);
	core_start(&cores[1]);
	for (size_t bit = 0; bit < 8 * packet.size; bit++) {
		gossip_receive(cores[1].gossip, &cores->identity.address, slice_of(packet.data, bit / 8));
		capture.bytes[bit / 8] ^= (char)(1 << bit % 8);
		gossip_receive(cores[1].gossip, &cores->identity.address, packet);
		capture.bytes[bit / 8] ^= (char)(1 << bit % 8);
	}
	assert_int_equal(counters(&cores[1])->datagrams_received + counters(&cores[1])->datagrams_sent, 0);
	gossip_receive(cores[1].gossip, &cores->identity.address, packet);
	assert_int_equal(cores[1].messages, 2);
}

static void bad_packets_do_not_shut_out_a_restarted_member(void **state)
{
	struct core *cores = joined(state, 2, 1);
	struct capture capture = {0};
	struct slice packet = capture_message(cores, &capture);

	capture.bytes[SEAL_HEADER_BYTES - 1] ^= 1; /* an unknown instance */
	for (int i = 0; i < 1000; i++) {
		if (i == 100) {
			core_crash(cores, 1000);
			core_start(cores);
		}
		gossip_receive(cores[1].gossip, &cores->identity.address, packet);
		run_ms(state, 1);
	}
	assert_int_equal(view(&cores[1], cores)->is.instance, view(cores, cores)->is.instance);
	assert_int_equal(counters(&cores[1])->rejected[GOSSIP_REJECT_SEAL], 1000);
}

/* Ten forgeries each millisecond, from so many addresses that are no member's. */
static void flood(struct core *to, struct slice forgery, uint32_t addresses, uint32_t duration_ms)
{
	for (uint32_t i = 0; i < 10 * duration_ms; i++) {
		struct gossip_address from = {.ip = {0xfc}, .port = (uint16_t)i};

		memcpy(from.ip + 1, &(uint32_t){i % addresses}, sizeof(uint32_t));
		gossip_receive(to->gossip, &from, forgery);
		network_run(to->network, 100 * NS_PER_US);
	}
}

static void a_stranger_gets_fifty_tries_a_second_while_a_newcomer_joins(void **state)
{
	struct core *cores = joined(state, 3, 1);
	struct capture capture = {0};
	struct slice packet = capture_message(cores, &capture);

	capture.bytes[SEAL_HEADER_BYTES - 1] ^= 1;
	core_crash(cores, 0);
	core_crash(&cores[2], 0);
	flood(&cores[1], packet, 1, 1000);
	cores[2].identity.id++;
	core_start(&cores[2]);
	flood(&cores[1], packet, 1, 1000);
	assert_in_range(counters(&cores[1])->rejected[GOSSIP_REJECT_SEAL], 140, 150);
	assert_in_range(counters(&cores[1])->rejected[GOSSIP_REJECT_RATE], 19850, 19860);
	assert_non_null(view(&cores[1], &cores[2]));
}

static void a_flood_from_many_addresses_is_bounded_and_shuts_out_no_member(void **state)
{
	struct core *cores = joined(state, 3, 1);
	struct capture capture = {0};
	struct slice packet = capture_message(cores, &capture);
	const uint64_t *rejected = counters(&cores[1])->rejected;

	capture.bytes[SEAL_HEADER_BYTES - 1] ^= 1;
	flood(&cores[1], packet, UINT32_MAX, 1000);
	cores->identity.id++; /* a seed that has lost its disk */
	for (int i = 0; i < 3; i += 2) {
		core_crash(&cores[i], 1000);
		core_start(&cores[i]);
	}
	flood(&cores[1], packet, UINT32_MAX, 1000);
	assert_in_range(rejected[GOSSIP_REJECT_SEAL], 64 * 140, 64 * 150);
	assert_int_equal(rejected[GOSSIP_REJECT_SEAL] + rejected[GOSSIP_REJECT_RATE], 20000);
	assert_int_equal(view(&cores[1], &cores[2])->is.instance, cores[2].identity.instance);
	assert_non_null(view(&cores[1], cores));
}

static void a_flood_is_cut_and_small_messages_share_datagrams(void **state)
{
	static const char body[GOSSIP_DATAGRAM_BYTES_MAX];
	struct core *cores = joined(state, 2, 1);
	size_t most = gossip_message_bytes_max(cores->gossip);
	uint64_t to = cores[1].identity.id;

	assert_int_equal(gossip_send(cores->gossip, to, 0x20, slice_of(body, most + 1)), -EMSGSIZE);
	assert_int_equal(gossip_send(cores->gossip, to + 1, 0x20, SLICE("")), -ENOENT);
	for (int full = 0; full < 2; full++) {
		for (int i = 0; i < 12000; i++) {
			gossip_send(cores->gossip, to, 0x20, slice_of(body, full ? most : 8));
			core_wake(cores);
			network_run(*state, 10 * NS_PER_US);
		}
		run_ms(state, 2000);
		assert_in_range(cores[1].messages, full ? 17000 : 12000, full ? 18000 : 12000);
	}
}

static void the_ring_rotates_without_a_lost_packet(void **state)
{
	const struct gossip_key old = {{0}}, new = {{1}}, steps[3][2] = {{old, new}, {new, old}, {new}};
	struct core *cores = joined(state, 3, 1);

	for (int i = 0; i < 9; i++) {
		assert_int_equal(gossip_set_keys(cores[i % 3].gossip, steps[i / 3], i < 6 ? 2 : 1), 0);
		run_ms(state, 3000);
	}
	assert_int_equal(view(cores, &cores[2])->fingerprints[0], gossip_key_fingerprint(&new));
	assert_int_equal(view(cores, &cores[2])->fingerprints[1], 0);
	assert_int_equal(
		counters(cores)->rejected[GOSSIP_REJECT_KEY] + counters(cores)->rejected[GOSSIP_REJECT_SEAL], 0);
	gossip_set_keys(cores[2].gossip, &old, 1);
	run_ms(state, 15000);
	assert_int_equal(view(cores, &cores[2])->state, GOSSIP_DEAD);
}

static void a_member_drains_leaves_returns_dies_and_is_forgotten(void **state)
{
	struct core *cores = joined(state, 3, 1), *third = &cores[2];

	gossip_set_draining(third->gossip, true);
	run_ms(state, 300);
	assert_true(view(cores, third)->draining);
	gossip_leave(third->gossip);
	run_ms(state, 20000);
	assert_int_equal(view(cores, third)->state, GOSSIP_LEFT);
	core_crash(third, 0);
	core_start(third);
	run_ms(state, 1000);
	assert_int_equal(view(cores, third)->state, GOSSIP_ALIVE);
	core_crash(third, 0);
	run_ms(state, 10000);
	assert_int_equal(view(cores, third)->state, GOSSIP_DEAD);
	cores[0].paused_until_ns = cores[1].paused_until_ns = sim_now_ns(cores->network->sim) + NS_PER_DAY;
	network_run(*state, NS_PER_DAY + 30 * NS_PER_S);
	assert_null(view(cores, third));
}

static void one_broken_path_kills_nobody(void **state)
{
	struct core *cores = joined(state, 4, 1);

	cores[0].cut_until_ns[1] = UINT64_MAX;
	run_ms(state, 60000);
	assert_int_equal(counters(&cores[0])->refutations + counters(&cores[1])->refutations + cores->deaths, 0);
}

static void a_node_knows_the_members_after_its_join_and_after_a_restart(void **state)
{
	struct network *network = *state = network_open(SEED, 3, 1);
	struct core *last = &network->cores[2];

	network_start(network);
	core_isolate(last, 10 * NS_PER_S);
	run_ms(state, 9000);
	assert_false(gossip_knows_members(last->gossip));
	run_ms(state, 9000);
	assert_true(gossip_knows_members(last->gossip));
	core_crash(last, 1000);
	core_start(last);
	assert_true(gossip_knows_members(last->gossip));
}

/* Otherwise it would deny that anybody has the files and responses of the dead one. */
static void a_newcomer_knows_the_dead_when_it_has_caught_up(void **state)
{
	enum { LAST_SEED = SEED + 20 };

	for (uint64_t seed = SEED; seed <= LAST_SEED; seed++) {
		struct network *network = *state = network_open(seed, 4, 1);
		struct core *dead = &network->cores[2], *newcomer = &network->cores[3];

		for (unsigned i = 0; i < 3; i++)
			core_start(&network->cores[i]);
		run_ms(state, 4000);
		core_crash(dead, 0);
		run_ms(state, 15000);
		network->loss = SIM_ALWAYS / 5;
		core_start(newcomer);
		while (!gossip_caught_up(newcomer->gossip))
			run_ms(state, 1);
		assert_non_null(view(newcomer, dead));
		if (seed < LAST_SEED)
			network_close(network);
	}
}

/* Among three, a suspicion ends together with such a pause, so the last pings decide. */
static void pauses_of_five_seconds_kill_nobody_under_loss(void **state)
{
	struct core *cores = joined(state, 3, 1);

	cores->network->loss = SIM_ALWAYS / 10;
	for (unsigned i = 0; i < 3000; i++) {
		cores[i % 3].paused_until_ns = sim_now_ns(cores->network->sim) + 5 * NS_PER_S;
		run_ms(state, 15000);
	}
	assert_int_equal(cores[0].deaths + cores[1].deaths + cores[2].deaths, 0);
}

static void both_clones_find_out_but_a_restart_is_none(void **state)
{
	struct core *cores = joined(state, 4, 1);

	cores->network->jitter_ns = 400 * NS_PER_MS;
	for (int i = 0; i < 20; i++) {
		core_crash(&cores[2], 1000);
		core_start(&cores[2]);
		run_ms(state, 500);
		assert_false(gossip_cloned(cores[2].gossip));
	}
	core_crash(&cores[3], 0);
	cores[3].identity.id = cores[2].identity.id;
	cores[3].identity.boot = cores[2].identity.boot;
	core_start(&cores[3]);
	run_ms(state, 5000);
	assert_true(gossip_cloned(cores[2].gossip) && gossip_cloned(cores[3].gossip));
	assert_false(gossip_cloned(cores->gossip));
}

static void a_start_with_an_old_boot_number_finds_itself_shut_out(void **state)
{
	struct core *cores = joined(state, 3, 1);

	core_crash(&cores[2], 0);
	core_start(&cores[2]);
	run_ms(state, 2000);
	core_crash(&cores[2], 0);
	cores[2].identity.boot -= 2;
	core_start(&cores[2]);
	run_ms(state, 1000);
	assert_false(gossip_is_shut_out(cores[2].gossip)); /* the later process may still run */
	run_ms(state, 30000);
	assert_true(gossip_is_shut_out(cores[2].gossip));
}

static void a_wrong_clock_is_outvoted(void **state)
{
	struct core *cores = joined(state, 3, 1);

	cores[2].clock_offset_ns = 200 * NS_PER_S;
	run_ms(state, 3000);
	assert_in_range(
		gossip_time_ms(cores[2].gossip), gossip_time_ms(cores->gossip) - 5, gossip_time_ms(cores->gossip) + 5);
	assert_int_equal(counters(&cores[2])->alarms[GOSSIP_ALARM_CLOCK], 1);
	assert_int_equal(counters(cores)->alarms[GOSSIP_ALARM_CLOCK], 0);
	core_write(&cores[2], (struct gossip_record){.class = CLASS_DURABLE});
	run_ms(state, 300);
	assert_int_equal(cores->changes, 1);
}

#define OUTDATED "0.6.0" /* it has the same schema */

static void releases_compare_by_their_numbers(void **)
{
	static const struct {
		struct gossip_member member;
		bool is_outdated;
	} table[] = {{{.is.version = "0.1.0"}, true}, {{.is.version = "0.6.0"}, true},
		{{.is.version = "0.6.12 (8bc68658)"}, true}, {{.is.version = "0.7.0"}, false},
		{{.is.version = "0.7.0+no-region"}, false}, {{.is.version = "0.7.0 (03c2eab8)"}, false},
		{{.is.version = "0.10.0"}, false}, {{.is.version = "1.0.0"}, false}};

	for (size_t i = 0; i < countof(table); i++)
		assert_int_equal(gossip_is_outdated(&table[i].member), table[i].is_outdated);
}

static void restart_as(struct core *core, const char *version)
{
	if (core->gossip)
		core_crash(core, 1000);
	snprintf(core->identity.version, GOSSIP_NAME_BYTES, "%s", version);
	core_start(core);
}

static void an_outdated_member_counts_as_dead_until_it_is_upgraded(void **state)
{
	struct core *cores = joined(state, 3, 1), *old = &cores[2];
	const struct gossip_member *member = gossip_member(cores->gossip, old->identity.id);
	uint64_t heard_ns;

	restart_as(old, OUTDATED);
	run_ms(state, 4000);
	heard_ns = member->heard_ns;
	core_write(old, (struct gossip_record){.class = CLASS_DURABLE, .urgent = true});
	for (int second = 0; second < 120; second++) {
		assert_int_equal(member->state, GOSSIP_DEAD);
		assert_ptr_equal(gossip_find_outdated(cores->gossip), member);
		run_ms(state, 1000);
	}
	assert_int_equal(cores->changes, 0);
	assert_int_equal(member->heard_ns, heard_ns); /* it keeps no node from turning stale */
	assert_true(gossip_recovered(cores->gossip));

	restart_as(old, GOSSIP_OLDEST_RELEASE);
	run_ms(state, 4000);
	assert_null(gossip_find_outdated(cores->gossip));
	assert_agreed(*state);
	assert_int_equal(cores->changes, 1);
}

static void a_start_waits_until_an_outdated_member_has_stopped(void **state)
{
	struct core *cores = joined(state, 3, 1), *old = &cores[2];

	core_crash(cores, 1000); /* so it has saved the member as alive, with another process */
	restart_as(old, OUTDATED);
	run_ms(state, 4000);
	for (int start = 0; start < 2; start++) {
		restart_as(cores, GOSSIP_OLDEST_RELEASE);
		run_ms(state, 60000);
		assert_false(gossip_recovered(cores->gossip));
		assert_string_equal(gossip_find_outdated(cores->gossip)->is.name, "node-2");
	}
	core_crash(old, 1000);
	run_ms(state, 6000);
	assert_null(gossip_find_outdated(cores->gossip));
	assert_true(gossip_recovered(cores->gossip));
}

static void a_member_that_was_saved_as_outdated_holds_up_no_start(void **state)
{
	struct core *cores = joined(state, 3, 1), *old = &cores[2];

	restart_as(old, OUTDATED);
	run_ms(state, 4000);
	for (int i = 0; i < 3; i++)
		core_crash(&cores[i], 1000);
	restart_as(cores, GOSSIP_OLDEST_RELEASE);
	run_ms(state, 4000);
	assert_string_equal(gossip_member(cores->gossip, old->identity.id)->is.version, OUTDATED);
	assert_true(gossip_recovered(cores->gossip));
	snprintf(old->identity.version, GOSSIP_NAME_BYTES, "%s", GOSSIP_OLDEST_RELEASE);
	network_start(*state);
	run_ms(state, 4000);
	assert_agreed(*state);
}

static void messages_and_fields_of_a_newer_version_are_skipped(void **state)
{
	struct core *cores = joined(state, 2, 1);
	struct gossip_peer *to = gossip_peer(cores->gossip, cores[1].identity.id);

	gossip_post(cores->gossip, to, GOSSIP_HOST_MESSAGE_MIN - 1, SLICE("a new message"));
	gossip_post(cores->gossip, to, MESSAGE_PING, SLICE("1234 and a new field"));
	gossip_post(cores->gossip, to, GOSSIP_HOST_MESSAGE_MIN, SLICE("read"));
	gossip_post(cores->gossip, to, MESSAGE_PING, SLICE("123"));
	gossip_post(cores->gossip, to, GOSSIP_HOST_MESSAGE_MIN, SLICE("behind a malformed one"));
	run_ms(state, 300);
	assert_int_equal(cores[1].messages, 1);
	assert_int_equal(counters(&cores[1])->rejected[GOSSIP_REJECT_MALFORMED], 1);
}

static void new_ids_take_the_places_of_those_that_are_gone(void **state)
{
	struct core *cores = joined(state, 3, 1);

	for (int i = 0; i < GOSSIP_MEMBERS_MAX + 5; i++) {
		gossip_leave(cores[2].gossip);
		run_ms(state, 300);
		core_crash(&cores[2], 0);
		core_truncate_disk(&cores[2], 0);
		cores[2].identity.id++;
		core_start(&cores[2]);
		run_ms(state, 300);
	}
	assert_int_equal(gossip_member_count(cores->gossip), GOSSIP_MEMBERS_MAX);
	assert_agreed(*state);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_packet_counts_once_and_only_where_it_was_sent),
		TEST(every_bit_of_a_packet_is_sealed),
		TEST(bad_packets_do_not_shut_out_a_restarted_member),
		TEST(a_stranger_gets_fifty_tries_a_second_while_a_newcomer_joins),
		TEST(a_flood_from_many_addresses_is_bounded_and_shuts_out_no_member),
		TEST(a_flood_is_cut_and_small_messages_share_datagrams),
		TEST(the_ring_rotates_without_a_lost_packet),
		TEST(a_member_drains_leaves_returns_dies_and_is_forgotten),
		TEST(one_broken_path_kills_nobody),
		TEST(a_node_knows_the_members_after_its_join_and_after_a_restart),
		TEST(a_newcomer_knows_the_dead_when_it_has_caught_up),
		TEST(pauses_of_five_seconds_kill_nobody_under_loss),
		TEST(both_clones_find_out_but_a_restart_is_none),
		TEST(a_start_with_an_old_boot_number_finds_itself_shut_out),
		TEST(a_wrong_clock_is_outvoted),
		cmocka_unit_test(releases_compare_by_their_numbers),
		TEST(an_outdated_member_counts_as_dead_until_it_is_upgraded),
		TEST(a_start_waits_until_an_outdated_member_has_stopped),
		TEST(a_member_that_was_saved_as_outdated_holds_up_no_start),
		TEST(messages_and_fields_of_a_newer_version_are_skipped),
		TEST(new_ids_take_the_places_of_those_that_are_gone),
	};

	printf("seed %d\n", SEED);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
