/* CALL_QUEUE, and the ways into it. The test's own shard owns the queue. */
#include "route/serve/model/state/wait.h"
#include "route/serve/model/tests/steps_test.h"

#include "route/serve/model/cache/cache.h"
#include "route/settings/model_index.h"

#include <stdio.h>

#define WAITING "routing: { max_wait_ms: 100000 }"

static void ask(const char *key, const char *body)
{
	calls.worker.services->workers[0] = &calls.worker;
	chat(key, body);
}

static void pass_ms(uint64_t ms)
{
	advance_ms(ms);
	for (unsigned round = 0; round < 8; round++)
		owner_replies();
}

SPEC(a_call_waits_at_its_own_limit)
{
	ask("once", CHAT("solo"));
	pass_ms(0);
	serve(0);
	ask("once", CHAT("solo"));
	pass_ms(0);
	assert_went(CALL_REFUSE, CALL_QUEUE);
	pass_ms(50000);
	assert_waits(CALL_QUEUE);
	pass_ms(10000);
	serve(0);
	assert_int_equal(storage.receipt.queued_ns, 60000 * NS_PER_MS);
	assert_int_equal(storage.receipt.overhead_ns, 0);
}

/* The owner of its limits is another shard, so each try takes a while. */
SPEC(a_call_is_counted_as_waiting_while_it_tries)
{
	const metric *queued = &calls.models->metrics.queued;
	unsigned tries = 0;

	ask("once", CHAT("solo"));
	pass_ms(0);
	serve(0);
	ask("once", CHAT("solo"));
	pass_ms(0);
	advance_ms(1000);
	for (unsigned round = 0; round < 8; round++) {
		owner_replies();
		tries += container_of(calls.revocation.calls.prev, struct call, link)->step != CALL_QUEUE;
		assert_int_equal(metric_get(queued), 1);
	}
	assert_true(tries > 0);
	pass_ms(60000);
	assert_int_equal(metric_get(queued), 0);
	serve(0);
}

SPEC(a_call_gives_its_money_back_while_it_waits_at_a_credential)
{
	ask("free", CHAT("once"));
	pass_ms(0);
	serve(0);
	ask("rich", CHAT("once"));
	pass_ms(0);
	assert_went(CALL_ATTEMPT, CALL_QUEUE);
	assert_int_equal(fixture_reserved_nusd(), 0);
	pass_ms(60000);
	assert_true(fixture_reserved_nusd() > 0);
	serve(0);
}

/* Its reservation is still on its way back. */
SPEC(a_client_may_leave_while_its_call_waits)
{
	ask("rich", CHAT("solo"));
	pass_ms(0);
	provider_answers(0, 429, PROVIDER_ERROR);
	leave_at(CALL_QUEUE);
}

SPEC(a_call_waits_out_a_cooldown_that_its_plan_meets)
{
	const struct deployment_view *view;

	calls.worker.services->workers[0] = &calls.worker;
	view = client_connect(CHAT_PATH, "free", "", CHAT("solo"))->snapshot->deployments;
	view->options[0].of->states[calls.worker.shard->index].cooling.stated_until_ns =
		clock_monotonic_ns() + NS_PER_S;
	send_head();
	send_body();
	assert_went(CALL_PLAN, CALL_QUEUE);
	pass_ms(0);
	pass_ms(1000);
	serve(0);
}

SPEC(room_that_comes_too_late_is_not_waited_for)
{
	ask("once", CHAT("solo"));
	pass_ms(0);
	provider_answers(0, 400, PROVIDER_ERROR);
	ask("once", CHAT("solo"));
	pass_ms(0);
	assert_refused(CALL_QUEUE, 429, "rate_limit_exceeded");
	ask("free", CHAT("solo"));
	provider_answers(0, 429, PROVIDER_ERROR);
	assert_went(CALL_QUEUE, CALL_FAIL);
	assert_answer(429, "upstream_rate_limited");
}

