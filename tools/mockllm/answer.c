/*
 * Whole answers. A body is written behind room for its head, and the head then right before it, so nothing is moved
 * and both leave in one send.
 */
#include "tools/mockllm/makers.h"
#include "tools/mockllm/quota.h"

#include "proto/http/http.h"

#include <assert.h>
#include <stdlib.h>

enum { HEAD_ROOM = 2048, FRAME_BYTES = 2048 /* bound of a body without its words and vectors */ };

#define IDENTITY "\"created\":1790000000,\"model\":\""

struct slice mock_word(uint64_t hash, uint32_t index)
{
	static const char words[] = "tolls gates route paths lanes fares ticks bytes "
				    "token event shard queue slice cache model proxy ";

	_Static_assert(sizeof(words) - 1 == 16 * MOCK_WORD_BYTES, "every word has the same size");
	return slice_of(words + ((hash + index * 7u) & 15) * MOCK_WORD_BYTES, MOCK_WORD_BYTES);
}

struct slice mock_say(const struct mock_request *r, unsigned choice, uint32_t index)
{
	return r->plan.json ? SLICE(MOCK_JSON) : mock_word(r->content_hash + choice, index);
}

uint32_t mock_words(const struct mock_request *r, bool *cut)
{
	*cut = !r->plan.words_fixed && r->plan.words > r->max_words && !r->plan.tool && !r->plan.json;
	return r->plan.tool ? 0 : r->plan.json ? 1 : *cut ? r->max_words : r->plan.words;
}

struct text mock_body_open(struct mock_connection *c, size_t bound)
{
	assert(c->out_size == 0 && c->out_sent == 0);
	return text_over(mock_out_reserve(c, HEAD_ROOM + bound) + HEAD_ROOM, bound);
}

/* Replaces the body in `out`; returns its new size. */
static size_t compress_body(struct mock_connection *c, struct slice body)
{
	struct text packed = mock_gzip(c, body, true);

	memcpy(mock_out_reserve(c, HEAD_ROOM + packed.size) + HEAD_ROOM, packed.data, packed.size);
	free(packed.data);
	return packed.size;
}

void mock_body_finish(struct mock_connection *c, unsigned status, struct slice headers, const struct text *body)
{
	char memory[HEAD_ROOM];
	struct text t = text_over(memory, sizeof(memory));
	size_t body_bytes = c->request.plan.gzip ? compress_body(c, text_slice(body)) : body->size;

	text_literal(&t, "HTTP/1.1 ");
	text_u64(&t, status);
	text_literal(&t, " ");
	text_add(&t, http_reason(status));
	text_literal(&t, "\r\nContent-Type: application/json\r\nContent-Length: ");
	text_u64(&t, body_bytes);
	text_literal(&t, "\r\nx-request-id: req_");
	text_hex(&t, &c->request.hash, sizeof(c->request.hash));
	text_literal(&t, "\r\nopenai-processing-ms: 1\r\n");
	text_add(&t, headers);
	mock_quota_write_headers(&t, c);
	if (c->request.plan.gzip)
		text_literal(&t, "Content-Encoding: gzip\r\n");
	if (c->close_after)
		text_literal(&t, "Connection: close\r\n");
	text_literal(&t, "\r\n");
	assert(!t.full && !body->full);
	memcpy(c->out + HEAD_ROOM - t.size, t.data, t.size);
	c->out_sent = HEAD_ROOM - t.size;
	c->out_size = HEAD_ROOM + body_bytes;
}

void mock_answer_whole(struct mock_connection *c, unsigned status, struct slice headers, struct slice body)
{
	struct text t = mock_body_open(c, body.size);

	text_add(&t, body);
	mock_body_finish(c, status, headers, &t);
}

static const char *error_type(unsigned status)
{
	if (status == 429)
		return "requests";
	return status >= 500 ? "server_error" : "invalid_request_error";
}

