/* See challenge.h. The client's own headers name the origin: they change nothing but the response to that client. */
#include "route/serve/request/challenge.h"

#include "route/serve/request/route.h"
#include "route/settings/text.h"

enum { ORIGIN_BYTES_MAX = 280, SCOPES_BYTES_MAX = 256 };

const struct issuer_settings *challenge_issuer(const struct caller_settings *callers)
{
	for (unsigned i = 0; i < callers->issuer_count; i++)
		if (callers->issuers[i].key_count)
			return &callers->issuers[i];
	return NULL;
}

void challenge_print_origin(const struct request *request, struct text *text)
{
	struct slice forwarded = request_header(request, SLICE("x-forwarded-proto"));
	bool https = request->http->over_tls || slice_equal_nocase(slice_cut(&forwarded, ','), SLICE("https"));

	text_append(text, https ? "https://" : "http://", request_header(request, SLICE("host")));
}

void challenge_print_public_origin(const struct request *request, struct text *text)
{
	struct slice url = slice_of_string(request->settings->for_people.public_url);

	if (url.data)
		text_add(text, slice_of(url.data, url.size - slice_ends_with(url, SLICE("/"))));
	else if (request->http && !request->gone)
		challenge_print_origin(request, text);
}

bool challenge_has_metadata(const struct request *request)
{
	LOCAL_TEXT(origin, ORIGIN_BYTES_MAX);
	struct url_parts url;

	if (!challenge_issuer(&request->settings->access.callers) || !check_name(request->argument))
		return false;
	challenge_print_origin(request, &origin);
	return !origin.full && url_split(text_slice(&origin), &url) && !url.path.size;
}

/* MCP clients ask for these scopes. The metadata has them too, so a list of more than 256 bytes is left out. */
static void print_scopes(const struct strings *scopes, struct text *headers)
{
	LOCAL_TEXT(words, SCOPES_BYTES_MAX);

	for (unsigned i = 0; i < scopes->count; i++)
		text_append(&words, i ? " " : "", scopes->list[i]);
	if (!words.size || words.full)
		return;
	text_append(headers, ", scope=\"", text_slice(&words), "\"");
}

void challenge_print(const struct request *request, struct text *headers)
{
	bool is_mcp =
		!request->gone && request->route && request->route->begin && request->route->subject == API_MCP_TOOL;

	text_literal(headers, "WWW-Authenticate: Bearer realm=\"tollgate\"");
	if (request->token_fault)
		text_literal(headers, ", error=\"invalid_token\"");
	if (is_mcp && challenge_has_metadata(request)) {
		text_literal(headers, ", resource_metadata=\"");
		challenge_print_origin(request, headers);
		text_literal(headers, CHALLENGE_METADATA_PATH);
		text_append(headers, request->argument, "\"");
		print_scopes(&challenge_issuer(&request->settings->access.callers)->mcp_scopes, headers);
	}
	text_literal(headers, "\r\n");
}
