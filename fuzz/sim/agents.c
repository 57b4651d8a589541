/* See agents.h. */
#include "fuzz/sim/agents.h"

#include <sys/param.h>

#include "fuzz/sim/bytes.h"
#include "fuzz/sim/look.h"
#include "fuzz/sim/spending.h"
#include "fuzz/sim/words.h"

enum {
	AGENT_HALF = 32768, /* of 65,536 */
	AGENT_QUESTION_BYTES = 24,
	AGENT_PROMPT_BYTES_MAX = 120000,
	AGENT_CALLS = 24,
	THINKING_MS_MAX = 1500, /* shorter than any timeout */
	FAST_TOKENS_PER_S = 4000,
	SCHEMA_DEPTH = 12,
	AGENT_WAIT_MS = 70000,
	AGENT_FILE_TOKENS_MAX = 400000,
};
#define AGENT_FILE "JVBERi0xLjQK" /* in base64 */
#define AGENT_CENT_NUSD INT64_C(10000000)

void agents_draw(struct scenario *s)
{
	struct terms *t = &s->terms;
	struct agent_terms *agents = &t->spending.agents;
	bool is_calm = chance(s, AGENT_HALF);

	spending_draw(s);
	if (is_calm)
		terms_remove_faults(s);
	t->mixed = agents->on = true;
	t->provider_tongues[0] = TONGUE_OPENAI;
	t->provider_tongues[1] = chance(s, AGENT_HALF + AGENT_HALF / 2) ? TONGUE_ANTHROPIC : TONGUE_OPENAI;
	t->spending.fixed_cap = false;
	t->spending.facts = FACTS_NONE;
	t->client_count = is_calm && chance(s, AGENT_HALF) ? 1 : (unsigned)pick(s, 2, 8);
	t->requests_each = AGENT_CALLS / t->client_count;
	t->budget_nusd = (int64_t)pick(s, 50, chance(s, AGENT_HALF) ? 500 : 5000) * AGENT_CENT_NUSD;
	t->spending.key_budget_nusd = t->budget_nusd * (int64_t)pick(s, 5, 25) / 10;
	if (t->client_count > 1 && chance(s, AGENT_HALF / 2))
		t->waiting = (struct waiting_terms){
			.max_wait_ms = AGENT_WAIT_MS, .provider_calls_max = (unsigned)pick(s, 1, 2)};
	agents->only_streams = !is_calm && chance(s, AGENT_HALF + AGENT_HALF / 2);
	agents->knows_output_limit = chance(s, AGENT_HALF);
	agents->bytes_per_token = (unsigned)pick(s, 1, 4);
	agents->tokens_per_s[0] = AGENT_USUAL_TOKENS_PER_S;
	agents->tokens_per_s[1] = chance(s, AGENT_HALF / 2) ? FAST_TOKENS_PER_S : AGENT_USUAL_TOKENS_PER_S;
	if (t->estimates && chance(s, AGENT_HALF))
		agents->file_tokens = (unsigned)pick(s, 1000, AGENT_FILE_TOKENS_MAX);
}

/* ---- The clients ---- */

static void write_repeated(struct bytes *json, struct slice word, size_t count)
{
	char block[1000];

	for (size_t i = 0; i < sizeof(block); i++)
		block[i] = word.data[i % word.size];
	for (; count; count -= MIN(count, sizeof(block)))
		bytes_add(json, slice_of(block, MIN(count, sizeof(block))));
}

