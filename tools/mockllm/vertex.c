/*
 * See vertex.h. It is written from Google's and Anthropic's SDKs and from LiteLLM's notes on what Vertex refuses. The
 * token "expired" gets 401, the project "denied" 403, and a model that is neither Gemini nor Claude 404.
 */
#include "tools/mockllm/vertex.h"

#include "tools/mockllm/rules.h"

#include <xxhash.h>

enum { BYTES_PER_TOKEN = 4, INSTANCES_MAX = 250, DIMENSIONS_DEFAULT = 64, DIMENSIONS_MAX = 3072, FRAME_BYTES = 128 };
enum { REQUESTS_MAX = 100, PREDICT_TOKENS_MAX = 20000 };

struct place {
	struct slice project, publisher, model, method;
};

static bool is(struct slice text, const char *words)
{
	return mock_listed(text, slice_of_string(words));
}

static bool takes(struct slice *rest, const char *words)
{
	return is(slice_cut(rest, '/'), words);
}

/* `publisher` is empty if the path has another form. */
static struct place place_of(struct slice path)
{
	struct slice rest = slice_after(path, 1);
	struct place place = {0};

	if (!takes(&rest, "v1|v1beta1") || !takes(&rest, "projects"))
		return place;
	place.project = slice_cut(&rest, '/');
	if (!place.project.size || !takes(&rest, "locations") || !slice_cut(&rest, '/').size ||
		!takes(&rest, "publishers"))
		return place;
	place.publisher = slice_cut(&rest, '/');
	if (!takes(&rest, "models"))
		return (struct place){0};
	place.model = slice_cut(&rest, ':');
	place.method = rest;
	return place;
}

enum mock_path mock_vertex_path(struct slice path)
{
	static const struct {
		const char *publisher, *methods;
		enum mock_path id;
	} apis[] = {
		{"google", "generateContent|streamGenerateContent|countTokens", MOCK_GEMINI},
		{"google", "embedContent|batchEmbedContents|predict", MOCK_VERTEX_EMBED},
		{"anthropic", "rawPredict|streamRawPredict", MOCK_MESSAGES},
	};
	struct place place = place_of(path);

	if (is(place.publisher, "anthropic") && is(place.model, "count-tokens") && is(place.method, "rawPredict"))
		return MOCK_COUNT;
	for (size_t i = 0; i < countof(apis); i++)
		if (is(place.publisher, apis[i].publisher) && is(place.method, apis[i].methods))
			return apis[i].id;
	return MOCK_UNKNOWN;
}

/* Google's own errors have its form also for Claude. */
static bool refuse(struct mock_connection *c, unsigned status, const char *message)
{
	mock_gemini.error(c, status, SLICE_NONE, slice_of_string(message));
	return false;
}

static bool refuse_as_anthropic(struct mock_connection *c, const char *message)
{
	mock_messages.error(c, 400, SLICE_NONE, slice_of_string(message));
	return false;
}

bool mock_vertex_authorize(struct mock_connection *c)
{
	struct slice token = http_header(&c->head, SLICE("authorization"));

	if (!is(slice_cut(&token, ' '), "Bearer") || !token.size || is(token, "expired"))
		return refuse(c, 401, "Request had invalid authentication credentials. Expected OAuth 2 access token.");
	if (is(place_of(c->head.path).project, "denied"))
		return refuse(c, 403, "Permission 'aiplatform.endpoints.predict' denied on resource.");
	return true;
}

static bool check_betas(struct mock_connection *c)
{
	const char *refused = "prompt-caching-scope-2026-01-05|advanced-tool-use-2025-11-20|oauth-2025-04-20|"
			      "advisor-tool-2026-03-01|redact-thinking-2026-02-12|files-api-2025-04-14";
	const char *refused_in_counts = "context-1m-2025-08-07|tool-search-tool-2025-10-19|web-search-2025-03-05";

	for (struct slice rest = http_header(&c->head, SLICE("anthropic-beta")); rest.size;) {
		struct slice beta = slice_cut(&rest, ',');

		if (is(beta, refused) || (c->request.path == MOCK_COUNT && is(beta, refused_in_counts)))
			return refuse_as_anthropic(c, "Unexpected value(s) for the `anthropic-beta` header.");
	}
	return true;
}

