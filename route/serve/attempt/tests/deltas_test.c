/* A delta that repeats the one before is not parsed, and nobody can tell: drawn streams go both ways. */
#include "route/serve/attempt/tests/models.h"

#include "route/content/cache/playback.h"
#include "route/content/cache/soundness.h"

enum { STREAMS = 150, EVENTS_MAX = 80, EVENT_BYTES = 2048, HEARD_BYTES = 1 << 18 };

/* In a template, $ stands for a text, # for the event's number, ~ for padding and ^ for spaces. */
#define OPENAI(choice)                                                                                                 \
	"{\"id\":\"c1\",\"created\":1,\"model\":\"up\",\"choices\":[{" choice "}],\"usage\":null,\"obfuscation\":\"~\"}"
#define SAYS(delta) OPENAI("\"index\":0,\"delta\":{" delta "},\"finish_reason\":null")
#define CALLS(index, members) SAYS("\"tool_calls\":[{\"index\":" index "," members "}]")
#define OPENS(index, name)                                                                                             \
	CALLS(index,                                                                                                   \
		"\"id\":\"k" index "\",\"type\":\"function\",\"function\":{\"name\":\"" name "\",\"arguments\":\"\"}")
#define ARGUMENTS "\"function\":{\"arguments\":\"$\"}"
#define TOOL(name) "{\"type\":\"function\",\"function\":{\"name\":\"" name "\"}}"
#define SOURCES "\"citations\":[\"https://a.example/\"]"
#define CLAUDE(type, members) "{\"type\":\"" type "\"," members "^}"
#define BLOCK(index, block) CLAUDE("content_block_start", "\"index\":" index ",\"content_block\":{" block "}")
#define PIECE(index, type, key)                                                                                        \
	CLAUDE("content_block_delta", "\"index\":" index ",\"delta\":{\"type\":\"" type "\",\"" key "\":\"$\"}")
#define RESPONSE(type, members) "{\"type\":\"response." type "\",\"sequence_number\":#," members "}"

struct provider {
	const struct dialect *dialect;
	const char *opening, *closing[3];
	const char *events[25];
};

static const struct provider openai = {&dialect_openai, SAYS("\"role\":\"assistant\",\"content\":\"\""),
	{OPENAI("\"index\":0,\"delta\":{},\"finish_reason\":\"stop\""), "{\"choices\":[]," USAGE "}", "[DONE]"},
	{SAYS("\"content\":\"$\""), SAYS("\"content\":\"$\",\"refusal\":null,\"reasoning_content\":\"\""),
		SAYS("\"content\":\"\",\"reasoning\":\"$\""), SAYS("\"reasoning_content\":\"\",\"reasoning\":\"$\""),
		SAYS("\"content\":\"$\",\"reasoning_content\":\"so\""), SAYS("\"refusal\":\"$\",\"other\":\"x\""),
		SAYS("\"content\":\"$\",\"content\":\"\""), OPENAI("\"index\":1,\"delta\":{\"content\":\"$\"}"),
		OPENAI("\"index\":0,\"text\":\"$\""),
		OPENAI("\"delta\":{\"content\":\"$\"}},{\"delta\":{\"content\":\"b\"}"),
		"{\"usage\":null, \"choices\":[{\"delta\":{\"content\":\"$\"}}],\"model\":\"up\" ^}",
		"{\"choices\":[{\"delta\":{\"content\":\"$\"}}],\"p\":\"~\",\"usage\":null^}",
		"{\"choices\":[{\"delta\":{\"content\":\"$\"}}]," SOURCES "}",
		OPENAI("\"index\":0,\"delta\":{\"content\":\"$\"},\"finish_reason\":\"length\""),
		"{\"choices\":[{\"delta\":{\"content\":\"$\"}}]," USAGE "}",
		"{\"choices\":[],\"prompt_filter_results\":[{\"a\":1}]}", OPENS("0", "read"), OPENS("0", "read"),
		OPENS("1", "write"), CALLS("0", ARGUMENTS), CALLS("0", ARGUMENTS), CALLS("1", ARGUMENTS),
		CALLS("0", "\"id\":\"k0\"," ARGUMENTS)}};

static const struct provider anthropic = {&dialect_anthropic,
	CLAUDE("message_start", "\"message\":{\"id\":\"m1\",\"model\":\"up\",\"usage\":{\"input_tokens\":10}}"),
	{CLAUDE("message_delta", "\"delta\":{\"stop_reason\":\"end_turn\"},\"usage\":{\"output_tokens\":5}"),
		"{\"type\":\"message_stop\"}"},
	{PIECE("0", "text_delta", "text"), PIECE("0", "thinking_delta", "thinking"),
		PIECE("0", "signature_delta", "signature"), PIECE("1", "input_json_delta", "partial_json"),
		PIECE("1", "input_json_delta", "partial_json"), BLOCK("0", "\"type\":\"text\",\"text\":\"$\""),
		BLOCK("1", "\"type\":\"tool_use\",\"id\":\"k\",\"name\":\"read\",\"input\":{}"),
		CLAUDE("content_block_stop", "\"index\":1"), "{\"type\":\"ping\"}"}};

