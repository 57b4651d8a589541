/* What an attempt tells its sink, and in which order. No call takes part. */
#include "route/serve/attempt/tests/models.h"

#define assert_heard(expected) assert_string_equal(heard.reports, expected)

static struct {
	char reports[CAPTURE_BYTES], bytes[CAPTURE_BYTES];
	char rest[CAPTURE_BYTES]; /* what served() found in the attempt */
	bool committed, ended;
	bool refuses_commit; /* set by the test */
} heard;
static struct payload payload;
static struct attempt *attempt;

static void hear(struct attempt *from, const char *report)
{
	assert_ptr_equal(from, attempt);
	assert_false(heard.ended);
	if (heard.reports[0])
		capture(heard.reports, SLICE(" "));
	capture(heard.reports, slice_of_string(report));
}

static bool on_commit(struct attempt *from)
{
	hear(from, "commit");
	assert_false(heard.committed);
	heard.committed = !heard.refuses_commit;
	return heard.committed;
}

static void on_bytes(struct attempt *from, struct slice bytes)
{
	hear(from, "bytes");
	assert_true(heard.committed);
	assert_true(!payload.stream || slice_ends_with(bytes, SLICE("\n\n")));
	capture(heard.bytes, bytes);
}

static void on_summarize(struct attempt *from, struct text *json)
{
	hear(from, "summarize");
	text_literal(json, "{\"sum\":1}");
}

static void on_served(struct attempt *from)
{
	hear(from, "served");
	assert_true(heard.committed);
	heard.ended = true;
	for (unsigned i = 0; i < from->answer.piece_count; i++)
		capture(heard.rest, slice_of(from->answer.pieces[i].iov_base, from->answer.pieces[i].iov_len));
	capture(heard.rest, from->answer.last);
}

static void on_failed(struct attempt *from)
{
	hear(from, "failed");
	heard.ended = true;
}

static void read_payload(const char *path, const char *body)
{
	struct request *request = client_connect(path, "free", "", body);
	struct api_error refusal;

	payload = (struct payload){.request = request,
		.json = calls.worker.json,
		.api = request->route->subject,
		.body = request->http->body,
		.complete_ns = request_now_ns(request)};
	request->dialect = dialect_of_api(payload.api);
	assert_true(payload_read(&payload, &refusal));
}

/* As a last resort, so that a breaker which earlier rows of a test opened does not stop it. */
static struct candidate *candidate_of(const char *name)
{
	const struct snapshot *snapshot = payload.request->snapshot;
	const struct model_settings *model = model_index_find(snapshot->model_index, slice_of_string(name));
	const struct deployment_view *deployments = snapshot->deployments;
	const struct deployment_option *option =
		&deployments->options[deployments->first_option[deployment_view_slot(deployments, model)]];
	struct candidate *candidate = arena_alloc(&payload.request->arena, sizeof(*candidate));

	deployment_note_answer(deployment_for_api(option->of, payload.api));
	*candidate = (struct candidate){.model = model,
		.option = option,
		.deployment = option->deployment,
		.provider = option->provider,
		.credential = option->credential,
		.dialect = dialect_of_call(option->provider, model, option->deployment, payload.api),
		.last_resort = true};
	return candidate;
}

static bool launch(const char *model, struct attempt_options options)
{
	static const struct attempt_sink sink = {.commit = on_commit,
		.bytes = on_bytes,
		.summarize = on_summarize,
		.served = on_served,
		.failed = on_failed};

	memset(&heard, 0, sizeof(heard));
	options.sink = &sink;
	attempt = arena_alloc(&payload.request->arena, sizeof(*attempt));
	attempt_init(attempt, &models.attempts, &payload, candidate_of(model), &options);
	assert_int_equal(attempt_admit(attempt), VERDICT_CHOSEN);
	return attempt_start(attempt);
}

static void start(const char *path, const char *model, const char *body)
{
	read_payload(path, body);
	assert_true(launch(model, (struct attempt_options){.first = true}));
}

static void start_chat(const char *model, const char *body)
{
	start("/v1/chat/completions", model, body);
}

static void assert_failed_unseen(enum failure_kind kind)
{
	assert_heard("failed");
	assert_string_equal(failure_kind_name(attempt->failure.kind), failure_kind_name(kind));
}

/* ---- whole answers ---- */

