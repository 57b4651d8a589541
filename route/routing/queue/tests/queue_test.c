/* The order of turns. The test plays the calls, and knows how much room each line has. */
#include "route/routing/queue/queue.h"

#include "core/clock.h"
#include "core/rand.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#define SPEC(test) static void test(void **state __attribute__((unused)))
#define TEST(test) cmocka_unit_test_setup_teardown(test, open_queue, close_queue)

enum { TICKETS_MAX = 1100, PROVIDER = 100, LIMIT = 200, DEADLINE_NS = 1000, SEED = 48 };
enum { WORKSPACE = 1 << 20, TEAM = 1 << 24 };

static struct queue *queue;
static struct queue_ticket *tickets, *turns[TICKETS_MAX];
static unsigned ticket_count, turn_count;
static uint64_t arrivals, now_ns;

static void give_turn(struct queue_ticket *ticket, unsigned entry)
{
	assert_true(entry < ticket->entry_count);
	turns[turn_count++] = ticket;
}

static int open_queue(void **)
{
	queue = calloc(1, sizeof(*queue));
	tickets = calloc(TICKETS_MAX, sizeof(*tickets));
	ticket_count = turn_count = 0;
	now_ns = 0;
	queue_init(queue, give_turn);
	return 0;
}

static int close_queue(void **)
{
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

static bool wait_at(struct queue_ticket *ticket, struct queue_entry entry)
{
	uint64_t room_ns;
	unsigned at = ticket->entry_count;

	for (unsigned i = 0; i < ticket->entry_count; i++) {
		ticket->entries[i].need = NEED_NONE;
		at = ticket->entries[i].line == entry.line ? i : at;
	}
	ticket->entries[at] = entry;
	ticket->entry_count += at == ticket->entry_count;
	return queue_wait(queue, ticket, now_ns, &room_ns);
}

static struct queue_ticket *make(struct queue_ticket *ticket, uint64_t key, uint32_t weight)
{
	*ticket = (struct queue_ticket){.workspace = WORKSPACE,
		.key = key,
		.weight = weight,
		.granted_weight = weight,
		.arrived_ns = ++arrivals,
		.deadline_ns = DEADLINE_NS,
		.estimated_tokens = 300};
	return ticket;
}

static struct queue_ticket *arrive(uint64_t key, uint64_t line)
{
	struct queue_ticket *ticket = make(&tickets[ticket_count++], key, 1);

	assert_true(wait_at(ticket, (struct queue_entry){.line = line, .need = NEED_TURN}));
	return ticket;
}

static struct queue_ticket *take_turn(void)
{
	assert_int_equal(turn_count, 1);
	return turns[--turn_count];
}

static void find_full(struct queue_ticket *ticket, uint64_t line)
{
	assert_true(wait_at(ticket, (struct queue_entry){.line = line, .need = NEED_ROOM, .retry_ns = 100}));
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
	assert_true(wait_at(patient, (struct queue_entry){LIMIT, NEED_ROOM, 500, 500, 0, 0}));
	assert_false(wait_at(hasty, (struct queue_entry){.line = LIMIT, .need = NEED_TURN}));
	assert_int_equal(queue->waiting_count, 1);
}

SPEC(a_key_has_a_bound_over_all_lines)
{
	for (unsigned i = 0; i < QUEUE_CALLER_CALLS_MAX; i++)
		arrive(1, i % 2 ? PROVIDER : LIMIT);
	assert_false(wait_at(make(&tickets[ticket_count++], 1, 1), (struct queue_entry){.line = 7, .need = NEED_TURN}));
	arrive(2, PROVIDER);
	queue_leave(queue, &tickets[5], 0, 0);
	arrive(1, PROVIDER);
}

static bool arrive_holding(uint64_t key, uint64_t bytes)
{
	struct queue_ticket *ticket = make(&tickets[ticket_count++], key, 1);

	ticket->bytes = bytes;
	ticket->caller_bytes_max = 1000;
	return wait_at(ticket, (struct queue_entry){.line = PROVIDER, .need = NEED_TURN});
}

SPEC(the_bytes_of_a_callers_waiting_calls_are_bounded)
{
	assert_true(arrive_holding(1, 600));
	assert_false(arrive_holding(1, 401));
	assert_true(arrive_holding(1, 400));
	assert_true(arrive_holding(2, 5000)); /* a caller's only call may have any size */
	queue_leave(queue, &tickets[0], 0, 0);
	assert_true(arrive_holding(1, 600));
	assert_false(arrive_holding(1, 1));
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
			(struct queue_entry){.line = PROVIDER, .need = NEED_TURN});
	for (unsigned i = 0; i < 100000; i++) {
		struct queue_ticket *ticket = take_turn();
		uint64_t key = ticket->key, size = 1 + rand_below(&rand, sizes[key - 1]);

		queue_begin(queue, ticket, 1, 0);
		queue_leave(queue, ticket, size, 0);
		tokens[key - 1] += size;
		wait_at(make(ticket, key, ticket->weight), (struct queue_entry){.line = PROVIDER, .need = NEED_TURN});
	}
	assert_in_range(tokens[1], tokens[0] * 2 * 98 / 100, tokens[0] * 2 * 102 / 100);
	assert_in_range(tokens[2], tokens[0] * 4 * 98 / 100, tokens[0] * 4 * 102 / 100);
}

