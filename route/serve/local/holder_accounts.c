/*
 * /v1/me/accounts and /oauth: a caller lists, connects and disconnects their own accounts at MCP servers.
 *
 * A link works only with its cookie, so nobody else can use it. Each server has its own callback, so that none can get
 * another's code. A code is refused at another path than was asked for, with an `iss` of another issuer, or without the
 * `iss` that the issuer has announced.
 */
#include "route/serve/local/holder.h"

#include "core/base64.h"
#include "core/json_write.h"
#include "route/control/endpoints/endpoint_table.h"
#include "route/serve/accounts/accounts.h"
#include "route/serve/local/pages.h"
#include "route/serve/request/challenge.h"

#include <errno.h>
#include <stdlib.h>

enum { SECRET_BYTES = 32, ORIGIN_BYTES_MAX = 280, URL_BYTES_MAX = 512, BODY_BYTES = 1024 };

/* The callback's URL has the code, so no page may learn it. */
#define BACK_TO_PAGE "; url=/ui/me\r\nReferrer-Policy: no-referrer\r\n"

struct change {
	struct account_ask ask;
	struct request *request;
	char cookie[BASE64_BYTES(SECRET_BYTES) + 1], verifier[BASE64_BYTES(SECRET_BYTES) + 1];
	char redirect_uri[URL_BYTES_MAX];
};

/* An end user whom a header names is no caller: anybody with the key could name them. NULL: the key calls. */
static const char *user_of(const struct request *request)
{
	return request->person && request->person->issuer ? request->person->user : NULL;
}

static bool may_connect(
	const struct request *request, const struct project_settings *project, const struct mcp_server_settings *server)
{
	return server->upstream.credential.identity.source == SOURCE_USER_OAUTH &&
	       strcmp(project->workspace, request->key->workspace) == 0 && (request->key->scopes & SCOPE_ENDPOINTS) &&
	       project_may_reach(project, request->key, server);
}

static void print_account(const struct request *request, const struct project_settings *project,
	const struct mcp_server_settings *server, struct text *json)
{
	const struct account_id id = account_id_of(request->key->id, user_of(request), server);

	json_put_string(json, "project", project->id);
	json_put_string(json, "server", server->upstream.name);
	json_put_bool(json, "connected",
		account_connection(request->worker->services->accounts, &id, server, request->received_wall_ns));
	text_char(json, '}');
}

static void print_accounts(const struct request *request, struct text *json)
{
	text_literal(json, "{\"object\":\"list\",\"data\":[");
	for (unsigned i = 0; CONFIG(MCP_GATEWAY) && i < request->settings->project_count; i++) {
		const struct project_settings *project = &request->settings->projects[i];

		for (unsigned k = 0; k < project->server_count; k++) {
			if (!may_connect(request, project, &project->servers[k]))
				continue;
			json_put_object(json, NULL);
			print_account(request, project, &project->servers[k], json);
		}
	}
	text_literal(json, "]}\n");
}

static void page_accounts(struct request *request)
{
	if (holder_admit(request))
		request_answer_printed(request, MEDIA_JSON, print_accounts);
}

/* ---- the cookie ---- */

static bool is_https(const struct request *request)
{
	char memory[ORIGIN_BYTES_MAX] = "";
	struct text origin = text_over(memory, sizeof(memory));

	challenge_print_public_origin(request, &origin);
	return slice_starts_with(text_slice(&origin), SLICE("https:"));
}

/* Each link has its own. With the prefix, no other host of the domain can plant its cookie in a browser. */
static struct slice cookie_name(struct request *request, const char *state)
{
	return arena_format(&request->arena, SLICE("tollgate"), "%stollgate-%.*s", is_https(request) ? "__Host-" : "",
		(int)strcspn(state, "."), state);
}

static void set_cookie(const struct change *change, const char *value, struct text *headers)
{
	struct slice name = cookie_name(change->request, change->ask.state);

	text_format(headers, "Set-Cookie: %.*s=%s; Max-Age=%d; HttpOnly; SameSite=Lax; Path=%s\r\n",
		SLICE_ARGUMENTS(name), value, *value ? ACCOUNT_LINK_S : 0,
		is_https(change->request) ? "/; Secure" : "/oauth");
}

