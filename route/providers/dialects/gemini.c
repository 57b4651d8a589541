/*
 * Gemini's row of the table of dialects: the model and the method stand in the path, the key in a header of its own
 * (never in the query, where logs would have it).
 */
#include "proto/llm/gemini/client.h"
#include "route/providers/dialects/upstream.h"

static void authorize(const struct upstream_request *request, struct text *head)
{
	upstream_authorize_key(request, SLICE("x-goog-api-key"), head);
}

/* "gemini-x" and "models/gemini-x" are one; "tunedModels/x" is a collection and a name. */
static void write_path(const struct upstream_request *request, struct text *head)
{
	struct slice model = request->model, collection = SLICE("models");
	const char *slash = model.size ? memchr(model.data, '/', model.size) : NULL;

	if (slash) {
		collection = slice_of(model.data, (size_t)(slash - model.data));
		model = slice_after(model, collection.size + 1);
	}
	text_char(head, '/');
	upstream_add_segment(head, collection);
	text_char(head, '/');
	upstream_add_segment(head, model);
	if (request->api == API_EMBEDDINGS)
		text_literal(head, ":batchEmbedContents");
	else if (request->api == API_GEMINI_COUNT)
		text_literal(head, ":countTokens");
	else
		text_string(head, request->stream ? ":streamGenerateContent?alt=sse" : ":generateContent");
}

/* "34s", "0.5s": whole seconds, upwards; no more than two minutes. */
static uint32_t read_delay(struct slice delay)
{
	enum { DELAY_MAX_S = 120 };
	uint32_t seconds = 0;
	size_t i = 0;

	for (; i < delay.size && delay.data[i] >= '0' && delay.data[i] <= '9' && seconds < DELAY_MAX_S; i++)
		seconds = seconds * 10 + (uint32_t)(delay.data[i] - '0');
	if (i < delay.size && delay.data[i] == '.')
		seconds++;
	return seconds < DELAY_MAX_S ? seconds : DELAY_MAX_S;
}

/* The code that OpenAI has for a complaint that is told in words; NULL data: none. */
static struct slice error_code(struct slice message)
{
	if (slice_contains(message, SLICE("exceeds the maximum number of tokens")))
		return SLICE("context_length_exceeded");
	return slice_of(NULL, 0);
}

/* {"error":{"code":429,"message":...,"status":...,"details":[...]}}, which some methods have in an array. */
static void read_error(const struct json_parser *p, struct provider_error *error)
{
	json_ref body = json_type(p, 0) == JSON_ARRAY ? json_first(p, 0) : 0;
	json_ref value = json_member(p, body, SLICE("error"));
	json_ref details = json_member(p, value, SLICE("details"));

	*error = (struct provider_error){0};
	if (value == JSON_NONE || json_type(p, value) != JSON_OBJECT)
		return;
	error->raw = json_raw(p, value);
	error->message = chat_member_text(p, value, SLICE("message"));
	error->type = chat_member_text(p, value, SLICE("status"));
	error->code = error_code(error->message);
	for (json_ref d = chat_first(p, details); d != JSON_NONE && !error->retry_after_s; d = json_next(p, d))
		error->retry_after_s = read_delay(chat_member_text(p, d, SLICE("retryDelay")));
}

/* A bad key is told as a bad request. */
static const struct dialect_error errors[] = {
	{400, NULL, "API key not valid", 401, 0},
	{400, NULL, "API key expired", 401, 0},
	{0},
};

/* ---- with clients ---- */

/* The normal form of a request to embed is OpenAI's. */
static int read_request(
	const struct json_parser *p, enum api api, struct api_request *request, struct api_problem *problem)
{
	return api == API_EMBEDDINGS ? openai_read_request(p, api, request, problem)
				     : gemini_read_common(p, request, problem);
}

/* The names of google.rpc.Code. */
static struct slice status_name(unsigned status)
{
	static const struct status_word names[] = {{401, "UNAUTHENTICATED"}, {402, "RESOURCE_EXHAUSTED"},
		{403, "PERMISSION_DENIED"}, {404, "NOT_FOUND"}, {408, "DEADLINE_EXCEEDED"}, {409, "ABORTED"},
		{429, "RESOURCE_EXHAUSTED"}, {501, "UNIMPLEMENTED"}, {502, "UNAVAILABLE"}, {503, "UNAVAILABLE"},
		{504, "DEADLINE_EXCEEDED"}, {0}};

	return status_word(names, status, status >= 500 ? "INTERNAL" : "INVALID_ARGUMENT");
}

#define DETAIL(type) "{\"@type\":\"type.googleapis.com/google.rpc." type "\""

/* The fields of the gateway's errors that Google's have no place for. */
static void print_error_info(const struct api_error *error, struct slice request_id, struct text *json)
{
	text_literal(json, DETAIL("ErrorInfo") ",\"domain\":\"tollgate\",\"reason\":");
	text_json(json, error->code.size ? error->code : api_error_type(error->status));
	text_literal(json, ",\"metadata\":{\"type\":");
	text_json(json, error->type.data ? error->type : api_error_type(error->status));
	chat_write_text(json, SLICE("param"), api_error_excerpt(error->param, API_ERROR_NAME_BYTES_MAX));
	chat_write_text(json, SLICE("kind"), error->kind);
	api_error_put_scope(error, json);
	chat_write_text(json, SLICE("request_id"), request_id.size ? request_id : SLICE_NONE);
	text_literal(json, "}}");
}

static void print_quota_failure(const struct api_error *error, struct text *json)
{
	text_literal(json, "," DETAIL("QuotaFailure") ",\"violations\":[{\"subject\":");
	text_json(json, slice_of_string(error->scope));
	chat_write_text(json, SLICE("quotaMetric"), error->code);
	chat_write_text(json, SLICE("quotaId"), error->kind);
	text_literal(json, "}]}");
}

static void print_error(const struct api_error *error, struct slice request_id, struct text *json)
{
	text_append(json, "{\"error\":{\"code\":", error->status, ",\"message\":");
	text_json(json, error->whole ? error->message : api_error_excerpt(error->message, API_ERROR_MESSAGE_BYTES_MAX));
	chat_write_text(json, SLICE("status"), status_name(error->status));
	text_literal(json, ",\"details\":[");
	print_error_info(error, request_id, json);
	if (error->scope && (error->status == 402 || error->status == 429))
		print_quota_failure(error, json);
	if (error->retry_after_s) {
		text_literal(json, "," DETAIL("RetryInfo") ",\"retryDelay\":\"");
		text_append(json, error->retry_after_s, "s\"}");
	}
	text_char(json, ']');
	chat_write_json(json, SLICE("upstream"), error->upstream);
	text_literal(json, "}}");
}

const struct dialect dialect_gemini = {
	.name = "gemini",
	.chat = &chat_gemini,
	.embeddings = &embeddings_gemini,
	.paths = {[API_CHAT_COMPLETIONS] = "/models/", [API_EMBEDDINGS] = "/models/", [API_GEMINI_COUNT] = "/models/"},
	.write_path = write_path,
	.authorize = authorize,
	.errors = errors,
	.read_answer = gemini_read_figures,
	.edit_event = gemini_edit_event,
	.read_error = read_error,
	.read_request = read_request,
	.print_error = print_error,
	.error_event = SLICE_INIT("data: "),
	.refuses_comments = true,
	.patience_s = 30, /* Gemini CLI */
};
