/*
 * Rerank: Cohere's at /v1/rerank and /v2/rerank, which bills searches, and that of vLLM and llama.cpp, which count
 * tokens. A document that contains the query scores 0.9, and any other 0.1.
 */
#include "tools/mockllm/mock.h"

#include <stdlib.h>

enum {
	BYTES_PER_TOKEN = 4,
	DOCUMENTS_PER_SEARCH = 100,
	TOKENS_PER_DOCUMENT = 500,
	FRAME_BYTES = 1024,
	RESULT_BYTES = 96
};

static bool refuse(struct mock_connection *c, unsigned status, const char *message)
{
	char memory[MOCK_ERROR_BYTES];
	struct text t = text_over(memory, sizeof(memory));

	if (c->request.path == MOCK_RERANK) {
		mock_answer_error(c, 400, slice_of_string(message), NULL, NULL);
		return false;
	}
	text_literal(&t, "{\"id\":\"00000000-mock\",\"message\":");
	text_json(&t, slice_of_string(message));
	text_char(&t, '}');
	mock_answer_whole(c, status, SLICE_NONE, text_slice(&t));
	return false;
}

static struct slice text_of(const struct json_parser *p, json_ref document)
{
	return json_type(p, document) == JSON_STRING ? json_string(p, document) : mock_string(p, document, "text");
}

static bool check_documents(struct mock_connection *c, const struct json_parser *p, bool takes_objects)
{
	struct mock_request *r = &c->request;
	json_ref documents = json_member(p, 0, SLICE("documents"));
	struct slice query = mock_string(p, 0, "query");

	if (!query.size)
		return refuse(c, 400, "invalid request: query must not be empty");
	if (!json_is(p, documents, JSON_ARRAY) || !json_count(p, documents))
		return refuse(c, 400, "invalid request: list of documents must not be empty");
	r->prompt_tokens = r->input_count = 0;
	for (json_ref v = json_first(p, documents); v != JSON_NONE; v = json_next(p, v)) {
		uint32_t tokens = (uint32_t)((query.size + text_of(p, v).size) / BYTES_PER_TOKEN) + 1;

		if (!text_of(p, v).size || (!takes_objects && json_type(p, v) != JSON_STRING))
			return refuse(c, 422, "invalid type: parameter 'documents' has to be a list of strings");
		r->prompt_tokens += tokens;
		r->input_count += (tokens + TOKENS_PER_DOCUMENT - 1) / TOKENS_PER_DOCUMENT;
	}
	return true;
}

static bool check_cohere(struct mock_connection *c, const struct json_parser *p)
{
	static const char *const of_v1[] = {
		"model", "query", "documents", "top_n", "return_documents", "rank_fields", "max_chunks_per_doc", NULL};
	static const char *const of_v2[] = {
		"model", "query", "documents", "top_n", "max_tokens_per_doc", "priority", NULL};
	bool is_v1 = slice_starts_with(c->head.path, SLICE("/v1/"));

	for (json_ref m = json_first(p, 0); m != JSON_NONE; m = json_next(p, m))
		if (!mock_one_of(json_key(p, m), is_v1 ? of_v1 : of_v2))
			return refuse(c, 422, "unknown field: this parameter is not a valid field");
	return check_documents(c, p, is_v1);
}

static bool check_engine(struct mock_connection *c, const struct json_parser *p)
{
	if (slice_starts_with(c->head.path, SLICE("/ollama/"))) {
		mock_answer_whole(c, 404, SLICE_NONE, SLICE("404 page not found"));
		return false;
	}
	return check_documents(c, p, false);
}

static void write_result(struct text *t, uint32_t index, bool matches, struct slice document)
{
	text_string(t, t->data[t->size - 1] == '[' ? "{\"index\":" : ",{\"index\":");
	text_u64(t, index);
	text_string(t, matches ? ",\"relevance_score\":0.9" : ",\"relevance_score\":0.1");
	if (document.data) {
		text_literal(t, ",\"document\":{\"text\":");
		text_json(t, document);
		text_char(t, '}');
	}
	text_char(t, '}');
}

/* Writes the documents that match, or the others, while `left` allows. vLLM always repeats them. */
static void write_results(const struct mock_connection *c, struct text *t, bool matches, int64_t *left)
{
	const struct json_parser *p = c->mock->json;
	bool repeats = slice_starts_with(c->head.path, SLICE("/vllm/")) ||
		       json_is(p, json_member(p, 0, SLICE("return_documents")), JSON_TRUE);
	struct slice query = mock_string(p, 0, "query");
	json_ref v = json_first(p, json_member(p, 0, SLICE("documents")));

	for (uint32_t index = 0; v != JSON_NONE && *left > 0; v = json_next(p, v), index++) {
		struct slice text = text_of(p, v);

		if ((memmem(text.data, text.size, query.data, query.size) != NULL) != matches)
			continue;
		write_result(t, index, matches, repeats ? text : SLICE_NONE);
		--*left;
	}
}

static void write_usage(const struct mock_request *r, struct text *t)
{
	if (r->path == MOCK_RERANK) {
		text_literal(t, ",\"model\":");
		text_json(t, r->model);
		text_literal(t, ",\"usage\":{\"total_tokens\":");
		text_u64(t, r->prompt_tokens);
		text_char(t, '}');
	} else {
		text_literal(t, ",\"meta\":{\"billed_units\":{\"search_units\":");
		text_u64(t, (r->input_count + DOCUMENTS_PER_SEARCH - 1) / DOCUMENTS_PER_SEARCH);
		text_literal(t, "}}");
	}
}

static void write_ranking(struct mock_connection *c)
{
	const struct mock_request *r = &c->request;
	struct text t = mock_body_open(c, FRAME_BYTES + 2 * r->body.size + (size_t)r->input_count * RESULT_BYTES);
	struct json_parser *p = c->mock->json;
	struct json_error error;
	int64_t left = INT64_MAX;

	if (json_parse(p, r->body, &error) < 0)
		abort();
	if (json_is(p, json_member(p, 0, SLICE("top_n")), JSON_INTEGER))
		json_integer(p, json_member(p, 0, SLICE("top_n")), &left);
	text_literal(&t, "{\"id\":\"00000000-mock\",\"results\":[");
	write_results(c, &t, true, &left);
	write_results(c, &t, false, &left);
	text_char(&t, ']');
	if (!r->plan.no_usage)
		write_usage(r, &t);
	text_char(&t, '}');
	mock_body_finish(c, 200, SLICE_NONE, &t);
}

const struct mock_format mock_cohere_rerank = {.check = check_cohere, .write = write_ranking};
const struct mock_format mock_rerank = {.check = check_engine, .write = write_ranking};
