/* The order of turns. The test plays the calls, and knows how much room each line has. */
#include "route/routing/queue/queue.h"

#include "core/rand.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#define SPEC(test) static void test(void **state __attribute__((unused)))
#define TEST(test) cmocka_unit_test_setup_teardown(test, open_queue, close_queue)

enum { TICKETS_MAX = 1100, PROVIDER = 100, LIMIT = 200, DEADLINE_NS = 1000, SEED = 48 };

static struct queue *queue;
static struct queue_ticket *tickets, *turns[TICKETS_MAX];
static unsigned ticket_count, turn_count;
static uint64_t arrivals;

static void give_turn(struct queue_ticket *ticket, unsigned place)
{
	assert_true(place < ticket->place_count);
	turns[turn_count++] = ticket;
}

static int open_queue(void **state)
{
	(void)state;
	queue = calloc(1, sizeof(*queue));
	tickets = calloc(TICKETS_MAX, sizeof(*tickets));
	ticket_count = turn_count = 0;
	queue_init(queue, give_turn);
	return 0;
}

static int close_queue(void **state)
{
	(void)state;
	for (unsigned i = 0; i < ticket_count; i++) {
		turn_count = 0;
		queue_leave(queue, &tickets[i], 0, 0);
	}
	for (size_t i = 0; i < 1 << QUEUE_BUCKET_BITS; i++)
		assert_null(queue->buckets[i]);
	assert_int_equal(board_read(&queue->board, PROVIDER), LINE_EMPTY);
	assert_int_equal(queue->wake_ns, UINT64_MAX);
	free(queue);
	free(tickets);
	return 0;
}

static bool wait_at(struct queue_ticket *ticket, struct queue_place place)
{
	uint64_t room_ns;
	unsigned at = ticket->place_count;

	for (unsigned i = 0; i < ticket->place_count; i++) {
		ticket->places[i].need = NEED_NONE;
		at = ticket->places[i].line == place.line ? i : at;
	}
	ticket->places[at] = place;
	ticket->place_count += at == ticket->place_count;
	return queue_wait(queue, ticket, 0, &room_ns);
}

static struct queue_ticket *make(struct queue_ticket *ticket, uint64_t key, uint32_t weight)
{
	*ticket = (struct queue_ticket){.key = key,
		.weight = weight,
		.arrived_ns = ++arrivals,
		.deadline_ns = DEADLINE_NS,
		.estimated_tokens = 300};
	return ticket;
}

static struct queue_ticket *arrive(uint64_t key, uint64_t line)
{
	struct queue_ticket *ticket = make(&tickets[ticket_count++], key, 1);

	assert_true(wait_at(ticket, (struct queue_place){.line = line, .need = NEED_TURN}));
	return ticket;
}

static struct queue_ticket *take_turn(void)
{
	assert_int_equal(turn_count, 1);
	return turns[--turn_count];
}

static void find_full(struct queue_ticket *ticket, uint64_t line)
{
	assert_true(wait_at(ticket, (struct queue_place){.line = line, .need = NEED_ROOM, .retry_ns = 100}));
}

/* The provider is full, and then frees one place. */
static struct queue_ticket *serve(uint64_t tokens)
{
	struct queue_ticket *ticket;

	while (turn_count)
		find_full(take_turn(), PROVIDER);
	board_mark_freed(&queue->board, PROVIDER);
	queue_look(queue, 0);
	ticket = take_turn();
	queue_begin(queue, ticket, 1, 0);
	queue_leave(queue, ticket, tokens, 0);
	return ticket;
}

SPEC(a_full_line_rests_until_room_is_freed_or_its_retry_is_due)
{
	struct queue_ticket *first = arrive(1, PROVIDER);

	arrive(1, PROVIDER);
	find_full(take_turn(), PROVIDER);
	queue_look(queue, 99);
	assert_int_equal(turn_count, 0);
	assert_int_equal(queue->wake_ns, 100);
	assert_true(board_mark_freed(&queue->board, PROVIDER));
	assert_false(board_mark_freed(&queue->board, PROVIDER));
	queue_look(queue, 99);
	find_full(take_turn(), PROVIDER);
	queue_look(queue, 100);
	assert_ptr_equal(take_turn(), first);
}