static const struct provider responses = {&dialect_responses,
	RESPONSE("created", "\"response\":{\"id\":\"r1\",\"model\":\"up\"}"),
	{RESPONSE("completed",
		"\"response\":{\"status\":\"completed\",\"usage\":{\"input_tokens\":10,\"output_tokens\":5}}")},
	{RESPONSE("output_text.delta", "\"output_index\":0,\"delta\":\"$\",\"logprobs\":[],\"obfuscation\":\"~\""),
		"{\"type\":\"response.reasoning_summary_text.delta\",\"delta\":\"$\",\"sequence_number\":#^}",
		"{\"type\":\"response.refusal.delta\",\"delta\":\"$\",\"sequence_number\":\"#\"}",
		RESPONSE("function_call_arguments.delta", "\"delta\":\"$\""),
		RESPONSE("output_item.added",
			"\"item\":{\"type\":\"function_call\",\"call_id\":\"k\",\"name\":\"read\"}"),
		RESPONSE("output_item.done", "\"item\":{\"type\":\"function_call\",\"arguments\":\"{}\"}")}};

static struct rand dice;
static struct payload payload;
static char events[EVENTS_MAX][EVENT_BYTES];
static unsigned event_count;
static struct text heard, sent; /* `sent` has only what the client got */

/* ---- drawing a stream ---- */

static void draw_text(struct text *event)
{
	static const char *const usual[] = {"word", " and", "Grüße", "\\n", "\\\"", "\\\\", "\\u00e9", "{", "}", "[1]",
		"{\\\"a\\\":1}", " ", "null", "", "\\ud83d\\ude00", "\\ud83d"};
	static const char *const wrong[] = {"\\x", "\xff", "\t", "\",\"error\":\"it broke", "\""};

	for (uint64_t left = 1 + rand_below(&dice, 2); left; left--)
		text_string(event, usual[rand_below(&dice, countof(usual))]);
	if (rand_below(&dice, 300) == 0)
		text_string(event, wrong[rand_below(&dice, countof(wrong))]);
}

static void add_event(const char *template)
{
	struct text event = text_over(events[event_count], EVENT_BYTES);

	text_literal(&event, "data: ");
	for (const char *at = template; *at; at++) {
		if (*at == '$')
			draw_text(&event);
		else if (*at == '#')
			text_u64(&event, event_count);
		else if (*at == '~' || *at == '^')
			text_add(&event, slice_of(*at == '~' ? "abcdefgh" : "        ", rand_below(&dice, 9)));
		else
			text_char(&event, *at);
	}
	text_add(&event, slice_of("\n\n", sizeof("\n\n")));
	event_count++;
}

/* The second call is told at once only if the first one's arguments are known to have ended. */
static void add_two_calls(void)
{
	add_event(OPENS("0", "read"));
	add_event(CALLS("0", "\"function\":{\"arguments\":\"{\"}"));
	add_event(CALLS("0", ARGUMENTS));
	add_event(CALLS("0", "\"function\":{\"arguments\":\"}\"}"));
	add_event(OPENS("1", "write"));
	add_event(CALLS("1", ARGUMENTS));
}

/* A citation's place in the text is that of its mark, such as [1]. */
static void add_cited_text(void)
{
	for (unsigned i = 0; i < 6; i++)
		add_event("{\"choices\":[{\"delta\":{\"content\":\"$\"}}]," SOURCES "}");
	add_event("{\"choices\":[{\"delta\":{},\"finish_reason\":\"stop\"}]," SOURCES "}");
}

static void draw_stream(const struct provider *provider)
{
	size_t kinds = 0;

	while (provider->events[kinds])
		kinds++;
	event_count = 0;
	add_event(provider->opening);
	if (provider == &openai && rand_below(&dice, 3) == 0)
		add_two_calls();
	else if (provider == &openai && rand_below(&dice, 4) == 0)
		add_cited_text();
	for (unsigned run = 0; run < 9; run++) {
		const char *template = provider->events[rand_below(&dice, kinds)];

		for (uint64_t left = strchr(template, '$') ? 1 + rand_below(&dice, 6) : 1; left; left--)
			add_event(template);
	}
	if (rand_below(&dice, 4) == 0) /* it breaks off */
		return;
	for (size_t i = 0; i < countof(provider->closing) && provider->closing[i]; i++)
		add_event(provider->closing[i]);
}

