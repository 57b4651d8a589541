/* Runs the topics beside this file on a traced table of steps, then checks that they took every transition in it. */
#include "route/serve/model/tests/steps_test.h"
#include "route/serve/model/steps.h"

uint64_t trace[CALL_DONE];
static uint64_t ever[CALL_DONE];
static bool left_at[CALL_DONE];
static struct call_kind kind;

static enum call_step traced(struct call *call, call_step_function *function)
{
	enum call_step step = call->step, next = function(call);

	trace[step] |= UINT64_C(1) << next;
	ever[step] |= UINT64_C(1) << next;
	return next;
}

static enum call_step run(struct call *call)
{
	return traced(call, model_call_steps[call->step].run);
}

static enum call_step resume(struct call *call)
{
	return traced(call, model_call_steps[call->step].resume);
}

struct model_call *current_call(void)
{
	return request_handler(client.request, HANDLER_MODEL_CALL);
}

void send_head(void)
{
	static struct call_step_row rows[CALL_DONE];

	for (unsigned i = 0; i < CALL_DONE; i++)
		rows[i] = (struct call_step_row){
			run, model_call_steps[i].resume ? resume : NULL, model_call_steps[i].jumps};
	kind = model_call_kind;
	kind.steps = rows;
	models.kind = &kind;
	memset(trace, 0, sizeof(trace));
	client.request->route->begin(client.request);
}

void send_body(void)
{
	if (!client.status)
		client.request->route->handle(client.request);
}

void post(const char *path, const char *key, const char *headers, const char *body)
{
	client_connect(path, key, headers, body);
	send_head();
	send_body();
}

void chat(const char *key, const char *body)
{
	post(CHAT_PATH, key, "", body);
}

static bool fail_to_offload(struct call *)
{
	return false;
}

void stay_on_shard(void)
{
	kind.offload = fail_to_offload;
}

void leave_at(enum call_step step)
{
	assert_waits(step);
	left_at[step] = true;
	client_close();
	hook_replies("{\"action\":\"allow\"}");
	if (step >= CALL_SETTLE) {
		assert_int_equal(trace[CALL_ABANDON], 0);
		return;
	}
	fixture_kind.end_waits();
	assert_went(CALL_ABANDON, CALL_RECEIPT);
	fixture_settle();
	assert_int_equal(storage.receipt_count, 1);
	assert_int_equal(storage.receipt.status, 499);
}

void serve(unsigned upstream)
{
	assert_waits(CALL_AWAIT);
	provider_answers(upstream, 200, ANSWER("Hello"));
	while (storage.sealed)
		storage_replies(0);
	assert_answer(200, "Hello");
}

SPEC(every_way_in_the_table_was_tested)
{
	for (unsigned step = 0; step < CALL_DONE; step++) {
		const struct call_step_row *row = &model_call_steps[step];
		uint64_t ways = row->jumps | (step < CALL_SHADOW && step != CALL_PLAY ? UINT64_C(1) << CALL_NEXT : 0) |
				(row->resume ? UINT64_C(1) << CALL_WAIT : 0);

		if (ways & ~ever[step])
			fail_msg("in no test does step %u return %d", step, __builtin_ctzll(ways & ~ever[step]));
		if (row->resume && !left_at[step])
			fail_msg("in no test does the client leave while step %u waits", step);
	}
}

int main(void)
{
	const struct CMUnitTest last[] = {cmocka_unit_test(every_way_in_the_table_was_tested)};
	int (*const topics[])(void) = {driver_tests, intake_tests, admission_tests, attempts_tests, bodies_tests,
		cache_tests, ending_tests, guardrails_tests, memo_tests, misses_tests, memory_tests, background_tests,
		semantic_tests, users_tests, objects_tests, queue_tests};
	int failed = 0;

	for (size_t i = 0; i < countof(topics); i++)
		failed += topics[i]();
	return failed + cmocka_run_group_tests(last, NULL, NULL);
}
