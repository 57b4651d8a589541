/* The parts of a usage that have prices of their own, from each provider's answers and streams. */
#include "proto/llm/repair/judge.h"
#include "proto/llm/chat/tests/fixture.h"
#include "proto/llm/openai/openai.h"

enum { COMPLETION_TOKENS = 50 };

enum { FAST = 11263, US = 29785 }; /* receipts store these */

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
		{.way.tier = WAY_TIER_PRIORITY}},
	{&chat_openai,
		"{\"choices\":[{\"message\":{}}], \"usage\":{\"prompt_tokens\":100, \"completion_tokens\":50}, "
		"\"service_tier\":\"scale\"}",
		{.way.tier = WAY_TIER_PREPAID}},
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
		{.web_searches = 1, .way.tier = WAY_TIER_FLEX}},
	{&chat_responses,
		"{\"output\":[{\"type\":\"web_search_call\"}], \"usage\":{\"input_tokens\":100, \"output_tokens\":50}, "
		"\"tool_usage\":{\"web_search\":{\"num_requests\":4}}}",
		{.web_searches = 4}},
	{&chat_responses,
		"{\"output\":[{\"type\":\"web_search_call\"}, {\"type\":\"web_search_call\"}], \"usage\":{"
		"\"input_tokens\":100, \"output_tokens\":50}, \"tool_usage\":{\"web_search\":{\"num_requests\":1}}}",
		{.web_searches = 1}},
	{&chat_responses,
		"{\"output\":[{\"type\":\"web_search_call\"}], \"usage\":{\"input_tokens\":100, \"output_tokens\":50}, "
		"\"tool_usage\":{\"web_search\":{\"num_requests\":0}}}",
		{.web_searches = 1}},
	{&chat_responses,
		"{\"output\":[{\"type\":\"code_interpreter_call\"}], \"usage\":{\"input_tokens\":100, "
		"\"output_tokens\":50}}",
		{.unpriced = true}},
	{&chat_anthropic,
		"{\"content\":[], \"usage\":{\"input_tokens\":100, \"output_tokens\":50, "
		"\"cache_creation_input_tokens\":9, \"cache_creation\":{\"ephemeral_1h_input_tokens\":4}, "
		"\"server_tool_use\":{\"web_search_requests\":2}, \"service_tier\":\"batch\", "
		"\"inference_geo\":\"global\"}}",
		{.cache_write_1h_tokens = 4, .web_searches = 2, .way.tier = WAY_TIER_BATCH}},
	{&chat_anthropic,
		"{\"content\":[], \"usage\":{\"input_tokens\":100, \"output_tokens\":50, \"speed\":\"Fast\"}}",
		{.way.speed = FAST}},
	{&chat_anthropic,
		"{\"content\":[], \"usage\":{\"input_tokens\":100, \"output_tokens\":50, \"inference_geo\":\"us\"}}",
		{.way.place = US}},
	{&chat_gemini,
		"{\"candidates\":[{}], \"usageMetadata\":{\"promptTokenCount\":100, \"candidatesTokenCount\":50, "
		"\"cachedContentTokenCount\":5, \"promptTokensDetails\":[{\"modality\":\"TEXT\", \"tokenCount\":93}, "
		"{\"modality\":\"AUDIO\", \"tokenCount\":7}], \"cacheTokensDetails\":[{\"modality\":\"AUDIO\", "
		"\"tokenCount\":5}], \"candidatesTokensDetails\":[{\"modality\":\"IMAGE\", \"tokenCount\":9}]}}",
		{.audio = {7, 5, 0}, .image = {0, 0, 9}}},
	{&chat_responses,
		"{\"output\":[], \"usage\":{\"input_tokens\":100, \"output_tokens\":50, \"input_tokens_details\":{"
		"\"cache_write_tokens\":9, \"cache_write_tokens_details\":{\"ttl_12h_tokens\":0, "
		"\"ttl_30m_tokens\":9}}}}",
		{0}},
	{&chat_responses,
		"{\"output\":[], \"usage\":{\"input_tokens\":100, \"output_tokens\":50, \"input_tokens_details\":{"
		"\"cache_write_tokens\":9, \"cache_write_tokens_details\":{\"ttl_12h_tokens\":9, "
		"\"ttl_30m_tokens\":0}}}}",
		{.cache_write_12h_tokens = 9}},
	{&chat_responses,
		"{\"output\":[], \"usage\":{\"input_tokens\":100, \"output_tokens\":50, \"input_tokens_details\":{"
		"\"cache_write_tokens\":9, \"cache_write_tokens_details\":{\"ttl_48h_tokens\":9}}}}",
		{.unpriced = true}},
	{&chat_anthropic,
		"{\"content\":[], \"usage\":{\"input_tokens\":100, \"output_tokens\":50, "
		"\"cache_creation_input_tokens\":9, \"cache_creation\":{\"ephemeral_24h_input_tokens\":9}}}",
		{.unpriced = true}},
	{&chat_bedrock,
		"{\"output\":{\"message\":{\"content\":[]}}, \"usage\":{\"inputTokens\":100, \"outputTokens\":50, "
		"\"cacheWriteInputTokens\":9, \"cacheDetails\":[{\"ttl\":\"24h\", \"inputTokens\":9}]}}",
		{.unpriced = true}},
	{&chat_bedrock,
		"{\"output\":{\"message\":{\"content\":[]}}, \"usage\":{\"inputTokens\":100, \"outputTokens\":50, "
		"\"cacheWriteInputTokens\":9, \"cacheDetails\":[{\"ttl\":\"1h\", \"inputTokens\":4}, {\"ttl\":\"5m\", "
		"\"inputTokens\":5}]}, \"serviceTier\":{\"type\":\"flex\"}}",
		{.cache_write_1h_tokens = 4, .way.tier = WAY_TIER_FLEX}},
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
		found->web_searches != wanted->web_searches || way_pack(found->way) != way_pack(wanted->way) ||
		found->cache_write_12h_tokens != wanted->cache_write_12h_tokens || found->unpriced != wanted->unpriced)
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

