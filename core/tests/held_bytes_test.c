/* Held bytes: shares, owners, what arenas and texts count, and many threads on one table. */
#include "core/held_bytes.h"

#include "core/arena.h"
#include "core/large_text.h"
#include "core/list.h"
#include "core/rand.h"

#include <inttypes.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { KIB = 1024, MIB = 1024 * KIB, TOTAL_MIB = 100, THREADS = 4 };

static struct held_bytes table;

struct caller {
	struct holding held;
	struct held_owner owner;
};

static struct held_owner find_owner(const struct holding *held)
{
	return container_of((struct holding *)(uintptr_t)held, struct caller, held)->owner;
}

/* All owners fall into one bucket. */
static struct held_owner owner_of(unsigned number)
{
	return (struct held_owner){&table, (uint64_t)number << 48, false, 0};
}

static struct caller caller_of(unsigned number)
{
	return (struct caller){.held.find_owner = find_owner, .owner = owner_of(number)};
}

static uint64_t bytes_of(unsigned number)
{
	uint64_t bytes;

	held_bytes_get(&table, owner_of(number).id, &bytes);
	return bytes;
}

static int set_up(void **)
{
	memset(&table, 0, sizeof(table));
	held_bytes_set_bound(&table, TOTAL_MIB * MIB);
	return 0;
}

/* Returns how many MiB the owner has then. The first of the two holdings keeps the second from being alone. */
static uint64_t fill(struct caller callers[static 2], unsigned number, enum held_purpose purpose)
{
	if (!callers[0].held.bytes) {
		callers[0] = callers[1] = caller_of(number);
		assert_true(holding_take(&callers[0].held, MIB, purpose));
	}
	while (holding_take(&callers[1].held, MIB, purpose))
		assert_true(callers[1].held.bytes <= TOTAL_MIB * MIB);
	return bytes_of(number) / MIB;
}

static void test_each_workspace_leaves_room_for_the_next(void **)
{
	struct caller first[2] = {0}, second[2] = {0};

	assert_int_equal(fill(first, 1, HELD_ARRIVING), 60);
	assert_int_equal(first[1].held.refusal, HELD_PER_WORKSPACE);
	assert_int_equal(fill(first, 1, HELD_BEGUN), 67);
	assert_int_equal(fill(second, 2, HELD_ARRIVING), 19);
	holding_give_all(&first[1].held);
	assert_int_equal(bytes_of(1), MIB);
	assert_int_equal(fill(second, 2, HELD_ARRIVING), 59);
}

/* Returns how many MiB the team gets of the workspace 9, in holdings of 1 MiB. */
static unsigned fill_team(struct caller callers[static TOTAL_MIB], unsigned team)
{
	unsigned count = 0;

	do {
		callers[count] = caller_of(team);
		callers[count].owner.workspace_id = owner_of(9).id;
	} while (holding_take(&callers[count].held, MIB, HELD_ARRIVING) && ++count < TOTAL_MIB);
	return count;
}

static void test_each_team_leaves_room_for_the_next_and_all_for_another_workspace(void **)
{
	struct caller teams[4][TOTAL_MIB], other[2] = {0};

	assert_int_equal(fill_team(teams[0], 1), 60);
	assert_int_equal(fill_team(teams[1], 2), 24);
	assert_int_equal(fill_team(teams[2], 3), 1);
	assert_int_equal(fill_team(teams[3], 4), 1);
	assert_int_equal(bytes_of(9), 86 * MIB);
	assert_int_equal(fill(other, 5, HELD_ARRIVING), 8);
	holding_give_all(&teams[0][0].held);
	assert_int_equal(bytes_of(9), 85 * MIB);
}

static void test_one_large_request_fits_an_empty_workspace(void **)
{
	struct caller large = caller_of(1), more = caller_of(1), other = caller_of(2), third = caller_of(3);

	assert_true(holding_take(&large.held, 130 * MIB, HELD_ARRIVING));
	assert_false(holding_take(&more.held, 1, HELD_BEGUN));
	assert_true(holding_take(&other.held, 40 * MIB, HELD_ARRIVING));
	assert_false(holding_take(&third.held, 1, HELD_ARRIVING));
	assert_false(holding_take(&large.held, SIZE_MAX / 2, HELD_BEGUN));
	assert_int_equal(table.total_bytes, 170 * MIB);
}

