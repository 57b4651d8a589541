/*
 * From a server's URL to the URL at which a caller consents: its 401, its metadata (RFC 9728), its issuer's (RFC 8414),
 * and a registration (RFC 7591). The fallbacks are those of MCP's official SDKs. See flow.h.
 */
#include "route/serve/accounts/flow.h"

#include "core/json_write.h"
#include "route/control/tenancy/keys.h"
#include "route/settings/webhook_rule.h"

enum { REDIRECTS_MAX = 5, VALUE_BYTES_MAX = 4096 };

/* ---- URLs ---- */

static struct url_parts split(const char *url)
{
	struct url_parts parts = {.host = SLICE(""), .path = SLICE("")};

	url_split(slice_of_string(url), &parts);
	return parts;
}

/* Without its query, and without a slash at its end. */
static struct slice path_of(const char *url)
{
	struct slice query = split(url).path, path = slice_cut(&query, '?');

	path.size -= slice_ends_with(path, SLICE("/"));
	return path;
}

/* The origin of `url`, followed by `first` and `second`. */
static const char *at_origin(struct flow *flow, const char *url, struct slice first, struct slice second)
{
	return token_exchange_print(&flow->exchange, "%.*s%.*s%.*s", (int)(strlen(url) - split(url).path.size), url,
		SLICE_ARGUMENTS(first), SLICE_ARGUMENTS(second));
}

static bool same_origin(const char *a, const char *b)
{
	const struct url_parts x = split(a), y = split(b);

	return x.https == y.https && x.port == y.port && slice_equal_nocase(x.host, y.host);
}

bool flow_is_own_host(const struct flow *flow, const struct url_parts *url)
{
	return slice_equal_nocase(url->host, split(flow->server->url).host);
}

const struct strings *flow_allowed(const struct flow *flow, const struct url_parts *url)
{
	return flow_is_own_host(flow, url) && !flow->server->upstream.guarded ? NULL : flow->allow;
}

/* Every URL that the server or its issuer names passes here. A name's addresses are checked when it is called. */
static const char *accept_url(struct flow *flow, const char *what, const char *url)
{
	struct token_exchange *exchange = &flow->exchange;
	struct url_parts parts;

	if (!url || strlen(url) > VALUE_BYTES_MAX || !check_url(slice_of_string(url))) {
		token_exchange_fail(exchange, "%s is missing or invalid (expected " EXPECTED_URL ")", what);
		return flow->server->url;
	}
	parts = split(url);
	if (split(flow->server->url).https && !parts.https)
		token_exchange_fail(exchange, "%s lacks https, which the server has", what);
	else if (flow_allowed(flow, &parts) && !webhook_url_is_allowed(flow->allow, url))
		token_exchange_fail(exchange, "the address of %s is private and not in private_networks.allow", what);
	return url;
}

/* ---- documents ---- */

static bool lists(struct flow *flow, json_ref document, const char *name, const char *word)
{
	const struct json_parser *json = flow->exchange.json;
	json_ref list = token_exchange_child(&flow->exchange, document, name);

	for (json_ref at = json_is(json, list, JSON_ARRAY) ? json_first(json, list) : JSON_NONE; at != JSON_NONE;
		at = json_next(json, at))
		if (json_is(json, at, JSON_STRING) && slice_equal(json_string(json, at), slice_of_string(word)))
			return true;
	return false;
}

/* At most `count` strings of a list, with spaces between them. NULL: there is none. */
static const char *join(struct flow *flow, json_ref document, const char *name, unsigned count)
{
	const struct json_parser *json = flow->exchange.json;
	json_ref list = token_exchange_child(&flow->exchange, document, name);
	struct text words = token_exchange_text(&flow->exchange, VALUE_BYTES_MAX);

	for (json_ref at = json_is(json, list, JSON_ARRAY) ? json_first(json, list) : JSON_NONE;
		json_is(json, at, JSON_STRING) && count--; at = json_next(json, at)) {
		text_string(&words, words.size ? " " : "");
		text_add(&words, json_string(json, at));
	}
	if (words.full)
		token_exchange_fail(&flow->exchange, "%s has more than %d bytes", name, VALUE_BYTES_MAX);
	return words.size ? words.data : NULL;
}

static void ask_document(struct flow *flow, const char *url)
{
	token_exchange_ask(&flow->exchange, flow->peer, "GET", accept_url(flow, flow->peer, url), NULL);
	token_exchange_header(&flow->exchange, "Accept", "application/json");
}