/* ---- hearing it ---- */

static bool on_commit(struct attempt *)
{
	text_literal(&heard, "<commit>");
	return true;
}

static void on_bytes(struct attempt *, struct slice bytes)
{
	text_add(&heard, bytes);
	text_add(&sent, bytes);
}

static void on_summarize(struct attempt *attempt, struct text *json)
{
	text_u64(json, attempt->output_bytes);
}

static void on_served(struct attempt *attempt)
{
	text_add(&heard, attempt->answer.last);
	text_add(&sent, attempt->answer.last);
	if (attempt->options.digest)
		digest_add_events(attempt->options.digest, attempt->answer.last, &payload.request->arena);
}

static void on_failed(struct attempt *attempt)
{
	text_add(&heard, events_error(&payload, attempt, failure_error(&attempt->failure)));
}

static struct candidate candidate_for(const struct provider *provider)
{
	const struct snapshot *snapshot = payload.request->snapshot;
	const struct model_settings *model = model_index_find(snapshot->model_index, SLICE("solo"));
	const struct deployment_view *deployments = snapshot->deployments;
	const struct deployment_option *option =
		&deployments->options[deployments->first_option[deployment_view_slot(deployments, model)]];

	return (struct candidate){.model = model,
		.option = option,
		.deployment = option->deployment,
		.provider = option->provider,
		.credential = option->credential,
		.dialect = provider->dialect,
		.last_resort = true};
}