SPEC(a_cached_response_waits_at_a_limit_without_a_plan)
{
	static struct cache_versions versions;

	calls.worker.services->cache_versions = &versions;
	for (unsigned i = 0; i < 2; i++) {
		ask("once", CHAT_WITH("solo", ",\"temperature\":0"));
		while (storage.sealed)
			storage_replies(0);
		pass_ms(0);
		if (i == 0)
			serve(0);
	}
	pass_ms(60000);
	assert_went(CALL_QUEUE, CALL_PRICE);
	assert_answer(200, "Hello");
	assert_int_equal(upstream_count, 0);
}

/* The fixture has one client, so a board of the test's own shows the other call. */
SPEC(a_call_without_a_limit_keeps_behind_those_that_wait_for_its_budget)
{
	static struct node_queue shown;
	const struct budget_meter *meter;

	ask("rich", CHAT("solo"));
	pass_ms(0);
	meter = current_call()->base.limits.key.subject->budgets[0].meter;
	serve(0);
	pass_ms(0);
	board_write(&shown.queue.board, (uintptr_t)meter, LINE_CONTENDED);
	calls.models->busy_queue = &shown;
	ask("rich", STREAM("solo"));
	assert_went(CALL_LIMIT_KEY, CALL_QUEUE);
	assert_int_equal(fixture_reserved_nusd(), 0);
	pass_ms(0);
	provider_streams(0, OPENING WORDS("Hello") CLOSING);
	provider_ends(0);
	assert_answer(200, "Hello");
}

/* The call begins under earlier settings, with the first `model_count` models. The worker has the present ones then. */
static void ask_before_reload(const char *key, const char *body, unsigned model_count)
{
	static char *globs[] = {"*"};
	struct shard_snapshot *first = calls.worker.snapshot,
			      present = {.shared = first->shared, .origins = first->origins, .owner = first->owner};
	struct snapshot shared = *first->shared;
	struct settings settings = *shared.settings;
	struct model_index *index;

	settings.model_count = model_count;
	settings.routing.listable_names = (struct strings){.count = 1, .list = globs};
	shared.model_index = index = model_index_make(&settings);
	shared.settings = &settings;
	shared.endpoints = nullptr;
	first->shared = &shared;
	ask(key, body);
	first->shared = present.shared;
	pass_ms(0);
	calls.worker.snapshot = &present;
	assert_waits(model_count ? CALL_QUEUE : CALL_GUARD);
	pass_ms(model_count ? 60000 : 50);
	serve(0);
	assert_went(model_count ? CALL_QUEUE : CALL_GUARD, CALL_USER);
	fixture_settle();
	assert_int_equal(present.users, 0);
	calls.worker.snapshot = first;
	model_index_free(index);
}

SPEC(a_call_that_has_waited_starts_again_after_a_reload)
{
	ask("once", CHAT("solo"));
	pass_ms(0);
	serve(0);
	ask_before_reload("once", CHAT("solo"), calls.worker.snapshot->shared->settings->model_count);
}

SPEC(so_does_one_that_has_waited_for_its_model)
{
	ask_before_reload("free", CHAT("solo"), 0);
}

int queue_tests(void)
{
	const struct CMUnitTest tests[] = {
		TEST_WITH(a_call_waits_at_its_own_limit, WAITING),
		TEST_WITH(a_call_that_has_waited_starts_again_after_a_reload, WAITING),
		TEST(so_does_one_that_has_waited_for_its_model),
		TEST_WITH(a_call_is_counted_as_waiting_while_it_tries, WAITING),
		TEST_WITH(a_call_gives_its_money_back_while_it_waits_at_a_credential, WAITING),
		TEST_WITH(a_client_may_leave_while_its_call_waits, WAITING),
		TEST_WITH(a_call_waits_out_a_cooldown_that_its_plan_meets, WAITING),
		TEST_WITH(a_call_without_a_limit_keeps_behind_those_that_wait_for_its_budget, ""),
		TEST_WITH(room_that_comes_too_late_is_not_waited_for, "routing: { max_wait_ms: 500 }"),
		TEST_WITH(
			a_cached_response_waits_at_a_limit_without_a_plan, WAITING "\ncache: { cache_enabled: true }"),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
