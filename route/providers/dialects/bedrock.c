/* The rows of AWS's services. Paths and the places of API keys are those of the SDKs. */
#include "route/providers/dialects/bedrock.h"

#include "proto/llm/bedrock/sigv4.h"
#include "proto/llm/responses/responses.h"
#include "route/providers/dialects/anthropic.h"
#include "route/providers/dialects/upstream.h"

#include <assert.h>

/* ---- signing ---- */

/* What stands between two marks in the head so far, which upstream_head() began. */
static struct slice between(const struct text *head, struct slice before, struct slice behind)
{
	struct slice rest = text_slice(head);
	const char *at = memmem(rest.data, rest.size, before.data, before.size), *end;

	assert(at);
	rest = slice_after(rest, (size_t)(at - rest.data) + before.size);
	end = memmem(rest.data, rest.size, behind.data, behind.size);
	assert(end);
	return slice_of(rest.data, (size_t)(end - rest.data));
}

/* Signs what is written so far, and what a proxy leaves as it is of the rest. */
static int sign(const struct upstream_request *request, struct slice service, struct text *head)
{
	const struct credential_settings *own = request->credential;
	const char *region = own->region ? own->region : request->provider->aws_region;
	struct sigv4_credentials credentials = {.access_key_id = slice_of_string(own->access_key_id),
		.secret_access_key = slice_of_string(own->secret_access_key),
		.region = region ? slice_of_string(region) : SLICE("us-east-1"),
		.service = service};
	char time[SIGV4_TIME_BYTES], hash[SIGV4_HEX_BYTES];
	enum { HASH = 2, TOKEN = 4 };
	const struct sigv4_header headers[] = {
		{SLICE("content-type"), SLICE("application/json")},
		{SLICE("host"), between(head, SLICE("\r\nHost: "), SLICE("\r\n"))},
		{SLICE("x-amz-content-sha256"), slice_of(hash, sizeof(hash))},
		{SLICE("x-amz-date"), slice_of(time, sizeof(time))},
		{SLICE("x-amz-security-token"), slice_of_string(own->session_token)},
	};
	struct sigv4_request signed_request = {.method = SLICE("POST"),
		.path = between(head, SLICE("POST "), SLICE(" HTTP/1.1\r\n")),
		.headers = headers,
		.header_count = own->session_token ? TOKEN + 1 : TOKEN,
		.time = slice_of(time, sizeof(time)),
		.body_hash = slice_of(hash, sizeof(hash))};
	int err = sigv4_hash(request->body, request->body_count, hash);

	if (err)
		return err;
	sigv4_time(request->wall_ns, time);
	for (unsigned i = HASH; i < signed_request.header_count; i++)
		upstream_add_line(head, headers[i].name, headers[i].value);
	text_literal(head, "Authorization: ");
	err = sigv4_authorization(&signed_request, &credentials, head);
	text_literal(head, "\r\n");
	return err;
}

/* False: the credential has no AWS keys. */
static bool add_signature(const struct upstream_request *request, struct slice service, struct text *head)
{
	if (!request->credential || !request->credential->access_key_id)
		return false;
	if (!head->full && sign(request, service, head) < 0)
		head->full = true; /* what is not signed is not sent */
	return true;
}

/* ---- Converse: the model is one segment of the path, and streams are AWS's own ---- */

static void write_path(const struct upstream_request *request, struct text *head)
{
	text_literal(head, "/model/");
	upstream_add_segment(head, request->model);
	if (request->api == API_EMBEDDINGS)
		text_literal(head, "/invoke");
	else
		text_string(head, request->stream ? "/converse-stream" : "/converse");
}

/* The body of such a call is its model's own: Cohere's, or Amazon's. */
static const struct embeddings_dialect *embeddings_of(struct slice model)
{
	return slice_contains(model, SLICE("cohere.")) ? &embeddings_bedrock_cohere : &embeddings_titan;
}

static void authorize(const struct upstream_request *request, struct text *head)
{
	if (!add_signature(request, SLICE("bedrock"), head))
		dialect_authorize_bearer(request, head);
}