/* Returns how many events were not parsed. */
static unsigned hear_stream(const struct provider *provider, struct attempt_options options, bool may_repeat)
{
	static const struct attempt_sink sink = {.commit = on_commit,
		.bytes = on_bytes,
		.summarize = on_summarize,
		.served = on_served,
		.failed = on_failed};
	const struct candidate candidate = candidate_for(provider);
	static struct attempt attempt;
	static char sent_memory[HEARD_BYTES];
	unsigned repeated = 0;

	sent = text_over(sent_memory, HEARD_BYTES);
	options.sink = &sink;
	upstream_count = 0;
	payload.attempts = NULL;
	attempt_init(&attempt, &models.attempts, &payload, &candidate, &options);
	assert_int_equal(attempt_admit(&attempt), VERDICT_CHOSEN);
	assert_true(attempt_start(&attempt));
	provider_head(0, 200, "text/event-stream");
	for (unsigned i = 0; i < event_count && attempt_is_running(&attempt); i++) {
		uint64_t generation = json_generation(payload.json);

		attempt.stream.run.open &= may_repeat;
		provider_sends(0, events[i]);
		repeated += json_generation(payload.json) == generation && !strstr(events[i], "[DONE]");
		text_char(&heard, '<');
		text_u64(&heard, attempt.output_bytes);
		text_char(&heard, ' ');
		text_u64(&heard, attempt.usage.completion_tokens);
		text_add(&heard, slice_of(attempt.finish_reason, attempt.finish_reason_size));
		text_char(&heard, '>');
	}
	if (upstreams[0].http)
		provider_ends(0);
	text_add(&heard, text_slice(&attempt.recovery.said));
	text_char(&heard, '\0');
	assert_false(heard.full);
	return repeated;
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

static void compare(const struct provider *provider, const char *path, const char *body)
{
	static char parsed[HEARD_BYTES], repeated[HEARD_BYTES];
	unsigned repeated_count = 0;

	for (uint64_t seed = 1; seed <= STREAMS; seed++) {
		const struct attempt_options options = {.recoverable = seed % 7 == 0 && strstr(body, "messages")};

		rand_seed(&dice, seed);
		draw_stream(provider);
		read_payload(path, body);
		heard = text_over(parsed, HEARD_BYTES);
		assert_int_equal(hear_stream(provider, options, false), 0);
		heard = text_over(repeated, HEARD_BYTES);
		repeated_count += hear_stream(provider, options, true);
		if (strcmp(parsed, repeated) != 0)
			print_error("seed %llu, %s from %s\n", (unsigned long long)seed, path, provider->dialect->name);
		assert_string_equal(repeated, parsed);
	}
	assert_true(repeated_count > STREAMS);
}

static void compare_for_all_clients(const struct provider *provider)
{
	compare(provider, "/v1/chat/completions", STREAM("any"));
	compare(provider, "/v1/chat/completions",
		CHAT_WITH("any", ",\"stream\":true,\"stream_options\":{\"include_usage\":true}"));
	compare(provider, "/v1/messages", CHAT_WITH("any", ",\"stream\":true,\"max_tokens\":50"));
	compare(provider, "/v1/responses", "{\"model\":\"any\",\"input\":\"Hi\",\"stream\":true}");
}

SPEC(chunks_are_the_same_parsed_or_repeated)
{
	compare_for_all_clients(&openai);
	/* Calls pass unrepaired only if the request's tools show that a name is whole. */
	compare(&openai, "/v1/chat/completions",
		CHAT_WITH("any", ",\"stream\":true,\"tools\":[" TOOL("read") "," TOOL("write") "]"));
	compare(&openai, "/v1/completions", "{\"model\":\"any\",\"prompt\":\"Hi\",\"stream\":true}");
}

SPEC(events_of_messages_are_the_same_parsed_or_repeated)
{
	compare_for_all_clients(&anthropic);
}

SPEC(events_of_responses_are_the_same_parsed_or_repeated)
{
	compare_for_all_clients(&responses);
}

/* ---- the cache's digest of it ---- */

/* All that the cache's judge looks at, as one text. NULL data: the events cannot be read. */
static struct slice collect(struct slice lines, bool are_digest)
{
	const struct cache_entry entry = {.api = payload.api, .streamed = true, .answer = lines};
	struct arena *arena = &payload.request->arena;
	struct playback playback = {.arena = arena,
		.json = payload.json,
		.api = payload.api,
		.reads_digest = are_digest,
		.reader.arena = arena};
	struct text all = arena_text(arena, lines.size + EVENT_BYTES);
	struct chat_answer answer;

	if (playback_collect(&playback, &entry, &answer) < 0)
		return SLICE_NONE;
	text_u64(&all, answer.finish);
	text_u64(&all, playback.reader.interrupted);
	for (const struct chat_part *part = answer.parts.first; part; part = part->next) {
		text_u64(&all, part->kind);
		text_json(&all, part->text);
		text_json(&all, part->name);
		text_json(&all, part->arguments);
	}
	assert_false(all.full);
	return text_slice(&all);
}

static void compare_digests(const struct provider *provider, const char *path, const char *body)
{
	static char memory[HEARD_BYTES];
	unsigned verdicts[2] = {0};

	for (uint64_t seed = 1; seed <= 10 * STREAMS; seed++) {
		const struct cache_wish wish = {.json = seed % 5 == 0, .choice_count = 1};
		struct stream_digest digest = {0};
		struct cache_entry entry = {.streamed = true};
		struct slice short_form;
		bool is_sound;

		rand_seed(&dice, seed);
		draw_stream(provider);
		read_payload(path, body);
		heard = text_over(memory, HEARD_BYTES);
		if (!hear_stream(provider, (struct attempt_options){.digest = &digest}, true) || digest.is_lost)
			continue;
		entry.api = payload.api;
		entry.answer = text_slice(&sent);
		short_form = collect(text_slice(&digest.lines), true);
		is_sound = cache_digest_is_sound(&digest, payload.api, wish, &payload.request->arena, payload.json);
		if (!short_form.data) { /* the entry decides */
			assert_false(is_sound);
			continue;
		}
		if (!slice_equal(short_form, collect(entry.answer, false)) ||
			is_sound != cache_entry_is_sound(&entry, wish, &payload.request->arena, payload.json))
			fail_msg("seed %llu, %s", (unsigned long long)seed, path);
		assert_true(digest.lines.size < sent.size);
		verdicts[is_sound]++;
	}
	print_message("%s: %u sound, %u not\n", path, verdicts[true], verdicts[false]);
	assert_true(verdicts[false] > STREAMS / 10 && verdicts[true] > STREAMS / 10);
}

SPEC(a_digest_is_judged_as_its_stream_is)
{
	compare_digests(&openai, "/v1/chat/completions",
		CHAT_WITH("any", ",\"stream\":true,\"tools\":[" TOOL("read") "," TOOL("write") "]"));
	compare_digests(&anthropic, "/v1/messages", CHAT_WITH("any", ",\"stream\":true,\"max_tokens\":50"));
	compare_digests(&responses, "/v1/responses", "{\"model\":\"any\",\"input\":\"Hi\",\"stream\":true}");
}

SPEC(a_long_text_loses_its_digest)
{
	static const char word[1000];
	struct stream_digest digest = {0};

	read_payload("/v1/chat/completions", STREAM("any"));
	for (unsigned i = 0; i < 100; i++)
		digest_add_repeat(&digest, slice_of(word, sizeof(word)), &payload.request->arena);
	assert_true(digest.is_lost && digest.lines.capacity <= 64 * 1024);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(chunks_are_the_same_parsed_or_repeated),
		TEST(events_of_messages_are_the_same_parsed_or_repeated),
		TEST(events_of_responses_are_the_same_parsed_or_repeated),
		TEST(a_digest_is_judged_as_its_stream_is),
		TEST(a_long_text_loses_its_digest),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
