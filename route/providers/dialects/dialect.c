/* OpenAI's dialect, the traits of each API, and what a model can do in a dialect. */
#include "route/providers/dialects/dialect.h"

#include "route/providers/dialects/mcp.h"
#include "route/providers/dialects/errors.h"
#include "route/providers/dialects/upstream.h"

void dialect_authorize_bearer(const struct upstream_request *request, struct text *head)
{
	const struct credential_settings *credential = request->credential;

	if (!credential || !credential->api_key || !credential->api_key[0])
		return; /* a server of one's own may want none */
	text_append(head, "Authorization: Bearer ", credential->api_key, "\r\n");
}

const struct dialect dialect_openai = {
	.name = "openai",
	DIALECT_SPEAKS_OPENAI,
	.paths = {DIALECT_COMMON_PATHS, [API_MODERATIONS] = "/moderations", [API_IMAGE_EDITS] = "/images/edits", [API_REALTIME] = "/realtime"},
	.authorize = dialect_authorize_bearer,
	.errors = dialect_errors_openai,
	.read_request = openai_read_request,
	.print_error = api_error_print,
	.error_event = {"data: ", 6},
	.end_event = {"data: [DONE]\n\n", 14},
};

#define TRAITS(api, path, scope, dialect, ...) [api] = {.client = &dialect, __VA_ARGS__},
const struct api_traits api_traits[API_COUNT] = {API_ROWS(TRAITS)[API_MCP_TOOL] = {.client = &dialect_mcp},
	[API_FILES] = {.client = &dialect_openai}, [API_BATCHES] = {.client = &dialect_openai},
	[API_REALTIME] = {.client = &dialect_openai, .capability = "realtime"}};

bool dialect_model_lists(const struct model_settings *model, const char *capability)
{
	return model->capabilities.count == 0 || strings_contain(&model->capabilities, capability);
}

bool dialect_samples(const struct model_settings *model)
{
	return dialect_model_lists(model, "sampling");
}

/* A model that lists it does, whoever serves it; one that lists nothing, where its dialect does. */
bool dialect_takes_prefill(const struct dialect *dialect, const struct model_settings *model)
{
	if (model->capabilities.count)
		return dialect_model_lists(model, "prefill");
	return dialect->chat && (dialect->chat->has & ~dialect->lacks & CHAT_PREFILL);
}

/* Where nothing is translated, what has no capability's name is between client and provider, and so is the last
 * message's role. */
static uint32_t has_natively(const struct dialect *dialect, const struct model_settings *model, bool translated)
{
	uint32_t has = (translated ? dialect->chat->has : UINT32_MAX) & ~dialect->lacks, listed = 0;

	if (model->capabilities.count == 0)
		return has;
	for (unsigned i = 0; i < model->capabilities.count; i++)
		listed |= chat_capability(slice_of_string(model->capabilities.list[i]));
	return has & (listed | ~(uint32_t)CHAT_CAPABILITIES | (translated ? 0 : CHAT_PREFILL));
}

uint32_t dialect_has(const struct dialect *dialect, const struct model_settings *model, bool translated)
{
	uint32_t has = has_natively(dialect, model, translated);

	return (has & CHAT_TOOLS) && (has & CHAT_FORCED_TOOLS) ? has | CHAT_JSON_OBJECT | CHAT_JSON_SCHEMA : has;
}

uint32_t dialect_lacks_formats(const struct dialect *dialect, const struct model_settings *model)
{
	return (CHAT_JSON_OBJECT | CHAT_JSON_SCHEMA) & ~has_natively(dialect, model, true);
}
