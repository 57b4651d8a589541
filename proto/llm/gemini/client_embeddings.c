/*
 * A client's embedContent and batchEmbedContents are served as OpenAI's embeddings, which every provider and the cache
 * know. What only Google understands, such as the task type, travels in the member EMBEDDINGS_GEMINI_OPTIONS.
 */
#include "proto/llm/gemini/client.h"

#include "proto/llm/chat/embeddings.h"

static bool is_named(const struct json_parser *p, json_ref member, struct slice name)
{
	char memory[GEMINI_NAME_BYTES];

	return slice_equal(gemini_name_of(p, member, memory), name);
}

/* A lone value is a list of one. */
static json_ref first_of(const struct json_parser *p, json_ref list)
{
	return json_is(p, list, JSON_ARRAY) ? json_first(p, list) : list;
}

static json_ref next_of(const struct json_parser *p, json_ref list, json_ref element)
{
	return json_is(p, list, JSON_ARRAY) ? json_next(p, element) : JSON_NONE;
}

/* The texts of one content become the lines of one input. */
static int write_input(const struct json_parser *p, json_ref request, struct text *out, struct api_problem *problem)
{
	json_ref parts = json_member(p, json_member(p, request, SLICE("content")), SLICE("parts"));

	if (!chat_given(p, first_of(p, parts)))
		return chat_refuse(problem, SLICE("missing_required_parameter"),
			SLICE("Send what is to be embedded in 'content', as parts with a text."), SLICE("content"));
	gemini_separate(out);
	text_char(out, '"');
	for (json_ref part = first_of(p, parts); part != JSON_NONE; part = next_of(p, parts, part)) {
		struct slice text = chat_member_text(p, part, SLICE("text"));

		if (!text.data)
			return chat_refuse(problem, SLICE("unsupported_feature"),
				SLICE("The gateway embeds only text. Give each part of 'content' a text."),
				SLICE("content"));
		text_string(out, part == first_of(p, parts) ? "" : "\\n");
		text_json_unquoted(out, text);
	}
	text_char(out, '"');
	return 0;
}

static bool is_extension(const struct json_parser *p, json_ref member)
{
	return is_named(p, member, SLICE("x-routing-hints")) || is_named(p, member, SLICE("x-fallback-chain"));
}

static const char *const task_types[] = {"TASK_TYPE_UNSPECIFIED", "RETRIEVAL_QUERY", "RETRIEVAL_DOCUMENT",
	"SEMANTIC_SIMILARITY", "CLASSIFICATION", "CLUSTERING", "QUESTION_ANSWERING", "FACT_VERIFICATION",
	"CODE_RETRIEVAL_QUERY", NULL};

/* Options stand in a request, or in its embedContentConfig. */
static void write_options(const struct json_parser *p, json_ref holder, struct text *out, json_ref *dimensions)
{
	char memory[GEMINI_NAME_BYTES];

	for (json_ref m = json_first(p, holder); m != JSON_NONE; m = json_next(p, m)) {
		if (!chat_given(p, m) || is_named(p, m, SLICE("model")) || is_named(p, m, SLICE("content")) ||
			is_extension(p, m))
			continue;
		if (is_named(p, m, SLICE("outputDimensionality"))) {
			*dimensions = m;
		} else if (json_is(p, m, JSON_OBJECT) && is_named(p, m, SLICE("embedContentConfig"))) {
			write_options(p, m, out, dimensions);
		} else if (is_named(p, m, SLICE("taskType"))) {
			gemini_write_key(out, SLICE("taskType"));
			gemini_write_enum(p, m, task_types, out);
		} else {
			gemini_write_key(out, gemini_name_of(p, m, memory));
			text_add(out, json_raw(p, m));
		}
	}
}

/* Returns what it has written: all that a request says besides its content. */
static struct slice write_settings(const struct json_parser *p, json_ref request, struct text *out)
{
	const struct slice opening = SLICE(",\"" EMBEDDINGS_GEMINI_OPTIONS "\":{");
	json_ref dimensions = JSON_NONE;
	size_t begin = out->size;

