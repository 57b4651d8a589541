/* The steps from CALL_SETTLE on. The outcome is decided, and no answer is complete before it is stored. */
#include "route/serve/model/tests/steps_test.h"
#include "route/serve/model/shard.h"
#include "route/serve/request/held.h"
#include "store/interim.h"

#include <stdio.h>
#include <unistd.h>

SPEC(settle_tells_the_cost)
{
	chat("free", STREAM("solo"));
	provider_streams(0, OPENING WORDS("Hello") CLOSING);
	provider_ends(0);
	assert_answer(200, "\"cost_usd\":0.00002");
	assert_int_equal(storage.receipt.provider_cost_nusd, 20000);
}

SPEC(only_the_middle_of_a_stream_may_wait)
{
	static const char *const reads[] = {
		OPENING, WORDS("first"), WORDS("middle"), DELTA("", "\"stop\""), CHUNK("\"choices\":[]," USAGE), DONE};

	chat("free", STREAM("solo"));
	provider_head(0, 200, "text/event-stream");
	for (size_t i = 0; i < countof(reads); i++) {
		advance_ms(1);
		provider_sends(0, reads[i]);
	}
	provider_ends(0);
	assert_answer(200, "first");
	assert_contains(client.unhurried, "middle");
	assert_int_equal(occurrences(client.unhurried, "data: "), 1);
}

/* ---- the body of a long stream: the fixture overwrites it when it is freed ---- */

#define WITH_TOOLS ",\"stream\":true,\"tools\":[{\"type\":\"function\",\"function\":{\"name\":\"read_file\"}}]"
#define NAME_PIECE(members) DELTA("\"tool_calls\":[{\"index\":0," members "}]", "null")

static bool has_body_after(uint64_t ms)
{
	advance_ms(ms);
	return current_call()->payload.body.data != NULL;
}

SPEC(a_stream_that_breaks_pays_the_same_without_its_body)
{
	uint64_t tokens[2];

	for (unsigned late = 0; late < 2; late++) {
		chat("rich", CHAT_WITH("solo", WITH_TOOLS));
		owner_replies();
		owner_replies(); /* for more than the least output */
		provider_streams(0, OPENING WORDS("Hello"));
		assert_int_equal(has_body_after(late ? 1001 : 900), !late);
		provider_fails(0, HTTP_FAILURE_TRUNCATED, 0);
		assert_answer(200, "upstream_error");
		assert_contains(storage.receipt_json, "\"solo\"");
		tokens[late] = storage.receipt.prompt_tokens;
	}
	assert_true(tokens[0] > 0);
	assert_int_equal(tokens[1], tokens[0]);
}

SPEC(a_stream_in_a_crowd_frees_its_body_at_once_and_pays_the_same)
{
	uint64_t tokens[2];

	for (uint64_t crowded = 0; crowded < 2; crowded++) {
		chat("free", CHAT_WITH("solo", WITH_TOOLS));
		provider_streams(0, OPENING WORDS("Hello"));
		metric_add(&calls.worker.metrics.in_flight, crowded * REQUESTS_WITH_ALLOWANCE);
		assert_int_equal(has_body_after(11), !crowded);
		assert_int_equal(current_call()->first_attempt.notes.prompt_estimate > 0, crowded);
		metric_add(&calls.worker.metrics.in_flight, -(crowded * REQUESTS_WITH_ALLOWANCE));
		client_close();
		fixture_kind.end_waits();
		tokens[crowded] = storage.receipt.prompt_tokens;
	}
	assert_true(tokens[0] > 0);
	assert_int_equal(tokens[1], tokens[0]);
}

SPEC(a_prompt_that_the_provider_counted_first_is_not_estimated)
{
	chat("free", CHAT_WITH("claude", WITH_TOOLS));
	provider_streams(0, CLAUDE_OPENING CLAUDE_WORDS("Hello"));
	assert_false(has_body_after(11));
	assert_int_equal(current_call()->first_attempt.notes.prompt_estimate, 10);
	provider_fails(0, HTTP_FAILURE_TRUNCATED, 0);
	assert_answer(200, "upstream_error");
	assert_int_equal(storage.receipt.prompt_tokens, 10);
}