/* Finds the link of a state, if the browser has that link's cookie. */
static bool find_link(struct request *request, struct slice state, struct account_ask *ask)
{
	struct slice cookies = request_header(request, SLICE("cookie")), rest = state, name;

	if (base64_decode_url(slice_cut(&rest, '.'), &ask->id, sizeof(ask->id)).size != sizeof(ask->id))
		return false;
	account_print_state(&ask->id, SLICE(""), ask->state);
	name = cookie_name(request, ask->state);
	while (cookies.size) {
		struct slice value = slice_trim(slice_cut(&cookies, ';'));

		if (!slice_equal(slice_cut(&value, '='), name))
			continue;
		account_print_state(&ask->id, value, ask->state);
		if (slice_equal(state, slice_of_string(ask->state)))
			return true;
	}
	return false;
}

/* ---- responses ---- */

/* A browser shows the callback's refusal for a while, and then goes back to its page. */
static void refuse(struct request *request, int result, const char *why)
{
	const struct slice message = arena_format(&request->arena, SLICE(""), "The account was not changed: %s.", why);
	const struct api_error error = result == -ENOENT
					       ? api_error_of(400, SLICE("consent_failed"), message, SLICE_NONE)
					       : api_error_of(502, SLICE("consent_failed"), message, SLICE_NONE);
	struct response response;

	if (result != -ENOENT && result != -EPROTO) {
		request_refuse_overloaded(request, SLICE("overloaded"), message);
		return;
	}
	response_init_error(&response, request, &error);
	if (request->route->verb == ACCOUNT_REDEEM)
		text_literal(&response.headers, "Refresh: 10" BACK_TO_PAGE);
	request_send(request, &response);
}

static void answer_browser(const struct change *change)
{
	struct response response;

	response_init(&response, change->request, 200, SLICE("text/plain; charset=utf-8"));
	text_literal(&response.headers, "Cache-Control: no-store\r\nRefresh: 0" BACK_TO_PAGE);
	set_cookie(change, "", &response.headers);
	response_set_body(&response, change->request, SLICE("The account is connected.\n"));
	request_send(change->request, &response);
}

static void answer_caller(const struct change *change)
{
	const struct account_ask *ask = &change->ask;
	struct request *request = change->request;
	struct text json = arena_text(&request->arena, BODY_BYTES + slice_of_string(ask->text).size);
	struct response response;

	response_init(&response, request, 200, MEDIA_JSON);
	text_literal(&response.headers, "Cache-Control: no-store\r\n");
	text_char(&json, '{');
	if (ask->verb == ACCOUNT_LINK) {
		set_cookie(change, change->cookie, &response.headers);
		json_put_string(&json, "authorize_url", ask->text);
	}
	print_account(request, ask->project, ask->server, &json);
	response_set_body(&response, request, text_or(&json, SLICE_NONE));
	request_send(request, &response);
}

static void answer(const struct change *change)
{
	if (change->ask.result)
		refuse(change->request, change->ask.result, change->ask.why);
	else if (change->ask.verb == ACCOUNT_REDEEM)
		answer_browser(change);
	else
		answer_caller(change);
}

static void on_done(struct account_ask *ask)
{
	const struct change *change = container_of(ask, struct change, ask);

	if (CONFIG(MCP_GATEWAY) && !change->request->gone)
		answer(change);
	free(ask->text);
	request_release(change->request);
}

/* ---- requests ---- */

static bool find_account(struct change *change)
{
	struct request *request = change->request;
	struct account_ask *ask = &change->ask;

	if (!holder_admit(request))
		return false;
	if (CONFIG(MCP_GATEWAY))
		ask->server = account_find_server(request->snapshot, request->argument, &ask->project);
	if (!CONFIG(MCP_GATEWAY) || !ask->server || !may_connect(request, ask->project, ask->server))
		return page_refuse(request, 404, SLICE("account_not_found"),
			SLICE("You can connect no such server. GET /v1/me/accounts lists those that you can."),
			SLICE_NONE);
	ask->id = account_id_of(request->key->id, user_of(request), ask->server);
	ask->key_id = user_of(request) ? NULL : request->key->id;
	return true;
}

static const char *draw_secret(char secret[static BASE64_BYTES(SECRET_BYTES) + 1])
{
	struct text text = text_over(secret, BASE64_BYTES(SECRET_BYTES));
	char bytes[SECRET_BYTES];

	rand_system(bytes, sizeof(bytes));
	base64_encode_url(&text, slice_of(bytes, sizeof(bytes)));
	return secret;
}

