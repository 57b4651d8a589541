/* The wait of CALL_PLAN for the files that a request names. */
#include "route/serve/model/tests/steps_test.h"

#define WITH_FILE                                                                                                      \
	"{\"model\":\"solo\",\"messages\":[{\"role\":\"user\",\"content\":[{\"type\":\"file\",\"file\":{"              \
	"\"file_id\":\"file-1\"}}]}]}"

static void ask_with_file(void)
{
	calls.worker.services->has_objects = true;
	chat("free", WITH_FILE);
}

SPEC(plan_goes_on_when_the_files_are_looked_up)
{
	ask_with_file();
	assert_waits(CALL_PLAN);
	assert_int_equal(upstream_count, 0);
	storage_works(0);
	serve(0);
	assert_contains(upstreams[0].request, "file-1");
}

SPEC(plan_refuses_files_that_cannot_be_looked_up)
{
	ask_with_file();
	storage_works(-EIO);
	assert_refused(CALL_PLAN, 503, "store_failed");
}

SPEC(a_lookup_that_outlasts_its_client_buys_nothing)
{
	ask_with_file();
	leave_at(CALL_PLAN);
	assert_int_equal(upstream_count, 0);
}

int objects_tests(void)
{
	const struct CMUnitTest tests[] = {
		TEST(plan_goes_on_when_the_files_are_looked_up),
		TEST(plan_refuses_files_that_cannot_be_looked_up),
		TEST(a_lookup_that_outlasts_its_client_buys_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
