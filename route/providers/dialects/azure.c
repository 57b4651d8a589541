/* Azure's dialects: OpenAI's bodies, with other paths and another header for the key. */
#include "proto/llm/responses/responses.h"
#include "route/providers/dialects/errors.h"
#include "route/providers/dialects/upstream.h"

static void authorize_azure(const struct upstream_request *request, struct text *head)
{
	upstream_authorize_key(request, SLICE("api-key"), head);
}

/*
 * The deployment stands in the path, under a dated version:
 * RESOURCE/openai/deployments/NAME/chat/completions?api-version=DATE; of Responses, RESOURCE/openai/responses, in the
 * body. A base URL that ends in /openai/v1 is the other surface, whose paths are OpenAI's and which needs no version.
 */
static void write_azure_path(const struct upstream_request *request, struct text *head)
{
	struct slice prefix = slice_of_string(request->provider->path_prefix);
	const char *own = request->credential ? request->credential->api_version : NULL;
	const char *version = own ? own : request->provider->api_version;

	if (!slice_ends_with(prefix, SLICE("/v1"))) {
		text_string(head, slice_ends_with(prefix, SLICE("/openai")) ? "" : "/openai");
		if (request->dialect == &dialect_azure) {
			text_literal(head, "/deployments/");
			upstream_add_segment(head, request->model);
		}
	}
	text_string(head, dialect_path(request->dialect, request->api));
	if (!version)
		return;
	text_literal(head, "?api-version=");
	upstream_add_segment(head, slice_of_string(version));
}

const struct dialect dialect_azure = {
	.name = "azure",
	DIALECT_SPEAKS_OPENAI,
	.paths = {DIALECT_COMMON_PATHS, [API_IMAGE_EDITS] = "/images/edits", [API_REALTIME] = "/realtime"},
	.write_path = write_azure_path,
	.authorize = authorize_azure,
	.errors = dialect_errors_openai,
};

const struct dialect dialect_azure_responses = {
	.name = "azure",
	DIALECT_SPEAKS_RESPONSES,
	.paths = {[API_CHAT_COMPLETIONS] = "/responses", [API_COMPACT] = "/responses/compact"},
	.write_path = write_azure_path,
	.authorize = authorize_azure,
};