static bool read_document(struct flow *flow, const struct http_head *head, struct slice body)
{
	struct token_exchange *exchange = &flow->exchange;
	const char *location = token_exchange_copy(exchange, http_header(head, SLICE("location")));

	if (location[0] == '/')
		location = at_origin(flow, *flow->next_url, slice_of_string(location), SLICE(""));
	if (head->status >= 500)
		token_exchange_refused(exchange, head->status, body);
	else if (head->status == 200 && token_exchange_try_parse(exchange, body) &&
		 json_is(exchange->json, 0, JSON_OBJECT))
		flow->take(flow, 0);
	else if (head->status / 100 == 3 && same_origin(location, *flow->next_url) && flow->redirects++ < REDIRECTS_MAX)
		ask_document(flow, location);
	else if (*++flow->next_url)
		ask_document(flow, *flow->next_url);
	else
		flow->take(flow, JSON_NONE);
	return true;
}

/* Asks flow->urls one after the other. */
static void find_document(struct flow *flow, const char *peer, void (*take)(struct flow *flow, json_ref document))
{
	flow->peer = peer;
	flow->take = take;
	flow->intercept = read_document;
	flow->next_url = flow->urls;
	ask_document(flow, flow->urls[0]);
}

/* ---- the steps, from the last to the first ---- */

static void add_parameter(struct flow *flow, const char *name, const char *value)
{
	if (value)
		flow->authorize_url = token_exchange_print(&flow->exchange, "%s%c%s=%s", flow->authorize_url,
			strchr(flow->authorize_url, '?') ? '&' : '?', name,
			token_exchange_encode(&flow->exchange, value));
}

static void finish(struct flow *flow)
{
	const char *const *fields = flow->account.fields;
	uint8_t challenge[SECRET_HASH_BYTES];

	if (!secret_hash(slice_of_string(fields[FIELD_VERIFIER]), challenge))
		token_exchange_fail(&flow->exchange, "out of memory");
	add_parameter(flow, "response_type", "code");
	add_parameter(flow, "client_id", fields[FIELD_CLIENT_ID]);
	add_parameter(flow, "redirect_uri", fields[FIELD_REDIRECT_URI]);
	add_parameter(flow, "state", fields[FIELD_STATE]);
	add_parameter(
		flow, "code_challenge", token_exchange_base64(&flow->exchange, secret_hash_slice(challenge), true));
	add_parameter(flow, "code_challenge_method", "S256");
	add_parameter(flow, "resource", fields[FIELD_RESOURCE]);
	add_parameter(flow, "scope", flow->scope);
	add_parameter(flow, "prompt", flow->scope && strstr(flow->scope, "offline_access") ? "consent" : NULL);
	token_exchange_finish(&flow->exchange);
}

static void read_registration(struct token_exchange *exchange, struct slice body)
{
	struct flow *flow = flow_of(exchange);
	const char **fields = flow->account.fields, *method;

	if (!token_exchange_parse(exchange, "the response of the registration endpoint", body))
		return;
	fields[FIELD_CLIENT_ID] = token_exchange_required(
		exchange, "client_id", slice_of_string(token_exchange_member(exchange, 0, "client_id")));
	fields[FIELD_CLIENT_SECRET] = token_exchange_member(exchange, 0, "client_secret");
	method = token_exchange_member(exchange, 0, "token_endpoint_auth_method");
	if (method && check_name(slice_of_string(method)))
		fields[FIELD_AUTH_METHOD] = method;
	if (account_has(&flow->account, FIELD_AUTH_METHOD, "none"))
		fields[FIELD_CLIENT_SECRET] = NULL;
	if (strlen(fields[FIELD_CLIENT_ID]) + slice_of_string(fields[FIELD_CLIENT_SECRET]).size > 2 * VALUE_BYTES_MAX)
		token_exchange_fail(exchange, "the registration has more than %d bytes", 2 * VALUE_BYTES_MAX);
	flow->has_registered = true;
	finish(flow);
}

