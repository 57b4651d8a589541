/* Embeddings at Vertex AI: batchEmbedContents for Gemini's models, and predict for the older ones. */
#include "proto/llm/chat/embeddings.h"
#include "proto/llm/gemini/client.h"
#include "proto/llm/gemini/gemini.h"
#include "proto/llm/openai/openai.h"

/* Google states this limit for predict, and none for batchEmbedContents. */
enum { CALL_TOKENS_MAX = 20000 };

static const char *const vertex_options[] = {"title", "auto_truncate", NULL};

/* Ends the object of options, which is open, and the one around it. */
static void close_request(const struct embeddings *request, struct text *body)
{
	if (request->dimensions) {
		gemini_write_key(body, SLICE("outputDimensionality"));
		text_i64(body, request->dimensions);
	}
	text_literal(body, "}}");
}

static int write_contents(const struct json_parser *p, const struct embeddings *request, struct slice,
	struct text *body, struct api_problem *)
{
	json_ref input = embeddings_input(p, request->first);

	text_literal(body, "{\"requests\":[");
	for (uint32_t i = 0; i < request->count; i++, input = json_next(p, input)) {
		text_append(body, i ? "," : "", "{\"content\":{\"role\":\"user\",\"parts\":[{\"text\":");
		text_append(body, QUOTED(json_string(p, input)), "}]},\"embedContentConfig\":{");
		gemini_write_embedding_options(p, request, true, body);
		close_request(request, body);
	}
	text_literal(body, "]}");
	return 0;
}

const struct embeddings_dialect embeddings_vertex_content = {
	.write_request = write_contents,
	.vectors = {"embeddings"},
	.numbers = {"values"},
	.read_usage = gemini_read_usage,
	.inputs_max = 100,
	.tokens_max = CALL_TOKENS_MAX,
	.options = vertex_options,
	.takes_gemini_options = true,
};

/* As in gemini_write_embedding_options(). NULL data: the request has neither. */
static struct slice option_of(const struct json_parser *p, struct slice gemini_name, struct slice added_name)
{
	struct slice json = chat_member_json(p, json_member(p, 0, SLICE(EMBEDDINGS_GEMINI_OPTIONS)), gemini_name);

	return json.data ? json : chat_member_json(p, 0, added_name);
}

static int write_instances(const struct json_parser *p, const struct embeddings *request, struct slice,
	struct text *body, struct api_problem *)
{
	json_ref input = embeddings_input(p, request->first);
	struct slice task = option_of(p, SLICE("taskType"), SLICE("task_type"));
	struct slice truncates = option_of(p, SLICE("autoTruncate"), SLICE("auto_truncate"));

	text_literal(body, "{\"instances\":[");
	for (uint32_t i = 0; i < request->count; i++, input = json_next(p, input)) {
		text_append(body, i ? ",{\"content\":" : "{\"content\":", QUOTED(json_string(p, input)));
		if (task.data)
			chat_write_json(body, SLICE("task_type"), task);
		else
			chat_write_text(body, SLICE("task_type"), request->task_type);
		chat_write_json(body, SLICE("title"), option_of(p, SLICE("title"), SLICE("title")));
		text_char(body, '}');
	}
	text_char(body, ']');
	if (!request->dimensions && !truncates.data) {
		text_char(body, '}');
		return 0;
	}
	text_string(body, truncates.data ? ",\"parameters\":{\"autoTruncate\":" : ",\"parameters\":{");
	text_add(body, truncates);
	close_request(request, body);
	return 0;
}

/* Each prediction counts the tokens of its own text. */
static bool read_statistics(const struct json_parser *p, struct usage *usage)
{
	uint64_t sum = 0;

	for (json_ref v = chat_first(p, json_member(p, 0, SLICE("predictions"))); v != JSON_NONE; v = json_next(p, v)) {
		json_ref statistics = json_member(p, json_member(p, v, SLICE("embeddings")), SLICE("statistics"));
		uint64_t tokens = 0;

		if (!openai_read_figure(p, statistics, SLICE("token_count"), &tokens) || !tokens)
			return false;
		sum += tokens;
	}
	*usage = (struct usage){.present = sum > 0, .prompt_tokens = sum};
	return usage->present;
}

const struct embeddings_dialect embeddings_vertex_predict = {
	.write_request = write_instances,
	.vectors = {"predictions"},
	.numbers = {"embeddings", "values"},
	.read_usage = read_statistics,
	.inputs_max = 250,
	.tokens_max = CALL_TOKENS_MAX,
	.options = vertex_options,
	.takes_gemini_options = true,
};