static bool check_claude(struct mock_connection *c, const struct json_parser *p, struct slice method)
{
	if (!is(mock_string(p, 0, "anthropic_version"), "vertex-2023-10-16|2026-10-21"))
		return refuse_as_anthropic(c, "anthropic_version: Field required");
	if (c->request.path == MOCK_MESSAGES && mock_find(p, 0, "model|service_tier") != JSON_NONE)
		return refuse_as_anthropic(c, "Extra inputs are not permitted");
	if (mock_find(p, 0, "messages.*.content.*.source.url") != JSON_NONE)
		return refuse_as_anthropic(c, "messages.0.content.0.image.source: URL sources are not supported");
	if (is(method, "streamRawPredict") != (mock_find(p, 0, "?stream=true") != JSON_NONE))
		return refuse(c, 400, "The simulator streams with streamRawPredict and \"stream\": true together.");
	return check_betas(c);
}

static bool lacks_type(void *context, json_ref file)
{
	return mock_find(context, file, "mimeType") == JSON_NONE;
}

static bool lacks_role(void *context, json_ref content)
{
	return mock_find(context, content, "role") == JSON_NONE;
}

/* The members are those that Google's SDK refuses to send to Vertex. */
static bool check_gemini_members(struct mock_connection *c, struct json_parser *p)
{
	if (mock_find(p, 0, "store|cacheControl") != JSON_NONE ||
		mock_find(p, 0, "contents.*.parts.*.partMetadata") != JSON_NONE ||
		mock_find(p, 0, "generationConfig.enableEnhancedCivicAnswers") != JSON_NONE)
		return refuse(c, 400, "Invalid JSON payload received. Unknown name: Cannot find field.");
	if (mock_select(p, 0, SLICE("contents.*"), &(struct mock_filter){lacks_role, p}) != JSON_NONE)
		return refuse(c, 400, "Please use a valid role: user, model.");
	return true;
}

static bool check_gemini(struct mock_connection *c, struct json_parser *p, struct slice method)
{
	c->request.stream = is(method, "streamGenerateContent");
	if (c->request.stream && !is(c->head.query, "alt=sse"))
		return refuse(c, 400, "The simulator streams with alt=sse alone.");
	if (!mock_gemini_signs(&c->request) &&
		mock_find(p, 0, "contents.*.parts.*.functionCall|functionResponse.id") != JSON_NONE)
		return refuse(c, 400, "Invalid JSON payload received. Unknown name \"id\": Cannot find field.");
	if (mock_select(p, 0, SLICE("contents.*.parts.*.fileData"), &(struct mock_filter){lacks_type, p}) != JSON_NONE)
		return refuse(
			c, 400, "Unable to submit request because it has an empty mimeType parameter in fileData.");
	return check_gemini_members(c, p);
}

bool mock_vertex_read_model(struct mock_connection *c)
{
	struct json_parser *p = c->mock->json;
	struct place place = place_of(c->head.path);
	bool is_claude = is(place.publisher, "anthropic");

	if (!mock_take_model(c, c->request.path == MOCK_COUNT ? mock_string(p, 0, "model") : place.model))
		return false;
	if (!mock_model_is(&c->request, is_claude ? "claude-" : "gemini-|text-embedding-"))
		return refuse(c, 404, "Publisher Model `projects/p/locations/l/publishers/p/models/m` not found.");
	return is_claude ? check_claude(c, p, place.method) : check_gemini(c, p, place.method);
}

/* ---- embeddings ---- */

static bool predicts(const struct mock_connection *c)
{
	return is(place_of(c->head.path).method, "predict");
}

static bool batches(const struct mock_connection *c)
{
	return is(place_of(c->head.path).method, "batchEmbedContents");
}