SPEC(a_stream_without_its_body_still_knows_the_tools)
{
	chat("free", CHAT_WITH("solo", WITH_TOOLS));
	provider_streams(0, OPENING WORDS("Hello"));
	assert_false(has_body_after(1001));
	provider_sends(0, NAME_PIECE("\"id\":\"k\",\"function\":{\"name\":\"read\",\"arguments\":\"{\"}"));
	provider_sends(0, NAME_PIECE("\"function\":{\"name\":\"_file\",\"arguments\":\"}\"}"));
	provider_sends(0, DELTA("", "\"tool_calls\""));
	provider_ends(0);
	assert_answer(200, "\"name\":\"read_file\"");
	assert_contains(client.body, DONE);
}

SPEC(a_translated_stream_without_its_chat_still_repeats_the_request)
{
	post("/v1/responses", "free", "",
		RESPONSE_WITH(",\"stream\":true,\"store\":false,\"instructions\":\"Be brief\""));
	provider_streams(0, CLAUDE_OPENING CLAUDE_WORDS("Hello"));
	assert_non_null(client.request->arena.other.blocks);
	assert_false(has_body_after(1001));
	assert_null(client.request->arena.other.blocks);
	provider_sends(0, CLAUDE_CLOSING);
	provider_ends(0);
	assert_answer(200, "response.completed");
	assert_contains(strstr(client.body, "response.completed"), "Be brief");
}

SPEC(a_stream_without_its_body_still_restores_a_tool_name)
{
	post("/v1/responses", "free", "",
		RESPONSE_WITH(",\"stream\":true,\"store\":false,\"tools\":[{\"type\":\"namespace\",\"name\":\"disk\","
			      "\"tools\":[{\"type\":\"function\",\"name\":\"read\"}]}]"));
	provider_streams(0, CLAUDE_OPENING CLAUDE_WORDS("Hello"));
	assert_false(has_body_after(1001));
	provider_sends(0, "data: {\"type\":\"content_block_start\",\"index\":0,\"content_block\":"
			  "{\"type\":\"tool_use\",\"id\":\"k\",\"name\":\"disk__read\"}}\n\n" CLAUDE_CLOSING);
	provider_ends(0);
	assert_answer(200, "\"namespace\":\"disk\"");
	assert_lacks(client.body, "disk__read");
}

SPEC(a_body_stays_while_it_is_sent_or_will_be_stored)
{
	chat("free", STREAM("solo"));
	upstreams[0].http->sent_ns = 0;
	provider_streams(0, OPENING WORDS("Hello"));
	assert_true(has_body_after(1001));
	upstreams[0].http->sent_ns = 1;
	assert_false(has_body_after(1001));

	post("/v1/responses", "free", "", RESPONSE_WITH(",\"stream\":true"));
	provider_streams(0, CLAUDE_OPENING CLAUDE_WORDS("Hello"));
	assert_true(has_body_after(1001));
}

SPEC(a_stream_gives_up_the_view_that_offloaded_work_left_it)
{
	chat("free", STREAM("solo"));
	current_call()->payload.json = request_open_parser(client.request);
	provider_streams(0, OPENING WORDS("Hello"));
	assert_false(has_body_after(1001));
	assert_ptr_equal(current_call()->payload.json, calls.worker.json);
	provider_sends(0, WORDS(" again") CLOSING);
	provider_ends(0);
	assert_answer(200, " again");
}

SPEC(a_body_stays_for_a_continuation)
{
	chat("free", CONTINUED_STREAM);
	provider_streams(0, OPENING WORDS("Once upon"));
	assert_true(has_body_after(1001));
	provider_sends(0, ERROR_EVENT);
	assert_contains(upstreams[1].request, "\"Hi\"");
	provider_streams(1, CLAUDE_OPENING CLAUDE_WORDS(" a time") CLAUDE_CLOSING);
	provider_ends(1);
	assert_answer(200, " a time");
}

