/* Tells clients where they get a token: the dashboard, and MCP clients (RFC 9728). Nothing here is secret. */
#include "route/serve/local/sign_in.h"

#include "core/json_write.h"
#include "route/oidc/issuer.h"
#include "route/serve/local/pages.h"
#include "route/serve/request/challenge.h"
#include "route/serve/request/redeem.h"
#include "route/settings/text.h"

void sign_in_print_origins(const struct caller_settings *callers, struct text *text)
{
	for (unsigned i = 0; i < callers->issuer_count; i++) {
		struct discovery discovery;
		struct url_parts url;

		issuer_discovery(callers->issuers[i].state, &discovery);
		if (!callers->issuers[i].client_id || callers->issuers[i].client_secret ||
			!url_split(slice_of_string(discovery.token), &url))
			continue;
		text_string(text, url.https ? " https://" : " http://");
		url_add_authority(&url, text);
	}
}

static void print_issuer(const struct issuer_settings *issuer, struct text *json)
{
	struct discovery discovery;

	issuer_discovery(issuer->state, &discovery);
	json_put_object(json, NULL);
	json_put_string(json, "issuer", issuer->url);
	json_put_string(json, "client_id", issuer->client_id);
	json_put_bool(json, "has_client_secret", issuer->client_secret != NULL);
	json_put_strings(json, "audience", issuer->audiences.list, issuer->audiences.count);
	json_put_strings(json, "scopes", issuer->scopes.list, issuer->scopes.count);
	json_put_nonempty(json, "authorization_endpoint", discovery.authorization);
	json_put_nonempty(json, "token_endpoint", discovery.token);
	json_put_nonempty(json, "end_session_endpoint", discovery.end_session);
	json_put_object(json, "parameters");
	for (unsigned i = 0; i < issuer->parameter_count; i++)
		text_json(json_put_key(json, slice_of_string(issuer->parameters[i].name)),
			slice_of_string(issuer->parameters[i].value));
	text_literal(json, "}}");
}

static void print_issuers(const struct request *request, struct text *json)
{
	const struct caller_settings *callers = &request->settings->access.callers;

	text_literal(json, "{\"data\":[");
	for (unsigned i = 0; i < callers->issuer_count; i++)
		if (callers->issuers[i].client_id)
			print_issuer(&callers->issuers[i], json);
	text_literal(json, "]}\n");
}

/* The document is served for any project id, so that nobody learns which projects exist. */
static void print_resource(const struct request *request, struct text *json)
{
	const struct caller_settings *callers = &request->settings->access.callers;
	const struct issuer_settings *first = challenge_issuer(callers);

	text_literal(json, "{\"resource\":\"");
	challenge_print_origin(request, json);
	text_append(json, "/mcp/", request->argument, "\"");
	json_put_array(json, "authorization_servers");
	for (unsigned i = 0; i < callers->issuer_count; i++)
		if (callers->issuers[i].key_count)
			json_put_string(json, NULL, callers->issuers[i].url);
	text_char(json, ']');
	if (first->mcp_scopes.count)
		json_put_strings(json, "scopes_supported", first->mcp_scopes.list, first->mcp_scopes.count);
	text_literal(json, ",\"bearer_methods_supported\":[\"header\"]}\n");
}

/* Any id is described, so that a caller without a key does not learn which projects exist. */
static void page_resource(struct request *request)
{
	if (challenge_has_metadata(request))
		request_answer_printed(request, MEDIA_JSON, print_resource);
	else
		page_refuse(request, 404, SLICE("issuer_not_found"),
			SLICE("No issuer's tokens are accepted at this path. Send a virtual key."), SLICE_NONE);
}

const struct route page_sign_in_routes[] = {
	{HTTP_GET, SLICE_INIT("/admin/issuers"), ACCESS_OPEN, .handle = page_print, .print = print_issuers},
	{HTTP_POST, SLICE_INIT("/admin/issuers/token"), ACCESS_OPEN, .body_bytes_max = REDEEM_BODY_BYTES_MAX,
		.handle = redeem_grant},
	{HTTP_GET, SLICE_INIT(CHALLENGE_METADATA_PATH "*"), ACCESS_OPEN, .handle = page_resource},
	{0},
};