SPEC(a_whole_answer_is_reported_at_its_end)
{
	start_chat("solo", CHAT("solo"));
	provider_head(0, 200, "application/json");
	provider_sends(0, ANSWER("Hello"));
	assert_heard("");
	provider_ends(0);
	assert_heard("commit summarize served");
	assert_contains(heard.rest, "\"model\":\"solo\"");
	assert_contains(heard.rest, "\"x-llm-gateway\":{\"sum\":1}");
	assert_int_equal(attempt->usage.completion_tokens, 5);
}

SPEC(a_foreign_answer_is_translated)
{
	start_chat("claude", CHAT("claude"));
	assert_contains(upstreams[0].request, "/messages HTTP/1.1");
	provider_answers(0, 200, CLAUDE_ANSWER("Hello"));
	assert_heard("commit summarize served");
	assert_contains(heard.rest, "\"content\":\"Hello\"");
	assert_contains(heard.rest, "\"finish_reason\":\"stop\"");
}

static void serve_first_batch(void)
{
	start("/v1/embeddings", "titan", "{\"model\":\"titan\",\"input\":[\"apple\",\"pear\"]}");
	assert_lacks(upstreams[0].request, "pear");
	provider_answers(0, 200, "{\"embedding\":[0.25,0.5],\"inputTextTokenCount\":2}");
	assert_contains(upstreams[1].request, "pear");
	assert_heard("");
}

SPEC(batches_are_one_answer_or_one_failure)
{
	serve_first_batch();
	provider_answers(1, 200, "{\"embedding\":[0.75,0.5],\"inputTextTokenCount\":3}");
	assert_heard("commit summarize served");
	assert_contains(heard.rest, "[0.25,0.5]");
	assert_contains(heard.rest, "[0.75,0.5]");
	assert_int_equal(attempt->usage.prompt_tokens, 5);

	serve_first_batch();
	provider_answers(1, 500, "{\"message\":\"It went wrong.\"}");
	assert_failed_unseen(FAILURE_STATUS);
}

/* ---- streams ---- */

SPEC(opening_events_wait_for_content_and_the_last_one_for_the_sink)
{
	start_chat("solo", STREAM("solo"));
	provider_streams(0, OPENING);
	assert_heard("");
	provider_sends(0, WORDS("Hel") WORDS("lo"));
	assert_heard("commit bytes");
	assert_int_equal(occurrences(heard.bytes, "data: "), 3);
	provider_sends(0, CLOSING WORDS("surplus"));
	provider_sends(0, WORDS("surplus"));
	provider_fails(0, HTTP_FAILURE_TRUNCATED, 0);
	assert_heard("commit bytes bytes served");
	assert_lacks(heard.bytes, "surplus");
	assert_lacks(heard.bytes, DONE);
	assert_string_equal(heard.rest, DONE);
}

SPEC(a_stream_has_its_summary_in_the_usage_chunk)
{
	start_chat("solo", CHAT_WITH("solo", ",\"stream\":true,\"stream_options\":{\"include_usage\":true}"));
	provider_streams(0, OPENING WORDS("Hello") CLOSING);
	provider_ends(0);
	assert_heard("commit summarize bytes served");
	assert_contains(heard.bytes, "\"x-llm-gateway\":{\"sum\":1}");
}

static const struct {
	const char *path, *model, *events;
} streams[] = {
	{"/v1/chat/completions", "solo", OPENING WORDS("Grüße") CLOSING},
	{"/v1/chat/completions", "claude", CLAUDE_OPENING CLAUDE_WORDS("Grüße") CLAUDE_CLOSING},
	{"/v1/messages", "solo", OPENING WORDS("Grüße") CLOSING},
	{"/v1/messages", "claude", CLAUDE_OPENING CLAUDE_WORDS("Grüße") CLAUDE_CLOSING},
};

/* Another attempt of the same request, so that ids and times are equal. */
static void stream_up_to(size_t row, size_t bytes)
{
	upstream_count = 0;
	assert_true(launch(streams[row].model, (struct attempt_options){0}));
	provider_head(0, 200, "text/event-stream");
	provider_bytes(0, slice_of(streams[row].events, bytes));
}

SPEC(a_stream_split_at_any_byte_is_the_same)
{
	for (size_t row = 0; row < countof(streams); row++) {
		char whole[CAPTURE_BYTES];

		read_payload(streams[row].path, CHAT_WITH("any", ",\"stream\":true,\"max_tokens\":50"));
		stream_up_to(row, strlen(streams[row].events));
		provider_ends(0);
		memcpy(whole, heard.bytes, sizeof(whole));
		assert_contains(whole, "Grüße");
		for (size_t at = 1; streams[row].events[at]; at++) {
			stream_up_to(row, at);
			provider_sends(0, streams[row].events + at);
			provider_ends(0);
			assert_contains(heard.reports, "served");
			assert_string_equal(heard.bytes, whole);
			assert_int_equal(attempt->usage.completion_tokens, 5);
		}
	}
}

