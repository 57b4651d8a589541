/* The end user: of a header at CALL_USER, and of the body at CALL_READ. */
#include "route/serve/model/tests/steps_test.h"

/* The fixture's other shard plays the tenancy's thread too. */
static void send_as(const char *header, const char *body, bool from_body)
{
	struct services *services = calls.worker.services;
	struct request *request = client_connect(CHAT_PATH, "free", header, body);
	struct user_settings *users;

	services->tenancy_thread = offload_thread(&services->offload, calls.worker.shard);
	send_head();
	users = (struct user_settings *)&request->workspace->users;
	users->header = "x-user";
	users->from_body = from_body;
	users->limits.rpm = from_body ? 100 : 0; /* without a limit, a name in the body gets no meters */
	users->count_max = 1;
	send_body();
}

static void chat_as(const char *header)
{
	send_as(header, CHAT("solo"), false);
}

#define CHAT_OF(user) "{\"model\":\"solo\",\"user\":\"" user "\",\"messages\":[{\"role\":\"user\",\"content\":\"Hi\"}]}"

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

SPEC(a_user_of_the_body_waits_when_that_is_read)
{
	send_as("", CHAT_OF("a"), true);
	leave_at(CALL_READ);
	send_as("", CHAT_OF("b"), true);
	owner_replies();
	assert_refused(CALL_READ, 403, "too_many_users");
	send_as("", CHAT_OF("a"), true);
	assert_waits(CALL_LIMIT_KEY);
	owner_replies();
	serve(0);
	assert_contains(storage.receipt_json, "\"user\":\"a\"");
}

int users_tests(void)
{
	const struct CMUnitTest tests[] = {
		TEST(only_the_first_call_of_a_user_waits_for_its_meters),
		TEST(a_user_beyond_the_bound_is_in_no_receipt),
		TEST(a_user_of_the_body_waits_when_that_is_read),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
