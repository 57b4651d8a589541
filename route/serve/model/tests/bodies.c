/* Large bodies, which wait for another thread, and calls whose key ends under them. */
#include "route/serve/model/tests/steps_test.h"

#include "proto/llm/chat/estimate.h"
#include "route/serve/call/revocation.h"

#include <zlib.h>

enum { GZIP_WINDOW_BITS = 16 + MAX_WBITS };

static struct http_header gzip_headers[] = {{SLICE_INIT("content-encoding"), SLICE_INIT("gzip")},
	{SLICE_INIT("content-type"), SLICE_INIT("text/event-stream")}};

/* The padding is in the routing hints, which no provider gets. */
static const char *large_chat(const char *model, const char *more)
{
	static char body[OFFLOAD_BYTES + 256];

	snprintf(body, sizeof(body), CHAT_WITH("%s", ",\"x-routing-hints\":{%*s}%s"), model, OFFLOAD_BYTES, "", more);
	return body;
}

static const char *huge_chat(const char *model)
{
	static char body[3 * OFFLOAD_BYTES + 256];

	snprintf(body, sizeof(body), CHAT_WITH("%s", ",\"x-routing-hints\":{%*s}"), model, 3 * OFFLOAD_BYTES, "");
	return body;
}

static void finish_offloads(void)
{
	while (client.request && client.request->offloaded)
		owner_replies();
}

/* Nothing happens to the call until it is back. */
static void leave_offloaded(void)
{
	assert_true(client.request->offloaded);
	client_close();
	assert_int_equal(trace[CALL_ABANDON], 0);
	fixture_settle();
	assert_int_equal(storage.receipt_count, 1);
	assert_int_equal(storage.receipt.status, 499);
}

SPEC(the_shard_never_parses_a_large_body)
{
	uint64_t generation = json_generation(calls.worker.json);

	chat("free", large_chat("first", ""));
	finish_offloads();
	assert_ptr_equal(current_call()->payload.json, calls.worker.json); /* its own is closed meanwhile */
	provider_answers(0, 500, PROVIDER_ERROR);
	finish_offloads();
	assert_contains(upstreams[1].request, "\"content\":\"Hi\"");
	provider_answers(1, 200, ANSWER("Hello"));
	finish_offloads();
	assert_answer(200, "Hello");
	assert_int_equal(json_generation(calls.worker.json), generation);
}

SPEC(a_stream_goes_on_without_its_large_body)
{
	chat("free", large_chat("claude", ",\"stream\":true"));
	finish_offloads();
	provider_streams(0, CLAUDE_OPENING CLAUDE_WORDS("Hello"));
	advance_ms(1001);
	assert_null(current_call()->payload.body.data);
	owner_replies();
	provider_sends(0, CLAUDE_WORDS(" again") CLAUDE_CLOSING);
	provider_ends(0);
	assert_answer(200, " again");
	assert_contains(storage.receipt_json, "\"claude\"");
}

SPEC(a_large_form_leaves_the_shards_parser_alone)
{
	static char body[OFFLOAD_BYTES + 256];
	uint64_t generation = json_generation(calls.worker.json);

	snprintf(body, sizeof(body),
		"--b\r\nContent-Disposition: form-data; name=\"x-routing-hints\"\r\n\r\n{\r\n"
		"--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a\"\r\n\r\n%*s\r\n--b--\r\n",
		OFFLOAD_BYTES, "");
	post("/v1/audio/transcriptions", "free", "content-type: multipart/form-data; boundary=b\n", body);
	finish_offloads();
	assert_answer(400, "invalid_json");
	assert_int_equal(json_generation(calls.worker.json), generation);
}

SPEC(a_client_leaves_during_each_work_on_its_body)
{
	static const enum call_step steps[] = {CALL_CLAIM, CALL_READ, CALL_PLAN, CALL_PRICE, CALL_AWAIT};

	for (unsigned i = 0; i < countof(steps); i++) {
		post(CHAT_PATH, "rich", i == 0 ? IDEMPOTENT : "", huge_chat("claude"));
		while (current_call()->base.step < steps[i])
			owner_replies();
		assert_waits(steps[i]);
		leave_offloaded();
		assert_int_equal(upstream_count, 0);
	}
}

SPEC(a_light_body_is_planned_without_a_wait_or_a_chat)
{
	chat("free", large_chat("solo", ""));
	assert_waits(CALL_READ);
	owner_replies();
	assert_waits(CALL_AWAIT);
	assert_int_equal(upstream_count, 1);
	assert_null(current_call()->payload.chat);
}