SPEC(a_stream_broken_at_any_byte_fails)
{
	for (size_t row = 0; row < countof(streams); row++) {
		read_payload(streams[row].path, CHAT_WITH("any", ",\"stream\":true,\"max_tokens\":50"));
		for (size_t at = 1; streams[row].events[at]; at++) {
			stream_up_to(row, at);
			provider_fails(0, HTTP_FAILURE_TRUNCATED, 0);
			assert_contains(heard.reports, "failed");
			assert_int_equal(heard.committed, occurrences(heard.bytes, "Grüße"));
		}
	}
}

SPEC(reading_resumes_when_no_reason_to_pause_is_left)
{
	start_chat("solo", STREAM("solo"));
	provider_streams(0, OPENING WORDS("12345"));
	attempt_pause(attempt, PAUSE_CLIENT);
	attempt_pause(attempt, PAUSE_UPLOAD);
	attempt_resume(attempt, PAUSE_CLIENT);
	assert_true(upstreams[0].paused);
	attempt_resume(attempt, PAUSE_UPLOAD);
	assert_false(upstreams[0].paused);
	attempt_cancel(attempt, DEPLOYMENT_ABANDONED);
}

SPEC(nothing_follows_a_cancel)
{
	start_chat("solo", STREAM("solo"));
	provider_streams(0, OPENING);
	attempt_cancel(attempt, DEPLOYMENT_ABANDONED);
	assert_true(upstreams[0].cancelled);
	attempt_pause(attempt, PAUSE_CLIENT);
	attempt_resume(attempt, PAUSE_CLIENT);
	advance_ms(60001);
	assert_heard("");
}

SPEC(a_continuation_does_not_begin_again)
{
	read_payload("/v1/chat/completions", STREAM("solo"));
	assert_true(launch("solo", (struct attempt_options){.recoverable = true}));
	provider_streams(0, OPENING WORDS("Once upon ") ERROR_EVENT);
	assert_heard("commit bytes failed");
	assert_true(launch("claude",
		(struct attempt_options){.recoverable = true, .continues = attempt, .usage_before = &attempt->usage}));
	assert_contains(upstreams[1].request, "\"Once upon\"");
	provider_streams(1, CLAUDE_OPENING CLAUDE_WORDS(" a time") CLAUDE_CLOSING);
	provider_ends(1);
	assert_heard("commit bytes served");
	assert_contains(heard.bytes, "\"a time\"");
	assert_contains(heard.bytes, "chatcmpl-1");
	assert_lacks(heard.bytes, "assistant");
}

SPEC(sound_passes_but_for_its_end)
{
	char sound[3001] = "";

	for (size_t i = 0; i < sizeof(sound) - 1; i++)
		sound[i] = (char)(1 + i % 251);
	start("/v1/audio/speech", "voice", SPEECH);
	provider_head(0, 200, "audio/mpeg");
	provider_bytes(0, slice_of(sound, 700));
	provider_bytes(0, slice_of(sound + 700, 700));
	provider_sends(0, sound + 1400);
	provider_ends(0);
	assert_heard("commit bytes bytes served");
	assert_int_equal(strlen(heard.rest), 1024);
	capture(heard.bytes, slice_of_string(heard.rest));
	assert_string_equal(heard.bytes, sound);
}

/* ---- failures ---- */

SPEC(a_failed_connection_keeps_its_kind)
{
	for (unsigned kind = 0; kind <= HTTP_FAILURE_TOTAL_TIMEOUT; kind++) {
		start_chat("solo", CHAT("solo"));
		provider_fails(0, kind, 0);
		assert_failed_unseen(kind);
		assert_true(attempt->failure.provider_fault);
	}
	start_chat("solo", CHAT("solo"));
	provider_fails(0, HTTP_FAILURE_CONNECT, -EMFILE);
	assert_failed_unseen(FAILURE_NO_SOCKET);
	assert_false(attempt->failure.provider_fault);
}

