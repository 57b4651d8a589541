/* Tests the state's limits and the formats. fuzz/cluster/voters.c tests the protocol. */
#include "route/cluster/majority/formats.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void end(struct majority_state *state, uint64_t node)
{
	majority_state_apply(state, &(struct majority_decree){.ended = node, .successor = UINT64_MAX});
}

static void set_voters(struct majority_state *state, unsigned count)
{
	struct majority_decree decree = {0};

	while (count)
		majority_voters_add(&decree.voters, count--);
	majority_state_apply(state, &decree);
}

static void a_full_set_keeps_its_lowest_ids_in_order(void **)
{
	struct majority_voters voters = {0};

	for (uint64_t i = 0; i < 40; i++)
		majority_voters_add(&voters, 1 + i * 7 % 20);
	assert_int_equal(voters.count, MAJORITY_VOTERS_MAX);
	for (unsigned i = 0; i < voters.count; i++)
		assert_int_equal(voters.ids[i], i + 1);
}

static void pledges_are_void_after_a_time_with_too_few_voters(void **)
{
	struct majority_state state = {0};

	set_voters(&state, 3);
	set_voters(&state, 4);
	set_voters(&state, 3);
	assert_int_equal(state.pledges_since, 1);
	set_voters(&state, 2);
	set_voters(&state, 3);
	assert_int_equal(state.pledges_since, state.number);
}

static void a_node_that_fails_often_displaces_no_other_epoch(void **)
{
	struct majority_state state = {0};

	end(&state, 7);
	for (int i = 0; i < 1000; i++)
		end(&state, 8);
	assert_int_equal(majority_state_epoch(&state, 7), 1);
	assert_int_equal(majority_state_epoch(&state, 8), state.number);
	assert_in_range(state.ending_count, 16, 32);
}

static void the_largest_record_fits_and_a_cut_one_is_refused(void **)
{
	struct majority_state state = {.number = UINT64_MAX - 1000}, state_read;
	struct majority_ballot ballot = {UINT64_MAX, 1};
	struct majority_record record = {UINT64_MAX, .vote = {ballot, ballot, .accepted = true}}, record_read;
	char state_bytes[MAJORITY_STATE_BYTES_MAX], record_bytes[MAJORITY_RECORD_BYTES_MAX];
	struct packer state_writer = PACKER(state_bytes), record_writer = PACKER(record_bytes);

	set_voters(&state, MAJORITY_VOTERS_MAX);
	for (uint64_t node = 1; node <= MAJORITY_ENDINGS_MAX + 1; node++)
		end(&state, node);
	assert_int_equal(majority_state_epoch(&state, 1), 0);
	assert_int_equal(state.pledges_since, state.endings[0].number - 1);
	majority_state_write(&state_writer, &state);
	record.state = packed(&state_writer);
	record.vote.decree.voters = state.voters;
	while (record.seed_count < GOSSIP_SEEDS_MAX)
		record.seeds[record.seed_count++] = 1;
	record.settled = 7;
	majority_record_write(&record_writer, &record);
	assert_false(state_writer.full || record_writer.full);

	assert_true(majority_record_read(packed(&record_writer), &record_read));
	assert_true(record_read.vote.accepted && majority_state_read(record_read.state, &state_read));
	assert_memory_equal(state_read.endings, state.endings, sizeof(state.endings));
	assert_int_equal(record_read.settled, 7);
	/* A record that an older release has stored ends before the last field. */
	assert_true(majority_record_read(slice_of(record_bytes, packed_bytes(&record_writer) - 1), &record_read));
	assert_int_equal(record_read.settled, 0);
	for (size_t size = 0; size < packed_bytes(&record_writer) - 1; size++)
		assert_false(majority_record_read(slice_of(record_bytes, size), &record_read));
	for (size_t size = 0; size < record.state.size; size++)
		assert_false(majority_state_read(slice_of(state_bytes, size), &state_read));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_full_set_keeps_its_lowest_ids_in_order),
		cmocka_unit_test(pledges_are_void_after_a_time_with_too_few_voters),
		cmocka_unit_test(a_node_that_fails_often_displaces_no_other_epoch),
		cmocka_unit_test(the_largest_record_fits_and_a_cut_one_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