static void write_error(struct mock_connection *c, unsigned status, struct slice headers, struct slice message,
	const char *param, const char *code)
{
	const struct mock_format *format = mock_format_of(c->request.path);
	struct text t;

	if (format && format->error) {
		format->error(c, status, headers, message);
		return;
	}
	t = mock_body_open(c, MOCK_ERROR_BYTES);
	text_literal(&t, "{\"error\":{\"message\":");
	text_json(&t, message);
	text_literal(&t, ",\"type\":");
	text_json(&t, slice_of_string(error_type(status)));
	text_literal(&t, ",\"param\":");
	text_json_or_null(&t, slice_of_string(param));
	text_literal(&t, ",\"code\":");
	text_json_or_null(&t, slice_of_string(code));
	text_literal(&t, "}}");
	mock_body_finish(c, status, headers, &t);
}

void mock_answer_error(
	struct mock_connection *c, unsigned status, struct slice message, const char *param, const char *code)
{
	write_error(c, status, slice_of(NULL, 0), message, param, code);
}

static void refuse_too_long(struct mock_connection *c)
{
	static const char *const wordings[MOCK_PATHS] = {
		[MOCK_MESSAGES] = "prompt is too long: 250000 tokens > 200000 maximum",
		[MOCK_GEMINI] =
			"The input token count (1624359) exceeds the maximum number of tokens allowed (1048576).",
		[MOCK_BEDROCK] = "The model returned the following errors: Input is too long for requested model.",
		[MOCK_MISTRAL] =
			"Prompt contains 250000 tokens, too large for model with 131072 maximum context length",
		[MOCK_GROQ] = "Please reduce the length of the messages or completion.",
		[MOCK_TOGETHER] = "Input validation error: `inputs` tokens + `max_new_tokens` must be <= 131073.",
		[MOCK_COHERE] = "too many tokens: total number of tokens in the prompt cannot exceed 128000",
	};
	enum mock_path path = c->request.path;
	const char *words = wordings[path] ? wordings[path] : "This model's maximum context length is 128000 tokens.";

	mock_answer_error(
		c, path == MOCK_TOGETHER ? 403 : 400, slice_of_string(words), "messages", "context_length_exceeded");
}

/* The error that the model's name asked for. */
void mock_answer_planned_error(struct mock_connection *c)
{
	const struct mock_plan *plan = &c->request.plan;
	char memory[64 + MOCK_MODEL_MAX_BYTES];
	struct text t = text_over(memory, sizeof(memory));
	LOCAL_TEXT(message, 256 + MOCK_MODEL_MAX_BYTES);
	const char *code = NULL;

	if (plan->too_long) {
		refuse_too_long(c);
		return;
	}
	if (plan->status == 404 && c->request.path == MOCK_MESSAGES) {
		text_literal(&t, "model: "); /* Anthropic has no code for it */
		text_add(&t, c->request.model);
		mock_answer_error(c, 404, text_slice(&t), NULL, NULL);
		return;
	}
	if (plan->retry_after_s) {
		text_literal(&t, "Retry-After: ");
		text_u64(&t, plan->retry_after_s);
		text_literal(&t, "\r\n");
	}
	if (c->request.maker && mock_maker_refuses(c, text_slice(&t)))
		return;
	if (plan->status == 429)
		code = "rate_limit_exceeded";
	else if (plan->status == 401)
		code = "invalid_api_key";
	else if (plan->status == 404)
		code = "model_not_found";
	if (c->request.quota.wait_ns)
		mock_quota_write_refusal(&message, &c->request);
	else
		text_literal(&message, "The simulator was asked for this error.");
	write_error(c, plan->status, text_slice(&t), text_slice(&message), NULL, code);
}

void mock_usage(struct text *t, const struct mock_request *r, uint32_t completion_tokens)
{
	uint64_t prompt_tokens = (uint64_t)r->prompt_tokens + r->cache.read_tokens;

	if (r->maker) {
		mock_maker_usage(t, r, completion_tokens);
		return;
	}
	text_literal(t, "\"usage\":{\"prompt_tokens\":");
	text_u64(t, prompt_tokens);
	text_literal(t, ",\"completion_tokens\":");
	text_u64(t, completion_tokens);
	text_literal(t, ",\"total_tokens\":");
	text_u64(t, prompt_tokens + completion_tokens);
	text_literal(t, ",\"prompt_tokens_details\":{\"cached_tokens\":");
	text_u64(t, r->cache.read_tokens);
	text_literal(t, ",\"audio_tokens\":0},"
			"\"completion_tokens_details\":{\"reasoning_tokens\":0,\"audio_tokens\":0,"
			"\"accepted_prediction_tokens\":0,\"rejected_prediction_tokens\":0}}");
}