SPEC(a_status_decides_the_kind_and_whose_fault_it_is)
{
	static const struct {
		unsigned status;
		enum failure_kind kind;
		bool provider_fault;
	} rows[] = {{400, FAILURE_REFUSED_REQUEST, false}, {404, FAILURE_STATUS, false}, {500, FAILURE_STATUS, true},
		{503, FAILURE_OVERLOADED, true}, {504, FAILURE_STATUS_TIMEOUT, true},
		{429, FAILURE_RATE_LIMITED, false}, {401, FAILURE_CREDENTIAL, false}};

	for (size_t i = 0; i < countof(rows); i++) {
		start_chat("solo", STREAM("solo"));
		provider_answers(0, rows[i].status, PROVIDER_ERROR);
		assert_failed_unseen(rows[i].kind);
		assert_int_equal(attempt->failure.status, rows[i].status);
		assert_int_equal(attempt->failure.provider_fault, rows[i].provider_fault);
	}
}

SPEC(an_answer_of_the_wrong_form_fails)
{
	start_chat("solo", CHAT("solo"));
	provider_answers(0, 200, "<html>");
	assert_failed_unseen(FAILURE_BAD_ANSWER);
	start_chat("solo", STREAM("solo"));
	provider_answers(0, 200, ANSWER("Hello"));
	assert_failed_unseen(FAILURE_BAD_ANSWER);
	start("/v1/audio/speech", "voice", SPEECH);
	provider_answers(0, 200, PROVIDER_ERROR);
	assert_failed_unseen(FAILURE_BAD_ANSWER);
}

SPEC(a_stream_that_fails_before_content_shows_nothing)
{
	start_chat("solo", STREAM("solo"));
	provider_streams(0, OPENING ERROR_EVENT WORDS("surplus"));
	assert_failed_unseen(FAILURE_STREAM_ERROR);
	start_chat("solo", STREAM("solo"));
	provider_streams(0, OPENING "data: {\n\n");
	assert_failed_unseen(FAILURE_BROKEN_STREAM);
	start_chat("solo", STREAM("solo"));
	provider_streams(0, OPENING);
	provider_ends(0);
	assert_failed_unseen(FAILURE_BROKEN_STREAM);
	start_chat("solo", STREAM("solo"));
	provider_streams(0, OPENING);
	advance_ms(60001);
	assert_failed_unseen(FAILURE_FIRST_TOKEN_TIMEOUT);
}

SPEC(no_memory_for_what_a_stream_keeps_is_not_the_providers_fault)
{
	start("/v1/responses", "claude", "{\"model\":\"claude\",\"input\":\"Hi\",\"stream\":true}");
	provider_streams(0, CLAUDE_OPENING);
	payload.request->arena.max_bytes = payload.request->arena.used_bytes;
	while (arena_alloc(&payload.request->arena, 1))
		continue;
	provider_sends(0, CLAUDE_WORDS("Hello"));
	assert_failed_unseen(FAILURE_NO_MEMORY);
	assert_false(attempt->failure.provider_fault);
}

SPEC(a_refused_commit_fails_the_attempt)
{
	start_chat("solo", STREAM("solo"));
	heard.refuses_commit = true;
	provider_streams(0, OPENING WORDS("Hello") CLOSING);
	assert_heard("commit failed");
	assert_int_equal(attempt->failure.kind, FAILURE_NO_MEMORY);
}

SPEC(a_request_that_cannot_be_written_reaches_nobody)
{
	read_payload("/v1/chat/completions",
		"{\"model\":\"claude\",\"messages\":[{\"role\":\"nobody\",\"content\":\"Hi\"}]}");
	assert_false(launch("claude", (struct attempt_options){0}));
	assert_int_equal(attempt->failure.kind, FAILURE_REFUSED_REQUEST);
	assert_int_equal(upstream_count, 0);
	assert_heard("");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_whole_answer_is_reported_at_its_end),
		TEST(a_foreign_answer_is_translated),
		TEST(batches_are_one_answer_or_one_failure),
		TEST(opening_events_wait_for_content_and_the_last_one_for_the_sink),
		TEST(a_stream_has_its_summary_in_the_usage_chunk),
		TEST(a_stream_split_at_any_byte_is_the_same),
		TEST(a_stream_broken_at_any_byte_fails),
		TEST(reading_resumes_when_no_reason_to_pause_is_left),
		TEST(nothing_follows_a_cancel),
		TEST(a_continuation_does_not_begin_again),
		TEST(sound_passes_but_for_its_end),
		TEST(a_failed_connection_keeps_its_kind),
		TEST(a_status_decides_the_kind_and_whose_fault_it_is),
		TEST(an_answer_of_the_wrong_form_fails),
		TEST(a_stream_that_fails_before_content_shows_nothing),
		TEST(no_memory_for_what_a_stream_keeps_is_not_the_providers_fault),
		TEST(a_refused_commit_fails_the_attempt),
		TEST(a_request_that_cannot_be_written_reaches_nobody),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
