/* The Responses API's row of the table of dialects: of its clients, and of the providers that serve it themselves. */
#include "route/providers/dialects/dialect.h"

#include "proto/llm/anthropic/anthropic.h"
#include "proto/llm/interactions/interactions.h"
#include "route/providers/dialects/errors.h"

static int read_request(
	const struct json_parser *p, enum api api, struct api_request *request, struct api_problem *problem)
{
	return api == API_RESPONSES ? responses_read_common(p, request, problem)
				    : openai_read_request(p, api, request, problem);
}

/* The answer's own end, as a failure: its error has a code, whatever it is. */
static void print_stream_error(const struct api_error *error, struct slice request_id, const struct chat_frame *frame,
	struct chat_writer *writer, struct text *out)
{
	LOCAL_TEXT(object, 8192);
	struct api_error own = *error;

	if (!own.code.data)
		own.code = SLICE("server_error");
	api_error_print_member(&own, request_id, &object);
	if (object.full) {
		object.size = 0;
		object.full = false;
		own.upstream = own.members = SLICE_NONE;
		own.message = SLICE("The provider failed partway through its response.");
		api_error_print_member(&own, request_id, &object);
	}
	responses_write_failure(writer, frame, slice_after(text_slice(&object), sizeof("\"error\":") - 1), out);
}

const struct dialect dialect_responses = {
	.name = "responses",
	DIALECT_SPEAKS_RESPONSES,
	.paths = {[API_CHAT_COMPLETIONS] = "/responses", [API_COMPACT] = "/responses/compact"},
	.authorize = dialect_authorize_bearer,
	.read_request = read_request,
	.print_error = api_error_print,
	.print_stream_error = print_stream_error,
};

/* Google's errors of this API have a word as their code, as OpenAI's do. */
static void print_interactions_error(const struct api_error *error, struct slice request_id, struct text *json)
{
	struct api_error own = *error;

	if (slice_equal(own.param, SLICE("previous_response_id")))
		own.param = SLICE("previous_interaction_id");
	api_error_print(&own, request_id, json);
}

/* For clients alone. It has a `chat` of its own, so that every request is translated. */
const struct dialect dialect_interactions = {
	.name = "interactions",
	.chat = &chat_interactions,
	.read_request = read_request,
	.print_error = print_interactions_error,
	.print_stream_error = print_stream_error,
};

/* How many tokens a request has, where the provider counts them. */
const struct dialect dialect_responses_count = {
	.name = "responses",
	.chat = &chat_responses,
	.paths = {[API_INPUT_TOKENS] = "/responses/input_tokens"},
	.authorize = dialect_authorize_bearer,
	.edit_request = responses_edit_request,
	.read_answer = anthropic_read_counted, /* both answer with `input_tokens` */
	.read_error = openai_read_error,
	.errors = dialect_errors_openai,
};
