/* The shared steps serve a kind of call that has no model. This program links nothing of serve/model or serve/attempt.
 */
#include "route/serve/call/revocation.h"
#include "route/serve/call/tests/fixture.h"
#include "route/serve/call/tests/tool_call.h"

#include "core/tests/child.h"

const struct fixture_kind fixture_kind = {.routes = (const struct route *const[]){tool_routes, NULL}};

static struct tool_call *tool(void)
{
	return request_handler(client.request, HANDLER_CALL);
}

/* Returns once the limits have decided. */
static void post(const char *key, const char *headers)
{
	struct request *request = client_connect("/tool", key, headers, "{}");

	request->route->begin(request);
	if (!client.status)
		request->route->handle(request);
	while (storage.sealed)
		storage_replies(0);
	owner_replies();
}

static void finish_tool(void)
{
	assert_true(tool()->running);
	assert_true(call_wake(&tool()->base, CALL_AWAIT));
	while (storage.sealed)
		storage_replies(0);
}

static void check_end(unsigned status, const char *part, int64_t cost_nusd)
{
	assert_contains(client.body, part);
	assert_int_equal(client.status, status);
	assert_false(tool()->running);
	assert_int_equal(storage.receipt_count, 1);
	assert_int_equal(storage.receipt.status, status);
	assert_int_equal(storage.receipt.provider_cost_nusd, cost_nusd);
}

static void serve(const char *key, const char *headers)
{
	post(key, headers);
	finish_tool();
	check_end(200, TOOL_RESULT, TOOL_COST_NUSD);
}

SPEC(an_unknown_key_is_refused_without_a_receipt)
{
	post("nobody", "");
	assert_int_equal(client.status, 401);
	assert_int_equal(storage.receipt_count, 0);
}

SPEC(a_rate_limit_admits_one_call_a_minute)
{
	serve("once", "");
	assert_contains(client.headers, "X-RateLimit-Remaining: 0\r\n");
	post("once", "");
	check_end(429, "rate_limit_exceeded", 0);
	assert_contains(client.headers, "X-RateLimit-Limit: 1\r\n");
	advance_ms(120000);
	serve("once", "");
}

SPEC(the_limit_of_an_address_holds)
{
	serve("free", "");
	post("free", "");
	check_end(429, "rate_limit_exceeded", 0);
}

/* Of 0.001 USD, a call reserves 0.0006 and spends 0.0003. The second one fits only because the first was settled. */
SPEC(a_budget_is_reserved_and_settled_until_it_refuses)
{
	post("poor", "");
	assert_int_equal(fixture_reserved_nusd(), TOOL_MOST_NUSD);
	finish_tool();
	serve("poor", "");
	post("poor", "");
	check_end(402, "has used 0.0006 of", 0);
	assert_false(tool()->started);
	assert_int_equal(calls.metrics.cost_nusd, 2 * TOOL_COST_NUSD);
}

SPEC(a_price_above_the_budget_for_one_request_is_refused)
{
	post("tiny", "");
	check_end(402, "may cost 0.0005 USD", 0);
	assert_false(tool()->started);
	serve("capped", "");
}

static void revoke_key(void)
{
	((struct key_settings *)(uintptr_t)client.request->key)->revoked_at_ns = clock_wall_ns();
	revocation_keys_changed(&calls, client.request->snapshot);
	advance_ms(200);
}

SPEC(a_revoked_key_cuts_a_running_call_and_pays_for_it)
{
	post("rich", "");
	assert_true(tool()->running);
	revoke_key();
	check_end(401, "revoked_api_key", TOOL_COST_NUSD);
}

SPEC(a_client_that_leaves_pays_for_what_ran)
{
	post("poor", "");
	client_close();
	assert_int_equal(storage.receipt.status, 499);
	assert_int_equal(storage.receipt.provider_cost_nusd, TOOL_COST_NUSD);
}

SPEC(the_response_waits_for_its_receipt)
{
	storage.syncs = true;
	post("free", "x-gateway-tags: run=7\n");
	finish_tool();
	assert_int_equal(client.status, 0);
	storage_syncs(0);
	check_end(200, TOOL_RESULT, TOOL_COST_NUSD);
	assert_contains(storage.receipt_json, "\"provider\":\"toolbox\"");
	assert_contains(storage.receipt_json, "\"run\":\"7\"");
	post("free", "");
	finish_tool();
	storage_syncs(-EIO);
	assert_int_equal(client.status, 503);
	assert_lacks(client.body, TOOL_RESULT);
}

SPEC(an_idempotency_key_runs_the_tool_once)
{
	serve("free", "idempotency-key: one\n");
	post("free", "idempotency-key: one\n");
	check_end(200, TOOL_RESULT, 0);
	assert_false(tool()->started);
}

SPEC(an_overloaded_shard_refuses_a_late_call_before_its_limits)
{
	struct request *request = client_connect("/tool", "once", "", "{}");

	calls.overload = (struct overload){.shedding = true, .period_end_ns = UINT64_MAX};
	request->worker->shard->now_ns -= NS_PER_S; /* the turn has lasted that long */
	request->route->begin(request);
	request->route->handle(request);
	check_end(503, "gateway_overloaded", 0);
	assert_contains(client.headers, "Retry-After: 1\r\n");
	assert_false(tool()->started);
	advance_ms(1);
	serve("once", "");
	assert_int_equal(metric_get(&calls.metrics.overload_refusals), 1);
}

static void read_as_model_call(void)
{
	request_handler(client.request, HANDLER_MODEL_CALL);
}

/* As if a page had taken the request over, and had left the call's events in place. */
static void leave_with_the_handler_of_a_page(void)
{
	request_set_handler(client.request, HANDLER_FORWARD, tool());
	request_client_left(client.request);
}

SPEC(a_handler_that_is_read_as_another_type_aborts)
{
	post("free", "");
	assert_child_aborts(read_as_model_call, "request_handler", "request->handler.type == type");
	assert_child_aborts(
		leave_with_the_handler_of_a_page, "request_handler", "request->handler.type >= HANDLER_CALL");
	assert_ptr_equal(tool()->base.request, client.request);
	finish_tool();
	check_end(200, TOOL_RESULT, TOOL_COST_NUSD);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(an_unknown_key_is_refused_without_a_receipt),
		TEST(a_rate_limit_admits_one_call_a_minute),
		TEST_WITH(the_limit_of_an_address_holds, "http: { limits_per_ip: { rpm: 1 } }"),
		TEST(a_budget_is_reserved_and_settled_until_it_refuses),
		TEST(a_price_above_the_budget_for_one_request_is_refused),
		TEST(a_revoked_key_cuts_a_running_call_and_pays_for_it),
		TEST(a_client_that_leaves_pays_for_what_ran),
		TEST(the_response_waits_for_its_receipt),
		TEST(an_idempotency_key_runs_the_tool_once),
		TEST(an_overloaded_shard_refuses_a_late_call_before_its_limits),
		TEST(a_handler_that_is_read_as_another_type_aborts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
