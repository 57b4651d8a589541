/*
 * From a server's URL to the URL at which a caller consents: its 401, its metadata (RFC 9728), its issuer's (RFC 8414),
 * and a registration (RFC 7591). The fallbacks are those of MCP's official SDKs. See flow.h.
 *
 * The scope is identity.scope, or that of the server's 401, or its scopes_supported. If the server's URL has https,
 * every URL that discovery finds must have it too. The metadata is read at identity.issuer if the server announces that
 * issuer or one of the same origin, and otherwise where the server says.
 */
#include "route/serve/accounts/flow.h"

#include "core/json_write.h"
#include "route/control/tenancy/keys.h"
#include "route/settings/webhook_rule.h"

enum { REDIRECTS_MAX = 5, VALUE_BYTES_MAX = ACCOUNT_VALUE_BYTES_MAX };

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

static bool same_issuer(const char *a, const char *b)
{
	return same_origin(a, b) && slice_equal(path_of(a), path_of(b));
}

/* Entra ID's metadata for all tenants has a placeholder in its `issuer`, which stands for one segment. */
static bool fits_tenants(const char *name, const char *url)
{
	const char *hole = name ? strstr(name, "/{tenantid}/") : NULL, *rest;

	if (!hole || strncmp(name, url, (size_t)(hole - name) + 1) != 0)
		return false;
	rest = strchr(url + (hole - name) + 1, '/');
	return rest && strcmp(rest, strchr(hole + 1, '/')) == 0;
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
		text_append(&words, words.size ? " " : "", json_string(json, at));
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
	if (value && value[0])
		flow->authorize_url = token_exchange_print(&flow->exchange, "%s%c%s=%s", flow->authorize_url,
			strchr(flow->authorize_url, '?') ? '&' : '?', name,
			token_exchange_encode(&flow->exchange, value));
}