/* {"message":...}, of some services {"Message":...}; its kind is in a header, of some in "__type" behind a "#". */
static void read_error(const struct json_parser *p, struct provider_error *error)
{
	const char *hash;

	*error = (struct provider_error){0};
	if (json_type(p, 0) != JSON_OBJECT)
		return;
	error->raw = json_raw(p, 0);
	error->message = chat_member_text(p, 0, SLICE("message"));
	if (!error->message.data)
		error->message = chat_member_text(p, 0, SLICE("Message"));
	if (slice_contains(error->message, SLICE("too long")))
		error->code = SLICE("context_length_exceeded");
	error->type = chat_member_text(p, 0, SLICE("__type"));
	hash = error->type.size ? memchr(error->type.data, '#', error->type.size) : NULL;
	if (hash)
		error->type = slice_after(error->type, (size_t)(hash - error->type.data) + 1);
}

/* A quota is told as a bad request, a model that still loads as a rate limit. */
static const struct dialect_error errors[] = {
	{400, "ServiceQuotaExceededException", NULL, 429, 0},
	{404, NULL, "use case details have not been submitted", 403, 0},
	{429, "ModelNotReadyException", NULL, 503, 0},
	{400, "ExpiredTokenException", NULL, 401, 0},
	{400, "UnrecognizedClientException", NULL, 401, 0},
	{403, "ExpiredTokenException", NULL, 401, 0},
	{403, "UnrecognizedClientException", NULL, 401, 0},
	{0},
};

const struct dialect dialect_bedrock = {
	.name = "bedrock",
	.chat = &chat_bedrock,
	.embeddings_of = embeddings_of,
	.for_messages = &dialect_bedrock_invoke,
	.paths = {[API_CHAT_COMPLETIONS] = "/model/", [API_EMBEDDINGS] = "/model/"},
	.write_path = write_path,
	.authorize = authorize,
	.errors = errors,
	.error_type_header = {"x-amzn-errortype", 16},
	.read_error = read_error,
	.event_stream = true,
};

/* ---- InvokeModel: Claude's Messages, with the signature, the errors and the frames of Converse ---- */

static void write_invoke_path(const struct upstream_request *request, struct text *head)
{
	text_literal(head, "/model/");
	upstream_add_segment(head, request->model);
	text_string(head, request->stream ? "/invoke-with-response-stream" : "/invoke");
}

const struct dialect dialect_bedrock_invoke = {
	.name = "bedrock",
	DIALECT_READS_MESSAGES,
	.paths = {[API_CHAT_COMPLETIONS] = "/model/"},
	.write_path = write_invoke_path,
	.authorize = authorize,
	.edit_request = anthropic_edit_request,
	.errors = errors,
	.error_type_header = {"x-amzn-errortype", 16},
	.read_error = read_error,
	.event_stream = true,
};

/* ---- the vendors' own APIs ---- */

/*
 * Requests are signed for the service bedrock-mantle or aws-external-anthropic. An `api_key` goes in Authorization at
 * Mantle, and in x-api-key at Claude Platform on AWS.
 */
static void authorize_mantle(const struct upstream_request *request, struct text *head)
{
	if (!add_signature(request, SLICE("bedrock-mantle"), head))
		dialect_authorize_bearer(request, head);
	if (request->dialect->chat == &chat_anthropic)
		anthropic_add_versions(request, head);
}

static void authorize_platform(const struct upstream_request *request, struct text *head)
{
	if (!add_signature(request, SLICE("aws-external-anthropic"), head))
		upstream_authorize_key(request, SLICE("x-api-key"), head);
	anthropic_add_versions(request, head);
}

const struct dialect dialect_mantle_responses = {
	.name = "responses",
	DIALECT_SPEAKS_RESPONSES,
	.paths = {[API_CHAT_COMPLETIONS] = "/openai/v1/responses", [API_COMPACT] = "/openai/v1/responses/compact"},
	.authorize = authorize_mantle,
	.lacks = CHAT_WEB_SEARCH,
	.refuses_agent_messages = true,
};

const struct dialect dialect_mantle_chats = {.name = "openai", DIALECT_SPEAKS_OPENAI, .errors = dialect_errors_openai,
	.paths = {[API_CHAT_COMPLETIONS] = "/v1/chat/completions"}, .authorize = authorize_mantle};
const struct dialect dialect_mantle_claude = {
	MESSAGES_AT("/anthropic/v1"), .authorize = authorize_mantle, .lacks = CHAT_WEB_SEARCH};
const struct dialect dialect_mantle_claude_count = {COUNTS_AT("/anthropic/v1"), .authorize = authorize_mantle};
const struct dialect dialect_aws_claude = {MESSAGES_AT(""), .authorize = authorize_platform};
const struct dialect dialect_aws_claude_count = {COUNTS_AT(""), .authorize = authorize_platform};
