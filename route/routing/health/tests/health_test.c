/* Named upstreams that serve no model, on two shards: choosing, failing, opening, probing and the retry budget. */
#include "route/routing/health/health.h"

#include "core/clock.h"
#include "route/routing/health/retry_budget.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <cmocka.h>

enum { SHARDS = 2, FILES = 0, SEARCH, TICKETS, UPSTREAMS, NONE = -1, RETRY_PERCENT = 20, SEED = 1 };

static const struct breaker_rules rules = {.consecutive_failures = 3,
	.error_rate_milli = 500,
	.min_requests = 20,
	.window_ns = 10 * NS_PER_S,
	.open_ns = 30 * NS_PER_S};

struct world {
	struct shard shards[SHARDS];
	struct health_shard own[SHARDS];
	_Atomic(struct health_shard *) slots[SHARDS];
	struct health_group group;
	struct health upstreams[UPSTREAMS];
	struct latency_ewma latencies[SHARDS][UPSTREAMS];
	struct retry_budget budgets[SHARDS];
	bool down[UPSTREAMS];
	const char *published;
	uint64_t published_ns;
};

static void publish(void *context, const char *upstream, enum health_fact fact, uint64_t for_ns, struct shard *)
{
	struct world *w = context;

	assert_int_equal(fact, HEALTH_FACT_OPEN);
	w->published = upstream;
	w->published_ns = for_ns;
}

static int open_world(void **state)
{
	static const char *const names[UPSTREAMS] = {"files", "search", "tickets"};
	struct world *w = *state = calloc(1, sizeof(*w));

	w->group = (struct health_group){SHARDS, w->slots, {publish, w}};
	for (unsigned i = 0; i < SHARDS; i++) {
		w->shards[i].index = i;
		w->shards[i].now_ns = 1000 * NS_PER_S;
		rand_seed(&w->shards[i].rand, SEED + i);
		timers_init(&w->shards[i].timers, w->shards[i].now_ns);
		health_shard_open(&w->own[i], &w->shards[i], &w->group);
	}
	for (unsigned i = 0; i < UPSTREAMS; i++)
		assert_true(health_init(&w->upstreams[i], names[i], i, &w->group));
	return 0;
}

/* Lets time pass, then delivers the reports and the updates that those cause. */
static void pass(struct world *w, uint64_t ns)
{
	for (struct shard *shard = w->shards; shard < w->shards + SHARDS; shard++)
		timers_run(&shard->timers, shard->now_ns += ns);
	for (unsigned i = 0; i < 2 * SHARDS; i++)
		mailbox_open_all(&w->shards[i % SHARDS].mailbox);
}

static int close_world(void **state)
{
	struct world *w = *state;

	pass(w, 0);
	for (unsigned i = 0; i < SHARDS; i++)
		health_shard_close(&w->own[i]);
	for (unsigned i = 0; i < UPSTREAMS; i++)
		health_fini(&w->upstreams[i]);
	free(w);
	return 0;
}

static bool allows(const struct world *w, unsigned shard, int upstream)
{
	return breaker_allows(&w->upstreams[upstream].states[shard].breaker, w->shards[shard].now_ns);
}

static uint64_t attempts(const struct world *w, int upstream)
{
	const struct health_state *states = w->upstreams[upstream].states;

	return metric_get(&states[0].attempts) + metric_get(&states[1].attempts);
}

static enum breaker_change end(struct world *w, unsigned shard, int upstream, bool probe)
{
	const struct health_end ended = {w->down[upstream] ? HEALTH_FAULT : HEALTH_SERVED, probe, NS_PER_MS,
		&w->latencies[shard][upstream], &rules};

	return health_end(&w->upstreams[upstream], &ended, &w->own[shard]);
}

static enum breaker_change call(struct world *w, unsigned shard, int upstream)
{
	return end(w, shard, upstream, health_begin(&w->upstreams[upstream], &w->own[shard]));
}

/* The weights are 1, 2 and 3. */
static int choose(struct world *w, unsigned shard, int except)
{
	struct balance_option options[UPSTREAMS];
	uint64_t now_ns = w->shards[shard].now_ns;
	int allowed[UPSTREAMS];
	unsigned count = 0;

	for (int i = 0; i < UPSTREAMS; i++) {
		if (i == except || !allows(w, shard, i))
			continue;
		options[count] = health_balance_option(
			&w->upstreams[i].states[shard], (uint64_t)i + 1, &w->latencies[shard][i], now_ns);
		allowed[count++] = i;
	}
	return count ? allowed[balance_choose(options, count, &w->shards[shard].rand, now_ns)] : NONE;
}

/* One request with at most one retry, as a proxy would make it. */
static bool serve(struct world *w, unsigned shard)
{
	int first = choose(w, shard, NONE), second;

	retry_budget_request(&w->budgets[shard], w->shards[shard].now_ns);
	call(w, shard, first);
	if (!w->down[first])
		return true;
	second = choose(w, shard, first);
	if (second == NONE ||
		!retry_budget_take(&w->budgets[shard], (struct retrier){0}, RETRY_PERCENT, w->shards[shard].now_ns))
		return false;
	call(w, shard, second);
	return !w->down[second];
}

