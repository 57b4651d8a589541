/* The steps of guardrails. The test plays the hook. */
#include "route/serve/model/tests/steps_test.h"

#include "route/serve/call/guard.h"
#include "route/serve/model/tests/slow_text.h"

#include <stdio.h>

#define HOOK(when) "guardrails: { hooks: [{ url: \"http://hook.invalid/\", timeout_ms: 50, when: " when " }] }"
#define MASK "guardrails: { pii_detection_enabled: true, pii_action: mask }\n"
#define RANDOM "a1B2c3D4e5F6g7H8i9J0kLmNoPqRsTuV"
#define ALLOW "{\"action\":\"allow\"}"
#define DENY "{\"action\":\"deny\"}"

SPEC(a_request_waits_for_its_hook)
{
	chat("free", CHAT("solo"));
	assert_waits(CALL_GUARD);
	hook_replies(ALLOW);
	serve(0);
	chat("free", CHAT("solo"));
	hook_replies(DENY);
	assert_refused(CALL_GUARD, 422, "guardrail_blocked");
}

SPEC(a_question_is_cancelled_at_the_deadline)
{
	chat("free", CHAT("solo"));
	advance_ms(51);
	assert_false(hook_replies(ALLOW));
	assert_refused(CALL_GUARD, 503, "guardrail_unavailable");
}

SPEC(the_client_leaves_while_its_request_is_checked)
{
	chat("free", CHAT("solo"));
	leave_at(CALL_GUARD);
	assert_int_equal(upstream_count, 0);
}

SPEC(a_blocked_request_counts_in_rate_limits)
{
	chat("once", CHAT("solo"));
	owner_replies();
	assert_refused(CALL_GUARD, 422, "guardrail_blocked");
	chat("once", CHAT("solo"));
	owner_replies();
	assert_int_equal(client.status, 429);
}

SPEC(a_refusal_after_a_hook_counts_in_rate_limits)
{
	chat("once", CHAT("solo"));
	hook_replies("{}");
	owner_replies();
	assert_refused(CALL_GUARD, 503, "guardrail_unavailable");
	chat("once", CHAT("solo"));
	hook_replies(ALLOW);
	owner_replies();
	assert_int_equal(client.status, 429);
}

/* The test plays a foresight that turns out wrong, as when a budget is reset meanwhile. */
SPEC(an_unchecked_request_that_passes_its_limits_is_not_sent)
{
	chat("free", CHAT("solo"));
	current_call()->base.guard->is_unchecked = true;
	hook_replies(ALLOW);
	assert_refused(CALL_BACKGROUND, 503, "guardrail_unavailable");
	assert_int_equal(upstream_count, 0);
}

SPEC(a_denied_answer_is_paid_for)
{
	chat("free", CHAT("solo"));
	provider_answers(0, 200, ANSWER("Hello"));
	hook_replies(DENY);
	assert_answer(422, "guardrail_blocked");
	assert_true(storage.receipt.completion_tokens > 0);
}

SPEC(the_client_leaves_while_its_stream_is_checked)
{
	chat("free", STREAM("solo"));
	provider_streams(0, OPENING WORDS("Hello") CLOSING);
	provider_ends(0);
	assert_lacks(client.body, "Hello");
	leave_at(CALL_GUARD_ANSWER);
	assert_int_equal(storage.receipt_count, 1);
}

SPEC(a_turn_is_kept_after_its_client_left_during_the_check)
{
	post("/v1/responses", "free", "", RESPONSE_WITH(""));
	provider_answers(0, 200, CLAUDE_ANSWER("Hello"));
	leave_at(CALL_GUARD_ANSWER);
	storage_replies(0);
	assert_contains(storage.row, "\"Hi\"");
}

SPEC(text_streams_past_a_hook_for_tool_calls)
{
	chat("free", STREAM("solo"));
	provider_streams(0, OPENING WORDS("Hello"));
	assert_contains(client.body, "Hello");
	provider_sends(0, CLOSING);
	provider_ends(0);
	assert_answer(200, "[DONE]");
}

#ifdef CONFIG_HYPERSCAN
SPEC(a_placeholder_is_restored_across_reads)
{
	chat("free", CHAT_WITH("solo", ",\"stream\":true,\"user\":\"ann@example.org\""));
	assert_lacks(upstreams[0].request, "ann@");
	provider_streams(0, OPENING WORDS("Hello "));
	provider_sends(0, WORDS("<EM"));
	provider_sends(0, WORDS("AIL"));
	provider_sends(0, WORDS("_1> <B"));
	assert_contains(client.body, "\"ann@example.org \"");
	provider_sends(0, CLOSING);
	provider_ends(0);
	assert_answer(200, "\"<B\"");
	assert_lacks(strstr(client.body, "\"stop\""), "<B");
}

SPEC(a_turn_is_sent_but_not_stored_if_its_placeholders_are_not_kept)
{
	post("/api/p/talk", "free", "", "{\"input\":\"ann@example.org\"}");
	provider_answers(0, 200, ANSWER("<EMAIL_1>"));
	storage_replies(-EIO);
	assert_null(storage.sealed);
	assert_answer(200, "ann@example.org");
	assert_contains(client.headers, "X-Gateway-Stored: false\r\n");
}