static void write_words(struct text *t, uint64_t hash, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		text_add(t, mock_word(hash, i));
}

static void write_choice(
	struct text *t, const struct mock_request *r, unsigned index, uint32_t words, const char *finish)
{
	if (r->path == MOCK_COMPLETIONS) {
		text_literal(t, "{\"text\":\"");
		write_words(t, r->content_hash + index, words);
		text_literal(t, "\",\"index\":");
		text_u64(t, index);
	} else {
		text_literal(t, "{\"index\":");
		text_u64(t, index);
		if (r->plan.tool) {
			text_literal(t, ",\"message\":{\"role\":\"assistant\",\"content\":null,"
					"\"tool_calls\":[{\"id\":\"call_");
			text_hex(t, &r->hash, sizeof(r->hash));
			text_literal(t, "\",\"type\":\"function\",\"function\":{\"name\":\"");
			text_string(t, r->tool_names[0]);
			text_literal(t, "\",\"arguments\":\"{\\\"city\\\":\\\"Bern\\\"}\"}}");
			if (r->plan.parallel) {
				text_literal(t, ",{\"id\":\"call_second\",\"type\":\"function\",\"function\":"
						"{\"name\":\"");
				text_string(t, r->tool_names[1]);
				text_literal(t, "\",\"arguments\":\"\"}}");
			}
			text_char(t, ']');
		} else {
			text_literal(t, ",\"message\":{\"role\":\"assistant\",\"content\":\"");
			if (r->plan.json)
				text_literal(t, MOCK_JSON);
			else
				write_words(t, r->content_hash + index, words);
			text_char(t, '"');
		}
		if (r->plan.thinking)
			text_append(t, ",\"", mock_reasoning_member(r), "\":\"I have to name lanes.\"");
		text_literal(t, ",\"refusal\":null,\"annotations\":[]}");
	}
	text_literal(t, ",\"logprobs\":null,\"finish_reason\":\"");
	text_string(t, mock_finish_reason(r, finish));
	text_literal(t, "\"}");
}

static void write_generation(struct mock_connection *c)
{
	const struct mock_request *r = &c->request;
	bool chat = r->path == MOCK_CHAT, cut = !r->plan.words_fixed && r->plan.words > r->max_words;
	uint32_t words = cut ? r->max_words : r->plan.words;
	const char *finish = r->plan.tool && chat && !r->plan.wrong_finish ? "tool_calls" : cut ? "length" : "stop";
	struct text t = mock_body_open(c, FRAME_BYTES + r->choices * ((size_t)words * MOCK_WORD_BYTES + FRAME_BYTES));

	text_string(&t, chat ? "{\"id\":\"chatcmpl-" : "{\"id\":\"cmpl-");
	text_hex(&t, &r->hash, sizeof(r->hash));
	text_string(&t, chat ? "\",\"object\":\"chat.completion\"," : "\",\"object\":\"text_completion\",");
	text_literal(&t, IDENTITY);
	text_add(&t, r->model);
	text_literal(&t, "\",\"service_tier\":\"default\",\"system_fingerprint\":\"fp_mock\",\"choices\":[");
	for (unsigned i = 0; i < r->choices; i++) {
		if (i)
			text_literal(&t, ",");
		write_choice(&t, r, i, words, finish);
	}
	text_literal(&t, "]");
	if (!r->plan.no_usage) {
		text_literal(&t, ",");
		mock_usage(&t, r, words * r->choices);
	}
	text_literal(&t, "}");
	mock_body_finish(c, 200, slice_of(NULL, 0), &t);
}

