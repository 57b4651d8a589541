/* Cohere's dialect, which only providers speak. */
#include "route/providers/dialects/errors.h"

const struct dialect dialect_cohere = {
	.name = "cohere",
	.chat = &chat_cohere,
	.paths = {[API_CHAT_COMPLETIONS] = "/chat", [API_EMBEDDINGS] = "/embed"},
	.embeddings = &embeddings_cohere,
	.errors = dialect_errors_cohere,
	.authorize = dialect_authorize_bearer,
	.read_error = openai_read_error, /* also reads Cohere's {"message":...} */
	.end_marker = {"[DONE]", 6},
};
