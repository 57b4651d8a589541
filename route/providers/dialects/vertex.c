#include "route/providers/dialects/vertex.h"

#include "proto/llm/gemini/client.h"
#include "route/providers/dialects/anthropic.h"
#include "route/providers/dialects/upstream.h"

#include <ctype.h>

static const char *location_of(const struct provider_settings *provider)
{
	return provider->location ? provider->location : "global";
}

void vertex_write_url(const struct provider_settings *provider, struct text *url)
{
	const char *location = location_of(provider);

	if (strcmp(location, "global") == 0)
		text_literal(url, "https://aiplatform.googleapis.com");
	else if (strcmp(location, "us") == 0 || strcmp(location, "eu") == 0)
		text_format(url, "https://aiplatform.%s.rep.googleapis.com", location);
	else
		text_format(url, "https://%s-aiplatform.googleapis.com", location);
}

/* A base_url gets /v1 appended, unless it ends in /v1 or /v1beta1. */
void vertex_extend_path(const struct provider_settings *provider, struct text *path)
{
	if (!slice_ends_with(text_slice(path), SLICE("/v1")) && !slice_ends_with(text_slice(path), SLICE("/v1beta1")))
		text_literal(path, "/v1");
	text_format(
		path, "/projects/%s/locations/%s", provider->project ? provider->project : "", location_of(provider));
}

/* A model's version follows an "@", which the SDKs do not encode. */
static void add_model(struct text *head, struct slice model)
{
	upstream_add_segment(head, slice_cut(&model, '@'));
	if (!model.data)
		return;
	text_char(head, '@');
	upstream_add_segment(head, model);
}

/* ---- Gemini ---- */

static const struct embeddings_dialect *embeddings_of(struct slice model)
{
	return slice_contains(model, SLICE("gemini")) ? &embeddings_vertex_content : &embeddings_vertex_predict;
}

static const char *gemini_method(const struct upstream_request *request)
{
	if (request->api == API_EMBEDDINGS)
		return embeddings_of(request->model) == &embeddings_vertex_content ? ":batchEmbedContents" : ":predict";
	if (request->api == API_GEMINI_COUNT)
		return ":countTokens";
	return request->stream ? ":streamGenerateContent?alt=sse" : ":generateContent";
}

/* A tuned model is named "endpoints/ID". */
static void write_gemini_path(const struct upstream_request *request, struct text *head)
{
	const struct slice tuned = SLICE("endpoints/");
	bool is_tuned = slice_starts_with(request->model, tuned);

	text_string(head, is_tuned ? "/endpoints/" : "/publishers/google/models/");
	add_model(head, slice_after(request->model, is_tuned ? tuned.size : 0));
	text_string(head, gemini_method(request));
}

static void read_google_error(const struct json_parser *p, struct provider_error *error)
{
	dialect_gemini.read_error(p, error);
}

const struct dialect dialect_vertex_gemini = {
	.name = "vertex",
	.chat = &chat_gemini,
	.embeddings_of = embeddings_of,
	.paths = {[API_CHAT_COMPLETIONS] = "/publishers/",
		[API_EMBEDDINGS] = "/publishers/",
		[API_GEMINI_COUNT] = "/publishers/"},
	.write_path = write_gemini_path,
	.authorize = dialect_authorize_bearer,
	.read_answer = gemini_read_figures,
	.edit_event = gemini_edit_event,
	.read_error = read_google_error,
};

/* ---- Claude ---- */

/*
 * Claude gets the client's anthropic-version, or else the provider's `api_version`. One of 2023 becomes Vertex's own.
 */
struct slice vertex_claude_version(struct slice asked)
{
	bool is_date = asked.size == strlen("2026-10-21");

	for (size_t i = 0; is_date && i < asked.size; i++)
		is_date = isdigit((unsigned char)asked.data[i]) || asked.data[i] == '-';
	return is_date && !slice_starts_with(asked, SLICE("2023-")) ? asked : SLICE(VERTEX_CLAUDE_VERSION);
}

/*
 * Vertex refuses a whole request for a beta that it lacks, and coding agents send these whether they use them or not.
 * So they are dropped, as are Claude's `service_tier` and `diagnostics`.
 */