static void ignore(struct chat_sink *, const struct chat_event *)
{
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

/* A client can ask for long reasoning and no text. */
static void silence_after_reasoning_is_paid(void **)
{
	const struct usage reasoned = {.present = true, .completion_tokens = 5000, .reasoning_tokens = 5000};

	assert_false(judge_silence_fails(CHAT_FINISH_STOP, &reasoned, false));
	assert_true(judge_silence_fails(CHAT_FINISH_STOP, &(struct usage){.present = true}, false));
}

static void reported_costs_are_exact_and_bounded(void **state)
{
	enum { UNTOLD = -1, ABSURD = -2 };
	static const struct {
		const char *members;
		int64_t nusd;
	} costs[] = {
		{"\"cost\":0.0145476", 14547600},
		{"\"cost\":4.1400000000000003e-05", 41400},
		{"\"cost\":4.1399999999999997E-5", 41400},
		{"\"cost\":0.0000000011", 2},
		{"\"cost\":999.999999999", 999999999999},
		{"\"cost\":1e+3", 1000000000000},
		{"\"cost\":0.000000000000000000000025e24", 25000000000},
		{"\"cost\":1e-300, \"is_byok\":false", 0},
		{"\"cost\":0e300, \"is_byok\":false", 0},
		{"\"cost\":-0.0, \"is_byok\":false", 0},
		{"\"cost\":2, \"is_byok\":false", 2000000000},
		{"\"cost\":{\"request_cost\":0.005, \"total_cost\":0.00507}", 5070000},
		{"\"cost\":{\"currency\":\"USD\", \"total_cost\":2.8e-08}", 28},
		{"\"cost_in_usd_ticks\":3546501", 354651},
		{"\"cost\":1000.001", ABSURD},
		{"\"cost\":1e300", ABSURD},
		{"\"cost\":-0.01", ABSURD},
		{"\"cost_in_usd_ticks\":9223372036854775807", ABSURD},
		{"\"is_byok\":true, \"cost\":0.01", UNTOLD},
		{"\"cost\":{\"currency\":\"EUR\", \"total_cost\":1}", UNTOLD},
		{"\"cost\":0", UNTOLD},
		{"\"cost_in_usd_ticks\":0", UNTOLD},
		{"\"cost\":null", UNTOLD},
		{"\"cost\":\"0.01\"", UNTOLD},
		{"\"cost_details\":{\"upstream_inference_cost\":1}", UNTOLD},
	};
	struct fixture *f = *state;

	for (size_t i = 0; i < COUNT(costs); i++) {
		struct usage usage = {0};
		char text[256];

		snprintf(text, sizeof(text), "{%s}", costs[i].members);
		parse(f, slice_of_string(text));
		openai_read_usage(f->parser, 0, false, &usage);
		if (usage.cost == USAGE_COST_REPORTED
				? usage.reported_nusd != costs[i].nusd
				: costs[i].nusd != (usage.cost == USAGE_COST_ABSURD ? ABSURD : UNTOLD))
			fail_msg("%s: %lld", text, (long long)usage.reported_nusd);
	}
}

#define PIECE(index, more) "{\"choices\":[{\"index\":" #index ",\"delta\":{\"content\":\"a\"}}]" more "}"
#define FINISH(index, more) "{\"choices\":[{\"index\":" #index ",\"delta\":{},\"finish_reason\":\"stop\"}]" more "}"
#define ALONE(more) "{\"choices\":[]" more "}"
#define USAGE(tokens) ",\"usage\":{\"prompt_tokens\":7,\"completion_tokens\":" #tokens "}"
#define TIMINGS(tokens) ",\"timings\":{\"prompt_n\":7,\"predicted_n\":" #tokens "}"

static void each_choice_is_counted_once(void **state)
{
	static const char *const streams[][7] = {
		/* llama.cpp: a chat, a completion, and with timings for each token */
		{FINISH(1, ""), ALONE(USAGE(3) TIMINGS(3)), PIECE(0, ""), FINISH(0, ""), ALONE(USAGE(5) TIMINGS(5))},
		{FINISH(0, USAGE(4) TIMINGS(4)), FINISH(1, USAGE(4) TIMINGS(4))},
		{PIECE(0, TIMINGS(3)), PIECE(1, TIMINGS(3)), FINISH(0, TIMINGS(3)), PIECE(1, TIMINGS(5)),
			FINISH(1, TIMINGS(5))},
		/* Sums so far, and repeats */
		{FINISH(0, USAGE(4)), FINISH(1, USAGE(8)), ALONE(USAGE(8)), ALONE(USAGE(8))},
		{FINISH(0, USAGE(3)), FINISH(1, USAGE(5)), ALONE(USAGE(8))},
		{FINISH(0, TIMINGS(8)), FINISH(0, TIMINGS(8)), ALONE(USAGE(8) TIMINGS(8))},
		{ALONE(USAGE(1) TIMINGS(1)), FINISH(0, ""), ALONE(USAGE(8) TIMINGS(8))},
	};
	struct fixture *f = *state;

	for (size_t i = 0; i < COUNT(streams); i++) {
		struct chat_reader reader = {.arena = &f->arena, .asked = 2};

		for (const char *const *chunk = streams[i]; *chunk; chunk++) {
			parse(f, slice_of_string(*chunk));
			assert_int_equal(chat_openai.read_event(&reader, f->parser, &(struct chat_sink){ignore}), 0);
		}
		if (reader.usage.prompt_tokens != 7 || reader.usage.completion_tokens != 8)
			fail_msg("stream %zu has %u tokens", i, (unsigned)reader.usage.completion_tokens);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(silence_after_reasoning_is_paid),
		cmocka_unit_test(reported_costs_are_exact_and_bounded), cmocka_unit_test(each_choice_is_counted_once),
		cmocka_unit_test(of_answers), cmocka_unit_test(of_streams)};

	return cmocka_run_group_tests(tests, set_up, tear_down);
}