static void test_what_is_reserved_counts_and_cannot_be_refused(void **)
{
	struct caller early = caller_of(1), others[2] = {0};

	assert_true(holding_reserve(&early.held, 20 * MIB, HELD_ARRIVING));
	assert_int_equal(fill(others, 1, HELD_BEGUN), 67);
	assert_false(holding_reserve(&early.held, 21 * MIB, HELD_BEGUN));
	assert_true(holding_take(&early.held, 20 * MIB, HELD_ARRIVING));
	assert_true(holding_take(&early.held, 10 * MIB, HELD_BEGUN));
	assert_false(holding_take(&early.held, MIB, HELD_BEGUN));
	holding_give(&early.held, 25 * MIB);
	assert_int_equal(bytes_of(1), 67 * MIB);
	holding_unreserve(&early.held);
	assert_int_equal(bytes_of(1), 52 * MIB);
}

static void test_paid_holdings_take_turns_to_exceed_their_share(void **)
{
	struct caller first = caller_of(1), second = caller_of(1), others[2] = {0};

	fill(others, 1, HELD_BEGUN);
	first.held.is_paid = second.held.is_paid = true;
	assert_true(holding_reserve(&first.held, 10 * MIB, HELD_BEGUN));
	assert_false(holding_reserve(&second.held, 10 * MIB, HELD_BEGUN));
	assert_true(holding_take(&second.held, MIB, HELD_BEGUN)); /* what it has in hand */
	assert_false(holding_take(&second.held, MIB, HELD_ARRIVING));
	assert_true(holding_reserve(&first.held, 20 * MIB, HELD_BEGUN));
	assert_true(holding_reserve(&first.held, TOTAL_MIB * MIB, HELD_BEGUN));
	assert_false(holding_reserve(&second.held, 10 * MIB, HELD_BEGUN)); /* not by the turn beyond the total either */
	holding_give_all(&first.held);
	assert_true(holding_reserve(&second.held, 10 * MIB, HELD_BEGUN));
}

static void test_a_turn_that_lasts_holds_up_no_other_workspace(void **)
{
	struct caller slow = caller_of(1), other = caller_of(2), hogs[2][2] = {0};

	fill(hogs[0], 1, HELD_BEGUN);
	other.owner.id++; /* Workspaces in one bucket share a turn. */
	hogs[1][0] = hogs[1][1] = other;
	assert_true(holding_take(&hogs[1][0].held, MIB, HELD_BEGUN));
	fill(hogs[1], 2, HELD_BEGUN);
	slow.held.is_paid = other.held.is_paid = true;
	assert_true(holding_reserve(&slow.held, 30 * MIB, HELD_BEGUN));
	assert_true(holding_reserve(&other.held, 30 * MIB, HELD_BEGUN));
}

static void test_an_overdraft_narrows_no_other_share(void **)
{
	struct caller hog = caller_of(1), other[2] = {0};

	assert_true(holding_take(&hog.held, 300 * MIB, HELD_BEGUN));
	assert_int_equal(fill(other, 2, HELD_ARRIVING), 19);
}

static void test_an_address_has_a_small_share_until_its_key_is_known(void **)
{
	struct caller caller = caller_of(1);

	caller.owner.is_address = true;
	assert_true(holding_take(&caller.held, 20 * MIB, HELD_ARRIVING));
	assert_false(holding_take(&caller.held, 1, HELD_ARRIVING));
	assert_int_equal(caller.held.refusal, HELD_PER_ADDRESS);
	caller.owner = owner_of(2);
	assert_true(holding_take(&caller.held, MIB, HELD_ARRIVING));
	caller.owner.table = NULL;
	holding_add(&caller.held, MIB);
	assert_int_equal(bytes_of(1), 0);
	assert_int_equal(bytes_of(2), 22 * MIB);
}

