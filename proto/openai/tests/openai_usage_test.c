/* The parts of a usage that have prices of their own, from each provider's answers and streams. */
#include "proto/repair/judge.h"
#include "proto/chat/tests/chat_fixture.h"

enum { COMPLETION_TOKENS = 50 };

static const struct {
	const struct chat_dialect *dialect;
	const char *answer;
	struct usage usage;
} rows[] = {
	{&chat_openai,
		"{\"choices\":[{\"message\":{}}], \"usage\":{\"prompt_tokens\":100, \"completion_tokens\":50}, "
		"\"service_tier\":\"default\"}",
		{0}},
	{&chat_openai,
		"{\"choices\":[{\"message\":{}}], \"usage\":{\"prompt_tokens\":100, \"completion_tokens\":50}, "
		"\"service_tier\":\"fast\"}",
		{.tier = USAGE_TIER_PRIORITY}},
	{&chat_openai,
		"{\"choices\":[{\"message\":{}}], \"usage\":{\"prompt_tokens\":100, \"completion_tokens\":50}, "
		"\"service_tier\":\"scale\"}",
		{.unpriced = true}},
	{&chat_openai,
		"{\"choices\":[{\"message\":{}}], \"usage\":{\"prompt_tokens\":100, \"completion_tokens\":10, "
		"\"total_tokens\":150, \"completion_tokens_details\":{\"reasoning_tokens\":40}}}",
		{.reasoning_tokens = 40}},
	{&chat_openai,
		"{\"choices\":[{\"message\":{}}], \"usage\":{\"prompt_tokens\":100, \"completion_tokens\":40, "
		"\"total_tokens\":150, \"completion_tokens_details\":{\"reasoning_tokens\":10}}}",
		{.reasoning_tokens = 10}},
	{&chat_openai,
		"{\"choices\":[{\"message\":{}}], \"usage\":{\"prompt_tokens\":100, \"completion_tokens\":50, "
		"\"total_tokens\":150, \"completion_tokens_details\":{\"reasoning_tokens\":20}}}",
		{.reasoning_tokens = 20}},
	{&chat_openai,
		"{\"choices\":[{\"message\":{}}], \"usage\":{\"prompt_tokens\":100, \"completion_tokens\":50, "
		"\"prompt_tokens_details\":{\"audio_tokens\":7, \"image_tokens\":8}, "
		"\"completion_tokens_details\":{\"audio_tokens\":9}}}",
		{.audio = {7, 0, 9}, .image = {8, 0, 0}}},
	{&chat_openai,
		"{\"choices\":[{\"message\":{}}], \"usage\":{\"prompt_tokens\":100, \"completion_tokens\":50, "
		"\"prompt_tokens_details\":{\"audio_tokens\":101}}}",
		{.unpriced = true}},
	{&chat_responses,
		"{\"output\":[{\"type\":\"web_search_call\"}, {\"type\":\"web_search_call\", "
		"\"action\":{\"type\":\"open_page\"}}], \"usage\":{\"input_tokens\":100, \"output_tokens\":50}, "
		"\"service_tier\":\"flex\"}",
		{.web_searches = 1, .tier = USAGE_TIER_FLEX}},
	{&chat_responses,
		"{\"output\":[{\"type\":\"file_search_call\"}], \"usage\":{\"input_tokens\":100, "
		"\"output_tokens\":50}}",
		{.unpriced = true}},
	{&chat_anthropic,
		"{\"content\":[], \"usage\":{\"input_tokens\":100, \"output_tokens\":50, "
		"\"cache_creation_input_tokens\":9, \"cache_creation\":{\"ephemeral_1h_input_tokens\":4}, "
		"\"server_tool_use\":{\"web_search_requests\":2}, \"service_tier\":\"batch\", "
		"\"inference_geo\":\"global\"}}",
		{.cache_write_1h_tokens = 4, .web_searches = 2, .tier = USAGE_TIER_BATCH}},
	{&chat_anthropic,
		"{\"content\":[], \"usage\":{\"input_tokens\":100, \"output_tokens\":50, \"speed\":\"fast\"}}",
		{.unpriced = true}},
	{&chat_anthropic,
		"{\"content\":[], \"usage\":{\"input_tokens\":100, \"output_tokens\":50, \"inference_geo\":\"us\"}}",
		{.unpriced = true}},
	{&chat_gemini,
		"{\"candidates\":[{}], \"usageMetadata\":{\"promptTokenCount\":100, \"candidatesTokenCount\":50, "
		"\"cachedContentTokenCount\":5, \"promptTokensDetails\":[{\"modality\":\"TEXT\", \"tokenCount\":93}, "
		"{\"modality\":\"AUDIO\", \"tokenCount\":7}], \"cacheTokensDetails\":[{\"modality\":\"AUDIO\", "
		"\"tokenCount\":5}], \"candidatesTokensDetails\":[{\"modality\":\"IMAGE\", \"tokenCount\":9}]}}",
		{.audio = {7, 5, 0}, .image = {0, 0, 9}}},
	{&chat_bedrock,
		"{\"output\":{\"message\":{\"content\":[]}}, \"usage\":{\"inputTokens\":100, \"outputTokens\":50, "
		"\"cacheWriteInputTokens\":9, \"cacheDetails\":[{\"ttl\":\"1h\", \"inputTokens\":4}, {\"ttl\":\"5m\", "
		"\"inputTokens\":5}]}, \"serviceTier\":{\"type\":\"flex\"}}",
		{.cache_write_1h_tokens = 4, .tier = USAGE_TIER_FLEX}},
	{&chat_bedrock,
		"{\"output\":{\"message\":{\"content\":[]}}, \"usage\":{\"inputTokens\":100, \"outputTokens\":50}, "
		"\"performanceConfig\":{\"latency\":\"optimized\"}}",
		{.unpriced = true}},
};