	text_add(out, opening);
	write_options(p, request, out, &dimensions);
	if (out->size == begin + opening.size)
		out->size = begin;
	else
		text_char(out, '}');
	if (dimensions != JSON_NONE)
		chat_write_json(out, SLICE("dimensions"), json_raw(p, dimensions));
	return slice_after(text_slice(out), begin);
}

static int write_shared_settings(
	const struct json_parser *p, json_ref requests, struct text *out, struct api_problem *problem)
{
	json_ref request = first_of(p, requests);
	const struct slice first = write_settings(p, request, out);

	while ((request = next_of(p, requests, request)) != JSON_NONE) {
		const struct slice other = write_settings(p, request, out);

		if (!out->full && !slice_equal(first, other))
			return chat_refuse(problem, SLICE("unsupported_feature"),
				SLICE("All 'requests' of a batch need the same options, such as 'taskType' and 'title'. "
				      "Send one batch for each."),
				SLICE("requests"));
		out->size -= other.size;
	}
	return 0;
}

int gemini_write_inputs(
	const struct json_parser *p, enum gemini_method method, struct text *out, struct api_problem *problem)
{
	json_ref requests = method == GEMINI_EMBED ? 0 : json_member(p, 0, SLICE("requests"));
	int err = 0;

	if (!chat_given(p, first_of(p, requests)))
		return chat_refuse(problem, SLICE("missing_required_parameter"),
			SLICE("Send at least one request in 'requests'."), SLICE("requests"));
	text_literal(out, ",\"input\":[");
	for (json_ref r = first_of(p, requests); r != JSON_NONE && !err; r = next_of(p, requests, r))
		err = write_input(p, r, out, problem);
	text_char(out, ']');
	for (json_ref m = json_first(p, 0); m != JSON_NONE; m = json_next(p, m))
		if (is_extension(p, m))
			chat_write_json(out, json_key(p, m), json_raw(p, m));
	return err ? err : write_shared_settings(p, requests, out, problem);
}

/* ---- answers ---- */

/* Google's vectors are in the order of their inputs, while OpenAI's are numbered. */
static int order_vectors(const struct json_parser *p, json_ref list, uint32_t count, json_ref *vectors)
{
	int64_t next = 0;

	for (json_ref v = json_first(p, list); v != JSON_NONE; v = json_next(p, v)) {
		json_ref index = json_member(p, v, SLICE("index")), numbers = json_member(p, v, SLICE("embedding"));
		int64_t place = next++;

		if ((index != JSON_NONE && !json_integer(p, index, &place)) || place < 0 || place >= count ||
			vectors[place] || !json_is(p, numbers, JSON_ARRAY))
			return -EPROTO;
		vectors[place] = numbers;
	}
	return 0;
}

int gemini_write_vectors(const struct json_parser *p, enum gemini_method method, struct arena *arena, struct text *out)
{
	json_ref list = json_member(p, 0, SLICE("data")), *vectors;
	struct slice tokens = chat_member_json(p, json_member(p, 0, SLICE("usage")), SLICE("prompt_tokens"));
	uint32_t count = json_is(p, list, JSON_ARRAY) ? json_count(p, list) : 0;

	if (!count || (method == GEMINI_EMBED && count > 1))
		return -EPROTO;
	vectors = arena_zalloc(arena, count * sizeof(*vectors));
	if (!vectors)
		return -ENOMEM;
	if (order_vectors(p, list, count, vectors) < 0)
		return -EPROTO;
	text_string(out, method == GEMINI_EMBED ? "{\"embedding\":" : "{\"embeddings\":[");
	for (uint32_t i = 0; i < count; i++)
		text_append(out, i ? ",{\"values\":" : "{\"values\":", json_raw(p, vectors[i]), "}");
	text_string(out, method == GEMINI_EMBED ? "" : "]");
	if (tokens.data)
		text_append(out, ",\"usageMetadata\":{\"promptTokenCount\":", tokens, "}");
	chat_write_json(out, SLICE("x-llm-gateway"), chat_member_json(p, 0, SLICE("x-llm-gateway")));
	text_char(out, '}');
	return 0;
}