static void test_an_allowance_and_nobody_are_not_counted(void **)
{
	struct caller small = caller_of(1), nobody = {.held.find_owner = find_owner};
	uint64_t bytes;

	small.held.covered_bytes = 64 * KIB;
	assert_true(holding_take(&small.held, 64 * KIB, HELD_ARRIVING));
	assert_true(holding_take(&nobody.held, 1000 * MIB, HELD_ARRIVING));
	assert_false(held_bytes_get(&table, small.owner.id, &bytes));
	holding_add(&small.held, 1);
	assert_int_equal(table.total_bytes, HELD_GRAIN_BYTES);
	holding_give(&small.held, 1);
	holding_give_all(&nobody.held);
	assert_true(held_bytes_get(&table, small.owner.id, &bytes));
	assert_int_equal(bytes + table.total_bytes, 0);
}

static size_t take_small_pieces(struct arena *arena, size_t most_bytes)
{
	size_t bytes = 0;

	while (bytes < most_bytes && arena_alloc(arena, 256))
		bytes += 256;
	return bytes;
}

static void test_small_pieces_end_soon_after_the_share_and_leave_room_for_the_refusal(void **)
{
	struct caller hog[2] = {0}, caller = caller_of(1);
	struct arena_pool pool;
	struct arena arena;

	arena_pool_init(&pool, 4);
	arena_init(&arena, &pool, SIZE_MAX);
	arena.holding = &caller.held;
	assert_int_equal(take_small_pieces(&arena, 5 * MIB), 5 * MIB);
	fill(hog, 1, HELD_BEGUN);
	holding_add(&hog[1].held, MIB);
	assert_int_equal(take_small_pieces(&arena, 100 * KIB), 100 * KIB);
	assert_int_equal(caller.held.refusal, HELD_NOT_REFUSED);
	assert_in_range(take_small_pieces(&arena, MIB), 0, 40 * KIB);
	assert_int_equal(caller.held.refusal, HELD_PER_WORKSPACE);
	assert_in_range(take_small_pieces(&arena, MIB), 50 * KIB, 64 * KIB);
	assert_int_equal(take_small_pieces(&arena, MIB), 0);
	holding_give_all(&hog[1].held);
	assert_int_equal(take_small_pieces(&arena, MIB), MIB);
	arena_fini(&arena);
	assert_int_equal(caller.held.bytes, 0);
	arena_pool_fini(&pool);
}

static void test_an_arena_counts_its_blocks_and_refuses_large_ones_at_once(void **)
{
	struct caller hog[2] = {0}, caller = caller_of(1);
	struct arena arena, temporary;
	struct arena_pool pool;

	arena_pool_init(&pool, 4);
	arena_init(&arena, &pool, SIZE_MAX);
	arena.holding = &caller.held;
	arena_use_temporary(&arena, true);
	assert_non_null(arena_alloc(&arena, 3 * MIB));
	arena_use_temporary(&arena, false);
	assert_true(bytes_of(1) > 3 * MIB);
	temporary = arena_split_temporary(&arena);
	arena_fini(&temporary);
	assert_int_equal(bytes_of(1), 0);
	fill(hog, 1, HELD_BEGUN);
	assert_null(arena_alloc(&arena, MIB));
	assert_non_null(arena_alloc(&arena, 32 * KIB));
	assert_true(bytes_of(1) > 67 * MIB);
	arena_fini(&arena);
	assert_int_equal(bytes_of(1), 67 * MIB);
	arena_pool_fini(&pool);
}

static void test_a_text_without_room_stays_as_it_was(void **)
{
	struct caller hog[2] = {0}, caller = caller_of(1);
	struct text text = {0};
	struct large_pool pool;

	large_pool_init(&pool, MIB);
	fill(hog, 1, HELD_ARRIVING);
	assert_true(large_text_add(&pool, &caller.held, &text, SLICE("kept"))); /* a short one may use the reserve */
	assert_false(large_text_reserve(&pool, &caller.held, &text, MIB));
	assert_true(slice_equal(text_slice(&text), SLICE("kept")));
	large_text_free(&pool, &caller.held, &text);
	assert_int_equal(caller.held.bytes, 0);
	large_pool_fini(&pool);
}

static void test_announced_bytes_get_room_as_they_arrive(void **)
{
	for (size_t announced = 1; announced <= 1024 * MIB; announced += announced / 3 + 1) {
		size_t room = large_room_for_announced(1, announced), copied = 0;

		assert_true(room <= 256 * KIB);
		for (; room < announced; room = large_room_for_announced(room + 1, announced))
			copied += room;
		assert_int_equal(room, announced);
		assert_true(copied <= announced / 3 && copied <= 2 * MIB);
	}
}