static void ask_to_register(struct flow *flow, const char *url)
{
	struct text *json = &flow->exchange.request.body;

	flow->intercept = NULL;
	token_exchange_ask(&flow->exchange, "the registration endpoint", "POST",
		accept_url(flow, "the issuer's registration_endpoint", url), read_registration);
	token_exchange_header(&flow->exchange, "Content-Type", "application/json");
	text_literal(json, "{\"client_name\":\"tollgate\",\"grant_types\":[\"authorization_code\",\"refresh_token\"],"
			   "\"response_types\":[\"code\"]");
	json_put_string(json, "token_endpoint_auth_method", flow->account.fields[FIELD_AUTH_METHOD]);
	if (flow->scope)
		json_put_string(json, "scope", flow->scope);
	json_put_array(json, "redirect_uris");
	json_put_string(json, NULL, flow->account.fields[FIELD_REDIRECT_URI]);
	text_literal(json, "]}");
}

/* A registered client needs no secret: PKCE protects its codes, and a secret may expire before its tokens. */
static const char *choose_auth_method(struct flow *flow, json_ref document)
{
	static const char name[] = "token_endpoint_auth_methods_supported";

	if (!flow->exchange.credential->identity.client_id &&
		(document == JSON_NONE || lists(flow, document, name, "none")))
		return "none";
	return lists(flow, document, name, "client_secret_post") && !lists(flow, document, name, "client_secret_basic")
		       ? "client_secret_post"
		       : "client_secret_basic";
}

/* A server from before there was metadata has its endpoints at fixed paths. */
static const char *endpoint(struct flow *flow, json_ref document, const char *name, struct slice path)
{
	return document == JSON_NONE ? at_origin(flow, flow->account.fields[FIELD_ISSUER], path, SLICE(""))
				     : token_exchange_member(&flow->exchange, document, name);
}

static void find_client(struct flow *flow, json_ref document)
{
	const char *url = endpoint(flow, document, "registration_endpoint", SLICE("/register"));
	const struct account_value *earlier = &flow->registration;
	const char **fields = flow->account.fields;

	fields[FIELD_AUTH_METHOD] = choose_auth_method(flow, document);
	fields[FIELD_CLIENT_ID] = flow->exchange.credential->identity.client_id;
	if (!fields[FIELD_CLIENT_ID] && account_has(earlier, FIELD_ISSUER, fields[FIELD_ISSUER]) &&
		account_has(earlier, FIELD_TOKEN_URL, fields[FIELD_TOKEN_URL]) &&
		account_has(earlier, FIELD_REDIRECT_URI, fields[FIELD_REDIRECT_URI]))
		for (unsigned i = FIELD_CLIENT_ID; i <= FIELD_AUTH_METHOD; i++)
			fields[i] = earlier->fields[i];
	if (fields[FIELD_CLIENT_ID])
		finish(flow);
	else if (url)
		ask_to_register(flow, url);
	else
		token_exchange_fail(&flow->exchange, "the issuer registers no clients (expected identity.client_id)");
}

static void take_issuer(struct flow *flow, json_ref document)
{
	static const char methods[] = "code_challenge_methods_supported";
	struct token_exchange *exchange = &flow->exchange;
	const char **fields = flow->account.fields, *name = token_exchange_member(exchange, document, "issuer");
	json_ref sends_iss = token_exchange_child(exchange, document, "authorization_response_iss_parameter_supported");

	if (name && same_origin(name, fields[FIELD_ISSUER]) &&
		slice_equal(path_of(name), path_of(fields[FIELD_ISSUER])))
		fields[FIELD_ISSUER] = accept_url(flow, "the issuer", name);
	else if (document != JSON_NONE)
		token_exchange_fail(exchange, "the issuer's metadata names another issuer than the server does");
	if (token_exchange_child(exchange, document, methods) != JSON_NONE && !lists(flow, document, methods, "S256"))
		token_exchange_fail(exchange, "the issuer lacks PKCE with S256");
	fields[FIELD_SENDS_ISS] = json_is(exchange->json, sends_iss, JSON_TRUE) ? "true" : NULL;
	fields[FIELD_TOKEN_URL] = accept_url(
		flow, "the issuer's token_endpoint", endpoint(flow, document, "token_endpoint", SLICE("/token")));
	flow->authorize_url = accept_url(flow, "the issuer's authorization_endpoint",
		endpoint(flow, document, "authorization_endpoint", SLICE("/authorize")));
	if (exchange->credential->identity.scope)
		flow->scope = exchange->credential->identity.scope;
	else if (flow->scope && !strstr(flow->scope, "offline_access") &&
		 lists(flow, document, "scopes_supported", "offline_access"))
		flow->scope = token_exchange_print(exchange, "%s offline_access", flow->scope);
	find_client(flow, document);
}