static bool check_one_embed(struct mock_connection *c, const struct json_parser *p, json_ref request)
{
	struct mock_request *r = &c->request;
	json_ref texts = mock_find(p, request, predicts(c) ? "instances" : "content");
	json_ref size = mock_find(p, request, "parameters|embedContentConfig.outputDimensionality");
	int64_t dimensions = DIMENSIONS_DEFAULT;

	for (json_ref m = json_first(p, request); m != JSON_NONE; m = json_next(p, m))
		if (!is(json_key(p, m), predicts(c) ? "instances|parameters" : "content|embedContentConfig"))
			return refuse(c, 400, "Invalid JSON payload received. Unknown name: Cannot find field.");
	if (mock_find(p, texts, predicts(c) ? "*.content" : "parts.*.text") == JSON_NONE)
		return refuse(c, 400, "The text content is empty.");
	if (!predicts(c) && !mock_model_is(r, "gemini-"))
		return refuse(c, 400, "This model does not support embedContent.");
	if (size != JSON_NONE && (!json_integer(p, size, &dimensions) || dimensions < 1 || dimensions > DIMENSIONS_MAX))
		return refuse(c, 400, "outputDimensionality is out of range.");
	r->input_count = predicts(c) ? json_count(p, texts) : 1;
	if (r->input_count > (mock_model_is(r, "gemini-") ? 1 : INSTANCES_MAX))
		return refuse(c, 400, "Unable to submit request because it has too many instances.");
	r->content_hash = XXH3_64bits(json_raw(p, texts).data, json_raw(p, texts).size);
	r->prompt_tokens = (uint32_t)(json_raw(p, texts).size / r->input_count / BYTES_PER_TOKEN) + 1;
	r->dimensions = (uint32_t)dimensions;
	r->predicts = predicts(c);
	if (r->predicts && r->input_count > 1 && r->input_count * r->prompt_tokens > PREDICT_TOKENS_MAX)
		return refuse(c, 400, "Unable to submit request because the input token count is above 20000.");
	return true;
}

/* The limit of a batch is that of the Gemini API, since Vertex states none. */
static bool check_embed(struct mock_connection *c, const struct json_parser *p)
{
	json_ref requests = mock_find(p, 0, "requests");

	if (!batches(c))
		return check_one_embed(c, p, 0);
	if (!json_is(p, requests, JSON_ARRAY) || json_count(p, 0) != 1 || !json_count(p, requests) ||
		json_count(p, requests) > REQUESTS_MAX)
		return refuse(c, 400, "BatchEmbedContentsRequest.requests: at least 1 and at most 100 requests.");
	for (json_ref one = json_first(p, requests); one != JSON_NONE; one = json_next(p, one))
		if (!json_is(p, one, JSON_OBJECT))
			return refuse(c, 400, "Invalid value at 'requests'.");
		else if (!check_one_embed(c, p, one))
			return false;
	c->request.input_count = json_count(p, requests);
	return true;
}

static void write_batch(const struct mock_request *r, struct text *t)
{
	text_literal(t, "{\"embeddings\":[");
	for (uint32_t i = 0; i < r->input_count; i++) {
		text_string(t, i ? ",{\"values\":" : "{\"values\":");
		mock_vector_floats(t, r, i);
		text_char(t, '}');
	}
	text_literal(t, "],\"usageMetadata\":{\"promptTokenCount\":");
	text_u64(t, (uint64_t)r->prompt_tokens * r->input_count);
	text_literal(t, "}}");
}

static void write_vectors(struct mock_connection *c)
{
	const struct mock_request *r = &c->request;
	struct text t = mock_body_open(c, FRAME_BYTES * (r->input_count + 1) + mock_vectors_bytes(r));

	if (batches(c)) {
		write_batch(r, &t);
		mock_body_finish(c, 200, SLICE_NONE, &t);
		return;
	}
	text_string(&t, r->predicts ? "{\"predictions\":[" : "");
	for (uint32_t i = 0; i < r->input_count; i++) {
		text_string(&t, i ? "," : "");
		text_string(&t, r->predicts ? "{\"embeddings\":{\"values\":" : "{\"embedding\":{\"values\":");
		mock_vector_floats(&t, r, i);
		text_string(&t, r->predicts ? ",\"statistics\":{\"truncated\":false,\"token_count\":"
					    : "},\"usageMetadata\":{\"promptTokenCount\":");
		text_u64(&t, r->prompt_tokens);
		text_string(&t, r->predicts ? "}}}" : "}}");
	}
	text_string(&t, r->predicts ? "]}" : "");
	mock_body_finish(c, 200, SLICE_NONE, &t);
}

static void write_error(struct mock_connection *c, unsigned status, struct slice headers, struct slice message)
{
	mock_gemini.error(c, status, headers, message);
}

const struct mock_format mock_vertex_embed = {.check = check_embed, .error = write_error, .write = write_vectors};
