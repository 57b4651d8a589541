/* The step CALL_USER. */
#include "route/serve/model/tests/steps_test.h"

/* The fixture's other shard plays the tenancy's thread too. */
static void chat_as(const char *header)
{
	struct services *services = calls.worker.services;
	struct request *request = client_connect(CHAT_PATH, "free", header, CHAT("solo"));
	struct user_settings *users;

	services->tenancy_thread = offload_thread(&services->offload, calls.worker.shard);
	send_head();
	users = (struct user_settings *)&request->workspace->users;
	users->header = "x-user";
	users->count_max = 1;
	send_body();
}

SPEC(only_the_first_call_of_a_user_waits_for_its_meters)
{
	chat_as("x-user: a\n");
	leave_at(CALL_USER);
	chat_as("x-user: a\n");
	assert_waits(CALL_LIMIT_KEY);
	owner_replies();
	serve(0);
	assert_contains(storage.receipt_json, "\"user\":\"a\"");
}

SPEC(a_user_beyond_the_bound_is_in_no_receipt)
{
	chat_as("x-user: a\n");
	leave_at(CALL_USER);
	chat_as("x-user: b\n");
	owner_replies();
	assert_refused(CALL_USER, 403, "too_many_users");
	assert_lacks(storage.receipt_json, "\"user\"");
}

int users_tests(void)
{
	const struct CMUnitTest tests[] = {
		TEST(only_the_first_call_of_a_user_waits_for_its_meters),
		TEST(a_user_beyond_the_bound_is_in_no_receipt),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
