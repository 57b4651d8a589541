#include "proto/llm/cohere/rerank.h"

#include "core/buffer.h"
#include "proto/json/arena.h"
#include "proto/llm/chat/reading.h"
#include "proto/llm/openai/openai.h"

#include <errno.h>
#include <sys/param.h>

/* Cohere counts a document once for each 500 tokens that it has with the query. A token has at least one byte. */
enum { DOCUMENTS_PER_SEARCH = 100, TOKENS_PER_DOCUMENT = 500 };

static int check_subject(const struct json_parser *p, struct api_problem *problem)
{
	json_ref query = json_member(p, 0, SLICE("query")), documents = json_member(p, 0, SLICE("documents"));

	if (!chat_given(p, query))
		return chat_refuse(problem, SLICE("missing_required_parameter"),
			SLICE("Send what is searched for in 'query'."), SLICE("query"));
	if (json_type(p, query) != JSON_STRING)
		return chat_refuse(problem, CHAT_MISTYPED, SLICE("'query' has to be a string."), SLICE("query"));
	if (!chat_given(p, documents))
		return chat_refuse(problem, SLICE("missing_required_parameter"),
			SLICE("Send the texts to rank in 'documents'."), SLICE("documents"));
	if (json_type(p, documents) != JSON_ARRAY || json_first(p, documents) == JSON_NONE)
		return chat_refuse(problem, CHAT_MISTYPED, SLICE("'documents' has to be an array that is not empty."),
			SLICE("documents"));
	return 0;
}

int rerank_read_request(const struct json_parser *p, enum api, struct api_request *request, struct api_problem *problem)
{
	int err = api_read_begin(p, request, problem);

	if (!err)
		err = api_read_model(p, request, problem);
	if (!err)
		err = check_subject(p, problem);
	return err ? err : api_read_extensions(p, request, problem);
}

static uint16_t searches_for(uint64_t documents)
{
	return (uint16_t)MIN(howmany(documents, DOCUMENTS_PER_SEARCH), UINT16_MAX);
}

/* Only Cohere's /v1 takes objects as documents, `return_documents`, `rank_fields` and `max_chunks_per_doc`. */
struct rerank rerank_measure(const struct json_parser *p)
{
	static const struct slice of_v1[] = {
		SLICE_INIT("return_documents"), SLICE_INIT("rank_fields"), SLICE_INIT("max_chunks_per_doc")};
	struct rerank rerank = {.query_bytes = json_raw(p, json_member(p, 0, SLICE("query"))).size};
	uint64_t counted = 0;

	for (json_ref v = json_first(p, json_member(p, 0, SLICE("documents"))); v != JSON_NONE; v = json_next(p, v)) {
		rerank.documents++;
		rerank.document_bytes += json_raw(p, v).size;
		rerank.needs_v1 |= json_type(p, v) == JSON_OBJECT;
		counted += howmany(json_raw(p, v).size + rerank.query_bytes, TOKENS_PER_DOCUMENT);
	}
	for (size_t i = 0; i < countof(of_v1); i++)
		rerank.needs_v1 |= json_member(p, 0, of_v1[i]) != JSON_NONE;
	rerank.least_searches = searches_for(rerank.documents);
	rerank.most_searches = searches_for(counted);
	return rerank;
}

static bool is_scored_list(const struct json_parser *p)
{
	double number;

	if (json_type(p, 0) != JSON_ARRAY)
		return false;
	for (json_ref entry = json_first(p, 0); entry != JSON_NONE; entry = json_next(p, entry)) {
		json_ref index = json_member(p, entry, SLICE("index")), score = json_member(p, entry, SLICE("score"));

		if (index == JSON_NONE || score == JSON_NONE || !json_number(p, index, &number) ||
			!json_number(p, score, &number))
			return false;
	}
	return true;
}

/* Cohere's clients expect a document to be an object. */
static void write_result(const struct json_parser *p, json_ref entry, struct text *out)
{
	json_ref document = json_member(p, entry, SLICE("document"));

	text_append(out, "{\"relevance_score\":", json_raw(p, json_member(p, entry, SLICE("score"))));
	for (json_ref m = json_first(p, entry); m != JSON_NONE; m = json_next(p, m)) {
		if (m == document && json_type(p, m) == JSON_STRING)
			text_append(out, ",\"document\":{\"text\":", json_raw(p, m), "}");
		else if (!slice_equal(json_key(p, m), SLICE("score")) &&
			 !slice_equal(json_key(p, m), SLICE("relevance_score")))
			json_copy_member(out, p, m);
	}
	text_char(out, '}');
}

int rerank_wrap_list(struct json_parser *p, struct arena *arena)
{
	enum { ADDED_BYTES = 32 }; /* to each entry, and to the whole */
	struct text out;
	struct slice wrapped;
	int err;

	if (!is_scored_list(p))
		return -EPROTO;
	out = arena_text(
		arena, json_raw(p, 0).size + ADDED_BYTES * ((size_t)json_count(p, 0) + 1) + BUFFER_PADDING_BYTES);
	text_literal(&out, "{\"results\":[");
	for (json_ref entry = json_first(p, 0); entry != JSON_NONE; entry = json_next(p, entry)) {
		text_string(&out, entry == json_first(p, 0) ? "" : ",");
		write_result(p, entry, &out);
	}
	text_literal(&out, "]}");
	wrapped = text_padded(&out);
	err = wrapped.data ? json_try_parse(p, wrapped) : -ENOMEM;
	return err ? err : 1;
}

/* 0: it is absent, or not credible. */
static uint64_t figure_of(const struct json_parser *p, json_ref object, struct slice name)
{
	uint64_t figure = 0;

	return openai_read_count(p, json_member(p, object, name), &figure) ? figure : 0;
}

static json_ref billed_units(const struct json_parser *p)
{
	return json_member(p, json_member(p, 0, SLICE("meta")), SLICE("billed_units"));
}

int rerank_read_answer(const struct json_parser *p, struct api_answer *answer)
{
	json_ref usage = json_member(p, 0, SLICE("usage"));
	uint64_t tokens = figure_of(p, usage, SLICE("total_tokens"));
	int err = openai_read_answer(p, answer);

	if (!tokens)
		tokens = figure_of(p, billed_units(p), SLICE("input_tokens"));
	if (tokens && !answer->usage.present) {
		answer->usage.prompt_tokens = tokens;
		answer->usage.present = true;
	}
	return err || json_is(p, json_member(p, 0, SLICE("results")), JSON_ARRAY) ? err : -EPROTO;
}

uint64_t rerank_read_searches(const struct json_parser *p)
{
	uint64_t searches = figure_of(p, billed_units(p), SLICE("search_units"));

	return searches ? searches : figure_of(p, json_member(p, 0, SLICE("usage")), SLICE("search_units"));
}
