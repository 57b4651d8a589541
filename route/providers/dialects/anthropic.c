/* Anthropic's row of the table of dialects. */
#include "route/providers/dialects/anthropic.h"

#include "route/providers/dialects/upstream.h"

#define VERSION_DEFAULT SLICE("2023-06-01")

void anthropic_add_versions(const struct upstream_request *request, struct text *head)
{
	struct slice version = slice_of_string(request->provider->api_version);

	if (request->anthropic_version.size)
		version = request->anthropic_version;
	upstream_add_line(head, SLICE("anthropic-version"), version.size ? version : VERSION_DEFAULT);
	upstream_add_line(head, SLICE("anthropic-beta"), request->anthropic_beta);
}

static void authorize(const struct upstream_request *request, struct text *head)
{
	upstream_authorize_key(request, SLICE("x-api-key"), head);
	anthropic_add_versions(request, head);
}

void anthropic_read_error(const struct json_parser *p, struct provider_error *error)
{
	json_ref details = json_member(p, json_member(p, 0, SLICE("error")), SLICE("details"));

	openai_read_error(p, error); /* the same members, and one more around them */
	if (!error->code.data)
		error->code = chat_member_text(p, details, SLICE("error_code"));
}

static int read_request(
	const struct json_parser *p, enum api api, struct api_request *request, struct api_problem *problem)
{
	return api == API_COUNT_TOKENS ? anthropic_read_count(p, request, problem)
				       : anthropic_read_common(p, request, problem);
}

static struct slice error_type(unsigned status)
{
	static const struct status_word types[] = {{401, "authentication_error"}, {402, "billing_error"},
		{403, "permission_error"}, {404, "not_found_error"}, {413, "request_too_large"},
		{429, "rate_limit_error"}, {503, "overloaded_error"}, {504, "timeout_error"}, {0}};

	return status_word(types, status, status >= 500 ? "api_error" : "invalid_request_error");
}

/* {"type":"error","error":{...},"request_id":...}: the fields of the contract in Anthropic's envelope and with its
 * types. */
static void print_error(const struct api_error *error, struct slice request_id, struct text *json)
{
	struct api_error own = *error;

	own.type = error_type(error->status);
	text_literal(json, "{\"type\":\"error\",");
	api_error_print_member(&own, slice_of(NULL, 0), json);
	/* Claude Code takes a 401 with an id for the provider's, and then does not ask its user to sign in again. */
	if (request_id.size && (error->status != 401 || error->upstream.data))
		chat_write_text(json, SLICE("request_id"), request_id);
	text_char(json, '}');
}

const struct dialect dialect_anthropic = {
	MESSAGES_AT(""),
	.authorize = authorize,
	.read_request = read_request,
	.print_error = print_error,
	.error_event = {"event: error\ndata: ", 19},
	.end_event = {"event: message_stop\ndata: {\"type\":\"message_stop\"}\n\n", 51},
	.id_header = {"request-id: ", 12},
};

/* How many tokens a request of Messages has: what the provider itself says, where it can. */
const struct dialect dialect_anthropic_count = {
	COUNTS_AT(""),
	.authorize = authorize,
	.read_request = read_request,
	.print_error = print_error,
	.id_header = {"request-id: ", 12},
};