static void open_breaker(struct world *w, unsigned shard, int upstream)
{
	w->down[upstream] = true;
	for (unsigned i = 1; i <= rules.consecutive_failures; i++)
		assert_int_equal(
			call(w, shard, upstream), i < rules.consecutive_failures ? BREAKER_SAME : BREAKER_OPENED);
	pass(w, 0);
}

static void calls_follow_the_weights_and_avoid_a_busy_upstream(void **state)
{
	struct world *w = *state;

	for (unsigned i = 0; i < 6000; i++)
		assert_true(serve(w, i % SHARDS));
	for (int i = 0; i < UPSTREAMS; i++)
		assert_in_range(attempts(w, i), 1000 * (i + 1) - 150, 1000 * (i + 1) + 150);
	for (unsigned i = 0; i < 100; i++)
		health_begin(&w->upstreams[TICKETS], &w->own[0]);
	for (unsigned i = 0; i < 100; i++)
		assert_int_not_equal(choose(w, 0, NONE), TICKETS);
}

static void an_upstream_that_fails_on_one_shard_is_avoided_on_all(void **state)
{
	struct world *w = *state;

	open_breaker(w, 0, SEARCH);
	assert_string_equal(w->published, "search");
	assert_in_range(w->published_ns, 27 * NS_PER_S, 33 * NS_PER_S);
	assert_int_equal(metric_get(&w->upstreams[SEARCH].states[1].shown_breaker), BREAKER_OPEN);
	for (unsigned i = 0; i < 100; i++)
		assert_true(serve(w, i % SHARDS));
	assert_int_equal(attempts(w, SEARCH), rules.consecutive_failures);
	health_reset(&w->upstreams[SEARCH], &w->own[1]);
	pass(w, 0);
	assert_true(allows(w, 0, SEARCH) && allows(w, 1, SEARCH));
	assert_int_equal(w->published_ns, 0);
}

static void shards_probe_in_turn_and_close_together(void **state)
{
	struct world *w = *state;

	open_breaker(w, 1, FILES);
	pass(w, w->published_ns);
	assert_true(allows(w, 1, FILES) && !allows(w, 0, FILES));
	assert_int_equal(call(w, 1, FILES), BREAKER_OPENED);
	assert_in_range(w->published_ns, 54 * NS_PER_S, 66 * NS_PER_S);
	pass(w, w->published_ns);
	w->down[FILES] = false;
	assert_true(health_begin(&w->upstreams[FILES], &w->own[1]));
	pass(w, NS_PER_S);
	assert_false(allows(w, 0, FILES) || allows(w, 1, FILES));
	assert_int_equal(end(w, 1, FILES, true), BREAKER_PROBED);
	pass(w, 0);
	assert_int_equal(call(w, 0, FILES), BREAKER_RECOVERED);
	pass(w, 0);
	assert_int_equal(w->upstreams[FILES].states[1].breaker.state, BREAKER_CLOSED);
	assert_int_equal(w->published_ns, 0);
}

static void only_the_owner_judges_the_error_rate(void **state)
{
	struct world *w = *state;
	unsigned owner = w->upstreams[SEARCH].owner, other = 1 - owner;

	for (unsigned i = 0; i < 2 * rules.min_requests; i++) {
		w->down[SEARCH] = i % 2;
		assert_int_equal(call(w, other, SEARCH), BREAKER_SAME);
	}
	pass(w, 60 * NS_PER_MS);
	assert_false(allows(w, 0, SEARCH) || allows(w, 1, SEARCH));
	assert_int_equal(metric_get(&w->upstreams[SEARCH].states[owner].openings), 1);
}

static void other_nodes_make_one_fault_enough(void **state)
{
	struct world *w = *state;

	atomic_store(&w->upstreams[FILES].open_at_peers, true);
	call(w, 1, FILES);
	w->down[FILES] = true;
	assert_int_equal(call(w, 0, FILES), BREAKER_SAME); /* it has just served the other shard */
	pass(w, 6 * NS_PER_S);
	assert_int_equal(call(w, 0, FILES), BREAKER_OPENED);
}

static void retries_end_with_their_budget(void **state)
{
	struct world *w = *state;
	unsigned served = 0;

	for (unsigned i = 0; i < 100; i++) {
		w->down[SEARCH] = w->down[TICKETS] = w->down[FILES] = true;
		served += serve(w, 0);
		for (int u = 0; u < UPSTREAMS; u++) /* so that only the budget holds retries back */
			health_reset(&w->upstreams[u], &w->own[0]);
	}
	assert_int_equal(served, 0);
	assert_int_equal(attempts(w, FILES) + attempts(w, SEARCH) + attempts(w, TICKETS), 100 + RETRY_PERCENT);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_world, close_world)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(calls_follow_the_weights_and_avoid_a_busy_upstream),
		TEST(an_upstream_that_fails_on_one_shard_is_avoided_on_all),
		TEST(shards_probe_in_turn_and_close_together),
		TEST(only_the_owner_judges_the_error_rate),
		TEST(other_nodes_make_one_fault_enough),
		TEST(retries_end_with_their_budget),
	};

	print_message("seed %d\n", SEED);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