static void expect_usage(size_t row, const struct usage *found)
{
	const struct usage *wanted = &rows[row].usage;

	if (!found->present || found->completion_tokens != COMPLETION_TOKENS ||
		found->reasoning_tokens != wanted->reasoning_tokens ||
		found->cache_write_1h_tokens != wanted->cache_write_1h_tokens ||
		found->web_searches != wanted->web_searches || found->tier != wanted->tier ||
		found->unpriced != wanted->unpriced)
		fail_msg("%s", rows[row].answer);
	assert_memory_equal(&found->audio, &wanted->audio, sizeof(found->audio));
	assert_memory_equal(&found->image, &wanted->image, sizeof(found->image));
}

static void of_answers(void **state)
{
	struct fixture *f = *state;
	struct chat_answer answer;
	struct chat chat;

	for (size_t i = 0; i < COUNT(rows); i++) {
		parse(f, slice_of_string(rows[i].answer));
		chat_init(&chat, &f->arena);
		assert_int_equal(rows[i].dialect->read_answer(f->parser, &chat, &answer), 0);
		expect_usage(i, &answer.usage);
	}
}

static void ignore(struct chat_sink *sink, const struct chat_event *event)
{
	(void)sink;
	(void)event;
}

/* The event that reports a stream's usage holds it as a whole answer does. */
static void write_event(const struct chat_dialect *dialect, const char *answer, struct text *event)
{
	if (dialect == &chat_responses || dialect == &chat_bedrock) {
		text_string(event,
			dialect == &chat_bedrock ? "{\"metadata\":" : "{\"type\":\"response.completed\",\"response\":");
		text_string(event, answer);
		text_char(event, '}');
	} else {
		text_string(event, dialect == &chat_anthropic ? "{\"type\":\"message_delta\"," : "{");
		text_string(event, answer + 1);
	}
}

static void of_streams(void **state)
{
	struct fixture *f = *state;

	for (size_t i = 0; i < COUNT(rows); i++) {
		struct chat_reader reader = {.arena = &f->arena};

		clear_out(f);
		write_event(rows[i].dialect, rows[i].answer, &f->out);
		parse(f, text_slice(&f->out));
		assert_int_equal(rows[i].dialect->read_event(&reader, f->parser, &(struct chat_sink){ignore}), 0);
		expect_usage(i, &reader.usage);
	}
}

/* A failure is free, and a client can ask for long reasoning and no text. */
static void silence_after_reasoning_is_paid(void **state)
{
	const struct usage reasoned = {.present = true, .completion_tokens = 5000, .reasoning_tokens = 5000};

	(void)state;
	assert_false(judge_silence_fails(CHAT_FINISH_STOP, &reasoned, false));
	assert_true(judge_silence_fails(CHAT_FINISH_STOP, &(struct usage){.present = true}, false));
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(silence_after_reasoning_is_paid),
		cmocka_unit_test(of_answers), cmocka_unit_test(of_streams)};

	return cmocka_run_group_tests(tests, set_up, tear_down);
}