SPEC(settle_breaks_a_stream_off_when_memory_is_out)
{
	chat("free", STREAM("solo"));
	provider_streams(0, OPENING WORDS("Hello"));
	client.request->arena.max_bytes = 0;
	provider_sends(0, CLOSING);
	provider_ends(0);
	assert_went(CALL_SETTLE, CALL_FAIL);
	assert_true(client.broken);
	assert_int_equal(storage.receipt.provider_cost_nusd, 20000);
}

SPEC(check_output_withholds_an_answer_against_the_schema_and_bills_it)
{
	post("/api/p/typed", "free", "", "{\"input\":{}}");
	provider_answers(0, 200, ANSWER("{}"));
	assert_answer(200, "\"{}\"");
	post("/api/p/typed", "free", "", "{\"input\":{}}");
	provider_answers(0, 200, ANSWER("[]"));
	assert_went(CALL_CHECK_OUTPUT, CALL_FAIL);
	assert_answer(422, "schema_violation");
	assert_int_equal(storage.receipt.provider_cost_nusd, 20000);
}

#define STRICT_STREAM                                                                                                  \
	",\"stream\":true,\"response_format\":{\"type\":\"json_schema\",\"json_schema\":{\"name\":\"sum\","            \
	"\"strict\":true,\"schema\":{\"type\":\"object\",\"required\":[\"total\"]}}}"

SPEC(check_output_keeps_a_stream_against_its_strict_format_out_of_the_cache)
{
	chat("free", CHAT_WITH("claude", STRICT_STREAM));
	stay_on_shard();
	provider_streams(0, CLAUDE_OPENING CLAUDE_WORDS("Hello") CLAUDE_CLOSING);
	provider_ends(0);
	assert_answer(200, "Hello");
	assert_went(CALL_CHECK_OUTPUT, CALL_KEEP_TURN);
	assert_int_equal(trace[CALL_CACHE_STORE], 0);
	assert_contains(storage.receipt_json, "schema_violation");
}

static void reach(enum call_step step, const char *path, const char *headers, const char *body)
{
	post(path, "free", headers, body);
	if (storage.sealed)
		storage_replies(0);
	provider_answers(0, 200, ANSWER("Hello"));
	assert_waits(step);
	assert_int_equal(client.status, 0);
}

SPEC(keep_turn_marks_an_answer_that_was_not_kept)
{
	reach(CALL_KEEP_TURN, "/api/p/talk", "", INPUT);
	storage_replies(-EIO);
	fixture_settle();
	assert_answer(200, "Hello");
	assert_contains(client.headers, "X-Gateway-Stored: false\r\n");
}

SPEC(a_receipt_written_after_the_client_left_has_its_tags)
{
	reach(CALL_KEEP_TURN, "/api/p/talk", "x-gateway-tags: job=night\n", INPUT);
	leave_at(CALL_KEEP_TURN);
	assert_int_equal(storage.receipt_count, 0);
	storage_replies(0);
	assert_contains(storage.receipt_json, "\"job\":\"night\"");
	assert_true(storage.receipt.client_gone);
	assert_int_equal(storage.receipt.provider_cost_nusd, 20000);
}

SPEC(keep_turn_fails_a_summary_that_was_cut_short)
{
	post("/v1/responses/compact", "free", "", RESPONSE_WITH(""));
	provider_answers(0, 200,
		"{\"id\":\"msg_1\",\"type\":\"message\",\"role\":\"assistant\",\"stop_reason\":\"max_tokens\","
		"\"content\":[{\"type\":\"text\",\"text\":\"Hel\"}],\"usage\":{\"input_tokens\":1,\"output_tokens\":1}}");
	assert_went(CALL_KEEP_TURN, CALL_FAIL);
	assert_answer(502, "summary_incomplete");
}