/* There are more owners than a bucket has slots. */
static void *take_and_give(void *seed)
{
	struct caller callers[HELD_WAYS];
	struct rand rand;

	rand_seed(&rand, *(uint64_t *)seed);
	for (unsigned i = 0; i < HELD_WAYS; i++)
		callers[i] = caller_of(1);
	for (unsigned i = 0; i < 20000; i++) {
		struct caller *caller = &callers[rand_u64(&rand) % HELD_WAYS];

		caller->owner = owner_of(rand_u64(&rand) % (2 * HELD_WAYS));
		if (rand_u64(&rand) % 3 == 0 || !holding_take(&caller->held, rand_u64(&rand) % (4 * MIB), HELD_BEGUN))
			holding_give_all(&caller->held);
	}
	for (unsigned i = 0; i < HELD_WAYS; i++)
		holding_give_all(&callers[i].held);
	return NULL;
}

static void test_threads_lose_no_byte(void **)
{
	pthread_t threads[THREADS];
	uint64_t seeds[THREADS];

	rand_system(seeds, sizeof(seeds));
	for (unsigned i = 0; i < THREADS; i++) {
		printf("seed %" PRIu64 "\n", seeds[i]);
		assert_int_equal(pthread_create(&threads[i], NULL, take_and_give, &seeds[i]), 0);
	}
	for (unsigned i = 0; i < THREADS; i++)
		pthread_join(threads[i], NULL);
	assert_int_equal(table.total_bytes, 0);
	for (unsigned number = 0; number < 2 * HELD_WAYS; number++)
		assert_int_equal(bytes_of(number), 0);
}

static void *ask_for_too_much(void *done)
{
	struct caller first = caller_of(1), second = caller_of(1);

	holding_add(&first.held, MIB);
	while (!atomic_load((_Atomic bool *)done))
		(void)holding_take(&second.held, 1000 * MIB, HELD_BEGUN); /* cmocka cannot assert on this thread */
	return NULL;
}

static void test_a_refusal_on_another_thread_narrows_no_share(void **)
{
	struct caller first = caller_of(2), second = caller_of(2);
	_Atomic bool done = false;
	unsigned refused_count = 0;
	pthread_t thread;

	holding_add(&first.held, MIB);
	assert_int_equal(pthread_create(&thread, NULL, ask_for_too_much, &done), 0);
	for (unsigned i = 0; i < 200000; i++) {
		refused_count += !holding_take(&second.held, 50 * MIB, HELD_ARRIVING);
		holding_give_all(&second.held);
	}
	atomic_store(&done, true);
	pthread_join(thread, NULL);
	assert_int_equal(refused_count, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_each_workspace_leaves_room_for_the_next, set_up),
		cmocka_unit_test_setup(test_each_team_leaves_room_for_the_next_and_all_for_another_workspace, set_up),
		cmocka_unit_test_setup(test_one_large_request_fits_an_empty_workspace, set_up),
		cmocka_unit_test_setup(test_what_is_reserved_counts_and_cannot_be_refused, set_up),
		cmocka_unit_test_setup(test_paid_holdings_take_turns_to_exceed_their_share, set_up),
		cmocka_unit_test_setup(test_a_turn_that_lasts_holds_up_no_other_workspace, set_up),
		cmocka_unit_test_setup(test_an_overdraft_narrows_no_other_share, set_up),
		cmocka_unit_test_setup(test_an_address_has_a_small_share_until_its_key_is_known, set_up),
		cmocka_unit_test_setup(test_an_allowance_and_nobody_are_not_counted, set_up),
		cmocka_unit_test_setup(test_an_arena_counts_its_blocks_and_refuses_large_ones_at_once, set_up),
		cmocka_unit_test_setup(
			test_small_pieces_end_soon_after_the_share_and_leave_room_for_the_refusal, set_up),
		cmocka_unit_test_setup(test_a_text_without_room_stays_as_it_was, set_up),
		cmocka_unit_test(test_announced_bytes_get_room_as_they_arrive),
		cmocka_unit_test_setup(test_threads_lose_no_byte, set_up),
		cmocka_unit_test_setup(test_a_refusal_on_another_thread_narrows_no_share, set_up),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