SPEC(a_shadow_is_compared_with_the_masked_answer)
{
	chat("free", CHAT_WITH("auto", ",\"user\":\"ann@example.org\""));
	provider_answers(0, 200, ANSWER("<EMAIL_1>"));
	assert_answer(200, "ann@example.org");
	client_close();
	advance_ms(2);
	assert_lacks(upstreams[1].request, "ann@");
	provider_answers(1, 200, ANSWER("<EMAIL_1>"));
	assert_int_equal(models.metrics.shadows_agreed, 1);
}

/* The second size would be too much for the shard if it were searched twice. */
SPEC(a_request_that_is_slow_to_search_leaves_the_shard)
{
	for (int digits = 1000; digits <= 5000; digits += 2000) {
		char body[5200];

		snprintf(body, sizeof(body), CHAT_WITH("solo", ",\"a\":\"a@example.org\",\"b\":\"%s b@example.org\""),
			slow_text(digits));
		chat("free", body);
		assert_int_equal(client.request->offloaded, digits > 3000);
		while (client.request->offloaded)
			owner_replies();
		assert_contains(upstreams[0].request, "\"<EMAIL_1>\"");
		assert_contains(upstreams[0].request, "0 <EMAIL_2>");
		serve(0);
		assert_contains(storage.receipt_json, "{\"email\":2}");
	}
}

/* One value each is in the request, before the place where the shard gives up, and behind it. */
SPEC(an_answer_that_is_slow_to_search_leaves_the_shard)
{
	for (int digits = 1000; digits <= 5000; digits += 4000) {
		char body[5600];

		snprintf(body, sizeof(body), ANSWER("b@example.org\",\"refusal\":\"%s c@example.org"),
			slow_text(digits));
		chat("free", CHAT_WITH("solo", ",\"user\":\"a@example.org\""));
		provider_answers(0, 200, body);
		assert_int_equal(client.ended, digits == 1000);
		while (!client.ended)
			owner_replies();
		assert_answer(200, "0 [REDACTED_EMAIL]");
		assert_lacks(client.body, "@");
		assert_contains(storage.receipt_json, "{\"email\":3}");
	}
}

static void stream_long_key(const char *beginning, const char *end)
{
	chat("free", STREAM("solo"));
	provider_streams(0, OPENING WORDS("sk-" RANDOM RANDOM));
	assert_contains(client.body, beginning);
	provider_sends(0, WORDS(RANDOM) WORDS("xyz! ") CLOSING);
	provider_ends(0);
	assert_answer(200, end);
	assert_contains(storage.receipt_json, "{\"api_key\":1}");
}

SPEC(a_long_key_is_redacted_before_it_ends)
{
	stream_long_key("[REDACTED_API_KEY]", "\"! \"");
	assert_lacks(client.body, RANDOM);
}

SPEC(a_flagged_key_passes_and_counts_once)
{
	stream_long_key("sk-" RANDOM RANDOM, "xyz! ");
}

SPEC(a_broken_stream_drops_the_beginning_of_a_value)
{
	chat("free", STREAM("solo"));
	provider_streams(0, OPENING WORDS("Hello ann@exam"));
	assert_contains(client.body, "\"Hello \"");
	provider_sends(0, ERROR_EVENT);
	assert_answer(200, "\"error\"");
	assert_lacks(client.body, "ann@");
}
#endif

int guardrails_tests(void)
{
	const struct CMUnitTest tests[] = {
		TEST_WITH(a_request_waits_for_its_hook, HOOK("request")),
		TEST_WITH(a_question_is_cancelled_at_the_deadline, HOOK("request")),
		TEST_WITH(the_client_leaves_while_its_request_is_checked, HOOK("request")),
		TEST_WITH(a_blocked_request_counts_in_rate_limits, "guardrails: { max_input_bytes: 10 }"),
		TEST_WITH(a_refusal_after_a_hook_counts_in_rate_limits, HOOK("request")),
		TEST_WITH(an_unchecked_request_that_passes_its_limits_is_not_sent, HOOK("request")),
		TEST_WITH(a_denied_answer_is_paid_for, HOOK("response")),
		TEST_WITH(the_client_leaves_while_its_stream_is_checked, HOOK("response")),
		TEST_WITH(a_turn_is_kept_after_its_client_left_during_the_check, HOOK("response")),
		TEST_WITH(text_streams_past_a_hook_for_tool_calls, HOOK("tool_call")),
#ifdef CONFIG_HYPERSCAN
		TEST_WITH(a_placeholder_is_restored_across_reads, MASK),
		TEST_WITH(a_turn_is_sent_but_not_stored_if_its_placeholders_are_not_kept, MASK),
		TEST_WITH(a_shadow_is_compared_with_the_masked_answer,
			MASK "routing: { shadow_percent: 100, allowed_models: [solo, dear] }"),
		TEST_WITH(a_request_that_is_slow_to_search_leaves_the_shard, MASK),
		TEST_WITH(an_answer_that_is_slow_to_search_leaves_the_shard,
			"guardrails: { pii_detection_enabled: true, pii_responses: true }"),
		TEST_WITH(a_long_key_is_redacted_before_it_ends, "guardrails: { pii_responses: true }"),
		TEST_WITH(
			a_flagged_key_passes_and_counts_once, "guardrails: { pii_responses: true, pii_action: flag }"),
		TEST_WITH(a_broken_stream_drops_the_beginning_of_a_value, "guardrails: { pii_responses: true }"),
#endif
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