/* OpenID Connect gives a refresh token only after it has asked, and Google only for `access_type` besides. */
static void add_more_parameters(struct flow *flow)
{
	const struct identity_settings *identity = &flow->exchange.credential->identity;
	const char *scope = flow->scope ? flow->scope : "";
	bool is_google = same_origin(flow->authorize_url, "https://accounts.google.com") ||
			 strstr(scope, "https://www.googleapis.com/auth/");
	bool has_access_type = false, has_prompt = false;

	for (unsigned i = 0; i < identity->parameter_count; i++) {
		add_parameter(flow, identity->parameters[i].name, identity->parameters[i].value);
		has_access_type |= strcmp(identity->parameters[i].name, "access_type") == 0;
		has_prompt |= strcmp(identity->parameters[i].name, "prompt") == 0;
	}
	if (is_google && !has_access_type)
		add_parameter(flow, "access_type", "offline");
	if ((is_google || strstr(scope, "offline_access")) && !has_prompt)
		add_parameter(flow, "prompt", "consent");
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
	add_more_parameters(flow);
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

/* An OpenID issuer lets only a native application have a redirect URI on loopback. */
void account_print_client(struct text *json, const char *redirect_uri, const char *auth_method)
{
	text_literal(json, "\"client_name\":\"tollgate\",\"grant_types\":[\"authorization_code\",\"refresh_token\"],"
			   "\"response_types\":[\"code\"]");
	json_put_string(
		json, "application_type", token_exchange_is_loopback(split(redirect_uri).host) ? "native" : "web");
	json_put_string(json, "token_endpoint_auth_method", auth_method);
	json_put_array(json, "redirect_uris");
	json_put_string(json, NULL, redirect_uri);
	text_char(json, ']');
}

static void ask_to_register(struct flow *flow, const char *url)
{
	struct text *json = &flow->exchange.request.body;

	flow->intercept = NULL;
	token_exchange_ask(&flow->exchange, "the registration endpoint", "POST",
		accept_url(flow, "the issuer's registration_endpoint", url), read_registration);
	token_exchange_header(&flow->exchange, "Content-Type", "application/json");
	text_char(json, '{');
	account_print_client(json, flow->account.fields[FIELD_REDIRECT_URI], flow->account.fields[FIELD_AUTH_METHOD]);
	if (flow->scope)
		json_put_string(json, "scope", flow->scope);
	text_char(json, '}');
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

/* An issuer may keep a client to the scope that it has registered. */
static bool fits_registration(struct flow *flow)
{
	const struct account_value *earlier = &flow->registration;
	const char *const *fields = flow->account.fields;
	struct text scope = token_exchange_text(&flow->exchange, VALUE_BYTES_MAX);

	account_add_scope(&scope, slice_of_string(earlier->fields[FIELD_SCOPE]));
	return account_has(earlier, FIELD_ISSUER, fields[FIELD_ISSUER]) &&
	       account_has(earlier, FIELD_TOKEN_URL, fields[FIELD_TOKEN_URL]) &&
	       account_has(earlier, FIELD_REDIRECT_URI, fields[FIELD_REDIRECT_URI]) &&
	       !account_add_scope(&scope, slice_of_string(flow->scope));
}

/*
 * An issuer cannot fetch the document of a gateway in a private network, and tells only the browser. So a server
 * registers after a link that was left unused, and from then on. Only an issuer without https may take one without.
 */
static bool uses_client_document(struct flow *flow, json_ref document, bool can_register)
{
	struct token_exchange *exchange = &flow->exchange;
	const char *const *fields = flow->account.fields;
	bool has_registered = flow->registration.fields[FIELD_REDIRECT_URI] &&
			      account_has(&flow->registration, FIELD_ISSUER, fields[FIELD_ISSUER]);

	if (!json_is(exchange->json, token_exchange_child(exchange, document, "client_id_metadata_document_supported"),
		    JSON_TRUE))
		return false;
	if (!split(fields[FIELD_REDIRECT_URI]).https)
		return !can_register && !split(fields[FIELD_ISSUER]).https;
	return !can_register || !(has_registered || flow->has_unused_link);
}

static void find_client(struct flow *flow, json_ref document)
{
	const char *url = endpoint(flow, document, "registration_endpoint", SLICE("/register"));
	const char **fields = flow->account.fields;

	fields[FIELD_AUTH_METHOD] = choose_auth_method(flow, document);
	if (flow->exchange.credential->identity.client_id) {
		fields[FIELD_CLIENT_ID] = flow->exchange.credential->identity.client_id;
	} else if (flow->may_reuse && fits_registration(flow)) {
		for (unsigned i = FIELD_CLIENT_ID; i <= FIELD_AUTH_METHOD; i++)
			fields[i] = flow->registration.fields[i];
	} else if (uses_client_document(flow, document, url)) {
		fields[FIELD_CLIENT_ID] = at_origin(flow, fields[FIELD_REDIRECT_URI], SLICE(ACCOUNT_SERVERS_PATH),
			slice_of_string(token_exchange_print(
				&flow->exchange, "%s" ACCOUNT_OWN_DOCUMENT, fields[FIELD_SERVER])));
	}
	if (fields[FIELD_CLIENT_ID])
		finish(flow);
	else if (url)
		ask_to_register(flow, url);
	else
		token_exchange_fail(&flow->exchange, "the issuer registers no clients (expected identity.client_id)");
}

/* A configured secret stays with the origin that it first went to, unless the issuer of the settings names another. */
static void bind_secret(struct flow *flow, bool is_vouched_for)
{
	const struct identity_settings *identity = &flow->exchange.credential->identity;
	const struct account_value *first = &flow->registration;
	bool is_bound = account_has(first, FIELD_CLIENT_ID, identity->client_id) &&
			account_has(first, FIELD_SERVER_URL, flow->server->url);

	if (!identity->client_secret ||
		(is_bound && same_origin(first->fields[FIELD_TOKEN_URL], flow->account.fields[FIELD_TOKEN_URL])))
		return;
	if (is_bound && !is_vouched_for)
		token_exchange_fail(&flow->exchange,
			"the server would send client_secret to another host than before (expected that "
			"host's issuer in identity.issuer)");
	flow->has_registered = true;
}

/*
 * Any metadata can claim the name in identity.issuer. It is believed if it lies at that issuer, or its token endpoint
 * does. Only then may it get a secret that was bound to another host.
 */
static void check_issuer(struct flow *flow, const char *name)
{
	const struct identity_settings *identity = &flow->exchange.credential->identity;
	const char **fields = flow->account.fields,
		   *wanted = identity->issuer ? identity->issuer : fields[FIELD_ISSUER];
	bool is_believed = same_issuer(wanted, fields[FIELD_ISSUER]) || same_origin(wanted, fields[FIELD_TOKEN_URL]);

	if (!name || !same_issuer(name, wanted))
		token_exchange_fail(&flow->exchange, "the issuer's metadata names another issuer than %s",
			identity->issuer ? "identity.issuer"
					 : "the server does (expected its name in identity.issuer)");
	else
		fields[FIELD_ISSUER] = accept_url(flow, "the issuer", name);
	bind_secret(flow, identity->issuer && is_believed);
}

/* A scope in the settings is also a limit. */
static const char *choose_scope(struct flow *flow, json_ref document)
{
	struct text scope = token_exchange_text(&flow->exchange, VALUE_BYTES_MAX);

	if (flow->exchange.credential->identity.scope)
		return flow->exchange.credential->identity.scope;
	account_add_scope(&scope, slice_of_string(flow->scope));
	for (size_t i = 0; i < countof(flow->more_scope); i++)
		account_add_scope(&scope, slice_of_string(flow->more_scope[i]));
	if (scope.size && lists(flow, document, "scopes_supported", "offline_access"))
		account_add_scope(&scope, SLICE("offline_access"));
	if (scope.full)
		token_exchange_fail(
			&flow->exchange, "the scope has too many words, or more than %d bytes", VALUE_BYTES_MAX);
	return scope.size ? scope.data : NULL;
}

static void take_issuer(struct flow *flow, json_ref document)
{
	static const char methods[] = "code_challenge_methods_supported";
	struct token_exchange *exchange = &flow->exchange;
	const char **fields = flow->account.fields, *name = token_exchange_member(exchange, document, "issuer");
	json_ref sends_iss = token_exchange_child(exchange, document, "authorization_response_iss_parameter_supported");

	fields[FIELD_TOKEN_URL] = accept_url(
		flow, "the issuer's token_endpoint", endpoint(flow, document, "token_endpoint", SLICE("/token")));
	flow->authorize_url = accept_url(flow, "the issuer's authorization_endpoint",
		endpoint(flow, document, "authorization_endpoint", SLICE("/authorize")));
	check_issuer(
		flow, document == JSON_NONE || fits_tenants(name, fields[FIELD_ISSUER]) ? fields[FIELD_ISSUER] : name);
	if (token_exchange_child(exchange, document, methods) != JSON_NONE && !lists(flow, document, methods, "S256"))
		token_exchange_fail(exchange, "the issuer lacks PKCE with S256");
	fields[FIELD_SENDS_ISS] = json_is(exchange->json, sends_iss, JSON_TRUE) ? "true" : NULL;
	fields[FIELD_SCOPE] = flow->scope = choose_scope(flow, document);
	find_client(flow, document);
}

/* Otherwise a server could ask for the tokens of another. */
static bool covers(const char *resource, const char *url)
{
	const struct slice whole = path_of(resource), part = path_of(url);

	return same_origin(resource, url) && slice_starts_with(part, whole) &&
	       (part.size == whole.size || part.data[whole.size] == '/');
}

/* Only the configuration file is trusted to name a resource that is not the server. NULL: none is sent. */
static const char *choose_resource(struct flow *flow, json_ref document)
{
	const char *url = flow->server->url, *own = flow->exchange.credential->identity.resource;
	const char *resource = own ? own : token_exchange_member(&flow->exchange, document, "resource");
	struct slice query = split(url).path;

	if (own && (!own[0] || !flow->server->upstream.guarded))
		return own[0] ? own : NULL;
	if (resource && !covers(accept_url(flow, "the server's resource", resource), url))
		token_exchange_fail(&flow->exchange, "%s describes another resource than its url",
			own ? "the server's identity.resource" : "the server's metadata");
	return resource ? resource : at_origin(flow, url, slice_cut(&query, '?'), SLICE(""));
}

static void take_resource(struct flow *flow, json_ref document)
{
	const struct slice oauth = SLICE("/.well-known/oauth-authorization-server"),
			   oidc = SLICE("/.well-known/openid-configuration");
	const struct identity_settings *identity = &flow->exchange.credential->identity;
	const char *issuer = join(flow, document, "authorization_servers", 1);

	flow->account.fields[FIELD_RESOURCE] = choose_resource(flow, document);
	issuer = accept_url(
		flow, "the issuer", issuer ? issuer : at_origin(flow, flow->server->url, SLICE(""), SLICE("")));
	/* The settings may choose among the server's issuers, or among the tenants at its issuer's host. */
	if (identity->issuer && (same_origin(identity->issuer, issuer) ||
					lists(flow, document, "authorization_servers", identity->issuer)))
		issuer = identity->issuer;
	flow->account.fields[FIELD_ISSUER] = issuer;
	if (!flow->scope && !identity->scope)
		flow->scope = join(flow, document, "scopes_supported", UINT32_MAX);
	flow->urls[0] = at_origin(flow, issuer, oauth, path_of(issuer));
	flow->urls[1] = at_origin(flow, issuer, oidc, path_of(issuer));
	flow->urls[2] = path_of(issuer).size ? at_origin(flow, issuer, path_of(issuer), oidc) : NULL;
	find_document(flow, "the issuer's metadata", take_issuer);
}

/* NULL: there is none. */
static const char *challenge_parameter(struct flow *flow, const struct http_head *head, struct slice start)
{
	const char *value = token_exchange_copy(&flow->exchange, account_challenge(head, start));

	return value[0] ? value : NULL;
}

static bool read_challenge(struct flow *flow, const struct http_head *head, struct slice)
{
	const struct slice known = SLICE("/.well-known/oauth-protected-resource");
	const char *url = flow->server->url, **next = flow->urls;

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