/* A URL of the request's server. False: it was refused. */
static bool print_url(struct request *request, const char *end, char url[static URL_BYTES_MAX])
{
	struct text text = text_over(url, URL_BYTES_MAX - 1);
	struct url_parts origin;
	bool is_origin;

	challenge_print_public_origin(request, &text);
	is_origin = url_split(text_slice(&text), &origin) && !origin.path.size;
	text_format(&text, ACCOUNT_SERVERS_PATH "%.*s%s", SLICE_ARGUMENTS(request->argument), end);
	url[text.size] = '\0';
	if (!is_origin || text.full)
		request_refuse_invalid(request, SLICE("invalid_value"),
			SLICE("The Host header has to name the gateway as a browser reaches it."), SLICE("Host"));
	return is_origin && !text.full;
}

/* Any name is described, so that a caller without a key does not learn which servers exist. */
static void page_client(struct request *request)
{
	char id[URL_BYTES_MAX], redirect_uri[URL_BYTES_MAX];
	struct text json = arena_text(&request->arena, 2 * BODY_BYTES);
	struct slice server = request->argument, project = slice_cut(&server, '/');

	if (!CONFIG(MCP_GATEWAY) || !check_name(project) || !check_name(server)) {
		page_refuse(request, 404, SLICE("account_not_found"), SLICE("The path has to name PROJECT/SERVER."),
			SLICE_NONE);
		return;
	}
	if (!print_url(request, ACCOUNT_OWN_DOCUMENT, id) || !print_url(request, ACCOUNT_OWN_CALLBACK, redirect_uri))
		return;
	text_char(&json, '{');
	if (CONFIG(MCP_GATEWAY))
		account_print_client(&json, redirect_uri, "none");
	json_put_string(&json, "client_id", id);
	text_char(&json, '}');
	request_answer_json(request, &json);
}

static bool prepare_link(struct change *change)
{
	struct account_ask *ask = &change->ask;

	ask->redirect_uri = change->redirect_uri;
	ask->cookie = draw_secret(change->cookie);
	ask->verifier = draw_secret(change->verifier);
	return find_account(change) && print_url(change->request, ACCOUNT_OWN_CALLBACK, change->redirect_uri);
}

static bool read_callback(struct change *change)
{
	struct request *request = change->request;
	struct slice query = request->http->head.query, name, value, state = SLICE("");

	change->ask.path = arena_copy(&request->arena, request->http->head.path);
	while (request_next_parameter(request, &query, &name, &value)) {
		if (slice_equal(name, SLICE("state")))
			state = value;
		else if (slice_equal(name, SLICE("code")))
			change->ask.code = arena_copy(&request->arena, value).data;
		else if (slice_equal(name, SLICE("iss")))
			change->ask.issuer = arena_copy(&request->arena, value).data;
	}
	if (CONFIG(MCP_GATEWAY) && find_link(request, state, &change->ask))
		return true;
	refuse(request, -ENOENT, "the link was made in another browser, was used already, or has expired");
	return false;
}

static void page_change(struct request *request)
{
	static bool (*const preparers[])(struct change *) = {
		[ACCOUNT_LINK] = prepare_link, [ACCOUNT_REDEEM] = read_callback, [ACCOUNT_DISCONNECT] = find_account};
	struct change *change = page_alloc(request, sizeof(*change));

	if (!change)
		return;
	change->request = request;
	change->ask = (struct account_ask){.shard = request->worker->shard,
		.done = on_done,
		.verb = request->route->verb,
		.snapshot = request->snapshot};
	if (!preparers[change->ask.verb](change) || !CONFIG(MCP_GATEWAY))
		return;
	request_hold(request);
	account_ask_start(request->worker->services->accounts, &change->ask);
}

const struct route page_holder_accounts_routes[] = {
	{HTTP_GET, SLICE_INIT("/v1/me/accounts"), ACCESS_KEY, UINT32_MAX, .handle = page_accounts},
	{HTTP_POST, SLICE_INIT("/v1/me/accounts/**"), ACCESS_KEY, UINT32_MAX, BODY_BYTES, .verb = ACCOUNT_LINK,
		.handle = page_change},
	{HTTP_DELETE, SLICE_INIT("/v1/me/accounts/**"), ACCESS_KEY, UINT32_MAX, .verb = ACCOUNT_DISCONNECT,
		.handle = page_change},
	{HTTP_GET, SLICE_INIT(ACCOUNT_SERVERS_PATH "**" ACCOUNT_OWN_CALLBACK), ACCESS_OPEN, .verb = ACCOUNT_REDEEM,
		.handle = page_change},
	{HTTP_GET, SLICE_INIT(ACCOUNT_SERVERS_PATH "**" ACCOUNT_OWN_DOCUMENT), ACCESS_OPEN, .handle = page_client},
	{0},
};