/* Three people and the holders of its secret use the first key. */
SPEC(a_keys_callers_share_its_part_and_do_not_enlarge_it)
{
	unsigned served[5] = {0};

	for (unsigned i = 0; i < 500; i++) {
		struct queue_ticket *ticket = make(&tickets[ticket_count++], i < 400 ? 1 : 2, 1);

		ticket->team = TEAM * ticket->key;
		ticket->person = i / 100;
		assert_true(wait_at(ticket, (struct queue_entry){.line = PROVIDER, .need = NEED_TURN}));
	}
	for (unsigned i = 0; i < 80; i++)
		served[serve(1000)->person]++;
	for (unsigned person = 0; person < 4; person++)
		assert_in_range(served[person], 9, 11);
	assert_in_range(served[4], 39, 41);
}

struct caller {
	uint64_t workspace, team;
	uint32_t weight, granted_weight;
	bool renews_key; /* each of its calls comes with a new key */
};

static void arrive_as(struct queue_ticket *ticket, const struct caller *caller, uint64_t number)
{
	make(ticket, caller->renews_key ? number + (arrivals << 32) : number, caller->weight);
	ticket->workspace = WORKSPACE * caller->workspace;
	ticket->team = TEAM * caller->team;
	ticket->granted_weight = caller->granted_weight;
	assert_true(wait_at(ticket, (struct queue_entry){.line = PROVIDER, .need = NEED_TURN}));
}

/* Each caller keeps two calls waiting. `percents` is what each is to get of the turns. */
static void assert_shares(const struct caller *callers, const unsigned *percents, unsigned count)
{
	enum { TURNS = 10000 };
	unsigned turns_of[8] = {0};

	for (ticket_count = 0; ticket_count < 2 * count; ticket_count++)
		arrive_as(&tickets[ticket_count], &callers[ticket_count / 2], 1 + ticket_count / 2);
	for (unsigned i = 0; i < TURNS; i++) {
		struct queue_ticket *ticket = take_turn();
		unsigned caller = (unsigned)(ticket - tickets) / 2;

		queue_begin(queue, ticket, 1, 0);
		queue_leave(queue, ticket, 100, 0);
		turns_of[caller]++;
		arrive_as(ticket, &callers[caller], 1 + caller);
	}
	for (unsigned i = 0; i < count; i++)
		assert_in_range(turns_of[i], (percents[i] - 1) * TURNS / 100, (percents[i] + 1) * TURNS / 100);
}

SPEC(a_teams_own_keys_and_weights_count_only_within_it)
{
	const struct caller callers[] = {{1, 1, 1000, 0, false}, {1, 1, 1000, 0, false}, {1, 1, 500, 0, false},
		{1, 2, 1, 0, false}, {2, 0, 1, 1, false}};

	assert_shares(callers, (const unsigned[]){10, 10, 5, 25, 50}, 5);
}

SPEC(a_run_of_new_keys_gains_a_team_nothing)
{
	const struct caller callers[] = {{1, 1, 1, 0, true}, {1, 2, 1, 1, false}};

	assert_shares(callers, (const unsigned[]){50, 50}, 2);
}

SPEC(granted_weights_count_across_teams_and_workspaces)
{
	const struct caller callers[] = {
		{1, 1, 4, 4, false}, {1, 1, 1, 1, false}, {1, 2, 2, 2, false}, {2, 0, 3, 3, false}};

	assert_shares(callers, (const unsigned[]){40, 10, 20, 30}, 4);
}

static void find_no_tokens(struct queue_ticket *ticket, uint64_t then_ns)
{
	assert_ptr_equal(take_turn(), ticket);
	assert_true(wait_at(
		ticket, (struct queue_entry){.line = LIMIT, .need = NEED_ROOM, .retry_ns = then_ns, .tokens = 60000}));
	queue_look(queue, now_ns = then_ns);
}

SPEC(a_call_that_a_whole_window_has_no_room_for_gives_way)
{
	struct queue_ticket *first = arrive(1, LIMIT), *second = arrive(2, LIMIT);

	find_no_tokens(first, 40 * NS_PER_S);
	find_no_tokens(first, 80 * NS_PER_S);
	find_no_tokens(first, 81 * NS_PER_S);
	assert_ptr_equal(take_turn(), second);
}

SPEC(a_key_pays_for_the_room_that_it_has_kept_empty)
{
	struct queue_ticket *first = arrive(1, LIMIT), *ticket;
	unsigned ahead = 0;

	arrive(1, LIMIT);
	for (unsigned i = 0; i < 40; i++)
		arrive(2, LIMIT);
	find_no_tokens(first, 31 * NS_PER_S);
	find_no_tokens(first, 32 * NS_PER_S);
	for (ticket = take_turn(); ticket == first || ticket->key == 2; ticket = take_turn()) {
		ahead += ticket != first;
		queue_begin(queue, ticket, 1, now_ns);
		queue_leave(queue, ticket, ticket == first ? 15 : 1000, now_ns);
	}
	assert_in_range(ahead, 29, 31);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_full_line_rests_until_room_is_freed_or_its_retry_is_due),
		TEST(room_that_is_freed_during_a_turn_is_not_missed),
		TEST(a_call_that_waits_elsewhere_holds_back_only_its_own_key),
		TEST(a_call_behind_room_that_comes_too_late_is_refused),
		TEST(a_key_has_a_bound_over_all_lines),
		TEST(the_bytes_of_a_callers_waiting_calls_are_bounded),
		TEST(earlier_use_earns_neither_debt_nor_credit),
		TEST(keys_get_tokens_by_their_weights),
		TEST(a_keys_callers_share_its_part_and_do_not_enlarge_it),
		TEST(a_teams_own_keys_and_weights_count_only_within_it),
		TEST(a_run_of_new_keys_gains_a_team_nothing),
		TEST(granted_weights_count_across_teams_and_workspaces),
		TEST(a_call_that_a_whole_window_has_no_room_for_gives_way),
		TEST(a_key_pays_for_the_room_that_it_has_kept_empty),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