SPEC(a_light_body_is_translated_elsewhere)
{
	chat("free", large_chat("claude", ""));
	owner_replies();
	assert_waits(CALL_AWAIT);
	leave_offloaded();
}

SPEC(a_light_body_gets_its_defaults_elsewhere)
{
	static char written[] = "{\"temperature\":0}";
	struct model_defaults *defaults = &calls.worker.snapshot->shared->settings->models[0].defaults;

	defaults->written = defaults->chat = written;
	chat("free", large_chat("solo", ""));
	owner_replies();
	assert_waits(CALL_AWAIT);
	leave_offloaded();
	defaults->written = defaults->chat = NULL;
}

SPEC(a_light_body_loses_its_unknown_fields_elsewhere)
{
	calls.worker.snapshot->shared->settings->providers[0].unknown_fields = UNKNOWN_FIELDS_DROP;
	chat("free", large_chat("solo", ",\"unknown\":1"));
	owner_replies();
	assert_waits(CALL_AWAIT);
	leave_offloaded();
}

SPEC(a_light_body_that_waited_for_its_budget_gives_its_parser_back)
{
	chat("rich", large_chat("solo", ""));
	while (!upstream_count)
		owner_replies();
	assert_ptr_equal(current_call()->payload.json, calls.worker.json);
}

SPEC(a_keep_alive_waits_for_an_offloaded_call)
{
	chat("free", large_chat("claude", ",\"stream\":true"));
	while (current_call()->base.step < CALL_AWAIT)
		owner_replies();
	advance_ms(client.request->settings->http.keepalive_ns / NS_PER_MS);
	assert_int_equal(client.status, 0);
	finish_offloads();
	advance_ms(1);
	assert_contains(client.body, "keep-alive");
}

/* Titan takes no tokens as input, which only its writer finds out. */
SPEC(a_request_that_cannot_be_written_goes_to_the_next_candidate)
{
	static char body[OFFLOAD_BYTES + 256];

	for (int padding = 0; padding <= OFFLOAD_BYTES; padding += OFFLOAD_BYTES) {
		snprintf(body, sizeof(body), "{\"model\":\"titan\",\"input\":[1],\"x-fallback-chain\":[%*s\"solo\"]}",
			padding, "");
		post("/v1/embeddings", "free", "", body);
		finish_offloads();
		assert_int_equal(current_call()->base.receipt.attempt_count, 1);
		assert_contains(upstreams[0].request, "\"input\":[1]");
	}
}

/* Quick calls earn a hedge; then a slow one gets it, and its request is being written. */
static void begin_large_hedge(void)
{
	for (unsigned i = 0; i < HEDGE_SAMPLES_MIN; i++) {
		chat("free", large_chat("first", ""));
		finish_offloads();
		advance_ms(10);
		provider_answers(0, 200, ANSWER("Hello"));
		finish_offloads();
	}
	chat("free", large_chat("first", ""));
	finish_offloads();
	advance_ms(100);
	assert_true(client.request->offloaded && upstreams[0].paused);
}

SPEC(an_answer_waits_while_a_hedge_is_written)
{
	begin_large_hedge();
	provider_head(0, 200, "application/json");
	assert_int_equal(current_call()->first_attempt.state, ATTEMPT_SENDING);
	finish_offloads();
	provider_sends(0, ANSWER("First"));
	provider_ends(0);
	assert_true(upstreams[1].paused);
	finish_offloads();
	assert_answer(200, "First");
	assert_true(upstreams[1].cancelled);
}

SPEC(a_failure_waits_while_a_hedge_is_written)
{
	begin_large_hedge();
	provider_fails(0, HTTP_FAILURE_CONNECT, -ECONNREFUSED);
	assert_int_equal(current_call()->base.receipt.attempt_count, 0);
	finish_offloads();
	assert_int_equal(current_call()->base.receipt.attempt_count, 1);
	provider_answers(1, 200, ANSWER("Second"));
	finish_offloads();
	assert_answer(200, "Second");
	begin_large_hedge();
	leave_offloaded();
}

static void get_large_answer(void)
{
	char blanks[1024];

	chat("free", CHAT("claude"));
	provider_head(0, 200, "application/json");
	memset(blanks, ' ', sizeof(blanks));
	for (unsigned i = 0; i < OFFLOAD_BYTES / sizeof(blanks); i++)
		provider_bytes(0, slice_of(blanks, sizeof(blanks)));
	provider_sends(0, CLAUDE_ANSWER("Hel\\nlo"));
	provider_ends(0);
}

