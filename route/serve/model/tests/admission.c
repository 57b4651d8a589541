/* Prices, limits and budgets: all that a call asks an owner shard for. */
#include "route/serve/model/tests/steps_test.h"

#include "route/serve/model/billing/billing.h"

SPEC(price_refuses_what_a_budget_cannot_bound)
{
	chat("rich", CHAT("unpriced"));
	assert_refused(CALL_PRICE, 400, "price_unknown");
	chat("capped", CHAT("dear"));
	assert_refused(CALL_PRICE, 402, "budget_exceeded");
}

SPEC(price_waits_for_a_count)
{
	static const char document[] =
		"{\"model\":\"claude\",\"max_tokens\":10,\"messages\":[{\"role\":\"user\",\"content\":"
		"[{\"type\":\"file\",\"file\":{\"file_data\":\"data:application/pdf;base64,QQ==\"}}]}]}";

	chat("capped", document);
	assert_contains(upstreams[0].request, "POST /v1/messages/count_tokens ");
	leave_at(CALL_PRICE);
	chat("capped", document);
	provider_answers(0, 200, "{\"input_tokens\":5000}");
	assert_answer(402, "budget_exceeded");
	chat("capped", document);
	provider_answers(0, 200, "{\"input_tokens\":100}");
	assert_contains(upstreams[1].request, "POST /v1/messages ");
	assert_int_equal(current_call()->budget.prompt_tokens, current_call()->budget.counted.tokens);
	provider_answers(1, 400, "{}");
}

/* A client that leaves does not use the minute's one request; the next one does; the third is refused. */
static void check_one_a_minute(enum call_step step, const char *key, const char *body)
{
	chat(key, body);
	leave_at(step);
	assert_int_equal(upstream_count, 0);
	chat(key, body);
	assert_waits(step);
	owner_replies();
	serve(0);
	chat(key, body);
	owner_replies();
	assert_refused(step, 429, "rate_limit");
	assert_contains(client.headers, "Retry-After: ");
}

SPEC(limit_address_asks_the_owner_shard)
{
	check_one_a_minute(CALL_LIMIT_ADDRESS, "free", CHAT("solo"));
}

SPEC(limit_key_asks_the_owner_shard)
{
	check_one_a_minute(CALL_LIMIT_KEY, "once", CHAT("solo"));
}

SPEC(attempt_asks_the_owner_shard_of_its_credential)
{
	check_one_a_minute(CALL_ATTEMPT, "free", CHAT("once"));
}

SPEC(limit_key_skips_candidates_over_budget)
{
	chat("poor", LIMITED_CHAT("dear"));
	owner_replies();
	assert_refused(CALL_LIMIT_KEY, 402, "budget_exceeded");
	chat("poor", CHAT_WITH("dear", ",\"max_tokens\":300,\"x-fallback-chain\":[\"solo\"]"));
	owner_replies();
	serve(0);
	assert_contains(client.body, "\"model\":\"solo\"");
}

static void fail_the_cheap_candidate(const char *key)
{
	chat(key, LIMITED_CHAT("first"));
	owner_replies();
	provider_answers(0, 500, PROVIDER_ERROR);
	assert_waits(CALL_ATTEMPT);
}

SPEC(attempt_reserves_more_for_a_dearer_candidate)
{
	fail_the_cheap_candidate("rich");
	owner_replies();
	serve(1);
	fail_the_cheap_candidate("poor");
	owner_replies();
	assert_int_equal(upstream_count, 1);
	advance_ms(1000); /* the cheap one is called again in its place */
	serve(1);
	assert_contains(client.body, "\"model\":\"first\"");
	fail_the_cheap_candidate("rich");
	leave_at(CALL_ATTEMPT);
}

SPEC(a_stream_without_a_limit_gets_what_is_reserved_as_its_cap)
{
	chat("capped", STREAM("solo"));
	assert_contains(upstreams[0].request, "\"max_completion_tokens\":");
	provider_streams(0, OPENING WORDS("Hello") CLOSING);
	provider_ends(0);
	assert_true(storage.receipt.output_cap_tokens > 0);
	assert_int_equal(calls.worker.limits->metrics.messages, 0); /* a budget per request needs no owner shard */
}

static void ignore_decision(struct limit_extension *)
{
}

/* The amounts are differences of prices that have a ceiling. */
SPEC(a_negative_extension_reserves_nothing)
{
	struct limit_extension extension = {
		.shard = calls.worker.limits, .nusd = -1, .balance_nusd = -1, .decided = ignore_decision};

	chat("rich", CHAT("solo"));
	owner_replies();
	extension.subject = current_call()->base.limits.key.subject;
	extension.moment = call_moment(&current_call()->base);
	assert_int_equal(limit_extension_start(&extension), 0);
	owner_replies();
	assert_true(extension.granted);
	assert_int_equal(extension.nusd, 0);
	assert_int_equal(extension.balance_nusd, 0);
	serve(0);
}

/* A replay takes both counts from stored facts, which may hold any number. */
SPEC(output_and_prediction_that_overflow_cost_the_most)
{
	struct model_settings model;
	struct model_call *call;

	chat("rich", LIMITED_CHAT("solo"));
	owner_replies();
	call = current_call();
	model = *call->plan.candidates[0].model;
	model.max_output_tokens = 0;
	call->budget.predicted_tokens = 1;
	assert_int_equal(
		price_most_nusd(call, &(struct candidate){.model = &model}, 0, UINT64_MAX), BUDGET_REQUEST_MAX_NUSD);
	serve(0);
}

int admission_tests(void)
{
	const struct CMUnitTest tests[] = {
		TEST(price_refuses_what_a_budget_cannot_bound),
		TEST_WITH(limit_address_asks_the_owner_shard, "http: { limits_per_ip: { rpm: 1 } }"),
		TEST(price_waits_for_a_count),
		TEST(limit_key_asks_the_owner_shard),
		TEST(attempt_asks_the_owner_shard_of_its_credential),
		TEST(limit_key_skips_candidates_over_budget),
		TEST(attempt_reserves_more_for_a_dearer_candidate),
		TEST(a_stream_without_a_limit_gets_what_is_reserved_as_its_cap),
		TEST(a_negative_extension_reserves_nothing),
		TEST(output_and_prediction_that_overflow_cost_the_most),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