SPEC(keep_turn_may_fail_after_the_client_left)
{
	reach(CALL_KEEP_TURN, "/api/p/talk", "", INPUT);
	leave_at(CALL_KEEP_TURN);
	storage_replies(-EIO);
	assert_int_equal(storage.receipt.status, 200);
	assert_true(storage.receipt.client_gone);
}

SPEC(keep_replay_sends_what_it_could_not_keep_and_frees_the_key)
{
	reach(CALL_KEEP_REPLAY, CHAT_PATH, IDEMPOTENT, CHAT("solo"));
	storage_replies(-EIO);
	assert_answer(200, "Hello");
	fixture_settle();
	assert_int_equal(storage.row_bytes, 0);
}

SPEC(keep_replay_keeps_the_answer_for_a_client_that_left)
{
	reach(CALL_KEEP_REPLAY, CHAT_PATH, IDEMPOTENT, CHAT("solo"));
	leave_at(CALL_KEEP_REPLAY);
	post(CHAT_PATH, "free", IDEMPOTENT, CHAT("solo"));
	storage_replies(0);
	assert_answer(200, "Hello");
}

SPEC(an_abort_leaves_its_request_to_a_call_that_has_waited_for_the_usage)
{
	post(CHAT_PATH, "rich", IDEMPOTENT, LIMITED_CHAT("solo"));
	if (storage.sealed)
		storage_replies(0);
	owner_replies();
	provider_head(0, 200, "application/json");
	client_close();
	provider_sends(0, ANSWER("Hello"));
	provider_ends(0);
	assert_waits(CALL_KEEP_REPLAY);
	model_shard_abort(&models);
	advance_ms(1);
	models.aborting = false;
	assert_int_equal(client.pins, 1);
	storage_replies(0);
	advance_ms(1);
	assert_int_equal(client.pins, 0);
	assert_int_equal(storage.receipt_count, 1);
}

SPEC(receipt_holds_the_answer_until_it_is_durable)
{
	storage.syncs = true;
	reach(CALL_RECEIPT, CHAT_PATH, "", CHAT("solo"));
	storage_syncs(0);
	assert_answer(200, "Hello");
	reach(CALL_RECEIPT, CHAT_PATH, "", CHAT("solo"));
	storage_syncs(-EIO);
	assert_answer(503, "withheld");
	reach(CALL_RECEIPT, CHAT_PATH, "", CHAT("solo"));
	leave_at(CALL_RECEIPT);
	storage_syncs(-EIO);
	assert_int_equal(storage.receipt_count, 1);
}

SPEC(receipt_does_not_hold_a_refusal)
{
	storage.syncs = true;
	chat("free", "{");
	assert_answer(400, "invalid_json");
	client_close();
	storage_syncs(0);
}

/* The status of the one receipt that a later process would find, or -1. It must fit a chunk: see store/interim.h. */
static int interim_status(const char *path)
{
	struct {
		uint32_t next, size;
		uint64_t checksum;
		char data[496];
	} chunk;
	FILE *file = fopen(path, "re");
	struct receipt receipt;
	int status = -1;

	assert_int_equal(fseek(file, sizeof(chunk), SEEK_SET), 0);
	while (fread(&chunk, sizeof(chunk), 1, file) == 1) {
		if (!chunk.size)
			continue;
		assert_int_equal(status, -1);
		assert_in_range(chunk.size, 1, sizeof(chunk.data));
		assert_int_equal(receipt_decode(slice_of(chunk.data, chunk.size), &receipt), 0);
		status = receipt.status;
	}
	fclose(file);
	return status;
}

