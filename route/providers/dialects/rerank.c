/* The dialects of rerank: Cohere's own, and that of the servers that follow it. */
#include "proto/llm/cohere/rerank.h"
#include "route/providers/dialects/errors.h"
#include "route/providers/dialects/upstream.h"

#define SPEAKS_RERANK                                                                                                  \
	.chat = &chat_openai, .paths = {[API_RERANK] = "/rerank"}, .authorize = dialect_authorize_bearer,              \
	.edit_request = openai_edit_request, .read_answer = rerank_read_answer, .read_error = openai_read_error

const struct dialect dialect_rerank = {
	.name = "rerank",
	SPEAKS_RERANK,
	.errors = dialect_errors_openai,
	.read_request = rerank_read_request,
	.print_error = api_error_print,
};

/* The head ends with base_url's path, which names Cohere's second version. */
static void write_cohere_path(const struct upstream_request *request, struct text *head)
{
	if (request->rerank_v1 && slice_ends_with(text_slice(head), SLICE("/v2")))
		head->data[head->size - 1] = '1';
	text_string(head, dialect_path(request->dialect, request->api));
}

const struct dialect dialect_cohere_rerank = {
	.name = "cohere",
	SPEAKS_RERANK,
	.write_path = write_cohere_path,
	.errors = dialect_errors_cohere,
};
