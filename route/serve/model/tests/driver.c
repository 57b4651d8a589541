/* The driver, on a table whose steps return what the test says. */
#include "route/serve/model/tests/steps_test.h"
#include "route/serve/model/steps.h"

#include <assert.h>

static struct request request;
static struct call call;
static struct call_step_row rows[CALL_DONE];
static const struct call_kind kind = {.steps = rows};
static enum call_step results[CALL_DONE];

/* glibc's assert() ends here, where cmocka can expect it. */
void __assert_fail(const char *assertion, const char *file, unsigned line, const char *)
{
	mock_assert(0, assertion, file, (int)line);
	abort();
}

static enum call_step scripted(struct call *running)
{
	return results[running->step];
}

/* `step` returns `result`; all others wait, and go on when they are woken. The jumps are the real table's. */
static void script(enum call_step step, enum call_step result)
{
	for (unsigned i = 0; i < CALL_DONE; i++) {
		rows[i] = (struct call_step_row){scripted, step_go_on, model_call_steps[i].jumps};
		results[i] = i == step ? result : CALL_WAIT;
	}
	call = (struct call){.kind = &kind, .request = &request};
}

SPEC(a_step_goes_on_or_takes_a_jump_of_its_row)
{
	script(CALL_READ, CALL_NEXT);
	call_start(&call, CALL_READ);
	assert_int_equal(call.step, CALL_READ + 1);
	script(CALL_READ, CALL_REFUSE);
	call_start(&call, CALL_READ);
	assert_int_equal(call.step, CALL_REFUSE);
}

SPEC(any_other_transition_asserts)
{
	script(CALL_READ, CALL_ATTEMPT);
	expect_assert_failure(call_start(&call, CALL_READ));
	script(CALL_REFUSE, CALL_NEXT);
	expect_assert_failure(call_start(&call, CALL_REFUSE));
	script(CALL_READ, CALL_WAIT);
	rows[CALL_READ].resume = NULL;
	expect_assert_failure(call_start(&call, CALL_READ));
}

SPEC(a_late_wake_is_ignored)
{
	script(CALL_CLAIM, CALL_WAIT);
	call_start(&call, CALL_CLAIM);
	assert_true(call_wake(&call, CALL_CLAIM));
	assert_false(call_wake(&call, CALL_CLAIM));
	assert_int_equal(call.step, CALL_ENDPOINT);
	call_interrupt(&call, CALL_ABANDON);
	assert_false(call_wake(&call, CALL_ENDPOINT));
	assert_int_equal(call.step, CALL_ABANDON);
}

static enum call_step wake_itself(struct call *running)
{
	call_wake(running, running->step);
	return CALL_WAIT;
}

SPEC(a_wake_from_inside_the_step_asserts)
{
	script(CALL_CLAIM, CALL_WAIT);
	rows[CALL_CLAIM].run = wake_itself;
	expect_assert_failure(call_start(&call, CALL_CLAIM));
}

SPEC(a_decided_call_is_neither_interrupted_nor_started_again)
{
	script(CALL_RECEIPT, CALL_WAIT);
	call_start(&call, CALL_RECEIPT);
	expect_assert_failure(call_interrupt(&call, CALL_ABANDON));
	expect_assert_failure(call_start(&call, CALL_READ));
}

int driver_tests(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_step_goes_on_or_takes_a_jump_of_its_row),
		cmocka_unit_test(any_other_transition_asserts),
		cmocka_unit_test(a_late_wake_is_ignored),
		cmocka_unit_test(a_wake_from_inside_the_step_asserts),
		cmocka_unit_test(a_decided_call_is_neither_interrupted_nor_started_again),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