static struct slice beta_at_vertex(struct slice beta)
{
	static const struct {
		struct slice start, sent; /* nothing is sent for NULL data */
	} betas[] = {
		{SLICE_INIT("advanced-tool-use-"), SLICE_INIT("tool-search-tool-2025-10-19")},
		{SLICE_INIT("advisor-tool-"), {0}},
		{SLICE_INIT("cache-diagnosis-"), {0}},
		{SLICE_INIT("extended-cache-ttl-"), {0}},
		{SLICE_INIT("oauth-"), {0}},
		{SLICE_INIT("prompt-caching-"), {0}},
		{SLICE_INIT("redact-thinking-"), {0}},
	};

	while (slice_starts_with(beta, SLICE(" ")))
		beta = slice_after(beta, 1);
	for (size_t i = 0; i < countof(betas); i++)
		if (slice_starts_with(beta, betas[i].start))
			return betas[i].sent;
	return beta;
}

/* Vertex is reported to refuse these when it counts tokens, although it takes them for a message. */
static bool is_refused_in_counts(struct slice beta)
{
	return slice_starts_with(beta, SLICE("tool-search-tool-")) || slice_starts_with(beta, SLICE("web-search-")) ||
	       slice_starts_with(beta, SLICE("context-1m-"));
}

static void authorize_claude(const struct upstream_request *request, struct text *head)
{
	bool any = false;

	dialect_authorize_bearer(request, head);
	for (struct slice rest = request->anthropic_beta; rest.size;) {
		struct slice beta = beta_at_vertex(slice_cut(&rest, ','));

		if (!beta.size || (request->api == API_COUNT_TOKENS && is_refused_in_counts(beta)))
			continue;
		text_append(head, any ? "," : "anthropic-beta: ", beta);
		any = true;
	}
	text_string(head, any ? "\r\n" : "");
}

static void write_claude_path(const struct upstream_request *request, struct text *head)
{
	text_literal(head, "/publishers/anthropic/models/");
	add_model(head, request->model);
	text_string(head, request->stream ? ":streamRawPredict" : ":rawPredict");
}

/* Returns the version as JSON, after `before`. It replaces a version that the client has put into the body. */
static struct slice write_version(const struct json_parser *p, const struct api_request *request, const char *before,
	char *added, struct json_edits *edits)
{
	json_ref own = json_member(p, 0, SLICE("anthropic_version"));
	struct text version = text_over(added, OPENAI_ADDED_BYTES);

	if (own != JSON_NONE)
		json_remove(edits, p, 0, own);
	text_append(&version, before, QUOTED(request->body_version));
	return text_slice(&version);
}

/* The path names the model, so the version takes its place in the body. */
static void edit_call(const struct json_parser *p, const struct api_request *request, struct slice, char *added,
	struct json_edits *edits)
{
	json_rename(edits, p, request->model_value, SLICE("\"anthropic_version\""));
	anthropic_edit_request(p, request, write_version(p, request, "", added, edits), NULL, edits);
}

static void edit_count(const struct json_parser *p, const struct api_request *request, struct slice model_json,
	char *added, struct json_edits *edits)
{
	anthropic_edit_request(p, request, model_json, NULL, edits);
	json_insert(edits, p, 0, write_version(p, request, "\"anthropic_version\":", added, edits));
}

/* Google reports tokens, permissions, quotas and unknown models in its own form, and Anthropic all else. */
static void read_claude_error(const struct json_parser *p, struct provider_error *error)
{
	read_google_error(p, error);
	if (!error->type.size)
		anthropic_read_error(p, error);
}

static const struct dialect_field claude_fields[] = {
	{SLICE_INIT("service_tier"), DIALECT_FIELD_DROPPED, {0}, 1u << API_MESSAGES},
	{SLICE_INIT("diagnostics"), DIALECT_FIELD_DROPPED, {0}, 1u << API_MESSAGES},
	{.name = {0}},
};

const struct dialect dialect_vertex_claude = {
	.name = "vertex",
	DIALECT_ANSWERS_MESSAGES,
	.paths = {[API_CHAT_COMPLETIONS] = "/publishers/"},
	.write_path = write_claude_path,
	.fields = claude_fields,
	.authorize = authorize_claude,
	.edit_request = edit_call,
	.read_error = read_claude_error,
};

const struct dialect dialect_vertex_claude_count = {
	.name = "vertex",
	DIALECT_ANSWERS_COUNTS,
	.paths = {[API_COUNT_TOKENS] = "/publishers/anthropic/models/count-tokens:rawPredict"},
	.authorize = authorize_claude,
	.edit_request = edit_count,
	.read_error = read_claude_error,
};