/* Otherwise a server could ask for the tokens of another. */
static bool covers(const char *resource, const char *url)
{
	const struct slice whole = path_of(resource), part = path_of(url);

	return same_origin(resource, url) && slice_starts_with(part, whole) &&
	       (part.size == whole.size || part.data[whole.size] == '/');
}

static void take_resource(struct flow *flow, json_ref document)
{
	const struct slice oauth = SLICE("/.well-known/oauth-authorization-server"),
			   oidc = SLICE("/.well-known/openid-configuration");
	const char *url = flow->server->url, *resource = token_exchange_member(&flow->exchange, document, "resource");
	const char *issuer = join(flow, document, "authorization_servers", 1);
	struct slice query = split(url).path;

	if (resource && !covers(accept_url(flow, "the server's resource", resource), url))
		token_exchange_fail(&flow->exchange, "the server's metadata describes another resource than its url");
	issuer = accept_url(flow, "the issuer", issuer ? issuer : at_origin(flow, url, SLICE(""), SLICE("")));
	flow->account.fields[FIELD_RESOURCE] =
		resource ? resource : at_origin(flow, url, slice_cut(&query, '?'), SLICE(""));
	flow->account.fields[FIELD_ISSUER] = issuer;
	if (!flow->scope && !flow->exchange.credential->identity.scope)
		flow->scope = join(flow, document, "scopes_supported", UINT32_MAX);
	flow->urls[0] = at_origin(flow, issuer, oauth, path_of(issuer));
	flow->urls[1] = at_origin(flow, issuer, oidc, path_of(issuer));
	flow->urls[2] = path_of(issuer).size ? at_origin(flow, issuer, path_of(issuer), oidc) : NULL;
	find_document(flow, "the issuer's metadata", take_issuer);
}

/* A parameter of any WWW-Authenticate header, with quotes or without. NULL: there is none. */
static const char *challenge_parameter(struct flow *flow, const struct http_head *head, struct slice start)
{
	for (unsigned i = 0; i < head->header_count; i++) {
		struct slice rest = head->headers[i].value;
		bool is_quoted = false;

		if (!slice_equal_nocase(head->headers[i].name, SLICE("www-authenticate")))
			continue;
		for (char last = '\0'; rest.size; last = rest.data[0], rest = slice_after(rest, 1)) {
			is_quoted ^= last == '"';
			if (is_quoted || (last != ' ' && last != ',') || !slice_starts_with(rest, start))
				continue;
			char *value = token_exchange_copy(&flow->exchange, slice_after(rest, start.size));

			is_quoted = value[0] == '"';
			value += is_quoted;
			value[strcspn(value, is_quoted ? "\"" : ", ")] = '\0';
			return *value ? value : NULL;
		}
	}
	return NULL;
}

static bool read_challenge(struct flow *flow, const struct http_head *head, struct slice body)
{
	const struct slice known = SLICE("/.well-known/oauth-protected-resource");
	const char *url = flow->server->url, **next = flow->urls;

	(void)body;
	flow->scope = challenge_parameter(flow, head, SLICE("scope="));
	*next = challenge_parameter(flow, head, SLICE("resource_metadata="));
	next += *next != NULL;
	if (path_of(url).size)
		*next++ = at_origin(flow, url, known, path_of(url));
	*next = at_origin(flow, url, known, SLICE(""));
	find_document(flow, "the server's metadata", take_resource);
	return true;
}

/* A ping opens no session at a server that lets it in. */
void flow_discover(struct flow *flow)
{
	const struct upstream_settings *upstream = &flow->server->upstream;
	struct token_exchange *exchange = &flow->exchange;

	flow->intercept = read_challenge;
	token_exchange_ask(exchange, "the server", "POST", flow->server->url, NULL);
	token_exchange_header(exchange, "Accept", "application/json, text/event-stream");
	token_exchange_header(exchange, "Content-Type", "application/json");
	for (unsigned i = 0; i < upstream->header_count; i++)
		if (upstream->headers[i].value[0])
			token_exchange_header(exchange, upstream->headers[i].name, upstream->headers[i].value);
	text_literal(&exchange->request.body, "{\"jsonrpc\":\"2.0\",\"id\":0,\"method\":\"ping\"}");
}