static void write_embeddings(struct mock_connection *c)
{
	const struct mock_request *r = &c->request;
	struct text t = mock_body_open(c, FRAME_BYTES + mock_vectors_bytes(r));

	text_literal(&t, "{\"object\":\"list\",\"data\":[");
	mock_vectors(&t, r);
	text_literal(&t, "],\"model\":\"");
	text_add(&t, r->model);
	text_literal(&t, "\"");
	if (!r->plan.no_usage) {
		text_literal(&t, ",\"usage\":{\"prompt_tokens\":");
		text_u64(&t, r->prompt_tokens);
		text_literal(&t, ",\"total_tokens\":");
		text_u64(&t, r->prompt_tokens);
		text_literal(&t, "}");
	}
	text_literal(&t, "}");
	mock_body_finish(c, 200, slice_of(NULL, 0), &t);
}

static const char *const categories[] = {
	"harassment",
	"harassment/threatening",
	"hate",
	"hate/threatening",
	"illicit",
	"illicit/violent",
	"self-harm",
	"self-harm/intent",
	"self-harm/instructions",
	"sexual",
	"sexual/minors",
	"violence",
	"violence/graphic",
};

enum { CATEGORY_COUNT = sizeof(categories) / sizeof(categories[0]), CATEGORY_VIOLENCE = 11 };

static void write_categories(struct text *t, const char *others, const char *violence)
{
	for (int i = 0; i < CATEGORY_COUNT; i++) {
		text_string(t, i ? ",\"" : "\"");
		text_string(t, categories[i]);
		text_literal(t, "\":");
		text_string(t, i == CATEGORY_VIOLENCE ? violence : others);
	}
}

static void write_moderation(struct text *t, bool flagged)
{
	text_string(t, flagged ? "{\"flagged\":true,\"categories\":{" : "{\"flagged\":false,\"categories\":{");
	write_categories(t, "false", flagged ? "true" : "false");
	text_literal(t, "},\"category_scores\":{");
	write_categories(t, "0.0001", flagged ? "0.97" : "0.0001");
	text_literal(t, "},\"category_applied_input_types\":{");
	write_categories(t, "[\"text\"]", "[\"text\"]");
	text_literal(t, "}}");
}

static void write_moderations(struct mock_connection *c)
{
	const struct mock_request *r = &c->request;
	struct text t = mock_body_open(c, FRAME_BYTES + (size_t)r->input_count * FRAME_BYTES);

	text_literal(&t, "{\"id\":\"modr-");
	text_hex(&t, &r->hash, sizeof(r->hash));
	text_literal(&t, "\",\"model\":\"");
	text_add(&t, r->model);
	text_literal(&t, "\",\"results\":[");
	for (uint32_t i = 0; i < r->input_count; i++) {
		if (i)
			text_literal(&t, ",");
		write_moderation(&t, r->flagged);
	}
	text_literal(&t, "]}");
	mock_body_finish(c, 200, slice_of(NULL, 0), &t);
}

/* Faults of a body are made on the finished bytes. */
static void spoil(struct mock_connection *c)
{
	size_t half = (c->out_size - HEAD_ROOM) / 2;

	switch (c->request.plan.fault) {
	case MOCK_STALL_BODY:
		c->out_size -= half;
		c->stall_after = true;
		break;
	case MOCK_TRUNCATED:
	case MOCK_CUT:
		c->out_size -= half;
		c->close_after = true;
		break;
	case MOCK_INVALID_JSON:
		c->out[c->out_size - 1] = ',';
		break;
	default:
		break;
	}
}

static void write_quirk(struct mock_connection *c)
{
	struct text t = mock_body_open(c, FRAME_BYTES);

	mock_quirk_write(&t, c->request.plan.quirk->whole);
	mock_body_finish(c, 200, SLICE_NONE, &t);
}

void mock_answer(struct mock_connection *c)
{
	const struct mock_format *format = mock_format_of(c->request.path);

	if (c->request.plan.quirk)
		write_quirk(c);
	else if (format)
		format->write(c);
	else if (c->request.path == MOCK_EMBEDDINGS)
		write_embeddings(c);
	else if (c->request.path == MOCK_MODERATIONS)
		write_moderations(c);
	else
		write_generation(c);
	spoil(c);
}