SPEC(a_large_answer_is_parsed_and_translated_elsewhere)
{
	get_large_answer();
	assert_waits(CALL_AWAIT);
	owner_replies();
	assert_true(client.request->offloaded);
	owner_replies();
	assert_answer(200, "\"content\":\"Hel\\nlo\"");
}

SPEC(a_client_leaves_while_its_answer_is_elsewhere)
{
	get_large_answer();
	leave_offloaded();
	get_large_answer();
	owner_replies();
	leave_offloaded();
	assert_contains(storage.receipt_json, "\"completion\":5");
}

static void leave_and_expect_estimate(const char *body, bool in_advance)
{
	uint64_t tokens = estimate_request(slice_of_string(body));
	char charged[32];

	chat("free", body);
	finish_offloads();
	assert_int_equal(current_call()->first_attempt.notes.prompt_estimate, in_advance ? tokens : 0);
	provider_head(0, 200, "application/json");
	client_close();
	fixture_kind.end_waits();
	snprintf(charged, sizeof(charged), "\"prompt\":%u,", (unsigned)tokens);
	assert_contains(storage.receipt_json, charged);
}

SPEC(a_large_prompt_is_estimated_only_when_its_client_leaves)
{
	leave_and_expect_estimate(large_chat("solo", ""), false);
}

SPEC(a_huge_prompt_is_estimated_before_its_client_can_leave)
{
	leave_and_expect_estimate(huge_chat("solo"), true);
}

SPEC(so_is_a_large_prompt_of_many_values)
{
	static char values[OFFLOAD_BYTES], body[2 * OFFLOAD_BYTES];

	for (char *end = values; end < values + sizeof(values) - 2;)
		end = stpcpy(end, "0,");
	snprintf(body, sizeof(body), CHAT_WITH("solo", ",\"x-routing-hints\":{\"padding\":[%s0]}"), values);
	leave_and_expect_estimate(body, true);
}

static void get_gzip_answer(int padding, int level)
{
	enum { READ_BYTES = 1000 };
	static char plain[3 * OFFLOAD_BYTES];
	z_stream zlib = {.next_in = (Bytef *)plain};
	Bytef read[READ_BYTES];
	struct http_call *http;
	int result;

	chat("free", CHAT("claude"));
	http = upstreams[0].http;
	*http->head = (struct http_head){.status = 200, .header_count = 1, .headers = gzip_headers};
	http->handler->on_head(http);
	zlib.avail_in = (unsigned)snprintf(plain, sizeof(plain), "%*s%s", padding, "", CLAUDE_ANSWER("Hello"));
	assert_int_equal(
		deflateInit2(&zlib, level, Z_DEFLATED, GZIP_WINDOW_BITS, MAX_MEM_LEVEL, Z_DEFAULT_STRATEGY), Z_OK);
	do {
		zlib.next_out = read;
		zlib.avail_out = sizeof(read);
		result = deflate(&zlib, Z_FINISH);
		provider_bytes(0, slice_of(read, sizeof(read) - zlib.avail_out));
	} while (result == Z_OK);
	deflateEnd(&zlib);
	provider_ends(0);
}

SPEC(only_a_small_answer_is_inflated_on_the_shard)
{
	get_gzip_answer(0, Z_BEST_SPEED);
	assert_answer(200, "Hello");
	get_gzip_answer(2 * OFFLOAD_BYTES, Z_BEST_SPEED);
	assert_true(client.request->arena.used_bytes < OFFLOAD_BYTES);
	leave_offloaded();
	for (int level = Z_NO_COMPRESSION; level <= Z_BEST_SPEED; level++) {
		get_gzip_answer(2 * OFFLOAD_BYTES, level);
		finish_offloads();
		assert_answer(200, "Hello");
	}
}

/* Half a megabyte of comments stands between its words and its end, and all comes in one read. */
static void get_gzip_stream(void)
{
	static char plain[3 * OFFLOAD_BYTES];
	Bytef read[8192];
	z_stream zlib = {.next_in = (Bytef *)plain, .next_out = read, .avail_out = sizeof(read)};
	char *end = stpcpy(plain, OPENING WORDS("Hello"));
	struct http_call *http;

	while (end < plain + 2 * OFFLOAD_BYTES)
		end = stpcpy(end, ": still thinking\n\n");
	zlib.avail_in = (unsigned)(stpcpy(end, CLOSING) - plain);
	assert_int_equal(
		deflateInit2(&zlib, Z_BEST_SPEED, Z_DEFLATED, GZIP_WINDOW_BITS, MAX_MEM_LEVEL, Z_DEFAULT_STRATEGY),
		Z_OK);
	assert_int_equal(deflate(&zlib, Z_FINISH), Z_STREAM_END);
	deflateEnd(&zlib);
	chat("free", STREAM("solo"));
	http = upstreams[0].http;
	*http->head = (struct http_head){.status = 200, .header_count = 2, .headers = gzip_headers};
	http->handler->on_head(http);
	provider_bytes(0, slice_of(read, sizeof(read) - zlib.avail_out));
}