/* Each reference names a part of the schema that holds the long description, so a provider may get it that often. */
static void write_tool_with_references(struct bytes *json)
{
	bytes_add(json, SLICE(",\"tools\":[{\"type\":\"function\",\"function\":{\"name\":\"f\",\"strict\":true,"
			      "\"parameters\":{\"type\":\"object\",\"properties\":{"));
	for (unsigned depth = 1; depth <= SCHEMA_DEPTH; depth++) {
		bytes_print(json, "\"r%u\":{\"$ref\":\"#", depth);
		for (unsigned i = 0; i < depth; i++)
			bytes_add(json, SLICE("/properties/a"));
		bytes_add(json, SLICE("\"},"));
	}
	for (unsigned depth = 1; depth < SCHEMA_DEPTH; depth++)
		bytes_add(json, SLICE("\"a\":{\"type\":\"object\",\"properties\":{"));
	bytes_add(json, SLICE("\"a\":{\"type\":\"string\",\"description\":\""));
	write_repeated(json, SLICE("more "), 4000);
	bytes_add(json, SLICE("\"}"));
	for (unsigned depth = 1; depth < SCHEMA_DEPTH; depth++)
		bytes_add(json, SLICE("}}"));
	bytes_add(json, SLICE("}}}}]"));
}

static void write_question(uint32_t call, struct bytes *json)
{
	struct bytes question = {0};

	bytes_add(json, SLICE(",{\"role\":\"user\",\"content\":\""));
	scenario_text(&question, call, AGENT_QUESTION_BYTES);
	words_escape(json, bytes_slice(&question), call % WORDS_STYLES);
	bytes_free(&question);
	bytes_add(json, SLICE("\"}"));
}

static void draw_opening(struct scenario *s, const struct call *call, struct agent_opening *opening)
{
	size_t bytes = pick(s, 100, chance(s, AGENT_HALF) ? 10000 : AGENT_PROMPT_BYTES_MAX);

	if (s->terms.focus.opening.is_open) {
		*opening = s->terms.focus.opening;
		opening->call = call->id;
		return;
	}
	*opening = (struct agent_opening){.is_open = true, .call = call->id, .system_bytes = bytes};
	opening->model = (unsigned)pick(s, MODEL_ONE, MODEL_BOTH);
	opening->has_file = s->terms.spending.agents.file_tokens && opening->model == MODEL_TWO;
	if (opening->model != MODEL_TWO || opening->has_file || chance(s, AGENT_HALF / 2))
		return;
	if (chance(s, AGENT_HALF)) {
		opening->has_references = true;
		opening->system_bytes = MIN(bytes, AGENT_PROMPT_BYTES_MAX - 8000);
	} else {
		opening->space_bytes = bytes;
		opening->system_bytes = 100;
	}
}

/* Anthropic's API needs one, and for a model that nothing tells of, translation has a low default, budget or not. */
static bool needs_limit(const struct scenario *s, const struct call *call)
{
	return s->terms.provider_tongues[1] == TONGUE_ANTHROPIC &&
	       (call->model == MODEL_BOTH || !s->terms.spending.agents.knows_output_limit);
}

/* A call opens a conversation, or adds a question to the last opening. */
void agents_write_body(struct scenario *s, struct call *call, struct bytes *json)
{
	struct agent_opening *opening = &s->agent_opening;
	bool opens = !opening->is_open || chance(s, AGENT_HALF / 2);

	if (opens)
		draw_opening(s, call, opening);
	call->model = opening->model;
	call->opened_by = opening->call;
	call->has_file = opening->has_file;
	call->uncounted_bytes = opening->space_bytes;
	call->may_grow = opening->has_references;
	bytes_print(json, "{\"model\":\"%s\"", model_terms[call->model].id);
	if (call_is_stream(call))
		bytes_add(json, SLICE(",\"stream\":true"));
	call->limit_tokens = needs_limit(s, call) || chance(s, AGENT_HALF) ? AGENT_OUTPUT_TOKENS : 0;
	if (call->limit_tokens)
		bytes_print(json, ",\"max_tokens\":%u", call->limit_tokens);
	if (call->model == MODEL_ONE && !s->terms.spending.agents.caches && chance(s, AGENT_HALF / 2))
		bytes_add(json, SLICE(",\"service_tier\":\"ultrafast\""));
	if (opening->has_references)
		write_tool_with_references(json);
	bytes_add(json, SLICE(",\"messages\":[{\"role\":\"system\",\"content\":\""));
	write_repeated(json, opening->call % 4 || s->terms.spending.agents.caches ? SLICE("word ") : SLICE("w"),
		opening->system_bytes);
	bytes_add(json, SLICE("\"}"));
	if (opening->has_file)
		bytes_add(json,
			SLICE(",{\"role\":\"user\",\"content\":[{\"type\":\"text\",\"text\":\"See\"},{\"type\":\"file\","
			      "\"file\":{\"file_data\":\"data:application/pdf;base64," AGENT_FILE "\"}}]},"
			      "{\"role\":\"assistant\",\"content\":\"Yes\"}"));
	write_question(opening->call, json);
	if (opening->space_bytes || !opens) {
		bytes_add(json, SLICE(",{\"role\":\"assistant\",\"content\":\"Yes"));
		write_repeated(json, SLICE(" "), opening->space_bytes);
		bytes_add(json, SLICE("\"}"));
	}
	if (!opens)
		write_question(call->id, json);
	bytes_add(json, SLICE("]}"));
}