SPEC(room_that_is_freed_during_a_turn_is_not_missed)
{
	arrive(1, PROVIDER);
	board_mark_freed(&queue->board, PROVIDER);
	queue_look(queue, 0);
	find_full(take_turn(), PROVIDER);
	take_turn();
}

SPEC(a_call_that_waits_elsewhere_holds_back_only_its_own_key)
{
	struct queue_ticket *first = arrive(1, LIMIT), *second = arrive(1, LIMIT), *other;

	find_full(take_turn(), PROVIDER);
	find_full(take_turn(), PROVIDER);
	assert_int_equal(turn_count, 0);
	assert_int_equal(board_read(&queue->board, LIMIT), LINE_HELD);
	other = arrive(2, LIMIT);
	assert_ptr_equal(take_turn(), other);
	queue_begin(queue, other, 1, 0);
	queue_leave(queue, first, 0, 0);
	assert_ptr_equal(take_turn(), second);
}

SPEC(a_call_behind_room_that_comes_too_late_is_refused)
{
	struct queue_ticket *patient = make(&tickets[ticket_count++], 1, 1),
			    *hasty = make(&tickets[ticket_count++], 1, 1);

	hasty->deadline_ns = 499;
	assert_true(wait_at(patient, (struct queue_place){LIMIT, NEED_ROOM, 500, 500}));
	assert_false(wait_at(hasty, (struct queue_place){.line = LIMIT, .need = NEED_TURN}));
	assert_int_equal(queue->waiting_count, 1);
}

SPEC(a_key_has_a_bound_over_all_lines)
{
	for (unsigned i = 0; i < QUEUE_KEY_CALLS_MAX; i++)
		arrive(1, i % 2 ? PROVIDER : LIMIT);
	assert_false(wait_at(make(&tickets[ticket_count++], 1, 1), (struct queue_place){.line = 7, .need = NEED_TURN}));
	arrive(2, PROVIDER);
	queue_leave(queue, &tickets[5], 0, 0);
	arrive(1, PROVIDER);
}

SPEC(earlier_use_earns_neither_debt_nor_credit)
{
	unsigned served[3] = {0};

	for (unsigned i = 0; i < 200; i++)
		arrive(1, PROVIDER);
	for (unsigned i = 0; i < 100; i++)
		serve(1000);
	for (unsigned i = 0; i < 100; i++)
		arrive(2, PROVIDER);
	for (unsigned i = 0; i < 20; i++)
		served[serve(1000)->key]++;
	assert_in_range(served[2], 9, 11);
}

/* Each key keeps three calls waiting, whose sizes have nothing to do with their estimates. */
SPEC(keys_get_tokens_by_their_weights)
{
	static const uint64_t sizes[] = {2000, 20, 300};
	uint64_t tokens[3] = {0};
	struct rand rand;

	printf("seed %d\n", SEED);
	rand_seed(&rand, SEED);
	for (unsigned i = 0; i < 9; i++)
		wait_at(make(&tickets[ticket_count++], 1 + i % 3, 1u << i % 3),
			(struct queue_place){.line = PROVIDER, .need = NEED_TURN});
	for (unsigned i = 0; i < 100000; i++) {
		struct queue_ticket *ticket = take_turn();
		uint64_t key = ticket->key, size = 1 + rand_below(&rand, sizes[key - 1]);

		queue_begin(queue, ticket, 1, 0);
		queue_leave(queue, ticket, size, 0);
		tokens[key - 1] += size;
		wait_at(make(ticket, key, ticket->weight), (struct queue_place){.line = PROVIDER, .need = NEED_TURN});
	}
	assert_in_range(tokens[1], tokens[0] * 2 * 98 / 100, tokens[0] * 2 * 102 / 100);
	assert_in_range(tokens[2], tokens[0] * 4 * 98 / 100, tokens[0] * 4 * 102 / 100);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_full_line_rests_until_room_is_freed_or_its_retry_is_due),
		TEST(room_that_is_freed_during_a_turn_is_not_missed),
		TEST(a_call_that_waits_elsewhere_holds_back_only_its_own_key),
		TEST(a_call_behind_room_that_comes_too_late_is_refused),
		TEST(a_key_has_a_bound_over_all_lines),
		TEST(earlier_use_earns_neither_debt_nor_credit),
		TEST(keys_get_tokens_by_their_weights),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