SPEC(answer_goes_out_while_the_journal_is_full_and_its_receipt_follows)
{
	char path[64];

	snprintf(path, sizeof(path), "/tmp/tollgate-interim-%d", (int)getpid());
	assert_int_equal(interims_open(&storage.interims, path, 4096), 0);
	chat("free", CHAT("solo"));
	storage.unwritable = true;
	serve(0);
	assert_answer(200, "Hello");
	advance_ms(1000);
	assert_int_equal(storage.receipt_count, 0);
	assert_int_equal(interim_status(path), 200);
	storage.unwritable = false;
	advance_ms(1000);
	assert_int_equal(interim_status(path), -1);
	interims_close(storage.interims);
	storage.interims = NULL;
	unlink(path);
	assert_int_equal(storage.receipt_count, 1);
	assert_contains(storage.receipt_json, "\"model\":\"solo\"");
	assert_int_equal(storage.receipt.status, 200);
}

SPEC(answer_completes_neither_a_stream_nor_sound_without_a_receipt)
{
	storage.syncs = true;
	chat("free", STREAM("solo"));
	provider_streams(0, OPENING WORDS("Hello") CLOSING);
	provider_ends(0);
	storage_syncs(-EIO);
	assert_answer(200, "stream was not completed");
	assert_lacks(client.body, DONE);

	post("/v1/audio/speech", "free", "", SPEECH);
	provider_head(0, 200, "audio/mpeg");
	provider_sends(0, "ID3");
	provider_ends(0);
	storage_syncs(-EIO);
	assert_true(client.broken);
}

SPEC(shadow_asks_a_better_model_after_the_answer)
{
	chat("free", CHAT("auto"));
	serve(0);
	client_close();
	advance_ms(2);
	assert_contains(upstreams[1].request, "\"dear\"");
	provider_answers(1, 200, ANSWER("Hello"));
	assert_int_equal(models.metrics.shadows_agreed, 1);
	assert_int_equal(storage.receipt_count, 2);
	assert_contains(storage.receipt_json, "\"shadow\":\"true\"");
}

int ending_tests(void)
{
	const struct CMUnitTest tests[] = {
		TEST(settle_tells_the_cost),
		TEST(only_the_middle_of_a_stream_may_wait),
		TEST(a_stream_that_breaks_pays_the_same_without_its_body),
		TEST(a_stream_in_a_crowd_frees_its_body_at_once_and_pays_the_same),
		TEST(a_prompt_that_the_provider_counted_first_is_not_estimated),
		TEST(a_stream_without_its_body_still_knows_the_tools),
		TEST(a_translated_stream_without_its_chat_still_repeats_the_request),
		TEST(a_stream_without_its_body_still_restores_a_tool_name),
		TEST(a_body_stays_while_it_is_sent_or_will_be_stored),
		TEST(a_stream_gives_up_the_view_that_offloaded_work_left_it),
		TEST_WITH(a_body_stays_for_a_continuation, RECOVERY),
		TEST(settle_breaks_a_stream_off_when_memory_is_out),
		TEST(check_output_withholds_an_answer_against_the_schema_and_bills_it),
		TEST(check_output_keeps_a_stream_against_its_strict_format_out_of_the_cache),
		TEST(keep_turn_marks_an_answer_that_was_not_kept),
		TEST(a_receipt_written_after_the_client_left_has_its_tags),
		TEST(keep_turn_fails_a_summary_that_was_cut_short),
		TEST(keep_turn_may_fail_after_the_client_left),
		TEST(keep_replay_sends_what_it_could_not_keep_and_frees_the_key),
		TEST(keep_replay_keeps_the_answer_for_a_client_that_left),
		TEST(an_abort_leaves_its_request_to_a_call_that_has_waited_for_the_usage),
		TEST(receipt_holds_the_answer_until_it_is_durable),
		TEST(receipt_does_not_hold_a_refusal),
		TEST(answer_goes_out_while_the_journal_is_full_and_its_receipt_follows),
		TEST(answer_completes_neither_a_stream_nor_sound_without_a_receipt),
		TEST_WITH(shadow_asks_a_better_model_after_the_answer,
			"routing: { shadow_percent: 100, allowed_models: [solo, dear] }"),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