/* ---- The providers ---- */

static struct slice first_text_of(struct slice content)
{
	struct slice block = look_item(content, 0);

	return look_string(block.data ? look_member(block, "text") : content);
}

struct slice agents_last_text(struct slice body)
{
	struct slice messages = look_member(body, "messages"), message, text = {0};

	for (unsigned i = 0; (message = look_item(messages, i)).data; i++)
		if (slice_equal(look_string(look_member(message, "role")), SLICE("user")))
			text = first_text_of(look_member(message, "content"));
	return text;
}

unsigned agents_count(const struct scenario *s, struct slice body)
{
	struct slice messages = look_member(body, "messages"), message;
	size_t bytes = look_member(body, "tools").size + first_text_of(look_member(body, "system")).size;

	for (unsigned i = 0; (message = look_item(messages, i)).data; i++) {
		struct bytes text = {0};

		look_text(first_text_of(look_member(message, "content")), &text);
		bytes += text.size;
		bytes_free(&text);
	}
	return (unsigned)howmany(bytes, s->terms.spending.agents.bytes_per_token) +
	       (slice_contains(body, SLICE(AGENT_FILE)) ? s->terms.spending.agents.file_tokens : 0);
}

static int64_t read_cache(struct scenario *s, const struct call *call, const struct attempt *attempt)
{
	for (const struct attempt *earlier = s->book.attempts; earlier < attempt; earlier++)
		if (book_call(&s->book, earlier->call)->opened_by == call->opened_by &&
			earlier->provider == attempt->provider)
			return MIN(earlier->figures.prompt, attempt->figures.prompt);
	return 0;
}

void agents_draw_output(struct scenario *s, const struct call *call, struct attempt *attempt)
{
	unsigned tokens_per_s = s->terms.spending.agents.tokens_per_s[attempt->provider];
	unsigned unstreamed_most = s->terms.estimates ? 120000 : 12000; /* the first is far beyond a likely cost */
	unsigned thought_most = call_is_stream(call) ? tokens_per_s * THINKING_MS_MAX / 1000 : unstreamed_most;
	unsigned thought = model_reasons(attempt->model) ? (unsigned)pick(s, 0, thought_most) : 0;
	unsigned limit = call->output_max ? call->output_max : AGENT_OUTPUT_TOKENS;
	unsigned text = spending_draw_text(s, call, attempt, limit);
	struct figures *f = &attempt->figures;

	attempt->wanted_tokens = text + thought;
	attempt->tokens_per_s = tokens_per_s;
	*f = (struct figures){.prompt = call->prompt_tokens, .reasoning = MIN(thought, limit - text)};
	f->cached = chance(s, AGENT_HALF) ? (int64_t)pick(s, 0, (uint64_t)f->prompt) : 0;
	if (s->terms.spending.agents.caches)
		f->cached = read_cache(s, call, attempt);
	f->completion = text + f->reasoning;
}