SPEC(a_gzip_stream_is_inflated_over_several_turns)
{
	get_gzip_stream();
	assert_contains(client.body, "Hello");
	for (unsigned turn = 0; turn < 4; turn++) {
		assert_true(upstreams[0].paused && !client.ended);
		advance_ms(2);
	}
	assert_answer(200, DONE);
	assert_false(upstreams[0].paused);
	provider_ends(0);
	get_gzip_stream();
	leave_at(CALL_AWAIT);
}

SPEC(a_large_event_passes_without_an_offload)
{
	static char event[OFFLOAD_BYTES + 256];

	chat("free", STREAM("solo"));
	provider_streams(0, OPENING WORDS("Hello"));
	/* The client's twin holds little, so the bulk is white space, which does not pass. */
	snprintf(event, sizeof(event), "data: %-*s\n\n", OFFLOAD_BYTES,
		"{\"choices\":[{\"delta\":{\"content\":\"Large\"}}]}");
	provider_sends(0, event);
	assert_false(upstreams[0].paused);
	provider_sends(0, CLOSING);
	assert_answer(200, "Large");
	assert_contains(client.body, DONE);
	provider_ends(0);
}

SPEC(a_refused_body_counts_as_a_request_if_it_is_large)
{
	chat("once", CHAT_WITH("solo", ",]"));
	assert_refused(CALL_READ, 400, "invalid_json");
	chat("once", large_chat("solo", ",]"));
	owner_replies();
	owner_replies();
	assert_answer(400, "invalid_json");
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
	assert_true(current_call()->base.charge.cost.total_nusd > 0);
}

SPEC(a_call_that_reached_no_provider_is_refused_within_a_second)
{
	client_connect(CHAT_PATH, "free", "", CHAT("solo"));
	send_head();
	change_key()->disabled = true;
	advance_ms(999);
	assert_refused(CALL_CUT, 401, "disabled_api_key");
}

SPEC(an_offloaded_call_is_cut_when_it_is_back)
{
	chat("free", large_chat("solo", ",\"stream\":true"));
	change_key()->disabled = true;
	advance_ms(200);
	assert_waits(CALL_READ);
	finish_offloads();
	advance_ms(200);
	assert_answer(401, "disabled_api_key");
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
		TEST(the_shard_never_parses_a_large_body),
		TEST(a_stream_goes_on_without_its_large_body),
		TEST(a_large_form_leaves_the_shards_parser_alone),
		TEST(a_client_leaves_during_each_work_on_its_body),
		TEST(a_light_body_is_planned_without_a_wait_or_a_chat),
		TEST(a_light_body_is_translated_elsewhere),
		TEST(a_light_body_gets_its_defaults_elsewhere),
		TEST(a_light_body_loses_its_unknown_fields_elsewhere),
		TEST(a_light_body_that_waited_for_its_budget_gives_its_parser_back),
		TEST(a_keep_alive_waits_for_an_offloaded_call),
		TEST(a_request_that_cannot_be_written_goes_to_the_next_candidate),
		TEST(an_offloaded_call_is_cut_when_it_is_back),
		TEST_WITH(an_answer_waits_while_a_hedge_is_written, "routing: { hedge: { enabled: true } }"),
		TEST_WITH(a_failure_waits_while_a_hedge_is_written, "routing: { hedge: { enabled: true } }"),
		TEST(a_large_answer_is_parsed_and_translated_elsewhere),
		TEST(a_client_leaves_while_its_answer_is_elsewhere),
		TEST(a_large_prompt_is_estimated_only_when_its_client_leaves),
		TEST(a_huge_prompt_is_estimated_before_its_client_can_leave),
		TEST(so_is_a_large_prompt_of_many_values),
		TEST(only_a_small_answer_is_inflated_on_the_shard),
		TEST(a_gzip_stream_is_inflated_over_several_turns),
		TEST(a_large_event_passes_without_an_offload),
		TEST(a_refused_body_counts_as_a_request_if_it_is_large),
		TEST(a_stream_is_cut_and_charged_when_its_key_expires),
		TEST(a_call_that_reached_no_provider_is_refused_within_a_second),
		TEST(a_whole_answer_that_is_bought_is_delivered),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
