/* Owners with drawn costs keep the queue full, and the tests compare the time that each got. */
#include "core/fair.h"
#include "core/rand.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { SEED = 1, JOBS_MAX = 4000, ROUNDS = 50000 };

static struct job {
	struct fair_waiter waiter;
	struct fair_owner owner;
	uint64_t cost_ns, used_ns;
	unsigned served;
	bool waits;
} jobs[JOBS_MAX];

static struct fair fair;
static struct rand draws;
static unsigned job_count;

static int start(void **)
{
	memset(&fair, 0, sizeof(fair));
	fair_init(&fair);
	rand_seed(&draws, SEED);
	job_count = 0;
	return 0;
}

static void enter(struct job *job)
{
	job->waits = true;
	fair_add(&fair, job->owner, &job->waiter, 0);
}

static struct job *add(uint64_t group, uint64_t member, uint64_t cost_ns)
{
	struct job *job = &jobs[job_count++];

	*job = (struct job){.owner = {.group = group, .member = member}, .cost_ns = cost_ns};
	enter(job);
	return job;
}

static struct job *serve(bool comes_back)
{
	struct job *job = container_of(fair_take(&fair), struct job, waiter);
	uint64_t cost_ns = job->cost_ns / 2 + rand_below(&draws, job->cost_ns + 1);

	assert_true(job->waits);
	job->waits = false;
	job->used_ns += cost_ns;
	job->served++;
	if (comes_back)
		enter(job);
	fair_charge(&fair, cost_ns);
	return job;
}

static uint64_t used_ns(unsigned first, unsigned count)
{
	uint64_t sum = 0;

	for (unsigned i = first; i < first + count; i++)
		sum += jobs[i].used_ns;
	return sum;
}

static void expect_alike(uint64_t a, uint64_t b)
{
	assert_in_range(a, b - b / 50, b + b / 50);
}

static void neither_more_work_nor_more_members_buy_more_time(void **)
{
	for (unsigned i = 0; i < 100; i++)
		add(1, 1, 5000);
	add(1, 2, 100);
	for (unsigned i = 0; i < 100; i++)
		add(2, i, 1000);
	add(3, 1, 300);
	for (unsigned i = 0; i < ROUNDS; i++)
		serve(true);
	expect_alike(used_ns(0, 100), used_ns(100, 1));
	expect_alike(used_ns(0, 101), used_ns(101, 100));
	expect_alike(used_ns(0, 101), used_ns(201, 1));
}

static void a_newcomer_overtakes_a_flood_and_has_saved_nothing_up(void **)
{
	const struct job *newcomer;

	for (unsigned i = 0; i < 1000; i++)
		add(1, 1, 1000);
	for (unsigned i = 0; i < 500; i++)
		assert_ptr_equal(serve(false), &jobs[i]);
	assert_ptr_equal(fair_oldest(&fair, jobs[0].owner), &jobs[500].waiter);
	assert_null(fair_oldest(&fair, (struct fair_owner){1, 2, 0}));
	assert_null(fair_oldest(&fair, (struct fair_owner){2, 1, 0}));
	newcomer = add(2, 1, 1000);
	assert_ptr_equal(serve(true), newcomer);
	for (unsigned i = 0; i < 100; i++)
		serve(true);
	assert_in_range(newcomer->served, 40, 60);
}

static void what_was_used_is_forgotten_when_nobody_waits(void **)
{
	const struct job *again;

	add(1, 1, 1000000000);
	serve(false);
	again = add(1, 1, 1);
	add(2, 1, 1);
	assert_ptr_equal(serve(false), again);
}

static void owners_take_turns_when_work_costs_nothing(void **)
{
	for (unsigned i = 0; i < 20; i++)
		add(1 + i / 10, 1, 0);
	for (unsigned i = 0; i < 20; i++)
		assert_int_equal(serve(false)->owner.group, 1 + i % 2);
}

static void a_run_of_new_owners_starves_nobody(void **)
{
	const struct job *old = add(1, 1, 1000);

	serve(true);
	while (job_count < JOBS_MAX) {
		add(1 + job_count, 1, 1000);
		while (fair_oldest(&fair, jobs[job_count - 1].owner))
			serve(fair.busy.next == &fair.accounts[old->waiter.group].link);
	}
	assert_true(old->served > JOBS_MAX / FAIR_GROUPS / 2);
}

static void nothing_is_lost_among_more_owners_than_accounts(void **)
{
	unsigned waiting = 0;

	while (job_count < JOBS_MAX)
		add(rand_below(&draws, 2 * FAIR_GROUPS), rand_below(&draws, 2 * FAIR_MEMBERS), 1000);
	for (unsigned i = 0; i < ROUNDS; i++) {
		struct job *job = &jobs[rand_below(&draws, JOBS_MAX)];

		if (!job->waits) {
			enter(job);
		} else if (rand_below(&draws, 2)) {
			serve(rand_below(&draws, 2));
		} else {
			job->waits = false;
			fair_remove(&fair, &job->waiter);
		}
	}
	for (unsigned i = 0; i < JOBS_MAX; i++)
		waiting += jobs[i].waits;
	assert_int_equal(fair.count, waiting);
	while (waiting--)
		serve(false);
	assert_true(list_empty(&fair.busy));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(neither_more_work_nor_more_members_buy_more_time, start),
		cmocka_unit_test_setup(a_newcomer_overtakes_a_flood_and_has_saved_nothing_up, start),
		cmocka_unit_test_setup(what_was_used_is_forgotten_when_nobody_waits, start),
		cmocka_unit_test_setup(owners_take_turns_when_work_costs_nothing, start),
		cmocka_unit_test_setup(a_run_of_new_owners_starves_nobody, start),
		cmocka_unit_test_setup(nothing_is_lost_among_more_owners_than_accounts, start),
	};

	printf("seed %d\n", SEED);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
