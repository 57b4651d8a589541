/* Large bodies, which wait for another thread, and calls whose key ends under them. */
#include "route/call/tests/steps_test.h"

#include "route/attempt/large_json.h"

/* The padding is in the routing hints, which no provider gets. */
static const char *large_chat(const char *model, const char *more)
{
	static char body[LARGE_JSON_BYTES + 256];

	snprintf(
		body, sizeof(body), CHAT_WITH("%s", ",\"x-routing-hints\":{%*s}%s"), model, LARGE_JSON_BYTES, "", more);
	return body;
}

SPEC(a_large_body_is_parsed_elsewhere_for_each_attempt)
{
	chat("free", large_chat("first", ""));
	assert_waits(CALL_READ);
	owner_replies();
	assert_null(current_call()->body.large);
	provider_answers(0, 500, PROVIDER_ERROR);
	assert_waits(CALL_ATTEMPT);
	owner_replies();
	assert_contains(upstreams[1].request, "\"content\":\"Hi\"");
	serve(1);
}

SPEC(a_client_leaves_before_its_body_is_parsed)
{
	chat("free", large_chat("solo", ""));
	leave_at(CALL_READ);
	assert_int_equal(upstream_count, 0);
}

static void get_large_answer(void)
{
	char blanks[1024];

	chat("free", CHAT("claude"));
	provider_head(0, 200, "application/json");
	memset(blanks, ' ', sizeof(blanks));
	for (unsigned i = 0; i < LARGE_JSON_BYTES / sizeof(blanks); i++)
		provider_bytes(0, slice_of(blanks, sizeof(blanks)));
	provider_sends(0, CLAUDE_ANSWER("Hel\\nlo"));
	provider_ends(0);
}

SPEC(a_large_answer_is_parsed_and_translated_elsewhere)
{
	get_large_answer();
	assert_waits(CALL_AWAIT);
	owner_replies();
	assert_waits(CALL_SETTLE);
	owner_replies();
	assert_answer(200, "\"content\":\"Hel\\nlo\"");
}

SPEC(a_client_leaves_while_its_answer_is_elsewhere)
{
	get_large_answer();
	leave_at(CALL_AWAIT);
	get_large_answer();
	owner_replies();
	leave_at(CALL_SETTLE);
	owner_replies();
	assert_contains(storage.receipt_json, "\"completion\":5");
}

SPEC(a_refused_body_counts_as_a_request_if_it_is_large)
{
	chat("once", CHAT_WITH("solo", ",]"));
	assert_refused(CALL_READ, 400, "invalid_json");
	chat("once", large_chat("solo", ",]"));
	owner_replies();
	owner_replies();
	assert_refused(CALL_READ, 400, "invalid_json");
	chat("once", CHAT("solo"));
	owner_replies();
	assert_int_equal(client.status, 429);
}

static struct key_settings *change_key(void)
{
	revocation_keys_changed(&calls, client.request->snapshot);
	return (struct key_settings *)(uintptr_t)client.request->key;
}

SPEC(a_stream_is_cut_and_charged_when_its_key_expires)
{
	chat("free", STREAM("solo"));
	provider_streams(0, OPENING WORDS("Hello"));
	change_key()->expires_at_ns = clock_wall_ns() + 2 * NS_PER_S;
	advance_ms(1900);
	assert_waits(CALL_AWAIT);
	advance_ms(200);
	assert_answer(200, "expired_api_key");
	assert_true(upstreams[0].cancelled);
	assert_int_equal(storage.receipt.status, 401);
	assert_true(current_call()->bill.total.cost.total_nusd > 0);
}

SPEC(a_call_that_reached_no_provider_is_refused_within_a_second)
{
	client_connect(CHAT_PATH, "free", "", CHAT("solo"));
	send_head();
	change_key()->disabled = true;
	advance_ms(999);
	assert_refused(CALL_CUT, 401, "disabled_api_key");
}

SPEC(a_whole_answer_that_is_bought_is_delivered)
{
	chat("free", CHAT("solo"));
	change_key()->revoked_at_ns = clock_wall_ns();
	advance_ms(999);
	serve(0);
}

int bodies_tests(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_large_body_is_parsed_elsewhere_for_each_attempt),
		TEST(a_client_leaves_before_its_body_is_parsed),
		TEST(a_large_answer_is_parsed_and_translated_elsewhere),
		TEST(a_client_leaves_while_its_answer_is_elsewhere),
		TEST(a_refused_body_counts_as_a_request_if_it_is_large),
		TEST(a_stream_is_cut_and_charged_when_its_key_expires),
		TEST(a_call_that_reached_no_provider_is_refused_within_a_second),
		TEST(a_whole_answer_that_is_bought_is_delivered),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
