/* The steps of a response in the background, and of one that names a conversation. */
#include "route/serve/model/tests/steps_test.h"

#define PATH "/v1/responses"
#define IN_BACKGROUND "{\"model\":\"solo\",\"input\":\"Hi\",\"background\":true,\"stream\":true}"
#define CONVERSATION_ID "conv_01M9WS5TDKXWHXCGKPBA397PEK"
#define IN_CONVERSATION "{\"model\":\"solo\",\"input\":\"Hi\",\"store\":false,\"conversation\":\"" CONVERSATION_ID "\"}"

#define COMPLETED                                                                                                                 \
	"{\"id\":\"resp_1\",\"object\":\"response\",\"status\":\"completed\",\"output\":[{\"id\":\"msg_1\",\"type\":\"message\"," \
	"\"role\":\"assistant\",\"content\":[{\"type\":\"output_text\",\"text\":\"Hello\"}]}],"                                   \
	"\"usage\":{\"input_tokens\":10,\"output_tokens\":5}}"
#define EVENTS                                                                                                         \
	"data: {\"type\":\"response.output_text.delta\",\"output_index\":0,\"delta\":\"Hello\"}\n\n"                   \
	"data: {\"type\":\"response.completed\",\"response\":" COMPLETED "}\n\n"

static void begin_in_background(void)
{
	calls.worker.services->started_wall_ns = 1;
	post(PATH, "free", "", IN_BACKGROUND);
}

static bool row_has(const char *text)
{
	return memmem(storage.row, storage.row_bytes, text, strlen(text)) != NULL;
}

static void reach_the_end(void)
{
	begin_in_background();
	storage_replies(0);
	provider_streams(0, EVENTS);
	provider_ends(0);
	assert_waits(CALL_ANSWER);
	assert_int_equal(storage.receipt_count, 1);
}

SPEC(nothing_is_bought_for_a_response_that_cannot_be_stored)
{
	begin_in_background();
	storage_replies(-EIO);
	storage_replies(0);
	assert_went(CALL_BACKGROUND, CALL_REFUSE);
	assert_answer(503, "store_not_writable");
	assert_null(upstreams[0].http);
}

SPEC(a_client_that_leaves_without_the_id_cancels_the_response)
{
	begin_in_background();
	leave_at(CALL_BACKGROUND);
	assert_true(row_has("\"status\":\"cancelled\""));
}

SPEC(the_result_is_stored_after_the_receipt_though_the_client_leaves)
{
	reach_the_end();
	assert_true(row_has("in_progress"));
	leave_at(CALL_ANSWER);
	fixture_settle();
	assert_true(row_has("\"status\":\"completed\"") && row_has("Hello"));
}

static void assert_streamed_as_unstored(void)
{
	assert_answer(200, "response.completed");
	assert_contains(client.body, "\"stored\":false");
}

SPEC(a_result_is_stored_alone_if_its_turn_is_too_large)
{
	reach_the_end();
	storage_replies(0);
	storage_replies(-E2BIG);
	storage_replies(0);
	assert_true(row_has("\"status\":\"completed\"") && row_has("\"store\":false") && !row_has("\"input\""));
	assert_streamed_as_unstored();
}

SPEC(a_result_that_cannot_be_stored_fails_only_its_row)
{
	reach_the_end();
	storage_replies(0);
	storage_replies(-EDQUOT);
	storage_replies(-EDQUOT);
	storage_replies(0);
	assert_true(row_has("\"status\":\"failed\""));
	assert_streamed_as_unstored();
}

static void reach_the_conversation(void)
{
	const struct slice id = SLICE("conversation " CONVERSATION_ID),
			   row = SLICE("{\"conversation\":{},\"ids\":[],\"items\":[]}");

	memcpy(storage.row_id, id.data, storage.row_id_bytes = id.size);
	memcpy(storage.row, row.data, storage.row_bytes = row.size);
	post(PATH, "free", "", IN_CONVERSATION);
	storage_replies(0);
	provider_answers(0, 200, COMPLETED);
	assert_waits(CALL_EXTEND_CONVERSATION);
}

SPEC(a_turn_is_added_after_a_rival_change_though_the_client_leaves)
{
	reach_the_conversation();
	leave_at(CALL_EXTEND_CONVERSATION);
	storage_replies(0);
	storage_replies(-ESTALE);
	fixture_settle();
	assert_true(row_has("Hi") && row_has("Hello"));
}

SPEC(a_turn_that_cannot_be_added_is_sent_and_billed)
{
	reach_the_conversation();
	storage_replies(-EIO);
	assert_went(CALL_EXTEND_CONVERSATION, CALL_KEEP_REPLAY);
	assert_answer(200, "Hello");
	assert_contains(client.headers, "X-Gateway-Stored: false\r\n");
	assert_int_equal(storage.receipt.provider_cost_nusd, 20000);
}

int background_tests(void)
{
	const struct CMUnitTest tests[] = {
		TEST(nothing_is_bought_for_a_response_that_cannot_be_stored),
		TEST(a_client_that_leaves_without_the_id_cancels_the_response),
		TEST(the_result_is_stored_after_the_receipt_though_the_client_leaves),
		TEST(a_result_is_stored_alone_if_its_turn_is_too_large),
		TEST(a_result_that_cannot_be_stored_fails_only_its_row),
		TEST(a_turn_is_added_after_a_rival_change_though_the_client_leaves),
		TEST(a_turn_that_cannot_be_added_is_sent_and_billed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
